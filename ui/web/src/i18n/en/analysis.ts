// Comparisons: what messages have in common, and the heat map.
import { counted } from './counted'

export const analysis = {
  title: 'Analysis',
  question: 'What do these have in common?',
  whichSet: 'Messages',
  sets: { retried: 'Not consumed at first', dead: 'Dead letters', late: 'Delivered late', slow: 'Slow to consume', filtered: 'Filtered', duplicated: 'Delivered twice', all: 'All, against before', box: 'Box on the map', matching: 'Matching' } as Record<string, string>,
  against: 'Compared with',
  againsts: { rest: 'the others', earlier: 'the same, before' } as Record<string, string>,
  metric: 'Duration',
  metrics: { total: 'Stored until acknowledged', wait: 'Stored until delivered', hold: 'Delivered until acknowledged', store: 'Sent until stored' } as Record<string, string>,
  alikeText: 'They are spread like the others over tags, keys, queues, clients, producers, sizes and properties. The cause may lie outside of them: look at the group and at what happened at that time.',
  tooFewText: (least: number) => `At least 3 messages and ${least} in all are needed. Choose a longer time.`,
  noneOfSetText: (n: string) => `${counted(n, 'other was', 'others were')} looked at.`,
  nothing: 'Nothing was stored in this time',
  notRecorded: 'It cannot be known',
  failed: 'The trail did not answer',
  shares: 'What they share',
  chosen: 'These',
  others: 'Others',
  before: 'Before',
  find: 'Find them',
  example: 'Example',
  restsOn: (n: string, all: string, others: string, allOthers: string) => `Compared: ${n} of ${all}, and ${others} of ${allOthers} others.`,
  whole: (n: string) => (n === '1' ? 'The only stored message was looked at.' : `All ${n} stored messages were looked at.`),
  sampled: (share: string, n: string, parts: number) => `A sample: ${share} of ${n} stored messages, from ${counted(parts, 'moment')} spread over the time. Rare ones may be missing.`,
  topics: (n: number, all: number) => `Only the ${n} busiest of ${all} topics: choose a topic or a group for others.`,
  least: (d: string) => `From ${d} on, the longest 5 %.`,
  properties: (n: string, why: string) => `Properties of your own were read from ${counted(n, 'message')}${why ? `: ${why}` : ''}.`,
  took: (d: string) => `This took ${d}.`,
  heat: 'When, and how long',
  heatHint: 'Drag a box over the messages that you want to understand.',
  heatLabel: (n: string) => `Heat map of ${counted(n, 'message')}: time against duration`,
  heatNone: 'No message has this duration in this time',
  cell: (n: string, at: string, from: string, to: string) => `${counted(n, 'message')} at ${at}, ${from} to ${to}`,
  cellFailed: (n: string) => `${n} not consumed at first`,
  unknown: (n: string) => `${n} were not delivered or not acknowledged, and are not on the map.`,
  commits: 'Clients of RocketMQ 4 acknowledge every 5 s: up to there a long duration is normal.',
  boxIs: (from: string, to: string) => `box: ${from} to ${to}`,
  anyTopic: 'Topic: any',
  anyGroup: 'Consumer group: any',
  attributes: { topic: 'Topic', tag: 'Tag', key: 'Key', queue: 'Queue', broker: 'Broker group', group: 'Consumer group', client: 'Consumer', clientVersion: 'Consumer’s version', clientHost: 'Consumer’s address', producer: 'Producer', producerGroup: 'Producer group', producerVersion: 'Producer’s version', producerHost: 'Producer’s address', type: 'Type', size: 'Size', attempts: 'Attempts', time: 'Time' } as Record<string, string>,
  property: (name: string) => `Property ${name}`,
  noValue: 'none',
}

// Dead letters by what they share, and a careful resend.
export const causes = {
  title: 'What they share',
  letters: (n: string) => (n === '1' ? '1 letter' : `${n} letters`),
  share: (share: string, others: string) => `${share} of these, ${others} of the consumed messages`,
  span: (from: string, to: string) => `${from} to ${to}`,
  resend: (n: string) => `Resend these ${n}`,
  allResent: 'All were resent',
  partly: (n: string) => `${n} were resent`,
  show: 'Show them',
  compared: (n: string, all: string, others: string) => `The newest ${n} of ${all} letters, compared with ${others} other messages that the group was given.`,
  byTag: (why: string) => `Parted by topic and tag only: ${why}.`,
}

export const care = {
  title: 'How careful',
  first: 'Resend one first, and the others when the group has consumed it',
  pace: 'At most',
  paceUnit: 'letters a second',
  stop: 'Stop after',
  stopUnit: 'that were refused',
  waiting: 'The first letter was resent. Waiting until the group has consumed it',
  outcomes: {
    consumed: '✓ The group consumed the first letter, and the others followed.',
    failed: '! The group could not consume the first letter either. The others were not resent.',
    silent: '! The group has not consumed the first letter within a minute. The others were not resent.',
  } as Record<string, string>,
}

export const notes = {
  title: 'Handled dead letters',
  act: 'Mark as handled',
  what: 'What was done',
  hint: 'Everybody sees the note here and on the group’s charts, for as long as the trail keeps it. The letters stay as they are.',
}
