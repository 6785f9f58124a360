// Reconciliations, key lookups and daily statements.
const day = 86400e3

// Each row has its name and its reasons, with the text in English and Chinese.
const rows = {
  once: [
    ['Consumed once', '消费一次'],
    ['first-attempt', 1_203_118, 'Acknowledged at the first attempt.', '首次投递即被确认。'],
    ['retried', 312, 'Acknowledged after an attempt that failed or timed out.', '消费失败或超时后，重试成功。'],
  ],
  repeated: [
    ['Consumed more than once', '消费多次'],
    ['replayed', 840, 'Replayed on purpose, and consumed again.', '主动重放后再次被消费。'],
  ],
  filtered: [['Filtered', '已过滤']],
  dead: [
    ['Dead-lettered', '进入死信队列'],
    ['dead', 7, 'In the group’s dead-letter queue.', '位于消费组的死信队列中。'],
  ],
  skipped: [['Skipped', '已跳过']],
  expired: [['Expired unread', '未消费即过期']],
  pending: [
    ['Pending', '待消费'],
    ['waiting', 41, 'Waiting in the queue.', '在队列中等待投递。'],
  ],
  unknown: [
    ['Unknown', '未知'],
    ['incomplete', 3, 'Records may be missing, because the trail has a gap.', '记录可能缺失，因为消息轨迹有一段缺失。'],
  ],
}

function totals(zh, keep) {
  return Object.entries(rows).map(([row, [names, ...all]]) => {
    const reasons = all
      .filter(() => keep(row))
      .map(([reason, messages, ...text]) => ({ row, reason, messages, text: text[+zh], next: '' }))
    return { row, text: names[+zh], messages: reasons.reduce((n, r) => n + r.messages, 0), replayed: 0, reasons }
  })
}

function statement(topic, group, from, to, zh, keep = () => true) {
  const all = totals(zh, keep)
  const stored = all.reduce((n, r) => n + r.messages, 0)
  const texts = !stored
    ? [`${topic} stored no messages in this period.`, `${topic} 在该时段没有存储消息。`]
    : keep('dead')
      ? [
          `7 of 1,204,321 messages were dead-lettered, skipped or deleted unread in ${group}.`,
          `1,204,321 条消息中有 7 条在 ${group} 中进入死信队列、被跳过或未消费即过期。`,
        ]
      : [`${group} consumed every message.`, `消息已全部被 ${group} 消费。`]
  return {
    topic,
    group,
    fromMicros: from,
    toMicros: to,
    asOfMicros: to + 600e6,
    stored,
    inLog: stored,
    exact: true,
    balanced: !keep('dead'),
    text: texts[+zh],
    rows: all,
    gaps: keep('unknown') ? [{ code: 'hole', text: zh ? '消息轨迹有一段缺失' : 'the trail has a gap' }] : [],
    topicDeletedMicros: 0,
  }
}

function messages(q) {
  const row = q.get('row')
  const [reason, total] = rows[row][1]
  const first = Number(q.get('after') ?? 0)
  const end = Math.min(total, first + 500)
  return {
    messages: Array.from({ length: end - first }, (_, i) => ({
      id: (0x7f000001aa00 + first + i).toString(16).toUpperCase().padEnd(32, '0'),
      keys: [`order-${1000 + first + i}`],
      row,
      reason,
      times: { once: 1, repeated: 2 }[row] ?? 0,
      storedMicros: Number(q.get('from')) + (first + i) * 1e5,
      broker: 'broker-a',
      queueId: 0,
      queueOffset: first + i,
    })),
    next: end < total ? String(end) : undefined,
  }
}

const schedule = { topic: 'orders', group: 'billing', zone: 'UTC', keepDays: 400, since: '2026-11-01', failure: '' }

export function reconciliation(part, q, empty, now, zh) {
  if (part === 'messages') return messages(q)
  if (part !== 'daily')
    return statement(q.get('topic'), q.get('group'), Number(q.get('from')), Number(q.get('to')), zh, () => !empty)
  if (empty || (q.get('group') ?? 'billing') !== 'billing') return { schedules: [] }
  const days = Array.from({ length: q.get('group') ? 30 : 1 }, (_, i) => {
    const from = now - (now % day) - (i + 1) * day
    const keep = (row) => i % 7 === 0 || row === 'once'
    return {
      day: new Date(from).toISOString().slice(0, 10),
      statement: statement('orders', 'billing', from * 1000, (from + day) * 1000, zh, keep),
    }
  })
  return { schedules: [{ ...schedule, days }] }
}

/** Responds to a POST. Keys that start with "order" were consumed, and the others were never sent. */
export function reconciliationAction(part, q, body) {
  if (part === 'daily')
    return {
      schedule: { ...schedule, ...body, days: [] },
      deleted: body.delete ? 30 : Math.max(0, 30 - body.keepDays),
    }
  const keys = Buffer.from(body.file, 'base64').toString().split(/\s+/).filter(Boolean)
  const fates = keys.map((key) =>
    key.startsWith('order')
      ? { key, fate: 'once', reason: 'first-attempt', messages: 1, times: 1, id: '', storedMicros: +q.get('from') }
      : { key, fate: 'not-sent', reason: 'never', messages: 0, times: 0, id: '', storedMicros: 0 },
  )
  const total = (row, text, reason, why) => {
    const n = fates.filter((f) => f.fate === row).length
    return { row, text, messages: n, reasons: [{ row, reason, messages: n, text: why, next: '' }] }
  }
  return {
    fromMicros: Number(q.get('from')),
    toMicros: Number(q.get('to')),
    column: '',
    duplicates: 0,
    ignoredRows: [],
    totals: [
      total('once', 'Consumed once', 'first-attempt', 'Acknowledged at the first attempt.'),
      total('not-sent', 'Not sent', 'never', 'The topic stored no message with the key in this period.'),
    ],
    fates,
  }
}
