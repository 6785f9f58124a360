// The color and icon for each verdict, and the labels of the waterfall's items. The server renders the text of verdicts.
import type { Leadership, Verdict } from '../../api/types'
import type { Dictionary } from '../../i18n'
import type { Item } from '../../lib/waterfall/items'

export type Tone = 'ok' | 'warn' | 'bad' | 'none' | ''

const tones: Record<string, { tone: Tone; sign: string }> = {
  dead: { tone: 'bad', sign: '✕' },
  retrying: { tone: 'warn', sign: '↻' },
  scheduled: { tone: '', sign: '◷' },
  cancelled: { tone: 'none', sign: '⊘' },
  undecided: { tone: 'warn', sign: '½' },
  deduplicated: { tone: 'none', sign: '⊘' },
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

export const ackedWithErrorMark = { tone: 'warn' as Tone, sign: '!' }

export const isAckedWithError = (v: Pick<Verdict, 'state' | 'reports'>): boolean =>
  v.state === 'consumed' && (v.reports ?? []).some((r) => r.code === 'acked-with-error')

export function toneOf(v: Pick<Verdict, 'state' | 'unused' | 'reports'>): { tone: Tone; sign: string } {
  if (isAckedWithError(v)) return ackedWithErrorMark
  return tones[v.unused ? 'not-subscribed' : v.state] ?? { tone: 'none', sign: '?' }
}

export function describeItem(i: Item, t: Dictionary): string {
  if (i.kind === 'led') return t.lifecycle.leaderTerm((i.raw as Leadership).node, String((i.raw as Leadership).term))
  const text = t.lifecycle.item[i.kind]
  if (typeof text === 'function') return text(i.arg ?? '')
  return i.lane === 'broker' && i.arg ? `${text} · ${i.arg}` : text
}
