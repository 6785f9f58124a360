// Tones of verdicts, and labels of timeline items. The server renders the text of verdicts.
import type { Leadership, Message, Verdict } from '../../api/types'
import type { Dictionary } from '../../i18n'
import { duration } from '../../lib/format'
import type { Item } from '../../lib/waterfall/model'

export type Tone = 'ok' | 'warn' | 'bad' | 'none' | ''

const tones: Record<string, { tone: Tone; sign: string }> = {
  dead: { tone: 'bad', sign: '✕' },
  retrying: { tone: 'warn', sign: '↻' },
  scheduled: { tone: '', sign: '◷' },
  cancelled: { tone: 'none', sign: '⊘' },
  undecided: { tone: 'warn', sign: '½' },
  'rolled-back': { tone: 'none', sign: '⊘' },
  discarded: { tone: 'bad', sign: '✕' },
  delivered: { tone: 'warn', sign: '↻' },
  offline: { tone: 'bad', sign: '✕' },
  waiting: { tone: 'warn', sign: '◔' },
  expired: { tone: 'bad', sign: '✕' },
  deleted: { tone: 'bad', sign: '✕' },
  unknown: { tone: 'none', sign: '?' },
  skipped: { tone: 'warn', sign: '↷' },
  filtered: { tone: 'none', sign: '○' },
  consumed: { tone: 'ok', sign: '✓' },
  'not-subscribed': { tone: 'none', sign: '–' },
}

export const toneOf = (v: Verdict) => tones[v.state] ?? { tone: 'none' as Tone, sign: '?' }

export function what(i: Item, t: Dictionary): string {
  if (i.what === 'led') return t.life.led((i.raw as Leadership).node, String((i.raw as Leadership).term))
  const words = t.life.item[i.what]
  if (typeof words === 'function') return words(i.arg ?? '')
  return i.lane === 'broker' && i.arg ? `${words} · ${i.arg}` : words
}

function accepted(i: Item, t: Dictionary): string {
  const m = i.raw as Message
  const slowest = m.slowest && m.committedMicros ? ` · ${t.life.slowest(String(m.slowest))}` : ''
  return `${t.life.item.accepted} ${duration(m.ackedMicros - m.receivedMicros)}${slowest}${i.arg ? ' · ' + i.arg : ''}`
}

/** Returns the short label shown in the waterfall. */
export function label(i: Item, t: Dictionary): string {
  // Clients report durations in whole milliseconds.
  const took = i.source === 'client' && i.to === i.from ? '< 1 ms' : duration(i.to - i.from)
  const text = what(i, t)
  if (i.what === 'notRecorded' || i.what === 'led') return text
  if (i.what === 'nobody') return `${text} · ${took}`
  if (i.what === 'fired') return `${t.life.item.firedShort} ${t.life.late(duration(i.late ?? 0))}`
  if (i.what === 'dead') return '✕ ' + text
  if (i.shape === 'diamond') return i.what === 'ack' ? '✓ ' + text : i.what === 'delivered' || i.what === 'passed' ? '' : text
  if (i.what === 'process') return `${i.tone === 'bad' ? '✕ ' : ''}${i.attempt ? t.life.attempts(i.attempt) + ' · ' : ''}${took}`
  if (i.what === 'held') return took
  if (i.shape === 'thin') return i.what === 'answer' ? accepted(i, t) : ''
  return `${text} ${took}`
}
