// Findings about the mock's groups. The real server renders the texts, so each has both languages here.
const statement = (code, text, page) => ({ code, text, page })

function slow(now, zh, group, i) {
  const page = `/groups/${encodeURIComponent(group)}`
  const consumer = `10.0.1.21@901#${group}`
  return {
    id: `consumer-slow-${i}`,
    code: 'consumer-slow',
    severity: i % 3 === 1 ? 'critical' : 'major',
    groups: [group],
    topics: ['orders'],
    consumers: [consumer],
    values: {},
    sinceMicros: (now - 200_000) * 1000,
    detectedMicros: (now - 170_000) * 1000,
    untilMicros: 0,
    stale: i === 2,
    backlog: 1200,
    title: zh
      ? `${group}：${consumer} 消费慢，从投递到确认至少需要 3 秒。`
      : `${group}: ${consumer} is slow, taking 3 s or more from delivery to acknowledgement.`,
    evidence: [
      statement(
        'peers-faster',
        zh ? '其他消费者一般最多需要 20 ms。' : 'The other consumers typically take at most 20 ms.',
        page + '?tab=members',
      ),
    ],
    next: statement(
      'inspect-slow',
      zh ? `查看 ${consumer} 的线程堆栈和所在主机。` : `Look at the thread stacks and the host of ${consumer}.`,
      page + '?tab=check',
    ),
  }
}

function summary(group) {
  if (!group?.online) return null
  const consumers = group.members.map((m, i) => {
    const slow = group.name === 'shipping' && i === group.members.length - 1
    return { clientId: m.clientId, holdAtLeastMicros: slow ? 3e6 : 0, holdAtMostMicros: slow ? 3.4e6 : 20_000 }
  })
  return { arrivalsPerSecond: 24, completionsPerSecond: 24, consumers, alike: group.name !== 'shipping' }
}

export function makeFindings(groups, now, q, zh) {
  const troubled = groups.length > 1000 ? groups.slice(0, 130) : groups.filter((g) => g.name === 'shipping')
  const all = troubled
    .map((g, i) => slow(now, zh, g.name, i))
    .filter((f) => (!q.get('group') || f.groups[0] === q.get('group')) && !q.get('topic'))
  return {
    active: all.slice(0, 100),
    omitted: Math.max(0, all.length - 100),
    endedOmitted: 0,
    group: q.get('group') ? summary(groups.find((g) => g.name === q.get('group'))) : null,
    ended: all
      .slice(0, 1)
      .map((f) => ({ ...f, sinceMicros: (now - 1_500_000) * 1000, untilMicros: (now - 1_200_000) * 1000 })),
    coverage: {
      fromMicros: (now - 3_600_000) * 1000,
      toMicros: now * 1000,
      complete: true,
      missingBrokerGroups: [],
      code: '',
      values: {},
      text: '',
    },
  }
}

export function makeReview(groups, now, zh) {
  const findings = makeFindings(groups, now, new URLSearchParams(), zh).active.map((f, i) => ({
    ...f,
    stale: false,
    sinceMicros: (now - 800_000) * 1000,
    untilMicros: i === 1 ? 0 : (now - 300_000) * 1000,
  }))
  const impact = findings.map((f, i) => ({
    group: f.groups[0],
    topic: 'orders',
    deadLettered: i % 2,
    retried: 12,
    duplicated: 0,
    late: 10_240,
    longestWaitMicros: 252e6,
  }))
  const message = (i) => ({
    effect: i < 12 ? 'retried' : 'late',
    group: impact[0].group,
    topic: 'orders',
    id: `7F00000100002A9F${String(i).padStart(16, '0')}`,
    keys: [`order-${1000 + i}`],
    tag: 'paid',
    atMicros: (now - 800_000 + i * 100) * 1000,
    times: 1,
    waitedMicros: i < 12 ? 0 : 31e6 + i * 1e5,
    pending: i > 250,
  })
  const notes =
    groups.length > 1000
      ? [
          {
            code: 'too-many-messages',
            values: {},
            text: zh
              ? '受影响的消息过多，未能全部统计。'
              : 'Not all affected messages were counted, because there are too many.',
          },
        ]
      : []
  return {
    review: {
      fromMicros: (now - 900_000) * 1000,
      toMicros: (now - 15_000) * 1000,
      readToMicros: (now - 15_000) * 1000,
      lateMicros: 30e6,
      findings,
      impact,
      complete: notes.length === 0,
      notes,
    },
    messages: Array.from({ length: impact.length ? 262 : 0 }, (_, i) => message(i)),
  }
}
