import { counted } from './plural'

export const topicIds = {
  tab: 'Business IDs',
  headline: (share: string, n: string) =>
    `${share} of the newest ${counted(n, 'message')} have an indexed business ID.`,
  withKeys: (share: string) =>
    `${share} have a key. A value that is also a key is found as a key, and is not listed here.`,
  nameFields: 'If they contain an order number or a similar ID, name its field.',
  auto: 'Fields that look like IDs are indexed.',
  autoAnd: (fields: string) => `Fields that look like IDs are indexed, and also ${fields}.`,
  only: (fields: string) => `Only these fields are indexed: ${fields}.`,
  off: 'Indexing is off for this topic.',
  offInHeader: 'business IDs not indexed',
  edit: 'Choose fields',
  unseen: (fields: string) =>
    `No value of ${fields} is indexed in these messages. Check the spelling, unless it is the key or you have just added it.`,
  field: 'Field',
  messages: 'Messages',
  share: 'Share',
  moreFields: (n: string) => `${counted(n, 'more field')} not shown`,
  gap: 'Messages that may lack IDs',
  next: 'What to do',
  gaps: {
    unscanned: ['Recorded by an earlier version, or while the index was off', 'Search their bodies.'],
    off: ['Sent while indexing was off for this topic', 'Search their bodies.'],
    limited: [
      'Too large, or with too many IDs',
      'Put the ID early in the body, or name only the fields that you need.',
    ],
    unreadable: [
      'Binary, free text, or Protobuf fields without a schema',
      'For Protobuf, add or update the schema. Otherwise, send the ID as a key or a property.',
    ],
    withheld: ['A value looks like a phone, card or identity number', 'If it is an ID, name its field.'],
    hidden: ['Some fields are masked', 'Unmask them if you have the right.'],
  } as Record<string, [why: string, next: string] | undefined>,
  empty: 'The trail has no messages of this topic',
  emptyText: 'The indexed fields appear here after the next send.',
  unknown: 'The topic’s messages cannot be read from the trail',
  disabled: 'Business IDs are not indexed on this node',
  disabledText: 'Check the settings trail.businessIds and trail.engine. You can still search the bodies.',
}
