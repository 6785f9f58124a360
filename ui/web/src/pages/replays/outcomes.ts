// Describes the messages that a replay skips.
import type { ReplayCounts } from '../../api/replays'
import type { Dictionary } from '../../i18n'
import { count } from '../../lib/format'

const skippedOutcomes = ['missing', 'already', 'filtered', 'pending', 'rejected', 'arrived', 'underway'] as const

export const handled = (c: ReplayCounts): number => skippedOutcomes.reduce((n, o) => n + (c[o] ?? 0), c.replayed)

export const skipped = (c: ReplayCounts, w: Dictionary['replays']): string[] =>
  skippedOutcomes.filter((o) => c[o]).map((o) => w.skipped[o](count(c[o] ?? 0)))
