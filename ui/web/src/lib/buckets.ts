// Computes histogram bars for a time range. Times are in µs.
import type { Bucket, Matches, Message } from '../api/types'

export type Bar = { from: number; to: number; count: number }

/**
 * Returns n bars of equal width. It uses the server's buckets if there are any, and otherwise
 * counts the loaded rows.
 */
export function bars(range: { from: number; to: number }, given: Bucket[] | undefined, rows: Message[], n: number): Bar[] {
  const width = Math.max(1, (range.to - range.from) / n)
  const out = Array.from({ length: n }, (_, i) => ({ from: range.from + i * width, to: range.from + (i + 1) * width, count: 0 }))
  const put = (at: number, count: number) => {
    const i = Math.min(n - 1, Math.max(0, Math.floor((at - range.from) / width)))
    out[i].count += count
  }
  // Place each bucket by its midpoint, because its start may fall just outside the matching bar.
  const half = given && given.length > 1 ? (given[1].atMicros - given[0].atMicros) / 2 : 0
  if (given?.length) for (const b of given) put(b.atMicros + half, b.count)
  else for (const m of rows) put(m.appendedMicros, 1)
  return out
}

/**
 * Returns a bar count that matches the server's bucket width, so that no bar falls between two
 * buckets.
 */
export function barCount(range: { from: number; to: number }, given: Bucket[] | undefined, most: number): number {
  if (!given || given.length < 2) return most
  let step = Infinity
  for (let i = 1; i < given.length; i++) step = Math.min(step, given[i].atMicros - given[i - 1].atMicros)
  if (step <= 0) return most
  return Math.max(1, Math.min(most, Math.round((range.to - range.from) / step)))
}

/**
 * Returns the histogram for a search. Once all rows are loaded it counts those, because the server
 * counts every stored copy of a message.
 */
export function histogramOf(range: { from: number; to: number }, done: Matches | undefined, rows: Message[]): Bar[] {
  const given = done?.histogram
  return bars(range, done && !done.next ? undefined : given, rows, barCount(range, given, 120))
}
