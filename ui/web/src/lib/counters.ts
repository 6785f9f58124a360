// Derives rates from monotonic counters. Recent samples are kept in memory while the page is open.
export type Sample = { at: number; total: number }

const maxSamples = 60
/** The time in ms over which every page averages a current rate. */
export const rateWindow = 10_000
const recent = rateWindow + 2000 // allows for late polls
const samplesByKind = new Map<string, Map<string, Sample[]>>()

/**
 * Records the totals from one poll. A total that decreased means the broker restarted, so its
 * samples are discarded.
 */
export function recordTotals(kind: string, at: number, totals: [string, number][]) {
  let names = samplesByKind.get(kind)
  if (!names) samplesByKind.set(kind, (names = new Map()))
  for (const [name, total] of totals) {
    const samples = names.get(name) ?? []
    const last = samples.at(-1)
    if (last && at <= last.at) continue
    if (last && total < last.total) samples.length = 0
    samples.push({ at, total })
    if (samples.length > maxSamples) samples.shift()
    names.set(name, samples)
  }
}

export const samplesOf = (kind: string, name: string): Sample[] => samplesByKind.get(kind)?.get(name) ?? []

/** Returns the recent rate per second, or undefined until there are two samples. */
export function rateOf(samples: Sample[]): number | undefined {
  const last = samples.at(-1)
  if (!last || samples.length < 2) return undefined
  const first = samples.find((s) => last.at - s.at <= recent && s !== last) ?? samples[samples.length - 2]
  return ((last.total - first.total) * 1000) / (last.at - first.at)
}

/** Returns the rate between each pair of consecutive samples. */
export function trendOf(samples: Sample[]): number[] {
  return samples.slice(1).map((s, i) => ((s.total - samples[i].total) * 1000) / (s.at - samples[i].at))
}
