// /map: message flow between producers, topics and consumer groups.
import { useMemo } from 'react'
import { micros } from '../../api/analysis'
import { path } from '../../api/client'
import { useTrafficMap } from '../../api/map'
import type { MapLine, TrafficMap } from '../../api/types'
import { useZone } from '../../app/prefs'
import { now } from '../../app/live'
import { copy } from '../../app/say'
import { useRange, useUrl } from '../../app/url'
import { useT, type Dictionary } from '../../i18n'
import { apiCall, cli } from '../../lib/cli'
import { count, duration, rate } from '../../lib/format'
import { around, failing, fromOf, linesDrawn, toOf, unread, worst } from '../../lib/map'
import { stamp } from '../../lib/time'
import { Answer, Incomplete, Loaded } from '../../parts/answer'
import { TextFilter } from '../../parts/filters'
import { Go, GroupName, TopicName } from '../../parts/small'
import { Table, type Column } from '../../parts/table'
import { percent } from '../analysis/words'
import { Picture } from './picture'

const named = 3 // in the summary sentence

export function MapPage() {
  const t = useT()
  const { range } = useRange()
  const query = useTrafficMap(range)
  const flags = () => {
    const { from, to } = micros(range)
    return { from: new Date(from / 1000).toISOString(), to: new Date(to / 1000).toISOString() }
  }
  return (
    <>
      <div className="head">
        <h1>{t.map.title}</h1>
        <span className="say">{t.map.question}</span>
        <span className="acts">
          <button type="button" className="act quiet" onClick={() => void copy(apiCall(path('/map', micros(range)), location.origin), t.life.apiNote)}>{t.asApi}</button>
          <button type="button" className="act quiet" onClick={() => void copy(cli(['map'], flags(), location.origin), t.life.cliNote)}>{t.asCli}</button>
        </span>
      </div>
      <Loaded query={query} rows={6}>{(m) => <Drawn map={m} at={query.dataUpdatedAt} />}</Loaded>
    </>
  )
}

function Drawn({ map, at }: { map: TrafficMap; at: number }) {
  const t = useT()
  const w = t.map
  const zone = useZone()
  const [params, set] = useUrl()
  const focus = params.at
  const lines = useMemo(() => (focus ? around(map.map.lines, focus) : map.map.lines), [map, focus])
  const drawn = useMemo(() => lines.slice(0, linesDrawn), [lines])
  const columns = useColumns(t)
  if (map.answer === 'failed') return <Answer tone="bad" title={t.analysis.failed}><p>{map.reason}</p></Answer>
  if (map.answer === 'not-recorded') return <Answer tone="none" title={t.analysis.notRecorded}><p>{map.reason}</p></Answer>
  if (map.map.lines.length === 0) return <Answer title={w.nothing} />
  const name = focus?.slice(focus.indexOf(':') + 1) ?? ''
  const choose = (key: string) => set({ at: key === focus ? undefined : key }, false)
  const notes = [
    lines.length > drawn.length && w.drawn(count(drawn.length), count(lines.length)),
    map.map.linesLeftOut > 0 && w.leftOut(count(map.map.linesLeftOut)),
    map.fromMicros > map.askedMicros && w.since(stamp(map.fromMicros / 1000, zone, now(), 'min')),
    map.looked.share < 1 && w.measured(count(map.looked.messages), count(map.looked.messagesStored)),
    w.legend,
  ]
  return (
    <>
      <p data-test="answer" role="status" className="sentence">{sentence(map, t)}</p>
      <Incomplete coverage={map.coverage} />
      <div className="strip">
        <TextFilter what={w.title} />
        {focus && (
          <span className="chip">
            <span>{w.only(name)}</span>
            <button type="button" aria-label={t.removeFilter(name)} onClick={() => set({ at: undefined }, false)}>×</button>
          </span>
        )}
        {focus && <Page kind={focus.slice(0, focus.indexOf(':'))} name={name} words={w.open(name)} />}
      </div>
      {lines.length === 0 ? <p className="pad">{w.gone(name)}</p> : <Picture map={map} lines={drawn} at={focus} choose={choose} />}
      <p className="dim pad" style={{ fontSize: 12, margin: '6px 0 0', maxWidth: 1100 }}>{notes.filter(Boolean).join(' ')}</p>
      <div className="fill">
        <Table rows={lines} columns={columns} rowKey={(l) => `${fromOf(l)} ${toOf(l)}`} label={w.title} name="map" filter={params.q} sort="rate.desc" updatedAt={at} />
      </div>
    </>
  )
}

