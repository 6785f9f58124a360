// Selects the changes and the onset that a chart shows. Their sentences come from the server.
import type { Change, SeriesOnset } from '../api/changes'

/** Maps chart line IDs to the API's series names. */
const seriesOf: Record<string, string[]> = {
  in: ['store'],
  out: ['deliver'],
  store: ['store'],
  deliver: ['deliver'],
  ack: ['ack'],
  lag: ['backlog'],
  backlog: ['backlog'],
  storeP99: ['storeP99'],
  processP99: ['processP99'],
}

/**
 * Picks the onset to show for a chart's lines. Clear onsets are preferred, and ties follow `order`.
 */
export function onsetFor(lines: string[], series: SeriesOnset[]): SeriesOnset | undefined {
  const names = [...new Set(lines.flatMap((l) => seriesOf[l] ?? []))].sort(
    (a, b) => order.indexOf(a) - order.indexOf(b),
  )
  const found = names.flatMap((name) => series.filter((s) => s.series === name))
  return (
    found.find((s) => s.onset.why === '') ??
    found.find((s) => s.onset.why === 'gradual' || s.onset.why === 'before') ??
    found[0]
  )
}

const order = ['backlog', 'deliver', 'ack', 'store', 'processP99', 'storeP99']

/**
 * Returns the change closest to position `at` and within `reach` of it. x returns a change's
 * position.
 */
export function nearest(all: Change[], at: number, maxDistance: number, x: (c: Change) => number): Change | undefined {
  let best: Change | undefined
  for (const c of all)
    if (Math.abs(x(c) - at) <= maxDistance && (!best || Math.abs(x(c) - at) < Math.abs(x(best) - at))) best = c
  return best
}
