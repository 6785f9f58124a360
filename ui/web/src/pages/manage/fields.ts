// The fields of the form for a topic or consumer group, and the conversion between its values and a definition.
import type { Definition, Kind } from '../../api/definitions'

export type SettingName = Exclude<keyof Definition, 'name' | 'varies'>
export type Values = Partial<Record<SettingName, string>>

export type Field = {
  name: SettingName
  input: 'text' | 'lines' | 'number' | 'flag' | 'list' | 'team' | 'topic' | readonly string[] // an array lists the choices
  initial?: string // the value for a new topic or group
  advanced?: boolean
  when?: (values: Values) => boolean // whether the field applies
}

const info: Field[] = [
  { name: 'team', input: 'team' },
  { name: 'description', input: 'lines' },
  { name: 'runbook', input: 'text' },
]
const isBound = (v: Values) => !!v.liteTopic
const liteFlags = ['liteExclusive', 'liteWildcard', 'liteResetOnTakeover', 'liteResetOnUnsubscribe'] as const

export const fields: Record<Kind, Field[]> = {
  topic: [
    { name: 'type', input: ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'PRIORITY', 'MIXED', 'LITE'], initial: 'NORMAL' },
    { name: 'queues', input: 'number', initial: '8' },
    { name: 'liteExpires', input: 'text', when: (v) => v.type === 'LITE' },
    { name: 'keepFor', input: 'text', when: (v) => v.type !== 'LITE' },
    { name: 'idFields', input: 'text' },
    { name: 'dedupWindow', input: 'text', advanced: true },
    { name: 'dedupBy', input: 'text', advanced: true, when: (v) => !!v.dedupWindow },
    ...info,
    {
      name: 'permission',
      input: ['read-write', 'read-only', 'write-only', 'none'],
      initial: 'read-write',
      advanced: true,
    },
    { name: 'readQueues', input: 'number', advanced: true },
    { name: 'brokerGroups', input: 'list', advanced: true },
    { name: 'order', input: 'flag', initial: 'false', advanced: true },
    { name: 'inherit', input: 'flag', initial: 'false', advanced: true },
  ],
  group: [
    { name: 'maxRetries', input: 'number' }, // its default depends on ordered
    { name: 'ordered', input: 'flag', initial: 'false' },
    { name: 'orderByKey', input: 'flag', initial: 'false' },
    ...info,
    { name: 'backoff', input: 'text', advanced: true },
    { name: 'consume', input: 'flag', initial: 'true', advanced: true },
    { name: 'broadcast', input: 'flag', initial: 'true', advanced: true },
    { name: 'retryQueues', input: 'number', initial: '1', advanced: true },
    { name: 'priorityFactor', input: 'number', initial: '100', advanced: true },
    { name: 'brokerGroups', input: 'list', advanced: true },
    { name: 'liteTopic', input: 'topic', advanced: true },
    { name: 'liteQuota', input: 'number', initial: '2000', advanced: true, when: isBound },
    ...liteFlags.map((name): Field => ({ name, input: 'flag', initial: 'false', advanced: true, when: isBound })),
  ],
}

/** Returns the form's values for an existing definition, or for a new one if there is none. */
export const valuesOf = (kind: Kind, existing?: Definition): Values =>
  Object.fromEntries(fields[kind].map((f) => [f.name, String((existing ? existing[f.name] : f.initial) ?? '')]))

/** Reports whether a field's text cannot be sent. The server checks ranges. */
export const isMalformed = (f: Field, before: Values, now: Values) =>
  f.input === 'number' && now[f.name] !== before[f.name] && !/^-?\d{1,9}$/.test(now[f.name]!.trim())

/**
 * Returns a definition with only the settings that the user changed, so that saving it does not undo what others have
 * changed in the meantime. It leaves out malformed ones, so that the server can check the rest.
 */
export function changedSettings(kind: Kind, name: string, before: Values, now: Values): Definition {
  const changed = fields[kind].filter(
    (f) => now[f.name] !== before[f.name] && (f.when?.(now) ?? true) && !isMalformed(f, before, now),
  )
  return { name, ...Object.fromEntries(changed.map((f) => [f.name, parse(f, now[f.name]!.trim())])) }
}

function parse(f: Field, text: string) {
  if (f.input === 'number') return Number(text)
  if (f.input === 'flag') return text === 'true'
  return f.input === 'list' ? text.split(/[\s,;，]+/).filter(Boolean) : text
}
