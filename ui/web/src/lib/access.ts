// What a policy says, in one line.
import type { AccessPolicy } from '../api/types'

type Words = { not: string; from: (where: string) => string }

export function policyText(p: AccessPolicy, w: Words): string {
  const from = p.from.length ? ' ' + w.from(p.from.join(', ')) : ''
  return `${p.deny ? w.not + ' ' : ''}${p.actions.join(', ')} ${p.resource}${from}`
}

/** Addresses and networks, as a person separates them. */
export const places = (text: string) => text.split(/[\s,]+/).filter(Boolean)
