// Resends dead letters in bounded batches, with progress reports and cancellation.
import type { LetterRef } from '../api/acts'
import type { DeadLetters, ResentLetter } from '../api/types'

export const batchSize = 100 // the API's limit per request
export const gatherMax = 10_000 // dead letters per run

export type Progress = { done: number; outcomes: ResentLetter[] }

export type Pace = {
  perSecond: number // dead letters per second; 0 means unlimited
  failures: number // stop after this many failures; 0 means never
  wait: (ms: number) => Promise<void>
}
const atOnce: Pace = { perSecond: 0, failures: 0, wait: async () => {} }

const failed = ['refused', 'unknown']

/**
 * Sends batches until all are done or the run is stopped. If a request fails, the run ends and that
 * batch's outcomes are reported as unknown.
 */
export async function inBatches(refs: LetterRef[], send: (batch: LetterRef[]) => Promise<ResentLetter[]>, told: (p: Progress) => void, stopped: () => boolean, pace: Pace = atOnce): Promise<ResentLetter[]> {
  const outcomes: ResentLetter[] = []
  const size = pace.perSecond > 0 ? Math.min(batchSize, pace.perSecond) : batchSize
  const tooMany = () => pace.failures > 0 && outcomes.filter((o) => failed.includes(o.outcome)).length >= pace.failures
  let left = refs
  while (left.length > 0 && !stopped() && !tooMany()) {
    if (pace.perSecond > 0 && outcomes.length > 0) await pace.wait((1000 * size) / pace.perSecond)
    const batch = left.slice(0, size)
    let got: ResentLetter[]
    try {
      got = await send(batch)
    } catch (e) {
      const why = e instanceof Error ? e.message : String(e)
      outcomes.push(...batch.map((r) => none(r, 'unknown', why)))
      left = left.slice(batch.length)
      break
    }
    const tried = got.filter((r) => r.outcome !== 'not-tried')
    outcomes.push(...tried)
    left = [...batch.slice(tried.length), ...left.slice(batch.length)]
    told({ done: outcomes.length, outcomes })
    // Stop if the broker made no progress.
    if (tried.length === 0) break
  }
  outcomes.push(...left.map((r) => none(r, 'not-tried', '')))
  return outcomes
}

const none = (r: LetterRef, outcome: string, why: string): ResentLetter => ({ broker: r.broker, offset: r.offset, outcome, why, at: 0, topic: '', copyPosition: 0 })

/** Collects up to maxPerRun matching dead letters. `more` reports whether others remain. */
export async function gather(part: (before: string | undefined) => Promise<DeadLetters>, stopped: () => boolean) {
  const found: DeadLetters['letters'] = []
  let before: string | undefined
  for (;;) {
    if (stopped()) return { found, more: false }
    const p = await part(before)
    found.push(...p.letters)
    if (!p.next) return { found: found.slice(0, gatherMax), more: found.length > gatherMax }
    if (found.length >= gatherMax) return { found: found.slice(0, gatherMax), more: true }
    before = p.next
  }
}

/** The order in which outcomes are displayed. */
export const outcomeOrder = ['resent', 'already', 'missing', 'refused', 'unknown', 'not-tried'] as const

export function tally(outcomes: { outcome: string }[]): { outcome: string; n: number }[] {
  const n = new Map<string, number>()
  for (const o of outcomes) n.set(o.outcome, (n.get(o.outcome) ?? 0) + 1)
  const known = outcomeOrder as readonly string[]
  const rank = (x: string) => (known.includes(x) ? known.indexOf(x) : known.length)
  return [...n].map(([outcome, count]) => ({ outcome, n: count })).sort((a, b) => rank(a.outcome) - rank(b.outcome))
}
