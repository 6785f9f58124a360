// Chooses the headline above a waterfall.
import type { Verdict } from '../../api/types'
import type { Entry } from './rows'

export type Found = { entry: Entry; verdict: Verdict }

export type Answer =
  | ({ kind: 'verdict' } & Found)
  | { kind: 'rejected'; entry: Entry }
  /** No group needs attention. `held` has a verdict for each message that no group could receive yet, or ever. With `partial`, some groups are hidden from the user or unknown to the node. */
  | { kind: 'finished'; consumed: string[]; filtered: string[]; held: Found[]; unchecked: number; partial: boolean }

const isSame = (a: Verdict, b: Verdict): boolean =>
  a.group === b.group && a.send === b.send && JSON.stringify(a.where) === JSON.stringify(b.where)

/** `urgent` is the server's choice of the verdict that most needs attention. */
export function answerOf(entries: Entry[], urgent: Verdict | null | undefined): Answer {
  const all = entries.flatMap((entry) => (entry.verdicts ?? []).map((verdict) => ({ entry, verdict })))
  // An unused group is news only if no other group has consumed anything.
  const verdicts = all.some((x) => x.verdict.state === 'consumed') ? all.filter((x) => !x.verdict.unused) : all
  const unfinished = urgent && verdicts.find((x) => isSame(x.verdict, urgent))
  if (unfinished) return { kind: 'verdict', ...unfinished }
  // Producers repeat a send that was throttled, so a later message in its topic makes a rejection old news.
  const sentLater = (e: Entry): boolean =>
    entries.some((x) => x.kind === 'sent' && x.topic === e.topic && x.atMicros > e.atMicros)
  const rejected = entries.findLast((e) => e.kind !== 'sent' && !sentLater(e))
  if (rejected) return { kind: 'rejected', entry: rejected }
  const swallowed = verdicts.find((x) => x.verdict.reports?.some((r) => r.code === 'acked-with-error'))
  if (swallowed) return { kind: 'verdict', ...swallowed }
  const groupsIn = (state: string): string[] => [
    ...new Set(verdicts.filter((x) => x.verdict.state === state).map((x) => x.verdict.group)),
  ]
  const sent = entries.filter((e) => e.kind === 'sent')
  const ofGroup = ['consumed', 'filtered', 'not-subscribed']
  return {
    kind: 'finished',
    consumed: groupsIn('consumed'),
    filtered: groupsIn('filtered'),
    held: entries.flatMap((e) => verdicts.find((x) => x.entry === e && !ofGroup.includes(x.verdict.state)) ?? []),
    unchecked: sent.filter((e) => !e.send).length,
    partial: sent.some((e) => e.send > 0 && !e.judged),
  }
}
