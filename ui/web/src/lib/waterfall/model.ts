// Builds the waterfall model, lanes of items, from a message's lifecycle. It contains no text or
// pixel positions. Times are in µs.
import type { Delivery, Leadership, Message, MessageLifecycle, Settlement, Step, Verdict } from '../../api/types'
import { isDeadLetter, destination, isDiscarded, isFired, isHalf, isHidden, lateMicros, ownerOf, successor } from '../copies'

export type Source = 'broker' | 'client' | 'inferred' | 'producer'
export type Tone = 'send' | 'own' | 'work' | 'ok' | 'warn' | 'bad' | 'none'
export type Shape = 'bar' | 'thin' | 'hatch' | 'outline' | 'diamond'
export type ItemKind =
  | 'send' | 'sendInferred' | 'receive' | 'sync' | 'replicated' | 'answer' | 'ready' | 'retry' | 'held' | 'unanswered' | 'process' | 'delivered' | 'filtered' | 'ack' | 'reset' | 'waiting' | 'notRecorded' | 'settled' | 'scheduled' | 'fired' | 'cancelled' | 'dead' | 'resent' | 'sentBack' | 'passed' | 'led' | 'noLeader' | 'half' | 'check' | 'commit' | 'rollback' | 'discard' | 'leaseExpired' | 'invisibleChanged' | 'began'

export type Item = {
  id: string
  lane: string
  kind: ItemKind
  arg?: string
  shape: Shape
  tone: Tone
  from: number
  to: number
  open?: boolean // still in progress
  row: number // row within the lane
  source: Source
  client?: string
  attempt?: number
  where?: string // "queue : offset"
  error?: string
  due?: number // scheduled delivery time
  late?: number // delay past the scheduled time
  raw: object
}

export type Lane = { id: string; kind: 'producer' | 'broker' | 'leaders' | 'group'; name: string; items: Item[]; rows: number; verdict?: Verdict }
export type TrailGap = { from: number; to: number; count: number; reason: string; raw: object }
export type Model = { lanes: Lane[]; from: number; to: number; gaps: TrailGap[]; skew: number; clockBehind: number; clockBehindCertain: boolean; shippedTo: number; unsubscribedGroups: string[] }

const clientClockTolerance = 1_000_000

export function copiesOf(m: MessageLifecycle): Message[] {
  return (m.life.messages.length ? m.life.messages : m.stored ? [m.stored] : []).map(normalizeTimes)
}

/** Normalizes unrecorded timestamps, which the API returns as 0 or -1, to 0. */
function normalizeTimes(m: Message): Message {
  if (m.receivedMicros >= 0 && m.syncedMicros >= 0 && m.ackedMicros >= 0 && m.bornMicros >= 0) return m
  const known = (t: number) => Math.max(0, t)
  return { ...m, bornMicros: known(m.bornMicros), receivedMicros: known(m.receivedMicros), syncedMicros: known(m.syncedMicros), ackedMicros: known(m.ackedMicros) }
}

