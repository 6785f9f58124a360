// Findings about the mock's groups. The real server renders the texts, so each has both languages here.
const statement = (code, text, page) => ({ code, text, page })

function slow(now, zh, group, i) {
  const page = `/groups/${encodeURIComponent(group)}`
  const consumer = `10.0.1.21@901#${group}`
  return {
    id: `consumer-slow-${i}`, code: 'consumer-slow', severity: i % 3 === 1 ? 'critical' : 'major', groups: [group], topics: ['orders'], consumers: [consumer], values: {},
    sinceMicros: (now - 200_000) * 1000, detectedMicros: (now - 170_000) * 1000, untilMicros: 0, stale: i === 2, backlog: 1200,
    title: zh ? `${group}：${consumer} 消费慢，从投递到确认至少需要 3 秒。` : `${group}: ${consumer} is slow, taking 3 s or more from delivery to acknowledgement.`,
    evidence: [statement('peers-faster', zh ? '其他消费者一般最多需要 20 ms。' : 'The other consumers typically take at most 20 ms.', page + '?tab=members')],
    next: statement('inspect-slow', zh ? `查看 ${consumer} 的线程堆栈和所在主机。` : `Look at the thread stacks and the host of ${consumer}.`, page + '?tab=check'),
  }
}

export function makeFindings(groups, now, q, zh) {
  const troubled = groups.length > 1000 ? groups.slice(0, 130) : groups.filter((g) => g.name === 'shipping')
  const all = troubled.map((g, i) => slow(now, zh, g.name, i)).filter((f) => (!q.get('group') || f.groups[0] === q.get('group')) && !q.get('topic'))
  return {
    active: all.slice(0, 100), omitted: Math.max(0, all.length - 100), group: null,
    ended: all.slice(0, 1).map((f) => ({ ...f, sinceMicros: (now - 1_500_000) * 1000, untilMicros: (now - 1_200_000) * 1000 })),
    coverage: { fromMicros: (now - 3_600_000) * 1000, toMicros: now * 1000, complete: true, missingBrokerGroups: [], code: '', values: {}, text: '' },
  }
}
