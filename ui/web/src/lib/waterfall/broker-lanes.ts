// Builds the items of the waterfall's producer, broker and leader lanes.
import type { Leadership, Message, MessageLifecycle, Step } from '../../api/types'
import { destination, isDiscarded, isFired, lateMicros, ownerOf, successor } from '../copies'
import { end, queuePosition, type Item, type ItemKind, type Shape, type Source, type Tone } from './items'

export function sendItems(m: Message, steps: Step[], clockBehind: number): Item[] {
  const base = { lane: 'producer', tone: 'send' as Tone, client: m.producerClient || m.producerAddr }
  const reported = steps.filter((s) => s.name === 'send')
  if (reported.length) {
    return reported.map((s, i) => ({
      ...base,
      id: `send${i}`,
      kind: 'send',
      shape: 'bar',
      from: s.atMicros + clockBehind,
      to: s.atMicros + clockBehind + s.durationMicros,
      source: 'client',
      raw: s,
      ...(s.status === 'Error' ? { tone: 'bad' as Tone, error: s.error } : {}),
    }))
  }
  const received = m.receivedMicros || m.appendedMicros
  const from = Math.min(m.bornMicros ? m.bornMicros + clockBehind : received, received)
  if (!m.ackedMicros && !m.syncedMicros)
    return [
      {
        ...base,
        id: 'send',
        kind: 'notRecorded',
        shape: 'outline',
        tone: 'none',
        from,
        to: received,
        source: 'inferred',
        raw: m,
      },
    ]
  return [{ ...base, id: 'send', kind: 'sendInferred', shape: 'outline', from, to: end(m), source: 'producer', raw: m }]
}

export function stored(m: Message, n: number): Item[] {
  const base = {
    lane: 'broker',
    tone: 'own' as Tone,
    shape: 'thin' as Shape,
    source: 'broker' as Source,
    where: queuePosition(m),
    arg: ownerOf(m) ? destination(m) : isDiscarded(m) ? m.topic : undefined,
    raw: m,
  }
  if (isFired(m) || m.timing === 'rolled') return firedItems(m, n, base)
  if (!m.receivedMicros) {
    return [
      {
        ...base,
        id: `receive${n}`,
        kind: 'notRecorded',
        shape: 'outline',
        tone: 'none',
        from: m.appendedMicros,
        to: m.ackedMicros || m.syncedMicros || m.appendedMicros,
      },
    ]
  }
  const items: Item[] = [{ ...base, id: `receive${n}`, kind: 'receive', from: m.receivedMicros, to: m.appendedMicros }]
  if (m.syncedMicros) items.push({ ...base, id: `sync${n}`, kind: 'sync', from: m.appendedMicros, to: m.syncedMicros })
  // With replication, a message is committed once a majority has stored it.
  const majority = m.slowest && m.committedMicros ? m.committedMicros : 0
  if (majority)
    items.push({
      ...base,
      id: `replicated${n}`,
      kind: 'replicated',
      arg: String(m.slowest),
      from: m.appendedMicros,
      to: majority,
    })
  if (m.ackedMicros && m.syncedMicros)
    items.push({
      ...base,
      id: `answer${n}`,
      kind: 'answer',
      from: Math.min(Math.max(m.syncedMicros, majority), m.ackedMicros),
      to: m.ackedMicros,
    })
  if (m.ackedMicros && !m.syncedMicros)
    items.push({
      ...base,
      id: `sync${n}`,
      kind: 'notRecorded',
      shape: 'outline',
      tone: 'none',
      source: 'inferred',
      from: m.appendedMicros,
      to: m.ackedMicros,
    })
  return items
}

/**
 * Returns the items for a scheduled copy that came due. It has a due time instead of a send
 * request. A rescheduled copy produces no items.
 */
function firedItems(m: Message, n: number, base: Omit<Item, 'id' | 'kind' | 'from' | 'to'>): Item[] {
  if (!isFired(m)) return []
  const item: Item = {
    ...base,
    id: `fired${n}`,
    kind: 'fired',
    shape: 'diamond',
    from: m.appendedMicros,
    to: m.appendedMicros,
    due: m.dueMicros,
    late: lateMicros(m),
  }
  return m.syncedMicros
    ? [item, { ...base, id: `sync${n}`, kind: 'sync', from: m.appendedMicros, to: m.syncedMicros }]
    : [item]
}

/**
 * Returns the item for the time that a scheduled copy waits: until it is released to consumers or canceled, or else
 * until now. The wait of a retry goes in its group's lane, and any other in the broker's.
 */
