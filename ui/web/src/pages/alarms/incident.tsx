// /alerts/$id: one alert, with its timeline and the snapshot taken when it fired.
import { useParams } from '@tanstack/react-router'
import { useAlarm } from '../../api/acts'
import { ApiError } from '../../api/client'
import type { Incident } from '../../api/types'
import { useNow } from '../../app/live'
import { useT } from '../../i18n'
import { age, duration } from '../../lib/format'
import { Answer, Fact, Loaded } from '../../parts/answer'
import { Findings } from '../../parts/findings'
import { Age, Go, Time, TimeAge } from '../../parts/small'
import { Acts } from './acts'
import { Kept } from './kept'
import { amount, Care, conditionOf, Severity, Where } from './words'

export function AlarmPage() {
  const t = useT()
  const { id } = useParams({ strict: false }) as { id: string }
  const query = useAlarm(id)
  const gone = query.error instanceof ApiError && query.error.problem.status === 404
  if (gone && !query.data) return <Answer tone="none" title={t.alarms.notFound} acts={<Go to="/alerts" className="act">{t.alarms.title}</Go>} />
  return <Loaded query={query}>{(i) => <One incident={i} />}</Loaded>
}

function One({ incident: i }: { incident: Incident }) {
  const a = i.alarm
  return (
    <>
      <div className="head">
        <Severity of={i.rule.severity} over={a.state !== 'firing'} />
        <h1 data-test="alarm-title">{i.rule.title}</h1>
        <span className="say intext"><Where labels={a.labels} /> · <State incident={i} /></span>
        <span className="acts"><Acts incident={i} /></span>
      </div>
      {a.state !== 'resolved' && a.labels.consumer_group && <Findings group={a.labels.consumer_group} />}
      <div className="grid2">
        <About incident={i} />
        <TimeLine incident={i} />
      </div>
      <Kept incident={i} />
      <Related incident={i} />
    </>
  )
}

function State({ incident: { alarm: a } }: { incident: Incident }) {
  const t = useT()
  const w = t.alarms
  const now = useNow()
  const since = (ms: number) => age(Math.max(0, now - ms))
  if (a.state === 'resolved') return <span data-test="alarm-state">✓ {w.overSince(age(a.resolvedAt - a.firedAt), since(a.resolvedAt))}</span>
  if (a.state === 'pending') return <span data-test="alarm-state">{w.holdsSince(since(a.sinceAt))}</span>
  return <span className="bad" data-test="alarm-state">{w.firesSince(since(a.firedAt))}</span>
}

function About({ incident: { alarm: a, rule: r, firstStep } }: { incident: Incident }) {
  const t = useT()
  const w = t.alarms
  return (
    <section>
      <p style={{ margin: '4px 0 12px' }}>{r.meaning}</p>
      <dl className="facts">
        <Fact name={w.firstStep} value={<b>{firstStep}</b>} />
        {r.unit !== '' && <Fact name={w.value} value={amount(a.value, r.unit, t)} />}
        <Fact name={w.condition} value={conditionOf({ ...r, threshold: a.threshold }, t)} />
        <Fact name={w.since} value={<TimeAge ms={a.sinceAt} />} />
        <Fact name={w.whoLooks} value={<Care alarm={a} />} />
      </dl>
    </section>
  )
}

function TimeLine({ incident: { alarm: a } }: { incident: Incident }) {
  const t = useT()
  const w = t.alarms
  return (
    <section data-test="timeline">
      <div className="sect-head"><h2>{w.timeline}</h2></div>
      <ul className="list">
        {a.history.map((m, i) => (
          <li key={i}>
            <span className="dim mono" style={{ minWidth: 60 }}><Time ms={m.at} /></span>
            <span className="dim nowrap num" style={{ minWidth: 64 }}>{m.at > a.sinceAt && `+${duration(Math.round((m.at - a.sinceAt) / 1000) * 1e6)}`}</span>
            <span className="grow" style={{ overflowWrap: 'anywhere' }}>
              {w.moments[m.kind] ?? m.kind}{m.by && ` · ${m.by}`}{m.text && `: ${m.kind === 'notified' ? w.toldState(m.text) : m.text}`}
            </span>
          </li>
        ))}
      </ul>
    </section>
  )
}

function Related({ incident: i }: { incident: Incident }) {
  const t = useT()
  const w = t.alarms
  return (
    <div className="pad" style={{ paddingTop: 12 }} data-test="related">
      <h2>{w.related}</h2>
      {i.related.length === 0 && <p className="dim">{w.noRelated}</p>}
      <ul className="list">
        {i.related.map((l) => (
          <li key={l.alarm.id}>
            <Severity of={l.severity} over={l.alarm.state !== 'firing'} />
            <Go to="/alerts/$id" params={{ id: l.alarm.id }}>{l.title}</Go>
            <span className="dim">{w.states[l.alarm.state]}</span><span className="grow" />
            <span className="dim"><Age ms={l.alarm.firedAt || l.alarm.sinceAt} /></span>
          </li>
        ))}
      </ul>
    </div>
  )
}
