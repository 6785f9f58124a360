// Strings for the Analysis page: comparisons and the heat map.
import { counted } from './plural'

export const analysis = {
  title: 'Analysis',
  subtitle: 'What do these messages have in common?',
  setLabel: 'Messages',
  sets: {
    retried: 'Failed first attempt',
    dead: 'Dead letters',
    late: 'Delivered late',
    slow: 'Slow to consume',
    filtered: 'Filtered',
    duplicated: 'Duplicates',
    all: 'All vs. earlier',
    box: 'Heat map selection',
    matching: 'Matching',
  } as Record<string, string>,
  against: 'Compare with',
  baselines: { rest: 'other messages', earlier: 'an earlier period' } as Record<string, string>,
  metric: 'Duration',
  metrics: {
    total: 'Store to ack',
    wait: 'Store to delivery',
    hold: 'Delivery to ack',
    store: 'Send to store',
  } as Record<string, string>,
  alikeText:
    'No tag, key, queue, client, producer, size, property or body field is much more frequent in these messages than in the others. The cause may be elsewhere, so check the consumer group and the events at that time.',
  tooFewText: (least: number) =>
    `A comparison needs at least 3 selected messages and ${counted(least, 'message')} in total. Choose a longer time range.`,
  emptySetText: (n: string) => `${counted(n, 'other message was', 'other messages were')} examined.`,
  empty: 'No messages were stored in this time range',
  notRecorded: 'No trail data for this time range',
  failed: 'Trail query failed',
  commonAttributes: 'Common attributes',
  selected: 'Selected',
  others: 'Others',
  earlier: 'Earlier',
  search: 'Search',
  example: 'Example',
  compared: (n: string, all: string, others: string, allOthers: string) =>
    `Compared ${n} of ${all} selected messages with ${others} of ${allOthers} others.`,
  allExamined: (n: string) =>
    n === '1' ? 'The only stored message was examined.' : `All ${n} stored messages were examined.`,
  sampled: (share: string, n: string, parts: number) =>
    `Sampled ${share} of ${n} stored messages from ${counted(parts, 'interval')} across the time range. Rare cases may be missing.`,
  topics: (n: number, all: number) =>
    `Only the ${n} busiest of ${all} topics are included. Select a topic or group to analyze the others.`,
  threshold: (d: string) => `The slowest 5% took ${d} or longer.`,
  properties: (n: string, why: string) =>
    `Properties and bodies were read from ${counted(n, 'message')}${why ? `: ${why}` : ''}.`,
  took: (d: string) => `The query took ${d}.`,
  heat: 'Latency heat map',
  heatHint: 'Drag to select messages to analyze.',
  heatLabel: (n: string) => `Heat map of ${counted(n, 'message')} by time and duration`,
  heatNone: 'No data for this duration metric in the time range',
  cell: (n: string, at: string, from: string, to: string) => `${counted(n, 'message')} at ${at}, ${from} to ${to}`,
  cellFailed: (n: string) => `${n} failed on the first attempt`,
  unknown: (n: string) => `Not shown: ${counted(n, 'undelivered or unacknowledged message')}.`,
  commits: 'RocketMQ 4 clients commit offsets every 5 s, so durations up to 5 s are normal.',
  selection: (from: string, to: string) => `Selection: ${from} to ${to}`,
  anyTopic: 'Topic: any',
  anyGroup: 'Consumer group: any',
  attributes: {
    bodyFormat: 'Body format',
    topic: 'Topic',
    tag: 'Tag',
    key: 'Key',
    queue: 'Queue',
    broker: 'Broker group',
    group: 'Consumer group',
    client: 'Consumer',
    application: 'Reported application',
    handlerError: 'Reported error',
    slowestCall: 'Slowest reported call',
    clientVersion: 'Consumer version',
    clientHost: 'Consumer address',
    producer: 'Producer',
    producerGroup: 'Producer group',
    producerVersion: 'Producer version',
    producerHost: 'Producer address',
    type: 'Type',
    size: 'Size',
    attempts: 'Attempts',
    time: 'Time',
  } as Record<string, string>,
  property: (name: string) => `Property ${name}`,
  noValue: 'none',
}

// Strings for the cards that group dead letters by common attributes.
export const causes = {
  title: 'Common attributes',
  count: (n: string) => counted(n, 'dead letter'),
  share: (share: string, others: string) =>
    `${share} of these dead letters, compared with ${others} of consumed messages`,
  resend: (n: string) => `Resend ${n}`,
  allResent: 'All resent',
  alreadyResent: (n: string) => `${n} already resent`,
  filterList: 'Filter list',
  compared: (n: string, all: string, others: string) =>
    `The latest ${n} of ${all} dead letters, compared with ${others} other messages delivered to the group.`,
  byTag: (why: string) => `Grouped by topic and tag only: ${why}.`,
}

export const resendOptions = {
  title: 'Resend options',
  canary: 'Resend one message first, and continue only if it is consumed',
  rateLimit: 'Limit to',
  rateLimitUnit: 'messages per second',
  stop: 'Stop after',
  stopUnit: 'failures',
  waiting: 'The first message was resent. Waiting for the group to consume it',
  outcomes: {
    consumed: '✓ The group consumed the first message, so resending continued.',
    failed: '! The first message failed again. The rest were not resent.',
    silent: '! The group did not consume the first message within a minute. The rest were not resent.',
  } as Record<string, string>,
}

export const notes = {
  title: 'Handled dead letters',
  markHandled: 'Mark as handled',
  label: 'Resolution note',
  hint: 'The note appears here and on the group’s charts until it expires from the trail. The dead letters are not changed.',
}
