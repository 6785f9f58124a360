// The notes below a chart: when its trend started, the changes around that time, and the list of
// all marked changes.
import type { Change, SeriesOnset, WhatChanged } from '../api/changes'
import { useT } from '../i18n'
import { count, shorten } from '../lib/format'
import { Go, GroupName, Time, TopicName } from './small'

export function Since({ onset, error, children }: { onset?: SeriesOnset; error: string; children?: React.ReactNode }) {
  const t = useT()
  if (error) return <p className="since dim">? {t.changes.unknown(error)}</p>
  if (!onset) return <div className="since">{children}</div>
  const clear = onset.onset.why === ''
  return (
    <div className="since" data-test="since">
      <span className={clear ? '' : 'dim'}>{onset.text}{' '}</span>
      {clear && onset.beside.map((c, i) => <span key={i} title={t.changes.noCause}>{onset.distances[i] !== onset.distances[i - 1] && onset.distances[i]} <b><Words change={c} /></b>{i < onset.beside.length - 1 ? '; ' : t.changes.ends()}</span>)}
      {children}
    </div>
  )
}

/** Renders a change with links to its alert, topic and group. */
export function Words({ change: c }: { change: Change }) {
  const text = c.detail.alarm ? <Go to="/alerts/$id" params={{ id: c.detail.alarm }}>{c.summary}</Go> : c.summary
  return <>{text}{c.topic && <> · <TopicName name={c.topic} /></>}{c.group && <> · <GroupName name={c.group} /></>}</>
}

/** Links the keys of rejected messages to their timelines. */
export function Keys({ detail }: { detail: Record<string, string> }) {
  const t = useT()
  const keys = (detail.keys ?? '').split(' ').filter(Boolean)
  return <>{keys.slice(0, 3).map((key) => <span key={key}> <Go to="/keys/$key" params={{ key }} title={t.overview.keyOf}>{shorten(key, 40)}</Go></span>)}</>
}

/** Shows each queue's offset before and after a reset. */
export function Offsets({ detail }: { detail: Record<string, string> }) {
  const t = useT()
  if (!detail.queues || !detail.offsets) return null
  return (
    <details className="within">
      <summary>{t.changes.offsets}</summary>
      <span className="mono dim">{detail.offsets}</span>
    </details>
  )
}

export function ChangeList({ what }: { what: WhatChanged }) {
  const t = useT()
  if (what.changes.length === 0) return <span className="dim"> {t.changes.none}</span>
  return (
    <details data-test="changes">
      <summary>{t.changes.list(count(what.changes.length + what.omitted))}</summary>
      <ul className="list">
        {what.changes.map((c, i) => (
          <li key={i}>
            <span className="dim mono nowrap"><Time ms={c.atMicros / 1000} />{c.everyMicros > 0 && <> – <Time ms={c.toMicros / 1000} /></>}</span>
            <span className="tag">{t.changes.kinds[c.kind] ?? t.kinds[c.kind] ?? c.kind}</span>
            <span className="grow intext" style={{ overflowWrap: 'anywhere' }}><Words change={c} />{c.kind === 'refusal' && <Keys detail={c.detail} />}{c.kind === 'reset' && <Offsets detail={c.detail} />}{(c.kind === 'topic' || c.kind === 'group') && c.detail.by && <span className="dim"> ({c.detail.by})</span>}{c.kind === 'deploy' && c.detail.by && <span className="dim"> {t.changes.postedBy(c.detail.by)}</span>}</span>
          </li>
        ))}
      </ul>
      {what.omitted > 0 && <p className="dim">{t.changes.older(count(what.omitted))}</p>}
    </details>
  )
}
