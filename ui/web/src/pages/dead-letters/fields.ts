// Derived fields of a dead letter, shared by the table and the side panel.
import type { Dictionary } from '../../i18n'

export const deadLetterKey = (d: { broker: string; offset: number }) => `${d.broker}/${d.offset}`
/**
 * Returns the message ID for looking up a dead letter's lifecycle: its unique key, or else its
 * original ID.
 */
export const lifecycleId = (d: { uniqKey: string; originMessage: string }) => d.uniqKey || d.originMessage

/** Returns the short and long descriptions of why a message was dead-lettered. */
export const reasonOf = (d: { reason?: string }, w: Dictionary['deadLetters']) =>
  w.reasons[d.reason || 'unknown'] ?? { short: d.reason!, long: '' }
