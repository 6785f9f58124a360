// What a resent copy has instead of its dead letter's own: only what a person changed is sent.
import type { Body, ResendChanged } from '../api/types'

export type Property = { name: string; value: string }
export type Edit = { text?: string; file?: string; tag: string; keys: string; properties: Property[] } // file is in base64; without text the body cannot be edited here

/** A text area gives back each line end as \n. This is the one that a text has; undefined: it has several kinds. */
export function lineEnd(text: string): string | undefined {
  if (!text.includes('\r')) return '\n'
  return /[\r\n]/.test(text.replaceAll('\r\n', '')) ? undefined : '\r\n'
}

/** The body as text, if a text area gives all its bytes back. */
export function editable(b: Body): string | undefined {
  const end = lineEnd(b.text)
  return b.kind === 'binary' || b.truncated || b.error || end === undefined ? undefined : b.text.replaceAll(end, '\n')
}

export const editOf = (d: { tags?: string; keys?: string }, b: Body): Edit => ({ text: editable(b), tag: d.tags ?? '', keys: d.keys ?? '', properties: b.own.map((name) => ({ name, value: b.properties[name] })) })

/** What differs between two edits of a letter with this body. */
export function changeOf(was: Edit, now: Edit, b: Body): Partial<ResendChanged> {
  const change: Partial<ResendChanged> = {}
  if (now.file !== undefined) Object.assign(change, { body: now.file, bodyEncoding: 'base64' })
  else if (now.text !== was.text) change.body = now.text!.replaceAll('\n', lineEnd(b.text) ?? '\n')
  if (now.tag !== was.tag) change.tags = now.tag
  if (now.keys !== was.keys) change.keys = now.keys
  const old = new Map(was.properties.map((p) => [p.name, p.value]))
  const kept = new Map(now.properties.filter((p) => p.name).map((p) => [p.name, p.value]))
  const set = [...kept].filter(([name, value]) => old.get(name) !== value)
  const remove = [...old.keys()].filter((name) => !kept.has(name))
  if (set.length) change.properties = Object.fromEntries(set)
  if (remove.length) change.remove = remove
  return change
}

/** The same as flags of `contrail dlq resend`; a new body is in a file there. */
export const flagsOf = (c: Partial<ResendChanged>): string[] => [
  ...(c.body == null ? [] : ['--body', 'FILE']),
  ...(c.tags == null ? [] : ['--tag', c.tags]),
  ...(c.keys == null ? [] : ['--key', c.keys]),
  ...Object.entries(c.properties ?? {}).flatMap(([name, value]) => ['--property', `${name}=${value}`]),
  ...(c.remove ?? []).flatMap((name) => ['--without-property', name]),
]
