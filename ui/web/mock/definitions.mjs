// Mock settings of topics and consumer groups. Changes are answered but not stored. A name with a space is invalid, and
// a change to "payments" fails in the second broker group.
const info = {
  orders: {
    team: 'checkout',
    description: 'One message for each order that is placed, paid or cancelled. <b>Not HTML.</b>',
    runbook: 'https://wiki.example.com/orders',
  },
  billing: { team: 'payments', description: 'Writes invoices.', runbook: 'https://wiki.example.com/billing' },
  shipping: { team: '物流' },
}

/** Adds the description, team and runbook to a topic or group. */
export const described = (r) => r && { ...r, ...info[r.name] }

const defaults = {
  topic: { type: 'NORMAL', queues: 8, permission: 'read-write', order: false, inherit: false },
  group: { maxRetries: 16, ordered: false, consume: true, broadcast: true, retryQueues: 1, priorityFactor: 100 },
}
const definition = (kind, name) => described({ name, ...defaults[kind] })

export function definitions(existing, q) {
  const named = (kind) => existing[kind].filter((r) => r.name === q.get(kind)).map((r) => definition(kind, r.name))
  return { topics: named('topic'), groups: named('group') }
}

function planApply(kind, { name, ...settings }, found, mode) {
  const old = found ? definition(kind, name) : {}
  const changed = Object.entries(settings)
    .map(([key, value]) => ({ name: key, from: String(old[key] ?? ''), to: String(value) }))
    .filter((s) => s.from !== s.to)
  const warnings = changed.flatMap((s) => (found && { type: 'type-changes', queues: 'keys-move' }[s.name]) || [])
  return {
    name,
    action: !found ? 'create' : changed.length ? 'update' : 'none',
    error: name.includes(' ') ? 'invalid name' : found && mode === 'create' ? 'it already exists' : undefined,
    settings: changed,
    warnings,
    needsForce: warnings.includes('type-changes'),
  }
}

function planDelete(kind, found, groups) {
  const readers = kind === 'topic' ? groups.filter((g) => found.groups.includes(g.name)) : [found]
  const clients = readers.flatMap((g) => g.members.map((m) => m.clientId))
  const needsForce = kind === 'topic' && clients.length > 0
  return {
    name: found.name,
    action: 'delete',
    error: kind === 'group' && found.online ? 'it has consumers online; stop them first' : undefined,
    settings: [],
    warnings: needsForce ? ['consumers-online'] : [],
    needsForce,
    loss: {
      messages: found.messages ?? 0,
      backlog: readers.reduce((n, g) => n + g.lagMessages, 0),
      deadLetters: kind === 'group' ? 12 : 0,
      groups: found.groups ?? [],
      consumers: clients.length,
      clients: clients.slice(0, 10),
    },
  }
}

/** Reads the names in the first column of a CSV file. */
function parse({ kind, file }) {
  const lines = Buffer.from(file, 'base64').toString().trim().split('\n').slice(1)
  const entries = lines.map((line) => ({ name: line.split(',')[0] }))
  const rows = entries.map((_, i) => i + 2)
  return { topics: [], groups: [], [`${kind}s`]: entries, rows, ignored: [], skipped: [], queuesAreTotals: false }
}

export function changeDefinitions(existing, action, body) {
  if (action === 'parse') return parse(body)
  const changes = ['group', 'topic'].flatMap((kind) =>
    (body[`${kind}s`] ?? []).map((entry, index) => {
      const found = existing[kind].find((r) => r.name === (entry.name ?? entry))
      const plan =
        action === 'delete' ? planDelete(kind, found, existing.group) : planApply(kind, entry, found, body.mode)
      const status = plan.error ? 'invalid' : 'planned'
      return { kind, index, status, applied: [], pending: ['broker-a', 'broker-b'], ...plan }
    }),
  )
  const invalid = changes.find((c) => c.error)
  let error = invalid ? `${invalid.kind} "${invalid.name}": ${invalid.error}` : ''
  for (const c of body.dryRun ? [] : changes) {
    c.status = error ? 'not-started' : c.name === 'payments' ? 'failed' : 'done'
    if (c.status === 'done') c.applied = c.pending.splice(0)
    if (c.status !== 'failed') continue
    c.applied = c.pending.splice(0, 1)
    c.error = 'broker-b: no leader'
    error = `${c.kind} "${c.name}": ${c.error}`
  }
  return { dryRun: !!body.dryRun, changes, error }
}
