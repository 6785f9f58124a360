// What a group's members do, and reports of checks, as the server decides them.
import { hostile, makeGroup, minute } from './data.mjs'

const tabs = { 'member-slow-holds': 'members', 'help-member-slow': 'members', 'member-shared-holds': 'members', 'topic-never': 'subscriptions', 'topic-twin': 'subscriptions' }
const say = (code, text, values = {}) => ({ code, text, values, tab: tabs[code] })
const time = (how, median, p99 = 0) => ({ how, lowMicros: median, medianMicros: median, atMost: false, p99Micros: p99, messages: how ? 412 : 0 })

const silent = [say('topic-never', 'stock_levels is empty. It was created 2 h ago.', { topic: 'stock_levels', time: '2 h' }), say('topic-twin', 'orders is called almost the same as stock_levels, and has 1 204 messages.', { topic: 'stock_levels', other: 'orders', messages: '1 204' })]

/** The last member of a group is slow, of audit nobody is online, and mailer's trail is gone. */
export function makeWork(w, now, name, from, to) {
  const group = makeGroup(name.startsWith('tenant-') || name === 'TOOLS_CONSUMER' ? 'mailer' : name, w, now)
  const list = group.members.slice(0, group.sharedClientIds ? 1 : undefined).map((m, i) => {
    const slow = i > 0 && !group.sharedClientIds && i === group.members.length - 1
    const queues = group.queues.filter((q) => q.client === m.clientId)
    return { clientId: m.clientId, addr: m.addr, language: m.language, version: m.version, online: true, connectedAt: m.connectedAt, queues: queues.length, takenPerSecond: 12.4, acknowledgedPerSecond: slow ? 0.3 : 12.4, inHand: slow ? 1204 : 3, oldestMicros: slow ? 252e6 : 18_000, lastAcknowledgedMicros: now * 1000, held: time('committed', slow ? 3e6 : 20_000, slow ? 9e6 : 180_000), processing: time('', 0), paceMicros: slow ? 3e6 : 0, threads: 20, retries: slow ? 31 : 0, failed: 0, expired: 0, mark: slow ? 'slow' : '' }
  })
  const slow = list.findLast((m) => m.mark)
  const slowest = slow?.clientId ?? ''
  const untold = name === 'mailer' ? 'connection refused' : ''
  const answer = untold ? say('members-untold', `Who is slow is not known: ${untold}.`, { reason: untold }) : !group.online ? say('members-none', 'Nobody of this group is online.') : slow ? say('member-slow-holds', `${slowest} needs 3 s from taking a message to acknowledging it, the others ≤ 20 ms.`, { members: slowest, time: '3 s', others: '≤ 20 ms' }) : say('member-alone-holds', 'There is one member; it needs 20 ms from taking a message to acknowledging it.', { time: '20 ms' })
  if (group.sharedClientIds) Object.assign(answer, say('member-shared-holds', `Two processes share the client ID ${group.sharedClientIds[0]} and count as one member; it needs 20 ms from taking a message to acknowledging it.`, { member: group.sharedClientIds[0], time: '20 ms' }))
  const lag = String(group.lagMessages)
  const help = !group.online ? say('help-start', `Start its members: nobody is online. Backlog: ${lag} messages.`, { lag }) : slow && group.lagMessages ? say('help-member-slow', `Look at ${slowest}: 83 % of the backlog waits in its queues. More members do not help.`, { member: slowest, share: '83 %' }) : say('help-keeps-up', `It is not too slow: 24 a second come in, 24 are acknowledged. The backlog is only ${lag} messages.`, { in: '24', out: '24', lag })
  const step = (to - from) / 120
  const middle = from + (to - from) / 2
  const owners = group.queues.map((q, i) => ({ queue: { broker: q.broker, topic: q.topic, queueId: q.queueId }, lagMessages: q.lagMessages, changes: i % 5 === 1 ? 1 : 0, spans: i % 5 === 1 ? [{ client: hostile.client ?? 'worker-0', fromMicros: from, toMicros: middle - 40 * step, waiting: 0 }, { client: '', fromMicros: middle - 40 * step, toMicros: middle, waiting: 311 }, { client: q.client, fromMicros: middle, toMicros: to, waiting: 0 }] : [{ client: q.client, fromMicros: from, toMicros: to, waiting: 0 }] }))
  const at = untold ? [] : Array.from({ length: 120 }, (_, i) => from + (i + 1) * step)
  return {
    group: name, answer: untold ? 'failed' : 'found', reason: untold || undefined, fromMicros: from, toMicros: to, stepMicros: step, sliceMicros: 0, countedMicros: from, holes: [],
    members: { answer, notes: [], sinceMicros: from, list }, owners: { answer: untold ? say('owners-untold', `Who owned which queue is not known: ${untold}.`, { reason: untold }) : say('owners-gaps', 'Messages waited in 1 queue from which nobody took any, for up to 5 min.', { gaps: '1', time: '5 min' }), queues: untold ? [] : owners, omitted: 0 },
    backlog: { atMicros: at, messages: at.map((_, i) => Math.round(group.lagMessages * (0.4 + i / 200))), queuesUnknown: 0 },
    help: { answer: help, notes: name === 'search-index' ? silent : [], flow: {}, members: list.length, moreMembers: 0, paceMicros: 0, neededMicros: 0, caughtUpMicros: 0, deletesInMicros: 0 },
  }
}

