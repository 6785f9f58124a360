// Mock comparisons, heat maps and dead-letter causes.
import { hostile, makeDeadLetters } from './data.mjs'

const sampleInfo = (q, now, share = 1) => ({
  fromMicros: Number(q.get('from') || 0),
  toMicros: Number(q.get('to') || now * 1000),
  messagesStored: share < 1 ? 104_200_311 : 41_877,
  messages: share < 1 ? 49_980 : 41_877,
  moments: share < 1 ? 8 : 1,
  topics: 7,
  topicsOf: 7,
  share,
  rowsRead: 812_004,
  elapsedMicros: 412_000,
})

function found(attribute, value, chosen, others, search = {}, examples = []) {
  return {
    finding: { attribute, value, chosen, chosenOf: 412, others, othersOf: 5000, bits: 2, examples },
    text: `${attribute} ${value}`,
    search,
  }
}

export function compare(fixture, q, now) {
  const base = {
    answer: 'found',
    reason: '',
    text: '',
    set: q.get('set'),
    outcome: 'different',
    findings: [],
    chosenCompared: 412,
    othersCompared: 5000,
    chosenFound: 412,
    othersFound: 41_465,
    looked: sampleInfo(q, now, q.get('set') === 'slow' ? 0.0019 : 1),
    earlier: q.get('against') === 'earlier' ? sampleInfo(q, now) : null,
    leastMicros: 3_200_000,
    properties: {
      messagesRead: 912,
      messagesCompared: 5412,
      why: 'at most 500 per side are read, and only those still in this node’s log',
    },
  }
  if (fixture.messages.length === 0) return { ...base, answer: 'nothing', outcome: 'too-few', chosenFound: 0 }
  if (q.get('topic') === 'nope')
    return { ...base, answer: 'not-recorded', reason: 'rows older than 168h0m0s are no longer kept' }
  if (q.get('set') === 'filtered')
    return {
      ...base,
      outcome: 'alike',
      text: 'Nothing is much more frequent among 412 filtered messages than among 5,000 others.',
    }
  if (q.get('set') === 'duplicated')
    return {
      ...base,
      outcome: 'too-few',
      text: 'Not known: 7 messages that were delivered several times and 11 others are too few to compare.',
      chosenCompared: 7,
      othersCompared: 11,
      chosenFound: 7,
      othersFound: 11,
    }
  const ids = [fixture.messages[3].id]
  return {
    ...base,
    text: '98% of the retried messages have "CHF" in the property "currency"; 2% of the others.',
    findings: [
      found('property:currency', 'CHF', 404, 110, {}, ids),
      found('client', '10.0.3.7@12#4711', 396, 1700, {}, ids),
      found('tag', 'refund', 190, 96, { tag: 'refund', from: '1', to: '2' }, ids),
      found('key', hostile.key, 60, 0, { key: hostile.key }, ids),
      found('size', '64 KiB to 256 KiB', 88, 200, {}, ids),
      found('time', String(Math.floor(now / 60e3) * 60e6), 120, 300, {}, ids),
    ],
  }
}

export function heatmap(fixture, q, now) {
  const from = Number(q.get('from'))
  const widthMicros = Math.ceil((Number(q.get('to')) - from) / 40)
  const cells = []
  for (let x = 0; fixture.messages.length && x < 40; x++) {
    for (let y = 10; y < 24; y++) {
      const usual = Math.round(900 * Math.exp(-((y - 13) ** 2) / 3))
      const slow = x > 25 && x < 34 ? Math.round(70 * Math.exp(-((y - 21) ** 2) / 2)) : 0
      if (usual + slow > 0)
        cells.push({
          atMicros: from + x * widthMicros,
          leastMicros: 2 ** y,
          count: usual + slow,
          failed: Math.round(slow / 3),
        })
    }
  }
  return {
    answer: cells.length ? 'found' : 'nothing',
    reason: '',
    metric: q.get('metric') ?? 'total',
    fromMicros: from,
    widthMicros,
    columns: 40,
    cells,
    looked: sampleInfo(q, now),
    messagesUnknown: 17,
  }
}

export function causes(fixture, group, now) {
  const letters = fixture.messages.length ? makeDeadLetters(fixture, now, group) : []
  const part = (of, text, shares) => ({
    shares,
    text,
    letters: of.length,
    resent: of.filter((d) => d.resentAt).length,
    firstDiedAt: of.at(-1)?.storedAt ?? 0,
    lastDiedAt: of[0]?.storedAt ?? 0,
    examples: of.slice(0, 3),
    openOffsets: { 'broker-a': of.filter((d) => !d.resentAt).map((d) => d.offset) },
  })
  const clusters = letters.length
    ? [
        part(letters.slice(0, 170), 'They have the tag "refund".', [
          found('tag', 'refund', 412, 90),
          found('size', '4 KiB to 16 KiB', 402, 300),
        ]),
        part(letters.slice(170, 250), 'They have "CHF" in the property "currency".', [
          found('property:currency', 'CHF', 412, 70),
        ]),
        part(letters.slice(250), 'Nothing was found that sets them apart.', []),
      ]
    : []
  return {
    total: letters.length,
    letters: letters.length,
    scanned: letters.length,
    clusters,
    othersCompared: 4811,
    reason: '',
  }
}
