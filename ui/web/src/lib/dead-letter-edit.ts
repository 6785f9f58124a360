// Computes the changes to a dead letter that is edited before resending. Only changed fields are
// sent.
import type { Body, EditedResend } from '../api/types'

export type Property = { name: string; value: string }
// In an Edit, file is base64, and text is undefined if the body cannot be edited as text.
export type Edit = { text?: string; file?: string; tag: string; keys: string; properties: Property[] }

/**
 * Returns the line ending that text uses, or undefined if it is mixed or a bare \r. A textarea
 * normalizes line endings to \n, so they must be restored.
 */
export function lineEnd(text: string): string | undefined {
  if (!text.includes('\r')) return '\n'
  return /[\r\n]/.test(text.replaceAll('\r\n', '')) ? undefined : '\r\n'
}

/** Returns the body as text, or undefined if editing it in a textarea would alter its bytes. */
export function editableText(b: Body): string | undefined {
  const end = lineEnd(b.text)
  const isUTF8 = b.kind !== 'binary' && !b.encoding // edited text is sent as UTF-8
  return !isUTF8 || b.truncated || b.error || end === undefined ? undefined : b.text.replaceAll(end, '\n')
}

export const initialEdit = (d: { tags?: string; keys?: string }, b: Body): Edit => ({
  text: editableText(b),
  tag: d.tags ?? '',
  keys: d.keys ?? '',
  properties: b.own.map((name) => ({ name, value: b.properties[name] })),
})

/** Returns the fields of `after` that differ from `before`. The original body b determines the line endings. */
export function diffEdits(before: Edit, after: Edit, b: Body): Partial<EditedResend> {
  const change: Partial<EditedResend> = {}
  if (after.file !== undefined) Object.assign(change, { body: after.file, bodyEncoding: 'base64' })
  else if (after.text !== before.text) change.body = after.text!.replaceAll('\n', lineEnd(b.text) ?? '\n')
  if (after.tag !== before.tag) change.tags = after.tag
  if (after.keys !== before.keys) change.keys = after.keys
  const old = new Map(before.properties.map((p) => [p.name, p.value]))
  const current = new Map(after.properties.filter((p) => p.name).map((p) => [p.name, p.value]))
  const set = [...current].filter(([name, value]) => old.get(name) !== value)
  const remove = [...old.keys()].filter((name) => !current.has(name))
  if (set.length) change.properties = Object.fromEntries(set)
  if (remove.length) change.remove = remove
  return change
}

/**
 * Returns the change as flags for `contrail dlq resend`. FILE is a placeholder for the new body.
 */
export const editFlags = (c: Partial<EditedResend>): string[] => [
  ...(c.body == null ? [] : ['--body', 'FILE']),
  ...(c.tags == null ? [] : ['--tag', c.tags]),
  ...(c.keys == null ? [] : ['--key', c.keys]),
  ...Object.entries(c.properties ?? {}).flatMap(([name, value]) => ['--property', `${name}=${value}`]),
  ...(c.remove ?? []).flatMap((name) => ['--without-property', name]),
]