const items = ['online', 'consumers', 'subscriptions', 'client-ids', 'consume-type', 'backlog', 'threads', 'owners', 'head', 'late-acknowledgements', 'idle-members', 'slow-members', 'hot-queue', 'versions', 'clocks']

export function makeReport(w, now, name, i = 0) {
  const work = makeWork(w, now, name, (now - 15 * minute) * 1000, now * 1000)
  const found = { 'slow-members': work.members.answer, backlog: say('check-backlog-untimed', 'Backlog: 1 204 messages.', { lag: '1 204' }) }
  const list = items.map((code, n) => ({ code, verdict: found[code] ? 'problem' : code === 'clocks' ? 'unknown' : 'fine', number: n, found: found[code] ?? say('check-online', 'Members are online.'), next: found[code] ? say('next-slow', 'Ask these members what they do: their stacks show where the time goes.') : say('', ''), page: `/groups/${name}?tab=members` }))
  const members = work.members.list.map((m) => ({ clientId: m.clientId, addr: m.addr, language: m.language, version: m.version, consumeType: 'CONSUME_PASSIVELY', isPop: false, isFaulted: !!m.mark, problems: m.mark ? ['slow-members'] : [], messageAccumulation: m.inHand, mark: m.mark, deadLock: !!m.mark, deadLockThread: m.mark ? ['ConsumeMessageThread_1 at shop.Ledger.book(Ledger.java:41)'] : [], stack: m.mark ? `ConsumeMessageThread_1 TID: 41 STATE: BLOCKED\n${hostile.body}` : '', notAnswered: m.mark ? '' : 'it left while it was asked', clockMicros: 0 }))
  return { id: `r${i}`, group: name, at: now - i * 60 * minute, by: 'ann', abnormalItems: 2, faultedMembers: 1, unknownItems: 1, online: true, messageAccumulation: true, subscriptionConsistency: true, duplicateClientId: false, differentConsumerType: false, items: list, subscriptions: [], members, membersOmitted: 0 }
}

/** GET below /groups/NAME. */
export function ofGroup(w, now, name, part, id, q) {
  if (part === 'work') return makeWork(w, now, name, Number(q.get('from')), Number(q.get('to')))
  if (part === 'check') return { ...makeReport(w, now, name), id: '' }
  if (part === 'checks' && id) return { report: makeReport(w, now, name, Number(id.slice(1))), with: 'r9', withAt: now - 9 * 60 * minute, changes: [{ code: 'backlog', before: 'fine', after: 'problem', was: 0, is: 1204 }] }
  return { reports: [0, 1, 2].map((i) => ({ ...makeReport(w, now, name, i), items: [], members: [] })) }
}