export function waitItems(m: Message, copies: Message[], lifecycle: MessageLifecycle, now: number): Item[] {
  if (m.timing !== 'parked') return []
  let last = m
  for (let next = successor(m, copies); next; next = isFired(last) ? undefined : successor(last, copies)) last = next
  const cancelled = cancelsOf(lifecycle).find(
    (s) => s.broker === m.broker && (s.place === m.position || s.place === last.position),
  )
  const open = !isFired(last) && !cancelled && !m.removed
  const until = isFired(last) ? last.appendedMicros : (cancelled?.atMicros ?? endOfWait(m, lifecycle, now))
  const group = ownerOf(m)
  const from = group ? m.appendedMicros : end(m)
  return [
    {
      id: `wait${m.position}`,
      lane: group || 'broker',
      kind: group ? 'retry' : 'scheduled',
      shape: 'hatch',
      tone: group ? 'work' : 'own',
      from,
      to: Math.max(until, from + 1),
      open,
      source: 'broker',
      where: queuePosition(m),
      attempt: group ? m.reconsumeTimes + 1 : undefined,
      due: m.dueMicros,
      late: isFired(last) ? lateMicros(last) : undefined,
      raw: m,
    },
  ]
}

/** Returns until when a copy without an outcome has waited: until now, or until its broker group was removed. */
const endOfWait = (m: Message, lifecycle: MessageLifecycle, now: number) =>
  m.removed ? (lifecycle.verdicts.find((v) => v.because === 'broker-group-removed')?.sinceMicros ?? 0) : now

const cancelsOf = (m: MessageLifecycle) => m.life.steps.filter((s) => s.name === 'cancel')

export function cancelItems(m: MessageLifecycle, copies: Message[]): Item[] {
  return cancelsOf(m).map((s, n) => ({
    id: `cancel${n}`,
    lane: 'broker',
    kind: 'cancelled',
    shape: 'diamond',
    tone: 'warn',
    from: s.atMicros,
    to: s.atMicros,
    source: 'broker',
    client: s.client || undefined,
    due: copies.find((c) => c.position === s.place)?.dueMicros,
    raw: s,
  }))
}

const ends = ['commit', 'rollback', 'discard'] as const
const tones: Record<string, Tone> = { commit: 'ok', rollback: 'warn', discard: 'bad' }

/**
 * Returns the items for a half message: its wait until the transaction ends (or now), the checks,
 * and the outcome.
 */
export function transactionItems(m: Message, lifecycle: MessageLifecycle, now: number): Item[] {
  const base = { lane: 'broker', source: 'broker' as Source, where: queuePosition(m) }
  const transactionSteps = lifecycle.life.steps.filter((s) => s.broker === m.broker && s.place === m.position)
  const finalStep = transactionSteps.find((s) => ends.includes(s.name as (typeof ends)[number]))
  const items = transactionSteps.map((s, n): Item => ({
    ...base,
    id: `txn${m.position}.${n}`,
    kind: s.name as ItemKind,
    arg: s.detail,
    shape: 'diamond',
    tone: s.name === 'check' ? (s.client ? 'own' : 'warn') : tones[s.name],
    from: s.atMicros,
    to: s.atMicros,
    client: s.client || undefined,
    attempt: s.name === 'check' ? s.attempt : undefined,
    error: s.error || undefined,
    raw: s,
  }))
  const until = finalStep?.atMicros ?? endOfWait(m, lifecycle, now)
  return [
    {
      ...base,
      id: `half${m.position}`,
      kind: 'half',
      shape: 'hatch',
      tone: 'own',
      from: end(m),
      to: Math.max(until, end(m) + 1),
      open: !finalStep && !m.removed,
      raw: m,
    },
    ...items,
  ]
}

/**
 * Returns the leader terms and the leaderless periods within the range. If
 * the last term has ended, the group is still leaderless.
 */
export function leaderItems(list: Leadership[], from: number, to: number): Item[] {
  const base = { lane: 'leaders', source: 'broker' as Source }
  const items = list.flatMap((l, n): Item[] => {
    const until = l.toMicros || to
    const open = n === list.length - 1 && l.toMicros > 0
    const next = open ? to : until + l.gapMicros
    return [
      {
        ...base,
        id: `led${l.term}`,
        kind: 'led',
        shape: 'bar',
        tone: 'own',
        from: Math.max(from, l.fromMicros),
        to: Math.min(to, until),
        raw: l,
      },
      {
        ...base,
        id: `nobody${l.term}`,
        kind: 'noLeader',
        shape: 'hatch',
        tone: 'bad',
        from: until,
        to: next,
        open,
        raw: l,
      },
    ]
  })
  return items.filter((i) => i.to > Math.max(i.from, from) && i.from < to)
}
