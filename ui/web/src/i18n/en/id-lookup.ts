// Strings for searches by business ID.
import { counted } from './plural'

export const idLookup = {
  title: (value: string) => `Business ID ${value}`,
  field: 'Field',
  fieldHint: 'ID field, such as orderSn',
  matched: 'Matched in',
  keys: 'message key',
  messages: (n: string) => counted(n, 'message'),
  automatic: 'Best matches',
  noneInField: (field: string) => `No messages have this value in ${field}`,
  suggestion: (field: string, value: string) => `${field} ${value}`,
  byField: (field: string) => `matched as business IDs in ${field}`,
  otherFields: 'some values also occur in',
  onlyKeys: 'Only keys were matched. The value also occurs in:',
  selectedBy: (field: string) => `Selected by the business ID in ${field}.`,
  missing: { expired: 'ID no longer stored', unread: 'ID not read' } as Record<string, string>,
  missingHint: {
    expired: 'The message has left the log, and the trail has only a hash of its business ID.',
    unread: 'The message could not be read from the log in time.',
  } as Record<string, string>,
  unindexed: 'Business IDs were not searched in these messages:',
  partly: 'Some messages in this range were recorded without business IDs.',
  everyTopic: 'All topics',
  until: 'until',
  reasons: {
    unscanned: 'recorded without business IDs',
    limited: 'too large, or too many IDs',
    hidden: 'masked fields',
    withheld: 'values that look like phone, card or identity numbers',
    off: 'business IDs are turned off',
    named: 'only the fields that the topic names',
    unreadable: 'binary or free-text bodies',
  } as Record<string, string>,
  scan: 'Scan bodies',
  moreTopics: (n: string) => `and ${n} more`,
}
