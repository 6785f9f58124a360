// Converts the form of a migration step to its request.

export type MigrationForm = Partial<Record<MigrationField | 'order', string>>
export type MigrationField =
  | 'nameServers'
  | 'cluster'
  | 'accessKey'
  | 'secret'
  | 'pollMillis'
  | 'share'
  | 'maxPauseMillis'
  | 'dueAfterMillis'
  | 'ignoreGroups'
  | 'stopped'
  | 'accept'

/** Returns the largest value of a numeric field. The form has durations in seconds. */
export const maximum = (field: string): number | undefined =>
  field === 'share' ? 100 : field.endsWith('Millis') ? 86_400 : undefined

/** Rejects an empty number too, because the server would take an empty share as all sends. */
export function isValid(field: string, text = ''): boolean {
  const most = maximum(field)
  if (!most || (field === 'pollMillis' && !text)) return true
  return /^\d+$/.test(text.trim()) && Number(text) >= 1 && Number(text) <= most
}

export function stepFields(form: MigrationForm): Record<string, unknown> {
  const out: Record<string, unknown> = {}
  for (const [field, text] of Object.entries(form)) {
    if (!text) continue
    if (field === 'order') out.ordered = text === 'keep'
    else if (maximum(field)) out[field] = Number(text) * (field === 'share' ? 1 : 1000)
    else if (['ignoreGroups', 'stopped', 'accept'].includes(field)) out[field] = text.split(/[\s,]+/).filter(Boolean)
    else out[field] = text.trim()
  }
  return out
}
