// Interprets the text in the search box.
import { unwrap } from './paste'

export type OffsetId = { kind: 'offsetId'; ip: string; port: number; position: bigint }
export type UniqueId = { kind: 'uniqueId'; ip: string; pid: number }
export type GrpcId = { kind: 'grpcId'; at: number }
export type DecodedId = OffsetId | UniqueId | GrpcId

const hex = /^[0-9A-Fa-f]+$/
const grpcEpoch = Date.UTC(2021, 0, 1)

/** Decodes a client-generated, offset or gRPC message ID. Returns undefined for anything else. */
export function decodeId(text: string): DecodedId | undefined {
  const s = text.trim()
  if (!hex.test(s)) return undefined
  if (s.length === 34 && s.startsWith('01'))
    return { kind: 'grpcId', at: grpcEpoch + parseInt(s.slice(18, 26), 16) * 1000 }
  if (s.length !== 32 && s.length !== 56) return undefined
  const ipLength = s.length === 32 ? 8 : 32
  const ip = address(s.slice(0, ipLength))
  const rest = s.slice(ipLength)
  const port = parseInt(rest.slice(0, 8), 16)
  // After the address, an offset message ID has a 4-byte port whose upper half is zero. A
  // client-generated ID has the process ID there.
  if (port > 0 && port < 65536) return { kind: 'offsetId', ip, port, position: BigInt('0x' + rest.slice(8)) }
  return { kind: 'uniqueId', ip, pid: parseInt(rest.slice(0, 4), 16) }
}

/**
 * Removes quotes and whitespace from a pasted ID. If the result is not at least 32 hex digits or hyphens, the text is
 * returned unchanged.
 */
export function parseId(text: string): string {
  const id = unwrap(text).replace(/\s/g, '')
  return /^[0-9a-f-]{32,}$/i.test(id) ? id : text
}

function address(h: string): string {
  const bytes = h.match(/../g)!.map((b) => parseInt(b, 16))
  if (bytes.length === 4) return bytes.join('.')
  return (
    '[' +
    h
      .match(/..../g)!
      .map((g) => g.replace(/^0+(?=.)/, '').toLowerCase())
      .join(':') +
    ']'
  )
}

export type Suggestion =
  | ({ kind: 'business'; name: string } & FoundId)
  | { kind: 'id'; id: string; identity?: DecodedId }
  | { kind: 'application' | 'topic' | 'group' | 'producer' | 'client' | 'key' | 'trace'; name: string }
  | { kind: 'tag'; name: string; topic: string }
  | { kind: 'found'; name: string; how: string; topic: string; at: number; text: string }
  | ({ kind: 'error' } & FoundError)

type FoundError = { id: string; title: string; place: string; topic: string; group: string; atMicros: number }

/** Reports whether a topic is internal to the broker or its clients. */
export const isSystemTopic = (topic: string) =>
  /^(RMQ_SYS_|rmq_sys_|SCHEDULE_TOPIC_XXXX$|TBW102$|SELF_TEST_TOPIC$|OFFSET_MOVED_EVENT$|BenchmarkTest$)/.test(topic)

/**
 * Returns the names that differ only in case and punctuation: stock_levels, stock-levels,
 * StockLevels.
 */
export function lookalikeNames(name: string, known: string[]): string[] {
  const normalize = (s: string) => s.toLowerCase().replace(/[^\p{L}\p{N}]/gu, '')
  return known.filter((k) => k !== name && normalize(k) !== '' && normalize(k) === normalize(name))
}

export type Names = {
  applications?: string[]
  topics: string[]
  groups: string[]
  producers: string[]
  clients: string[]
}

/** The keys, tags and errors in the trail that contain the search text. */
export type PartialMatches = {
  keys: { key: string; how: string; topic: string; atMicros: number; text: string }[]
  tags: { tag: string; topic: string }[]
  errors?: FoundError[]
  ids?: FoundId[]
}

