// Time ranges, either relative ("last 15 min") or absolute. An absolute range without an end lasts until now.
import { parseDuration } from './time'

export type Range = { last: string } | { from: number; to?: number }

export const presets = ['5m', '15m', '1h', '6h', '24h', '7d', '30d']
export const defaultRange: Range = { last: '15m' }

const maxLength = 99999 * 86400e3

export const lengthOf = parseDuration

/** Links that the server writes have the API's microseconds instead of milliseconds. */
const inMillis = (epoch: number) => (epoch > 1e14 ? epoch / 1000 : epoch)

export function fromUrl(p: Record<string, string | undefined>): Range {
  const from = inMillis(Number(p.from))
  const to = inMillis(Number(p.to))
  if (p.from && p.to && from < to) return { from, to }
  if (from > 0 && Number.isFinite(from) && !p.to && !p.last) return { from }
  const length = lengthOf(p.last ?? '')
  if (!p.last || !length || length < 1000 || length > maxLength) return defaultRange
  return { last: /^\d+[smhd]$/.test(p.last) ? p.last : `${Math.round(length / 1000)}s` }
}

export function toUrl(r: Range): { last?: string; from?: string; to?: string } {
  if ('last' in r) return { last: r.last === '15m' ? undefined : r.last, from: undefined, to: undefined }
  return {
    last: undefined,
    from: String(Math.round(r.from)),
    to: r.to === undefined ? undefined : String(Math.round(r.to)),
  }
}

export function resolve(r: Range, now: number): { from: number; to: number } {
  return 'last' in r
    ? { from: now - lengthOf(r.last)!, to: now }
    : { from: r.from, to: r.to ?? Math.max(now, r.from + 1000) }
}

/**
 * Moves a range by a multiple of its length, but never past now. Moving a relative range back makes
 * it absolute.
 */
export function shift(r: Range, steps: number, now: number): Range {
  const { from, to } = resolve(r, now)
  const length = to - from
  if (to + steps * length >= now) return 'last' in r ? r : { from: now - length, to: now }
  return { from: from + steps * length, to: to + steps * length }
}

export function zoom(r: Range, factor: number, now: number): Range {
  const { from, to } = resolve(r, now)
  const length = Math.max(1000, (to - from) * factor)
  if ('last' in r) {
    const seconds = Math.min(99999, Math.max(1, Math.round(length / 1000)))
    return { last: seconds % 60 ? `${seconds}s` : `${seconds / 60}m` }
  }
  const middle = (from + to) / 2
  return { from: middle - length / 2, to: Math.min(now, middle + length / 2) }
}

const roundSteps = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400]

/**
 * Returns a round step, in ms, that divides length into at most n parts. The default minimum of 60
 * s is the resolution of the trail's rates.
 */
export function stepFor(length: number, n: number, minSeconds = 60): number {
  const s = roundSteps.find((v) => v >= minSeconds && length / 1000 / v <= n) ?? 86400
  return s * 1000
}