export function buildModel(m: MessageLifecycle): Model {
  const copies = copiesOf(m)
  const nowMicros = m.now * 1000
  const shown = m.verdicts.filter((v) => v.state !== 'not-subscribed')
  // Producer times are shifted to the broker's clock.
  const clockBehind = m.clock?.sure ? Math.max(0, m.clock.behindMicros) : 0
  const lanes: Lane[] = []
  if (copies.length) {
    lanes.push({ id: 'producer', kind: 'producer', name: '', rows: 1, items: sendItems(copies[0], m.life.steps, clockBehind) })
    lanes.push({ id: 'broker', kind: 'broker', name: '', rows: 1, items: [...copies.flatMap(stored), ...copies.filter((c) => !ownerOf(c)).flatMap((c) => waitItems(c, copies, m, nowMicros)), ...cancelItems(m, copies), ...copies.filter(isHalf).flatMap((c) => transactionItems(c, m, nowMicros))] })
    for (const v of shown) lanes.push(groupLane(v, copies, m, nowMicros))
  }
  const all = lanes.flatMap((l) => l.items)
  const start = Math.min(...all.map((i) => i.from))
  const stop = Math.max(...all.map((i) => i.to), start + 1)
  const leaders = all.length ? leaderItems(m.leaders, start, stop) : []
  // Extend the range to show leaderless periods in full.
  const from = Math.min(start, ...leaders.map((i) => i.from))
  const to = Math.max(stop, ...leaders.map((i) => i.to))
  if (leaders.length) lanes.splice(2, 0, { id: 'leaders', kind: 'leaders', name: '', rows: 2, items: leaders })
  return {
    lanes,
    from: all.length ? from : 0,
    to: all.length ? to : 1,
    gaps: m.life.notRecorded.filter((h) => h.toMicros >= from && h.fromMicros <= to).map((h) => ({ from: Math.max(from, h.fromMicros), to: Math.min(to, h.toMicros), count: h.notRecorded, reason: h.reason, raw: h })),
    skew: copies.length && copies[0].receivedMicros ? Math.max(0, copies[0].bornMicros - copies[0].receivedMicros) : 0,
    clockBehind: Math.max(0, m.clock?.behindMicros ?? 0),
    clockBehindCertain: m.clock?.sure ?? false,
    shippedTo: m.life.shippedToMicros,
    unsubscribedGroups: m.verdicts.filter((v) => v.state === 'not-subscribed').map((v) => v.group),
  }
}

const queuePosition = (m: Message) => (isHidden(m) ? String(m.realQueueId) : `${m.queueId} : ${m.queueOffset}`)
const end = (m: Message) => m.ackedMicros || m.syncedMicros || m.appendedMicros

function sendItems(m: Message, steps: Step[], clockBehind: number): Item[] {
  const base = { lane: 'producer', row: 0, tone: 'send' as Tone, client: m.producerClient || m.producerAddr }
  const reported = steps.filter((s) => s.name === 'send')
  if (reported.length) {
    return reported.map((s, i) => ({
      ...base, id: `send${i}`, kind: 'send', shape: 'bar', from: s.atMicros + clockBehind, to: s.atMicros + clockBehind + s.durationMicros, source: 'client', raw: s,
      ...(s.status === 'Error' ? { tone: 'bad' as Tone, error: s.error } : {}),
    }))
  }
  const received = m.receivedMicros || m.appendedMicros
  const from = Math.min(m.bornMicros ? m.bornMicros + clockBehind : received, received)
  if (!m.ackedMicros && !m.syncedMicros) return [{ ...base, id: 'send', kind: 'notRecorded', shape: 'outline', tone: 'none', from, to: received, source: 'inferred', raw: m }]
  return [{ ...base, id: 'send', kind: 'sendInferred', shape: 'outline', from, to: end(m), source: 'producer', raw: m }]
}

function stored(m: Message, n: number): Item[] {
  const base = { lane: 'broker', row: 0, tone: 'own' as Tone, shape: 'thin' as Shape, source: 'broker' as Source, where: queuePosition(m), arg: ownerOf(m) ? destination(m) : isDiscarded(m) ? m.topic : undefined, raw: m }
  if (isFired(m) || m.timing === 'rolled') return firedItems(m, n, base)
  if (!m.receivedMicros) {
    return [{ ...base, id: `receive${n}`, kind: 'notRecorded', shape: 'outline', tone: 'none', from: m.appendedMicros, to: m.ackedMicros || m.syncedMicros || m.appendedMicros }]
  }
  const items: Item[] = [{ ...base, id: `receive${n}`, kind: 'receive', from: m.receivedMicros, to: m.appendedMicros }]
  if (m.syncedMicros) items.push({ ...base, id: `sync${n}`, kind: 'sync', from: m.appendedMicros, to: m.syncedMicros })
  // With replication, a message is committed once a majority has stored it.
  const majority = m.slowest && m.committedMicros ? m.committedMicros : 0
  if (majority) items.push({ ...base, id: `replicated${n}`, kind: 'replicated', arg: String(m.slowest), from: m.appendedMicros, to: majority })
  if (m.ackedMicros && m.syncedMicros) items.push({ ...base, id: `answer${n}`, kind: 'answer', from: Math.min(Math.max(m.syncedMicros, majority), m.ackedMicros), to: m.ackedMicros })
  if (m.ackedMicros && !m.syncedMicros) items.push({ ...base, id: `sync${n}`, kind: 'notRecorded', shape: 'outline', tone: 'none', source: 'inferred', from: m.appendedMicros, to: m.ackedMicros })
  return items
}

