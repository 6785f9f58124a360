// Small inline components: links, copy buttons, times, and topic and group names.
import { Link, useSearch } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { now, toBrokerTime, useNow } from '../app/live'
import { useZone } from '../app/prefs'
import { copy } from '../app/toast'
import { rangeParamsOf, type UrlParams } from '../app/url'
import { useT } from '../i18n'
import { age as ageOf, hue, truncateMiddle } from '../lib/format'
import { nameClass } from '../lib/names'
import { clock, date, iso, offsetName, stamp, type Precision } from '../lib/time'
import { Icon } from './icons'

type AppLinkProps = {
  to: string
  params?: Record<string, string>
  search?: UrlParams
  className?: string
  children: ReactNode
  title?: string
  exact?: boolean
  hash?: string
}

/** An internal link that preserves the time range. */
export function AppLink({ to, params, search, className, children, title, exact, hash }: AppLinkProps) {
  const current = useSearch({ strict: false }) as UrlParams
  return (
    <Link
      to={to as never}
      params={params as never}
      search={{ ...rangeParamsOf(current), ...search } as never}
      hash={hash}
      className={className}
      title={title}
      activeOptions={{ exact, includeSearch: false }}
    >
      {children}
    </Link>
  )
}

export function CopyButton({ text, label }: { text: string; label: string }) {
  const t = useT()
  const onClick = (e: React.MouseEvent) => {
    e.stopPropagation()
    void copy(text, `${t.copied}: ${truncateMiddle(text, 16, 6)}`)
  }
  return (
    <button type="button" className="copy" aria-label={t.copyValue(label)} title={t.copyValue(label)} onClick={onClick}>
      <Icon name="copy" size={14} />
    </button>
  )
}

export function Id({ id, label, full = false }: { id: string; label: string; full?: boolean }) {
  return (
    <span className="nowrap">
      <span className="mono" title={id}>
        {full ? id : truncateMiddle(id)}
      </span>
      <CopyButton text={id} label={label} />
    </span>
  )
}

export function bothZones(ms: number): string {
  const local = `${date(ms, 'local')} ${clock(ms, 'local')} ${offsetName(ms)}`
  return `${local}\n${date(ms, 'utc')} ${clock(ms, 'utc')} UTC\n${Math.round(ms)}`
}

/** Shows a time. The tooltip has local time, UTC and the Unix timestamp. */
export function Time({ ms, precision = 's' }: { ms: number; precision?: Precision }) {
  const zone = useZone()
  const t = useT()
  if (!ms) return <span className="dim">{t.never}</span>
  return (
    <time dateTime={iso(ms)} title={bothZones(ms)} className="nowrap">
      {stamp(ms, zone, now(), precision)}
    </time>
  )
}

export function Age({ ms, interval = 1000 }: { ms: number; interval?: number }) {
  const t = useT()
  const at = useNow(interval)
  if (!ms) return <span className="dim">{t.never}</span>
  const d = Math.max(0, at - ms)
  return (
    <span className="nowrap" title={bothZones(ms)}>
      {t.ago(ageOf(d))}
    </span>
  )
}

export function TimeAge({ ms }: { ms: number }) {
  if (!ms) return <Time ms={0} />
  return (
    <span className="nowrap">
      <Time ms={ms} />{' '}
      <span className="dim">
        · <Age ms={ms} />
      </span>
    </span>
  )
}

export function Swatch({ name }: { name: string }) {
  return <i className="swatch" style={{ background: `var(--h${hue(name)})` }} aria-hidden="true" />
}

/** Links to a topic. A long name wraps, because any of its words may be the one that tells it from another. */
export function TopicName({ name }: { name: string }) {
  return (
    <AppLink to="/topics/$topic" params={{ topic: name }} className={nameClass(name)} title={name}>
      {name}
    </AppLink>
  )
}

export function GroupName({ name }: { name: string }) {
  return (
    <AppLink to="/groups/$group" params={{ group: name }} className={nameClass(name)} title={name}>
      {name}
    </AppLink>
  )
}

export function ApplicationName({ name }: { name: string }) {
  return (
    <AppLink to="/applications/$application" params={{ application: name }} className={nameClass(name)} title={name}>
      {name}
    </AppLink>
  )
}

export function CodeBlock({ text, label }: { text: string; label: string }) {
  const t = useT()
  return (
    <div className="code">
      <pre tabIndex={0} aria-label={label}>
        {text}
      </pre>
      <button type="button" className="copy" onClick={() => void copy(text, t.copied)}>
        {t.copy}
      </button>
    </div>
  )
}

/** Shows the age of the data once it is at least 10 seconds old. */
export function Freshness({ at }: { at: number }) {
  const t = useT()
  const age = Math.max(0, useNow() - toBrokerTime(at))
  if (!at || age < 10_000) return null
  return <span className="dim nowrap">{t.dataAge(ageOf(age))}</span>
}
