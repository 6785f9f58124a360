// /alerts: active and resolved alerts, rules and receivers.
import { useNavigate } from '@tanstack/react-router'
import { useMemo } from 'react'
import { path } from '../../api/client'
import { useAlarms } from '../../api/acts'
import type { AlarmLine, Alarms } from '../../api/types'
import { copy } from '../../app/say'
import { carried, useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { apiCall } from '../../lib/cli'
import { age, count } from '../../lib/format'
import { Answer, Loaded } from '../../parts/answer'
import { Tabs } from '../../parts/panel'
import { Age, Go, Time } from '../../parts/small'
import { Table, type Column } from '../../parts/table'
import { Rules } from './rules'
import { Told } from './told'
import { amount, Care, Severity, Where } from './words'

const tabNames = ['now', 'past', 'rules', 'told'] as const

export function AlarmsPage() {
  const t = useT()
  const w = t.alarms
  const [params, set] = useUrl()
  const query = useAlarms()
  const a = query.data
  const tab = tabNames.find((n) => n === params.tab) ?? 'now'
  const counts = { now: a && a.firing.length + a.pending.length, past: a?.resolved.length, rules: a?.rules.length, told: a?.receivers.length }
  const tabs = tabNames.map((id) => ({ id, label: w.tabs[id], count: counts[id] === undefined ? undefined : count(counts[id]) }))
  return (
    <>
      <div className="head">
        <h1>{w.title}</h1>
        {a && <Sentence alarms={a} />}
        <span className="acts"><button type="button" className="act quiet" onClick={() => void copy(apiCall(path('/alerts'), location.origin), t.life.apiNote)}>{t.asApi}</button></span>
      </div>
      {a && <Warnings alarms={a} />}
      <Tabs tabs={tabs} value={tab} label={w.title} onChange={(id) => set({ tab: id === 'now' ? undefined : id, sel: undefined, sort: undefined, cols: undefined }, false)} />
      <Loaded query={query}>
        {(all) => (
          <>
            {tab === 'now' && <Now alarms={all} updatedAt={query.dataUpdatedAt} />}
            {tab === 'past' && <Past alarms={all} updatedAt={query.dataUpdatedAt} />}
            {tab === 'rules' && <Rules rules={all.rules} updatedAt={query.dataUpdatedAt} />}
            {tab === 'told' && <Told alarms={all} />}
          </>
        )}
      </Loaded>
    </>
  )
}

function Sentence({ alarms: a }: { alarms: Alarms }) {
  const t = useT()
  const w = t.alarms
  const critical = a.firing.filter((x) => x.severity === 'critical').length
  return (
    <span className="say" data-test="alarms-state">
      {a.firing.length > 0 ? <span className={critical ? 'bad' : 'warn'}>{w.fires(a.firing.length)}{critical > 0 && critical < a.firing.length && ` (${w.critical(critical)})`}</span> : a.rules.length > 0 && w.none}
      {a.pending.length > 0 && <> · {w.pendingCount(a.pending.length)}</>}
      {a.speaker && <> · {w.speaker(a.speaker)}</>}
    </span>
  )
}

/** Warns if notifications are not being sent or the alerts may be out of date. */
function Warnings({ alarms: a }: { alarms: Alarms }) {
  const t = useT()
  const w = t.alarms
  return (
    <>
      {a.silent && (
        <div className="heads" role="alert" data-test="silent">
          <b className="warn">! {a.rules.length ? w.silent : w.off}</b> {a.rules.length > 0 && w.silentNext}
        </div>
      )}
      {a.failed && <div className="strip bad" role="alert">✕ {w.failed(a.failed)}</div>}
    </>
  )
}

function useOpenAlarm() {
  const navigate = useNavigate()
  const [params] = useUrl()
  return (l: AlarmLine, tab: boolean) => {
    if (tab) window.open(`/alerts/${encodeURIComponent(l.alarm.id)}`, '_blank', 'noopener')
    else void navigate({ to: '/alerts/$id', params: { id: l.alarm.id } as never, search: carried(params) as never })
  }
}

const rank: Record<string, number> = { critical: 0, major: 1, warning: 2 }

function useColumns(units: Map<string, string>): Record<'severity' | 'what' | 'where' | 'value' | 'since', Column<AlarmLine>> {
  const t = useT()
  return useMemo(() => {
    const w = t.alarms
    return {
      severity: { id: 'severity', label: w.severity, width: 100, value: (l) => rank[l.severity] ?? 3, render: (l) => <Severity of={l.severity} over={l.alarm.state !== 'firing'} /> },
      what: { id: 'what', label: w.what, width: 240, grow: 2, value: (l) => l.title, render: (l) => <Go to="/alerts/$id" params={{ id: l.alarm.id }} title={l.text}>{l.title}</Go> },
      where: { id: 'where', label: w.where, width: 170, grow: 1.2, value: (l) => Object.values(l.alarm.labels).join(' '), render: (l) => <Where labels={l.alarm.labels} /> },
      value: { id: 'value', label: w.value, width: 150, right: true, value: (l) => l.alarm.value, render: (l) => amount(l.alarm.value, units.get(l.alarm.rule) ?? '', t) },
      since: { id: 'since', label: w.since, width: 120, right: true, value: (l) => l.alarm.firedAt || l.alarm.sinceAt, render: (l) => <Age ms={l.alarm.firedAt || l.alarm.sinceAt} /> },
    }
  }, [t, units])
}

const useUnits = (a: Alarms) => useMemo(() => new Map(a.rules.map((r) => [r.id, r.unit])), [a.rules])

function Now({ alarms: a, updatedAt }: { alarms: Alarms; updatedAt: number }) {
  const t = useT()
  const w = t.alarms
  const c = useColumns(useUnits(a))
  const open = useOpenAlarm()
  const rows = useMemo(() => [...a.firing, ...a.pending], [a.firing, a.pending])
  const columns = useMemo<Column<AlarmLine>[]>(
    () => [
      { id: 'state', label: w.state, width: 90, value: (l) => (l.alarm.state === 'firing' ? 0 : 1), render: (l) => <span className={l.alarm.state === 'firing' ? '' : 'dim'}>{w.states[l.alarm.state]}</span> },
      c.severity, c.what, c.where, c.value, c.since,
      { id: 'care', label: w.whoLooks, width: 170, grow: 1, value: (l) => l.alarm.acknowledged?.by ?? '', render: (l) => <Care alarm={l.alarm} /> },
    ],
    [c, w],
  )
  const empty = <Answer tone={a.rules.length ? 'ok' : 'none'} title={a.rules.length ? w.emptyNow : w.off}>{a.rules.length > 0 && <p>{w.emptyNowText(count(a.rules.filter((r) => !r.off).length))}</p>}</Answer>
  return <div className="grow fill"><Table rows={rows} columns={columns} rowKey={(l) => l.alarm.id} name="alerts" label={w.tabs.now} open={open} updatedAt={updatedAt} empty={empty} /></div>
}

function Past({ alarms: a, updatedAt }: { alarms: Alarms; updatedAt: number }) {
  const t = useT()
  const w = t.alarms
  const c = useColumns(useUnits(a))
  const open = useOpenAlarm()
  const columns = useMemo<Column<AlarmLine>[]>(
    () => [
      { id: 'ended', label: w.ended, width: 150, value: (l) => l.alarm.resolvedAt, render: (l) => <Time ms={l.alarm.resolvedAt} /> },
      { id: 'lasted', label: w.lasted, width: 110, right: true, value: (l) => l.alarm.resolvedAt - l.alarm.firedAt, render: (l) => age(l.alarm.resolvedAt - l.alarm.firedAt) },
      c.severity, c.what, c.where, c.value,
      { id: 'care', label: w.whoLooks, width: 170, grow: 1, value: (l) => l.alarm.acknowledged?.by ?? '', render: (l) => <Care alarm={l.alarm} /> },
    ],
    [c, w],
  )
  return <div className="grow fill"><Table rows={a.resolved} columns={columns} rowKey={(l) => l.alarm.id} name="alerts-resolved" label={w.tabs.past} open={open} sort="ended.desc" updatedAt={updatedAt} empty={<Answer tone="ok" title={w.emptyPast}><p>{w.emptyPastText}</p></Answer>} /></div>
}
