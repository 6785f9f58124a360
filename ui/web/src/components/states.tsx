// Components for empty, loading and error states.
import type { ReactNode } from 'react'
import { ApiError } from '../api/client'
import { Canceled } from '../api/jobs'
import { useT } from '../i18n'
import { notableGaps, type CoveredRange } from '../lib/gaps'

type Tone = 'bad' | 'warn' | 'none' | 'ok'
const icons: Record<Tone, string> = { bad: '✕', warn: '!', none: '?', ok: '✓' }

export function StatusMessage({
  tone,
  title,
  children,
  actions,
}: {
  tone?: Tone
  title: string
  children?: ReactNode
  actions?: ReactNode
}) {
  return (
    <div className="answer" role={tone === 'bad' ? 'alert' : 'status'}>
      <h2>
        {tone && (
          <span className={tone} aria-hidden="true">
            {icons[tone]}
          </span>
        )}
        {title}
      </h2>
      {children}
      {actions && <div className="row wrap">{actions}</div>}
    </div>
  )
}

/** Warns that counts from the trail may be too low. The reasons are in the tooltip. */
export function IncompleteWarning({ coverage }: { coverage?: CoveredRange }) {
  const t = useT()
  const gaps = coverage ? notableGaps(coverage) : []
  if (!gaps.length) return null
  return (
    <p className="strip warn" data-test="incomplete" title={gaps.map((g) => g.reason).join('\n')}>
      ? {t.incomplete}
    </p>
  )
}

export function ErrorState({ error, retry }: { error: unknown; retry?: () => void }) {
  const t = useT()
  const p = error instanceof ApiError ? error.problem : undefined
  const unreachable = p?.type === 'unreachable'
  const actions = retry && (
    <button type="button" className="act" onClick={retry}>
      {t.retry}
    </button>
  )
  if (error instanceof Canceled) return <StatusMessage title={t.job.canceled} actions={actions} />
  return (
    <StatusMessage
      tone="bad"
      title={unreachable ? t.problem.unreachable : (p?.title ?? String(error))}
      actions={actions}
    >
      <dl className="facts" style={{ marginTop: 10 }}>
        <Fact name={t.problem.reason} value={p?.detail} />
        <Fact name={t.problem.next} value={unreachable ? t.problem.unreachableNext : p?.next} />
        <Fact name={t.problem.url} value={error instanceof ApiError ? error.url : ''} mono />
        <Fact name={t.problem.requestId} value={p?.id} mono />
      </dl>
    </StatusMessage>
  )
}

export function Fact({ name, value, mono }: { name: string; value: ReactNode; mono?: boolean }) {
  if (value === undefined || value === null || value === '') return null
  return (
    <>
      <dt>{name}</dt>
      <dd className={mono ? 'mono' : ''}>{value}</dd>
    </>
  )
}

/** Placeholder bars for the first load. */
export function Skeleton({ rows = 8 }: { rows?: number }) {
  const t = useT()
  return (
    <div className="pad" role="status" aria-label={t.loading}>
      {Array.from({ length: rows }, (_, i) => (
        <div key={i} className="skel" style={{ height: 14, width: `${90 - ((i * 37) % 50)}%`, margin: '14px 0' }} />
      ))}
    </div>
  )
}

type Loading<T> = { data: T | undefined; error: unknown; isPending: boolean; refetch: () => unknown }

/**
 * Renders a query's data, error or loading state. If a refetch fails, the old data stays visible
 * below an error banner.
 */
export function Loaded<T>({
  query,
  children,
  rows,
}: {
  query: Loading<T>
  children: (data: T) => ReactNode
  rows?: number
}) {
  if (query.data !== undefined) {
    return (
      <>
        {query.error !== null && <StaleBanner error={query.error} />}
        {children(query.data)}
      </>
    )
  }
  if (query.error) return <ErrorState error={query.error} retry={() => void query.refetch()} />
  return <Skeleton rows={rows} />
}

function StaleBanner({ error }: { error: unknown }) {
  const t = useT()
  const p = error instanceof ApiError ? error.problem : undefined
  if (error instanceof Canceled)
    return (
      <div className="strip dim" role="status">
        {t.job.canceled}
      </div>
    )
  return (
    <div className="strip bad" role="alert">
      ✕ {p?.type === 'unreachable' ? t.problem.unreachable : (p?.title ?? String(error))} {p?.id}
    </div>
  )
}