/**
 * Summarizes the worst failure and any unconsumed topics. If there are none, it counts the nodes.
 */
function sentence(m: TrafficMap, t: Dictionary): string {
  const w = t.map
  const bad = worst(m.map.lines)
  const alone = unread(m)
  const of = (kind: string) => m.map.nodes.filter((n) => n.kind === kind).length
  const parts: string[] = []
  if (bad) {
    const share = percent(failing(bad) * 1e6, 1e6)
    parts.push(bad.toKind === 'topic' ? w.refusedMost(bad.from, bad.to, share) : w.failsMost(bad.to, bad.from, share))
  }
  if (alone.length > 0) parts.push(w.unread([...alone.slice(0, named), ...(alone.length > named ? [w.more(alone.length - named)] : [])].join(', ')))
  if (parts.length === 0) parts.push(w.counts(w.producers(of('producer')), w.topics(of('topic')), w.groups(of('group'))))
  return parts.join(' ')
}

function Page({ kind, name, words }: { kind: string; name: string; words: string }) {
  if (kind === 'topic') return <Go to="/topics/$topic" params={{ topic: name }}>{words}</Go>
  if (kind === 'group') return <Go to="/groups/$group" params={{ group: name }}>{words}</Go>
  return null
}

function Name({ kind, name, t }: { kind: string; name: string; t: Dictionary }) {
  return (
    <span className="cut" title={name}>
      <span className="dim">{t.map.kinds[kind]} </span>
      {kind === 'topic' ? <TopicName name={name} /> : kind === 'group' ? <GroupName name={name} /> : name}
    </span>
  )
}

function useColumns(t: Dictionary): Column<MapLine>[] {
  const w = t.map
  return useMemo(
    () => [
      { id: 'from', label: w.from, width: 220, grow: 1.5, value: (l) => l.from, render: (l) => <Name kind={l.fromKind} name={l.from} t={t} /> },
      { id: 'to', label: w.to, width: 220, grow: 1.5, value: (l) => l.to, render: (l) => <Name kind={l.toKind} name={l.to} t={t} /> },
      { id: 'rate', label: w.rate, width: 110, right: true, value: (l) => l.perSecond, render: (l) => rate(l.perSecond) },
      { id: 'messages', label: w.messages, width: 110, right: true, value: (l) => l.messages, render: (l) => count(l.messages) },
      { id: 'failed', label: w.failed, width: 130, right: true, value: (l) => l.failed, render: (l) => <span title={w.failedText} className={l.failed ? 'bad' : 'dim'}>{l.failed ? `${count(l.failed)} (${percent(failing(l) * 1e6, 1e6)})` : '0'}</span> },
      { id: 'p99', label: w.p99, width: 90, right: true, value: (l) => (l.messagesMeasured ? l.p99Micros : -1), render: (l) => (l.messagesMeasured ? <span title={`${w.p99Text} (${count(l.messagesMeasured)})`}>{duration(l.p99Micros)}</span> : <span className="dim">–</span>) },
      { id: 'proof', label: w.proof, width: 130, value: (l) => l.proof, render: (l) => <span title={l.proofText}>{w.proofs[l.proof] ?? l.proof}</span> },
    ],
    [t, w],
  )
}
