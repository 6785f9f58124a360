// Mock replays.
import { hostile } from './data.mjs'

const none = { replayed: 0, already: 0, missing: 0, filtered: 0, pending: 0, rejected: 0 }

function replay(id, at, fields) {
  const selection = {
    by: 'acknowledged',
    fromMicros: (at - 900e3) * 1000,
    toMicros: at * 1000,
    consumers: ['10.0.3.7@41'],
  }
  return {
    id,
    group: 'billing',
    topics: ['orders'],
    request: { selection, rate: 100, reason: 'v2.4 dropped invoices' },
    by: 'ann',
    startedAt: at,
    updatedAt: at,
    selected: 12_480,
    counts: none,
    incomplete: false,
    ...fields,
  }
}

export function listReplays(fixture, now) {
  if (fixture.messages.length === 0) return { replays: [] }
  return {
    replays: [
      replay('k3j5h2q7xa', now - 60e3, { state: 'running', counts: { ...none, replayed: 5210, missing: 12 } }),
      replay('m2v7c4d6ye', now - 3600e3, { state: 'stopped', cause: 'user', detail: hostile.body }),
      replay('p5r3t7w2zb', now - 7200e3, { state: 'done', counts: { ...none, replayed: 12_480 } }),
    ],
  }
}

/** Responds to a POST below /groups/GROUP/replays. */
export function postReplay(action, body, now) {
  if (action !== 'preview') return replay('k3j5h2q7xa', now, { state: 'trying' })
  const selected = body.selection.consumers?.length ? 12_480 : 31_002
  const consumer = (client, offsets) => ({ client, offsets, firstMicros: (now - 800e3) * 1000, lastMicros: now * 1000 })
  const example = (outcome, key) => ({
    id: 'AC1100020001',
    topic: 'orders',
    keys: [key],
    tag: '',
    atMicros: 1,
    outcome,
  })
  return {
    request: body,
    topics: ['orders'],
    selected,
    counts: { ...none, replayed: selected - 12, missing: 12 },
    consumers: [consumer('10.0.3.7@41', 12_480), consumer('10.0.3.9@17', 18_522)],
    examples: [example('missing', 'order-8841'), example('ready', hostile.body)],
    warnings: body.selection.consumers?.length ? ['still-online'] : [],
    coverage: { fromMicros: 0, toMicros: 0, brokers: [], gaps: [] },
  }
}
