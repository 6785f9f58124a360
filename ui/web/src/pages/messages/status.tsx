// The status of a search (found, no matches, not recorded or failed), with scan statistics and
// suggestions.
import type { ReactNode } from 'react'
import { ApiError } from '../../api/client'
import { useLive } from '../../app/live'
import { formatRelativeRange, formatRange } from '../../app/range-picker'
import { useZone } from '../../app/prefs'
import { useRange, useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { bytes, count, duration } from '../../lib/format'
import { lengthOf } from '../../lib/range'
import { clockMicros } from '../../lib/time'
import { StatusMessage, ErrorState } from '../../components/states'
import { Unindexed } from '../../components/id-lookup'
import { filterNames } from './filters'
import type { SearchState } from './stream'
import { AppLink } from '../../components/inline'

export function ScanStats({ search }: { search: SearchState }) {
  const t = useT()
  const d = search.done
  if (!d) return null
  if (d.rowsRead === 0) return <span className="dim">{t.messages.took(duration(d.elapsedMicros))}</span>
  return (
    <span className="dim">{t.messages.scanned(count(d.rowsRead), bytes(d.bytesRead), duration(d.elapsedMicros))}</span>
  )
}

const maxTrailLagMicros = 3e6

/**
 * The status line above the table. `shown` is the row count after merging copies and hiding system
 * topics.
 */
export function Summary({
  search,
  stop,
  retrying,
  shown = search.messages.length,
  hidden = 0,
}: {
  search: SearchState
  stop: () => void
  retrying: boolean
  shown?: number
  hidden?: number
}) {
  const t = useT()
  const zone = useZone()
  const lag = useLive().trail?.lagMicros ?? 0
  const running = search.state === 'running' || search.state === 'older'
  const n = count(shown)
  return (
    <div className="strip" role="status" data-test="summary" style={{ fontSize: 13, minHeight: 36, gap: '4px 12px' }}>
      {retrying ? (
        <span>{t.messages.retrying}</span>
      ) : running ? (
        <span>{t.messages.searching} …</span>
      ) : (
        <Outcome search={search} n={n} />
      )}
      {running && search.scannedTo && (
        <span className="dim">{t.messages.searchedBack(clockMicros(search.scannedTo, zone))}</span>
      )}
      {running && (
        <button type="button" className="act" onClick={stop}>
          {t.messages.stop}
        </button>
      )}
      {!running && <ScanStats search={search} />}
      {hidden > 0 && <span className="dim">{t.messages.hidden(count(hidden))}</span>}
      {search.done?.answer === 'found' && search.done.reason && <span className="warn">! {search.done.reason}</span>}
      {search.done?.answer === 'found' && search.done.unindexed?.some((r) => r.reason === 'unscanned') && (
        <span className="warn">! {t.idLookup.partly}</span>
      )}
      {!running && lag > maxTrailLagMicros && <span className="warn">! {t.messages.trailBehind(duration(lag))}</span>}
      <span className="grow" />
      <span className="dim">{t.messages.browsing}</span>
    </div>
  )
}

function Outcome({ search, n }: { search: SearchState; n: string }) {
  const t = useT()
  if (search.state === 'stopped') return <span className="warn">! {t.messages.stopped}</span>
  if (search.state === 'broken' || search.done?.answer === 'failed')
    return <span className="bad">✕ {t.messages.failed}</span>
  if (search.done?.answer === 'not-recorded') return <span className="none">? {t.messages.notRecorded}</span>
  if (search.done && search.messages.length === 0) return <span>{t.messages.empty}</span>
  return <b style={{ fontWeight: 600 }}>{search.done?.next ? t.messages.foundMore(n) : t.messages.found(n)}</b>
}

function useQueryText(): ReactNode {
  const t = useT()
  const zone = useZone()
  const [params] = useUrl()
  const { range } = useRange()
  const filters = filterNames.filter((f) => params[f]).map((f) => `${t.messages.filters[f]} = ${params[f]}`)
  return [...(params.id ? [`${t.messages.id} = ${params.id}`] : []), ...filters, formatRange(range, t, zone)].join(
    ' · ',
  )
}

/** Replaces the table when a search returns no rows. */
export function NoRows({ search, refresh, retrying }: { search: SearchState; refresh: () => void; retrying: boolean }) {
  const t = useT()
  const queryText = useQueryText()
  const [params] = useUrl()
  if (retrying || search.state === 'running' || search.state === 'idle') return null
  if (search.error instanceof ApiError) return <ErrorState error={search.error} retry={refresh} />
  const d = search.done
  const failed = search.state === 'broken' || d?.answer === 'failed'
  const notRecorded = d?.answer === 'not-recorded'
  const title = failed
    ? t.messages.failed
    : notRecorded
      ? t.messages.notRecorded
      : search.state === 'stopped'
        ? t.messages.stopped
        : t.messages.empty
  return (
    <StatusMessage
      tone={failed ? 'bad' : notRecorded ? 'none' : undefined}
      title={title}
      actions={<Suggestions failed={failed} refresh={refresh} />}
    >
      <p>
        {failed
          ? String(d?.reason ?? search.error ?? '')
          : notRecorded
            ? t.messages.notRecordedText
            : d
              ? t.messages.emptyText
              : ''}
      </p>
      {!failed && d?.reason && <p>{d.reason}</p>}
      <Unindexed ranges={d?.unindexed} value={params.key} />
      {!failed && params.key && (
        <p>
          {t.messages.exactKey}{' '}
          <AppLink to="/keys/$key" params={{ key: params.key }}>
            {t.messages.searchRejected}
          </AppLink>
        </p>
      )}
      <p>
        {t.messages.query}: {queryText}
      </p>
      <p>
        <ScanStats search={search} />
      </p>
    </StatusMessage>
  )
}

const wider = ['1h', '24h', '7d', '30d']

function Suggestions({ failed, refresh }: { failed: boolean; refresh: () => void }) {
  const t = useT()
  const [params, set] = useUrl()
  const { range, setRange } = useRange()
  const length = 'last' in range ? lengthOf(range.last)! : 0
  const dropped = filterNames.findLast((f) => params[f])
  return (
    <>
      <button type="button" className="act" onClick={refresh}>
        {failed ? t.retry : t.refresh}
      </button>
      {wider
        .filter((w) => lengthOf(w)! > length)
        .slice(0, 3)
        .map((w) => (
          <button key={w} type="button" className="act" onClick={() => setRange({ last: w })}>
            {t.messages.widen(t.range.last(formatRelativeRange(w, t)))}
          </button>
        ))}
      {dropped && (
        <button type="button" className="act" onClick={() => set({ [dropped]: undefined }, false)}>
          {t.messages.removeFilter(`${t.messages.filters[dropped]} = ${params[dropped]}`)}
        </button>
      )}
    </>
  )
}
