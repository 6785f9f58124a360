// /keys/$key: the timeline of a business key across all topics, including rejected sends.
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { useParams } from '@tanstack/react-router'
import { get } from '../../api/client'
import type { KeyJourney, Stop, Verdict } from '../../api/types'
import { useEvery, useNow } from '../../app/live'
import { useRange } from '../../app/url'
import { useT } from '../../i18n'
import { duration, middle } from '../../lib/format'
import { resolve } from '../../lib/range'
import { Answer, Loaded } from '../../parts/answer'
import { FindingList } from '../../parts/findings'
import { Similar } from '../../parts/similar'
import { Copy, Go, GroupName, Swatch, Time, TopicName } from '../../parts/small'
import { ExplainAct } from './explain'
import { Consequences } from '../message/verdicts'
import { toneOf } from '../message/words'

const day = 86_400_000

export function KeyPage() {
  const { key } = useParams({ strict: false }) as { key: string }
  const { range } = useRange()
  const { from, to } = resolve(range, useNow(15_000))
  const ask = { from: Math.floor(Math.min(from, to - day) / 60_000) * 60_000_000, to: Math.ceil(to / 60_000) * 60_000_000 }
  const query = useQuery({
    queryKey: ['key', key, ask],
    placeholderData: keepPreviousData,
    refetchInterval: useEvery(5000),
    queryFn: ({ signal }) => get<KeyJourney>(`/keys/${encodeURIComponent(key)}`, ask, signal),
  })
  return <Loaded query={query}>{(j) => <Journey journey={j} />}</Loaded>
}

function Journey({ journey: j }: { journey: KeyJourney }) {
  const t = useT()
  const w = t.journey
  return (
    <>
      <div className="head">
        <h1 className="cut" title={j.key}>{w.title(j.key)}</h1>
        <Copy text={j.key} what={t.life.key} />
        {j.stops.length > 0 && <span className="say" data-test="sums">{j.summary.text}</span>}
        <span className="acts"><ExplainAct what={j.key} kind="key" /></span>
      </div>
      {j.answer === 'failed' && <Answer tone="bad" title={t.life.answers.failed}><p>{j.reason}</p></Answer>}
      {j.answer === 'not-recorded' && <Answer tone="none" title={t.life.answers['not-recorded']}><p>{j.reason}</p></Answer>}
      {j.answer === 'nothing' && <Answer tone="none" title={w.none}><p>{w.noneText(new Date(j.fromMicros / 1000).toLocaleString())}</p><Similar text={j.key} /></Answer>}
      {j.notes.length > 0 && (
        <ul className="list" style={{ padding: '0 var(--gutter)' }} data-test="notes">
          {j.notes.map((n) => <li key={n.text} className="intext"><span className="warn" aria-hidden="true">!</span> <b>{n.text}</b></li>)}
        </ul>
      )}
      {j.findings.active.length + j.findings.ended.length > 0 && <h2 className="dim measured">{w.findings}</h2>}
      <FindingList query={{ data: j.findings }} />
      {j.more && <p className="dim pad">{w.more}</p>}
      <ol className="way" data-test="way">
        {j.stops.map((s, i) => <Line key={i} stop={s} />)}
      </ol>
    </>
  )
}

const worthAGap = 1_000_000 // µs

function Line({ stop: s }: { stop: Stop }) {
  const t = useT()
  const w = t.journey
  const shown = (s.verdicts ?? []).filter((v) => v.state !== 'not-subscribed')
  return (
    <>
      {s.gapMicros >= worthAGap && <li className="gap dim">{w.later(duration(s.gapMicros))}</li>}
      <li className={s.kind === 'refused' ? 'stop refused' : 'stop'}>
        <span className="when"><Time ms={s.atMicros / 1000} precision="ms" /></span>
        <div>
          <div className="row wrap">
            <Swatch name={s.topic} /> {s.topic ? <TopicName name={s.topic} /> : null} {s.tag && <span className="tag">{s.tag}</span>}
            {s.kind === 'sent' ? <MessageLink id={s.id} /> : <span className="tag bad">✕ {w.refused}</span>}
            {s.copies > 1 && <span className="tag warn">↻ {w.copies(s.copies)}</span>}
            <span className="dim mono">{s.producer}</span>
          </div>
          {s.kind === 'refused' && <div className="bad">{s.text}</div>}
          {s.kind === 'sent' && !s.judged && shown.length === 0 && <div className="dim">{w.notAsked}</div>}
          {s.kind === 'sent' && s.judged && shown.length === 0 && <div className="dim">{w.nobody}</div>}
          {shown.map((v) => <Fate key={v.group} verdict={v} />)}
        </div>
      </li>
    </>
  )
}

function MessageLink({ id }: { id: string }) {
  const t = useT()
  return <span className="nowrap"><Go to="/messages/$id" params={{ id }} title={id} className="mono">{middle(id)}</Go><Copy text={id} what={t.messages.id} /></span>
}

function Fate({ verdict: v }: { verdict: Verdict }) {
  const { tone, sign } = toneOf(v)
  return (
    <>
      <div className="row" style={{ alignItems: 'baseline' }}>
        <span className={tone} aria-hidden="true" style={{ width: 14 }}>{sign}</span>
        <GroupName name={v.group} />
        <span className={tone === 'ok' ? '' : tone}>{v.text}</span>
      </div>
      <Consequences verdict={v} />
    </>
  )
}
