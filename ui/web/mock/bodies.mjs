// Searches inside bodies, and Protobuf schemas.
import { hostile } from './data.mjs'

const total = 480_000

/**
 * Streams a search in four steps, with three matches in each. The text "absent" has no matches, and "slow" stalls after
 * the first step until it is continued.
 */
export function sendBodySearch(res, fixture, q, chinese) {
  res.writeHead(200, { 'content-type': 'application/x-ndjson' })
  const text = q.get('text') ?? ''
  const messages = fixture.messages.length ? total : 0
  const found = text === 'absent' ? [] : fixture.messages.slice(-12).reverse()
  const first = Number(q.get('next') ?? 0) + 1
  for (let step = first; step <= 4; step++) {
    const searched = (messages * step) / 4
    const matched = Math.min(found.length, 3 * step)
    const gaps = gapsOf(messages - searched, q.has('where') && found[0]?.id, chinese)
    const line = {
      matches: found.slice(3 * step - 3, 3 * step).map((m, i) => matchOf(m, text, i)),
      done: step === 4,
      answer: matched ? 'found' : gaps.length ? 'not-recorded' : 'nothing',
      text: summary(matched, searched, messages, gaps.length > 0, chinese),
      next: step < 4 ? String(step) : undefined,
      fromMicros: Number(q.get('from')),
      toMicros: Number(q.get('to')),
      matched,
      searched,
      messages,
      bytes: searched * 1100,
      elapsedMicros: 300_000 * step,
      brokerGroups: [{ broker: 'broker-a', messages, searched }],
      gaps,
      notes: [],
    }
    res.write(JSON.stringify(line) + '\n')
    if (text === 'slow' && step === 1) return
  }
  res.end()
}

function summary(matched, searched, messages, partial, chinese) {
  const [n, of] = [searched, messages].map((v) => v.toLocaleString('en'))
  if (!messages) return chinese ? '该时间范围内没有存储任何消息。' : 'No messages were stored in this time range.'
  if (partial)
    return chinese
      ? `已搜索 ${of} 条消息中的 ${n} 条，找到 ${matched} 条，可能还有更多。`
      : `${matched} matches in ${n} of ${of} messages. There may be more.`
  return chinese
    ? `${of} 条消息中有 ${matched} 条匹配，已搜索整个时间范围。`
    : `${matched} of ${of} messages match. The whole time range was searched.`
}

function gapsOf(left, example, chinese) {
  const n = left.toLocaleString('en')
  return [
    left && {
      code: 'unfinished',
      messages: left,
      text: chinese ? `还有 ${n} 条消息尚未搜索。` : `${n} messages have not been searched yet.`,
    },
    example && {
      code: 'corrupt',
      messages: 2,
      example,
      text: chinese ? '有 2 个消息体无法解压。' : '2 bodies could not be decompressed.',
    },
  ].filter(Boolean)
}

const matchOf = (m, text, i) => ({
  id: m.id,
  offsetId: m.offsetId,
  broker: 'broker-a',
  queueId: m.queueId,
  queueOffset: m.queueOffset,
  position: m.position,
  storedAt: Math.floor(m.appendedMicros / 1000),
  tag: m.tag,
  keys: m.keys,
  excerpt: {
    before: `{"orderId":${8841 + i},"amount":120.5,"customer":{"phone":"`,
    match: text,
    after: i === 1 ? hostile.body : '","country":"CH"}}',
  },
})

/** Returns a topic's schema. Only the topic orders has one. With a request, it returns the schema after that change. */
export function topicSchema(topic, now, request) {
  const defined = request ? !request.delete : topic === 'orders'
  return {
    topic,
    defined,
    type: defined ? request?.type || 'shop.Order' : '',
    tagTypes: request?.tagTypes ?? (defined ? { refund: 'shop.Refund' } : {}),
    types: defined ? ['shop.Order', 'shop.Refund'] : [],
    changedBy: defined ? 'ann' : '',
    changedAt: defined ? now - 86400e3 : 0,
    trial: request && { messages: 20, decoded: 19, unknownFields: 0, error: 'the body is not a valid shop.Order' },
  }
}