/**
 * Returns the items for a scheduled copy that came due. It has a due time instead of a send
 * request. A rescheduled copy produces no items.
 */
function firedItems(m: Message, n: number, base: Omit<Item, 'id' | 'what' | 'from' | 'to'>): Item[] {
  if (!isFired(m)) return []
  const item: Item = { ...base, id: `fired${n}`, kind: 'fired', shape: 'diamond', from: m.appendedMicros, to: m.appendedMicros, due: m.dueMicros, late: lateMicros(m) }
  return m.syncedMicros ? [item, { ...base, id: `sync${n}`, kind: 'sync', from: m.appendedMicros, to: m.syncedMicros }] : [item]
}

/**
 * Returns the wait of a scheduled copy, which lasts until it is due, it is canceled, or now.
 * Retries are shown in their group's lane.
 */
function waitItems(m: Message, copies: Message[], lifecycle: MessageLifecycle, now: number): Item[] {
  if (m.timing !== 'parked') return []
  let last = m
  for (let next = successor(m, copies); next; next = isFired(last) ? undefined : successor(last, copies)) last = next
  const cancelled = cancelsOf(lifecycle).find((s) => s.broker === m.broker && (s.place === m.position || s.place === last.position))
  const open = !isFired(last) && !cancelled
  const until = isFired(last) ? last.appendedMicros : (cancelled?.atMicros ?? now)
  const group = ownerOf(m)
  const from = group ? m.appendedMicros : end(m)
  return [
    {
      id: `wait${m.position}`, lane: group || 'broker', kind: group ? 'retry' : 'scheduled', shape: 'hatch', tone: group ? 'work' : 'own', from, to: Math.max(until, from + 1), open, row: 0, source: 'broker', where: queuePosition(m),
      attempt: group ? m.reconsumeTimes + 1 : undefined, due: m.dueMicros, late: isFired(last) ? lateMicros(last) : undefined, raw: m,
    },
  ]
}

const cancelsOf = (m: MessageLifecycle) => m.life.steps.filter((s) => s.name === 'cancel')

function cancelItems(m: MessageLifecycle, copies: Message[]): Item[] {
  return cancelsOf(m).map((s, n) => ({
    id: `cancel${n}`, lane: 'broker', kind: 'cancelled', shape: 'diamond', tone: 'warn', from: s.atMicros, to: s.atMicros, row: 0, source: 'broker', client: s.client || undefined, due: copies.find((c) => c.position === s.place)?.dueMicros, raw: s,
  }))
}

const ends = ['commit', 'rollback', 'discard'] as const
const tones: Record<string, Tone> = { commit: 'ok', rollback: 'warn', discard: 'bad' }

/**
 * Returns the items for a half message: its wait until the transaction ends (or now), the checks,
 * and the outcome.
 */
function transactionItems(m: Message, lifecycle: MessageLifecycle, now: number): Item[] {
  const base = { lane: 'broker', row: 0, source: 'broker' as Source, where: queuePosition(m) }
  const transactionSteps = lifecycle.life.steps.filter((s) => s.broker === m.broker && s.place === m.position)
  const finalStep = transactionSteps.find((s) => ends.includes(s.name as (typeof ends)[number]))
  const items = transactionSteps.map((s, n): Item => ({
    ...base, id: `txn${m.position}.${n}`, kind: s.name as ItemKind, arg: s.detail, shape: 'diamond', tone: s.name === 'check' ? (s.client ? 'own' : 'warn') : tones[s.name], from: s.atMicros, to: s.atMicros,
    client: s.client || undefined, attempt: s.name === 'check' ? s.attempt : undefined, error: s.error || undefined, raw: s,
  }))
  const until = finalStep?.atMicros ?? now
  return [{ ...base, id: `half${m.position}`, kind: 'half', shape: 'hatch', tone: 'own', from: end(m), to: Math.max(until, end(m) + 1), open: !finalStep, raw: m }, ...items]
}

