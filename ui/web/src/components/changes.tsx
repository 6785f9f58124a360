// The notes below a chart: when its trend started, the changes around that time, and the list of
// all marked changes.
import type { Change, SeriesOnset, ChangesResponse } from '../api/changes'
import { useT } from '../i18n'
import { displayKind } from '../lib/changes'
import { count, shorten } from '../lib/format'
import { AppLink, GroupName, Time, TopicName } from './inline'

export function OnsetNote({
  onset,
  error,
  children,
}: {
  onset?: SeriesOnset
  error: string
  children?: React.ReactNode
}) {
  const t = useT()
  if (error) return <p className="since dim">? {t.changes.loadFailed(error)}</p>
  if (!onset) return <div className="since">{children}</div>
  const clear = onset.onset.why === ''
  return (
    <div className="since" data-test="since">
      <span className={clear ? '' : 'dim'}>{onset.text} </span>
      {clear &&
        onset.beside.map((c, i) => (
          <span key={i} title={t.changes.noCause}>
            {onset.distances[i] !== onset.distances[i - 1] && onset.distances[i]}{' '}
            <b>
              <ChangeSummary change={c} />
            </b>
            {i < onset.beside.length - 1 ? '; ' : t.changes.sentenceEnd()}
          </span>
        ))}
      {children}
    </div>
  )
}

/** Renders a change with links to its alert, topic and group. */
export function ChangeSummary({ change: c }: { change: Change }) {
  const text = c.detail.alarm ? (
    <AppLink to="/alerts/$id" params={{ id: c.detail.alarm }}>
      {c.summary}
    </AppLink>
  ) : (
    c.summary
  )
  return (
    <>
      {text}
      {c.topic && (
        <>
          {' '}
          · <TopicName name={c.topic} />
        </>
      )}
      {c.group && (
        <>
          {' '}
          · <GroupName name={c.group} />
        </>
      )}
    </>
  )
}

/** Links the keys of rejected messages to their timelines. */
export function RejectedKeys({ detail }: { detail: Record<string, string> }) {
  const t = useT()
  const keys = (detail.keys ?? '').split(' ').filter(Boolean)
  return (
    <>
      {keys.slice(0, 3).map((key) => (
        <span key={key}>
          {' '}
          <AppLink to="/keys/$key" params={{ key }} title={t.overview.rejectedKey}>
            {shorten(key, 40)}
          </AppLink>
        </span>
      ))}
    </>
  )
}

/** Shows each queue's offset before and after a reset. */
export function ResetOffsets({ detail }: { detail: Record<string, string> }) {
  const t = useT()
  if (!detail.queues || !detail.offsets) return null
  return (
    <details className="within">
      <summary>{t.changes.offsets}</summary>
      <span className="mono dim">{detail.offsets}</span>
    </details>
  )
}

export function ChangeList({ response }: { response: ChangesResponse }) {
  const t = useT()
  if (response.changes.length === 0) return <span className="dim"> {t.changes.none}</span>
  return (
    <details data-test="changes">
      <summary>{t.changes.list(count(response.changes.length + response.omitted))}</summary>
      <ul className="list">
        {response.changes.map((c, i) => (
          <li key={i}>
            <span className="dim mono nowrap">
              <Time ms={c.atMicros / 1000} />
              {c.everyMicros > 0 && (
                <>
                  {' '}
                  – <Time ms={c.toMicros / 1000} />
                </>
              )}
            </span>
            <span className="tag">{t.changes.kinds[c.kind] ?? t.eventKinds[displayKind(c)] ?? c.kind}</span>
            <span className="grow intext" style={{ overflowWrap: 'anywhere' }}>
              <ChangeSummary change={c} />
              {c.kind === 'refusal' && <RejectedKeys detail={c.detail} />}
              {c.kind === 'reset' && <ResetOffsets detail={c.detail} />}
              {(c.kind === 'topic' || c.kind === 'group') && c.detail.by && (
                <span className="dim"> ({c.detail.by})</span>
              )}
              {c.kind === 'deploy' && c.detail.by && <span className="dim"> {t.changes.postedBy(c.detail.by)}</span>}
            </span>
          </li>
        ))}
      </ul>
      {response.omitted > 0 && <p className="dim">{t.changes.older(count(response.omitted))}</p>}
    </details>
  )
}
