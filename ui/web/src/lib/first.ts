// Whether the letter that was resent first was consumed: only then the others follow. Pure but for what it is given to call.
import type { MessageLife, ResentLetter } from '../api/types'

export type Outcome = 'consumed' | 'failed' | 'silent'

const clocks = 1000 // ms by which the clocks of two members may differ

/** What became of the copy that was stored then; undefined: nothing yet. */
export function outcomeOf(life: MessageLife, group: string, resent: ResentLetter): Outcome | undefined {
  const there = life.life.messages.some((m) => m.resentFrom !== '' && m.appendedMicros >= (resent.at - clocks) * 1000)
  if (!there) return undefined // what is known is of the letter itself
  const state = life.verdicts.find((v) => v.group === group)?.state
  if (state === 'consumed') return 'consumed'
  return state === 'retrying' || state === 'dead' ? 'failed' : undefined
}

export const patience = 60_000
const every = 1500

/** Asks until the group has consumed the first letter, or has not. */
export async function awaitFirst(ask: () => Promise<MessageLife>, group: string, resent: ResentLetter, wait: (ms: number) => Promise<void>, stopped: () => boolean): Promise<Outcome> {
  for (let waited = 0; waited < patience && !stopped(); waited += every) {
    await wait(every)
    const outcome = await ask().then((life) => outcomeOf(life, group, resent), () => undefined)
    if (outcome) return outcome
  }
  return 'silent'
}
