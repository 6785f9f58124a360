// Selects the changes and the onset that a chart shows. Their sentences come from the server.
import type { Change, SeriesOnset } from '../api/changes'

/** Series of the API by a chart's lines. */
const seriesOf: Record<string, string[]> = { in: ['store'], out: ['deliver'], store: ['store'], deliver: ['deliver'], ack: ['ack'], lag: ['backlog'], backlog: ['backlog'], storeP99: ['storeP99'], processP99: ['processP99'] }

/** What a chart with these lines tells: the first that is clear, what is wrong before what follows from it. */
export function onsetFor(lines: string[], series: SeriesOnset[]): SeriesOnset | undefined {
  const mine = [...new Set(lines.flatMap((l) => seriesOf[l] ?? []))].sort((a, b) => order.indexOf(a) - order.indexOf(b))
  const found = mine.flatMap((name) => series.filter((s) => s.series === name))
  return found.find((s) => s.onset.why === '') ?? found.find((s) => s.onset.why === 'gradual' || s.onset.why === 'before') ?? found[0]
}

const order = ['backlog', 'deliver', 'ack', 'store', 'processP99', 'storeP99']

/** The one that is nearest to a place on a chart, if it is near enough; x gives a change's place. */
export function nearest(all: Change[], at: number, reach: number, x: (c: Change) => number): Change | undefined {
  let best: Change | undefined
  for (const c of all) if (Math.abs(x(c) - at) <= reach && (!best || Math.abs(x(c) - at) < Math.abs(x(best) - at))) best = c
  return best
}
