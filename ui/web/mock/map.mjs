// Mock flow maps: a small shop, and a company with too many topics to draw.
const line = (from, to, perSecond, more = {}) => {
  const [fromKind, fromName] = from
  const [toKind, toName] = to
  return {
    fromKind,
    from: fromName,
    toKind,
    to: toName,
    messages: Math.round(perSecond * 900),
    perSecond,
    failed: 0,
    p99Micros: 3100,
    messagesMeasured: 900,
    proof: 'recorded',
    proofText: 'The broker received or delivered these messages.',
    messagesTraced: 0,
    ...more,
  }
}
const producer = (name) => ['producer', name]
const topic = (name) => ['topic', name]
const group = (name) => ['group', name]

const shop = [
  line(producer('checkout'), topic('orders'), 41.2),
  line(topic('orders'), group('billing'), 41.2, { failed: 4450, p99Micros: 812_000 }),
  line(topic('orders'), group('loyalty'), 40.9, { p99Micros: 64_000 }),
  line(group('billing'), topic('payments'), 36.3, {
    proof: 'trace',
    proofText: 'Messages carry the trace context of messages that the same process consumed.',
    messagesTraced: 800,
  }),
  line(topic('payments'), group('shipping'), 36.3, { p99Micros: 4_100_000 }),
  line(group('shipping'), topic('shipments'), 36.1, {
    proof: 'process',
    proofText: 'One process both consumes and sends, but the two may be unrelated.',
  }),
  line(producer('<b>web</b>-*'), topic('clicks'), 1204.6),
  line(topic('clicks'), group('statistics'), 1204.6, { p99Micros: 9200 }),
  line(producer('legacy-import'), topic('prices'), 0.2, { failed: 3 }),
]

const company = () =>
  Array.from({ length: 2000 }, (_, i) =>
    i % 2
      ? line(topic(`department-${i % 40}-events-${i >> 1}`), group(`department-${(i * 7) % 90}-readers`), 2000 - i)
      : line(producer(`department-${i % 40}`), topic(`department-${i % 40}-events-${i >> 1}`), 2000 - i),
  )

export function trafficMap(fixture, q, now, many) {
  const lines = fixture.messages.length === 0 ? [] : many ? company() : shop
  const seen = new Map()
  for (const l of lines)
    for (const [kind, name] of [
      [l.fromKind, l.from],
      [l.toKind, l.to],
    ])
      seen.set(`${kind}:${name}`, {
        kind,
        name,
        clients: kind === 'topic' ? 0 : 3,
        deadLetters: name === 'billing' ? 412 : 0,
      })
  const from = Number(q.get('from') || 0)
  const messages = lines.reduce((n, l) => n + l.messages, 0)
  return {
    answer: lines.length ? 'found' : 'nothing',
    reason: '',
    askedMicros: from,
    fromMicros: from,
    toMicros: now * 1000,
    map: { nodes: [...seen.values()], lines, linesLeftOut: many ? 811 : 0 },
    looked: {
      fromMicros: from,
      toMicros: now * 1000,
      messagesStored: messages,
      messages: Math.min(messages, 50_000),
      share: Math.min(1, 50_000 / Math.max(1, messages)),
      moments: 8,
      topics: 7,
      topicsOf: 7,
      rowsRead: 1,
      elapsedMicros: 1,
    },
  }
}