/** A field in which a message has the whole text as a business ID. */
type FoundId = { field: string; topic: string; atMicros: number; orderLike: boolean }

// The usual forms of a trace ID or context. The search by trace ID itself accepts any text.
const traceLike = /^(TID:|\d\d?-)?([0-9a-f]{15,32}|[0-9a-f]{8}-[0-9a-f-]{24,27})([.:-][0-9a-f.:-]+)?$/i

/** Reports whether a text resembles the name or the message of an exception, and not a key. */
export const looksLikeError = (text: string): boolean => /exception|error|\S\s+\S/i.test(text)

export const minPartialLength = 3 // characters

/**
 * Returns the possible meanings of the text, most likely first: a message ID, an exact or prefix
 * match on a name, an error, a key, then a substring match.
 */
export function suggest(text: string, names: Names, partial?: PartialMatches): Suggestion[] {
  const s = parseId(text.trim())
  if (!s) return []
  const identity = decodeId(s)
  const ids = (partial?.ids ?? []).map((x): Suggestion => ({ kind: 'business', name: text.trim(), ...x }))
  // An order number may look like a message ID or a trace ID. Other fields may hold a copy of one.
  const isOrder = !!partial?.ids?.[0]?.orderLike
  const found: Suggestion[] = isOrder ? ids.slice(0, 1) : []
  if (identity) found.push({ kind: 'id', id: s, identity })
  const hex32 = /[0-9a-f]{32}/i.test(s) // any other form is more likely a key
  const trace: Suggestion[] = traceLike.test(s) ? [{ kind: 'trace', name: s }] : []
  if (hex32) found.push(...trace)
  const lower = s.toLowerCase()
  const lists: ['application' | 'topic' | 'group' | 'producer' | 'client', string[]][] = [
    ['topic', names.topics],
    ['group', names.groups],
    ['application', names.applications ?? []],
    ['producer', names.producers],
    ['client', names.clients],
  ]
  for (const [kind, list] of lists)
    for (const name of list) if (name.toLowerCase() === lower) found.push({ kind, name })
  const like = (test: (name: string) => boolean) =>
    lists.flatMap(([kind, list]) =>
      list
        .filter((n) => n.toLowerCase() !== lower && test(n.toLowerCase()))
        .slice(0, 4)
        .map((name): Suggestion => ({ kind, name })),
    )
  const keys = (partial?.keys ?? []).map((k): Suggestion => ({
    kind: 'found',
    name: k.key,
    how: k.how,
    topic: k.topic,
    at: k.atMicros / 1000,
    text: k.text,
  }))
  // A key that merely starts with the text must not come first, because order-1 is not order-180.
  const isExact = (k: Suggestion): boolean => k.kind === 'found' && k.name === s
  const mayBeWhole = !keys.some(isExact) && keys.some((k) => k.kind === 'found' && k.name.startsWith(s))
  if (mayBeWhole) found.push({ kind: 'key', name: s })
  found.push(...keys.filter(isExact), ...keys.filter((k) => !isExact(k)))
  found.push(...like((n) => n.startsWith(lower)))
  const errors = (partial?.errors ?? []).map((e): Suggestion => ({ kind: 'error', ...e }))
  // An error often quotes the key of its message, and a pasted key must still lead to that key.
  const mayBeKey = /^\S*\d\S*$/.test(s)
  if (!mayBeKey) found.push(...errors)
  if (!keys.some(isExact) && !mayBeWhole) found.push({ kind: 'key', name: s })
  found.push(...ids.slice(isOrder ? 1 : 0)) // a user or a product must not come before a key with the same number
  if (mayBeKey) found.push(...errors)
  if (!hex32) found.push(...trace)
  found.push(...(partial?.tags ?? []).map((x): Suggestion => ({ kind: 'tag', name: x.tag, topic: x.topic })))
  if (!identity) found.push({ kind: 'id', id: s })
  found.push(...like((n) => !n.startsWith(lower) && n.includes(lower)))
  return found
}
