// Formats an alert's value, condition, labels and severity.
import type { ReactNode } from 'react'
import type { Alarm, AlarmRule } from '../../api/types'
import { useT, type Dictionary } from '../../i18n'
import { bytes, count, duration, rate } from '../../lib/format'
import { GroupName, Time, TopicName } from '../../parts/small'

/** Formats a value in its rule's unit. */
export function amount(value: number, unit: string, t: Dictionary): string {
  if (unit === '') return ''
  if (unit === 'seconds') return duration(value * 1e6)
  if (unit === 'share') return `${Math.round(value * 1000) / 10}%`
  if (unit === 'bytes') return bytes(value)
  const n = unit.includes('/') ? rate(value) : count(value)
  const word = (n === '1' && t.alarms.one[unit]) || t.alarms.units[unit]
  return word ? `${n} ${word}` : n
}

export function conditionOf(r: AlarmRule, t: Dictionary): string {
  const w = t.alarms
  const hold = duration(r.holdMillis * 1000)
  if (r.unit === '' || (r.threshold === 0 && !r.below)) return r.holdMillis ? w.after(hold) : w.atOnce
  return w.joined((r.below ? w.below : w.above)(amount(r.threshold, r.unit, t)), r.holdMillis ? w.holds(hold) : w.atOnce)
}

const links: Record<string, (name: string) => ReactNode> = { consumer_group: (name) => <GroupName name={name} />, topic: (name) => <TopicName name={name} /> }

/** Shows an alert's labels, with links for topics and groups. */
export function Where({ labels }: { labels: Record<string, string> }) {
  const t = useT()
  const names = Object.keys(labels).sort()
  if (names.length === 0) return <span className="dim">{t.alarms.everywhere}</span>
  return (
    <>
      {names.map((name, i) => (
        <span key={name} title={t.alarms.labels[name] ?? name}>{i > 0 && ' · '}{links[name]?.(labels[name]) ?? labels[name]}</span>
      ))}
    </>
  )
}

const tones: Record<string, string> = { critical: 'bad', major: 'warn' }
const signs: Record<string, string> = { critical: '✕', major: '!', warning: '·' }

export function Severity({ of, over = false }: { of: string; over?: boolean }) {
  const t = useT()
  return <span className={'tag ' + (over ? '' : (tones[of] ?? ''))}>{signs[of]} {t.alarms.severities[of] ?? of}</span>
}

/** Shows who acknowledged an alert and when its mute expires. */
export function Care({ alarm: a }: { alarm: Alarm }) {
  const t = useT()
  return (
    <span className="cut">
      {a.acknowledged ? <span title={a.acknowledged.note}>✓ {a.acknowledged.by}{a.acknowledged.note && `: ${a.acknowledged.note}`}</span> : !a.muted && a.state === 'firing' && <span className="dim">{t.alarms.nobody}</span>}
      {a.muted && <span className="warn" title={a.muted.reason}> {t.alarms.mutedUntil} <Time ms={a.muted.untilAt} /></span>}
    </span>
  )
}