/**
 * Returns the leader terms within the range on one row, and the leaderless periods on a second. If
 * the last term has ended, the group is still leaderless.
 */
function leaderItems(list: Leadership[], from: number, to: number): Item[] {
  const base = { lane: 'leaders', source: 'broker' as Source }
  const items = list.flatMap((l, n): Item[] => {
    const until = l.toMicros || to
    const open = n === list.length - 1 && l.toMicros > 0
    const next = open ? to : until + l.gapMicros
    return [
      { ...base, id: `led${l.term}`, kind: 'led', shape: 'bar', tone: 'own', from: Math.max(from, l.fromMicros), to: Math.min(to, until), row: 0, raw: l },
      { ...base, id: `nobody${l.term}`, kind: 'noLeader', shape: 'hatch', tone: 'bad', from: until, to: next, open, row: 1, raw: l },
    ]
  })
  return items.filter((i) => i.to > Math.max(i.from, from) && i.from < to)
}

type MatchedDelivery = { delivery: Delivery; copy: Message; skipped: boolean }

function matchDeliveries(group: string, copies: Message[], deliveries: Delivery[]): MatchedDelivery[] {
  const out: MatchedDelivery[] = []
  for (const delivery of deliveries) {
    if (delivery.group !== group) continue
    const copy = copies.find((c) => c.topic === delivery.topic && c.queueId === delivery.queueId && delivery.from <= c.queueOffset && c.queueOffset < delivery.to)
    if (copy) out.push({ delivery, copy, skipped: delivery.skipped.includes(copy.queueOffset) })
  }
  return out.sort((a, b) => a.delivery.sentMicros - b.delivery.sentMicros)
}

/**
 * Outcomes that mean the message was not consumed. A message that was sent back continues as its
 * next copy.
 */
const failedOutcomes: Record<string, ItemKind> = { 'sent-back': 'sentBack', 'lease-expired': 'leaseExpired', 'invisible-changed': 'invisibleChanged' }

const covers = (s: Settlement, group: string, c: Message) => s.group === group && s.topic === c.topic && s.queueId === c.queueId && s.from <= c.queueOffset && c.queueOffset < s.to

/** Returns the copies and steps of one send, for a message ID that was sent several times. */
function filterBySend(send: number, copies: Message[], m: MessageLifecycle): [Message[], MessageLifecycle] {
  const has = (broker: string, position: number) => m.lineage.some((k) => k.send === send && k.broker === broker && k.position === position)
  return [copies.filter((c) => has(c.broker, c.position)), { ...m, life: { ...m.life, steps: m.life.steps.filter((s) => has(s.broker, s.place)) } }]
}

function groupLane(v: Verdict, stored: Message[], full: MessageLifecycle, now: number): Lane {
  const several = full.verdicts.some((x) => x.send > 1)
  const [copies, m] = several ? filterBySend(v.send, stored, full) : [stored, full]
  const own = copies.filter((c) => !ownerOf(c) || ownerOf(c) === v.group)
  const all = matchDeliveries(v.group, own, m.life.deliveries)
  const delivered = all.filter((g) => !g.skipped)
  const used = new Set<object>()
  const items: Item[] = []
  let ready = 0
  const rows: number[] = []
  delivered.forEach((g, n) => {
    const until = delivered[n + 1]?.delivery.sentMicros ?? Infinity
    const result = attemptItems(v, g, n, until, m, now, used, findSentBackCopy(g, own))
    const row = firstFree(rows, g.delivery.sentMicros)
    rows[row] = result.end
    // A scheduled or resent copy starts a new wait instead of continuing the previous attempt.
    const startsNewWait = !ready || isFired(g.copy) || !!g.copy.resentFrom
    const wait: Item = { id: `${v.group}/wait${n}`, lane: v.group, kind: startsNewWait ? 'ready' : 'retry', shape: 'hatch', tone: 'work', from: Math.min(startsNewWait ? end(g.copy) : ready, g.delivery.sentMicros), to: g.delivery.sentMicros, row, source: 'broker', where: queuePosition(g.copy), attempt: n + 1, raw: g.delivery }
    if (wait.to > wait.from) items.push(wait)
    items.push(...result.items.map((i) => ({ ...i, row })))
    ready = Math.min(result.end, until)
  })
  items.push(...filteredItems(v, all.filter((g) => g.skipped)), ...unmatchedItems(v, own, m, used), ...own.filter(ownerOf).flatMap((c) => [...waitItems(c, own, m, now), ...deadLetterItems(c, v.group)]))
  const at = own.find((c) => c.position === v.where.position) ?? own[0]
  if ((v.state === 'waiting' || v.state === 'offline') && at && !delivered.some((g) => g.copy === at)) {
    items.push({ id: `${v.group}/waiting`, lane: v.group, kind: 'waiting', shape: 'hatch', tone: v.state === 'offline' ? 'warn' : 'work', from: end(at), to: Math.max(now, end(at) + 1), open: true, row: 0, source: 'broker', where: queuePosition(at), raw: v })
  }
  if (several) for (const item of items) item.id += `-${v.send}`
  return { id: several ? `${v.group} ${v.send}` : v.group, kind: 'group', name: v.group, items, rows: Math.max(1, rows.length), verdict: v }
}

