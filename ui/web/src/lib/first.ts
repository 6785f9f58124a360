// Canary resend: one dead letter is resent first, and the rest follow only if it is consumed.
import type { MessageLife, ResentLetter } from '../api/types'

export type Outcome = 'consumed' | 'failed' | 'silent'

const clocks = 1000 // tolerated skew between replicas, in ms

/** Returns the outcome of the resent copy, or undefined if there is none yet. */
export function outcomeOf(life: MessageLife, group: string, resent: ResentLetter): Outcome | undefined {
  const there = life.life.messages.some((m) => m.resentFrom !== '' && m.appendedMicros >= (resent.at - clocks) * 1000)
  // Until the copy reaches the trail, the verdict still describes the original dead letter.
  if (!there) return undefined
  const state = life.verdicts.find((v) => v.group === group)?.state
  if (state === 'consumed') return 'consumed'
  return state === 'retrying' || state === 'dead' ? 'failed' : undefined
}

export const patience = 60_000
const every = 1500

/** Polls until the canary is consumed or fails. Returns "silent" on timeout or cancellation. */
export async function awaitFirst(ask: () => Promise<MessageLife>, group: string, resent: ResentLetter, wait: (ms: number) => Promise<void>, stopped: () => boolean): Promise<Outcome> {
  for (let waited = 0; waited < patience && !stopped(); waited += every) {
    await wait(every)
    const outcome = await ask().then((life) => outcomeOf(life, group, resent), () => undefined)
    if (outcome) return outcome
  }
  return 'silent'
}