/** Returns a marker if the copy is a dead letter or a resent dead letter. */
function deadLetterItems(m: Message, group: string): Item[] {
  const base = { lane: group, shape: 'diamond' as Shape, from: m.appendedMicros, to: m.appendedMicros, row: 0, source: 'broker' as Source, where: queuePosition(m), raw: m }
  if (isDeadLetter(m)) return [{ ...base, id: `dead${m.position}`, kind: 'dead', tone: 'bad', attempt: m.reconsumeTimes }]
  return m.resentFrom ? [{ ...base, id: `resent${m.position}`, kind: 'resent', tone: 'work', client: m.resentBy || undefined }] : []
}

function firstFree(rows: number[], from: number): number {
  const free = rows.findIndex((end) => end <= from)
  return free < 0 ? rows.length : free
}

/**
 * Finds the copy that was stored because this delivery failed. The group's offset still moves past
 * the original later.
 */
const findSentBackCopy = (g: MatchedDelivery, own: Message[]) => own.find((c) => ownerOf(c) === g.delivery.group && c.reconsumeTimes === g.copy.reconsumeTimes + 1 && !isFired(c) && c.appendedMicros >= g.delivery.sentMicros && !own.some((x) => x.resentFrom && x.position > g.copy.position && x.position < c.position))

function attemptItems(v: Verdict, g: MatchedDelivery, n: number, until: number, m: MessageLifecycle, now: number, used: Set<object>, sentBackCopy?: Message): { items: Item[]; end: number } {
  const { delivery: d, copy } = g
  const base = { lane: v.group, row: 0, client: d.client, attempt: d.attempt || n + 1, where: queuePosition(copy) }
  const settlements = m.life.settlements.filter((s) => !used.has(s) && covers(s, v.group, copy) && s.atMicros >= d.sentMicros && s.atMicros < until)
  const settlement = settlements.find((s) => !failedOutcomes[s.outcome])
  const failed = settlements.filter((s) => failedOutcomes[s.outcome])
  const work = m.life.steps.filter((s) => s.group === v.group && s.name !== 'send' && !s.place && !used.has(s) && s.atMicros >= d.sentMicros - clientClockTolerance && s.atMicros < until && (!s.client || s.client === d.client))
  const worked = Math.max(0, ...work.map((s) => s.atMicros + s.durationMicros))
  const open = !settlement && !failed.length && !worked && until === Infinity && v.state === 'delivered'
  const known = sentBackCopy?.appendedMicros ?? settlement?.atMicros ?? failed[0]?.atMicros ?? (worked || (open ? now : until === Infinity ? d.sentMicros : until))
  const stop = Math.max(known, d.sentMicros)
  const items: Item[] = []
  if (stop > d.sentMicros) items.push({ ...base, id: `${v.group}/held${n}`, kind: open ? 'unanswered' : 'held', shape: 'outline', tone: 'work', from: d.sentMicros, to: stop, open, source: 'inferred', raw: d })
  items.push({ ...base, id: `${v.group}/sent${n}`, kind: 'delivered', shape: 'diamond', tone: 'work', from: d.sentMicros, to: d.sentMicros, source: 'broker', raw: d })
  work.forEach((s, k) => {
    used.add(s)
    items.push({ ...base, id: `${v.group}/work${n}.${k}`, kind: 'process', shape: 'bar', tone: s.status === 'Error' ? 'bad' : 'work', from: s.atMicros, to: s.atMicros + s.durationMicros, source: 'client', error: s.error || undefined, raw: s })
  })
  if (settlement) {
    used.add(settlement)
    const ack = settlementItem(settlement, v.group, `${v.group}/ack${n}`, queuePosition(copy))
    items.push(sentBackCopy ? { ...ack, kind: 'passed', tone: 'none' } : ack)
  }
  failed.forEach((s, k) => {
    used.add(s)
    if (!sentBackCopy || s.outcome !== 'sent-back') items.push({ ...settlementItem(s, v.group, `${v.group}/undone${n}.${k}`, queuePosition(copy)), attempt: base.attempt })
  })
  if (sentBackCopy && !isDeadLetter(sentBackCopy)) items.push({ ...base, id: `${v.group}/back${n}`, kind: 'sentBack', shape: 'diamond', tone: 'warn', from: sentBackCopy.appendedMicros, to: sentBackCopy.appendedMicros, source: 'broker', raw: sentBackCopy })
  return { items, end: stop }
}

function settlementItem(s: Settlement, lane: string, id: string, where: string): Item {
  const kind: ItemKind = s.outcome === 'acknowledged' ? 'ack' : s.outcome === 'reset' || s.outcome === 'began' ? s.outcome : (failedOutcomes[s.outcome] ?? 'settled')
  return { id, lane, kind, arg: s.outcome, shape: 'diamond', tone: kind === 'ack' ? 'ok' : kind === 'began' ? 'none' : 'warn', from: s.atMicros, to: s.atMicros, row: 0, source: 'broker', client: s.client, where, raw: s }
}

function filteredItems(v: Verdict, skipped: MatchedDelivery[]): Item[] {
  return skipped.map((g, n) => ({
    id: `${v.group}/filtered${n}`, lane: v.group, kind: 'filtered', arg: g.delivery.subscription, shape: 'diamond', tone: 'none', from: g.delivery.sentMicros, to: g.delivery.sentMicros, row: 0, source: 'broker', client: g.delivery.client, where: queuePosition(g.copy), raw: g.delivery,
  }))
}

/**
 * Returns the settlements and client reports that match no recorded delivery. An offset that passes
 * an undelivered message is not shown as an acknowledgement.
 */
function unmatchedItems(v: Verdict, copies: Message[], m: MessageLifecycle, used: Set<object>): Item[] {
  const items: Item[] = []
  for (const c of copies) {
    for (const s of m.life.settlements) {
      if (used.has(s) || !covers(s, v.group, c)) continue
      used.add(s)
      const item = settlementItem(s, v.group, `${v.group}/settled${items.length}`, queuePosition(c))
      items.push(item.kind === 'ack' ? { ...item, kind: 'passed', tone: 'none' } : item)
    }
  }
  for (const s of m.life.steps) {
    if (used.has(s) || s.group !== v.group || s.name === 'send' || s.place) continue
    used.add(s)
    items.push({ id: `${v.group}/step${items.length}`, lane: v.group, kind: 'process', shape: s.durationMicros ? 'bar' : 'diamond', tone: s.status === 'Error' ? 'bad' : 'work', from: s.atMicros, to: s.atMicros + s.durationMicros, row: 0, source: s.source === 'client' ? 'client' : 'broker', client: s.client, attempt: s.attempt || undefined, error: s.error || undefined, raw: s })
  }
  return items
}

/** Returns all items in chronological order. */
export function steps(model: Model): Item[] {
  return model.lanes.flatMap((l) => l.items).sort((a, b) => a.from - b.from || a.to - b.to)
}
