// Converts between the forms for alert rules, receivers and silences and the API's objects.
import type { AlertMatch, UserRule } from '../api/alerting'

export const ruleTypes = ['signal', 'trail', 'finding'] as const
export const signals = ['backlog', 'age', 'arrival-rate', 'failure-share', 'dead-letters', 'silence']
export const trailEvents = ['dead-lettered', 'retried', 'stored', 'late', 'unmatched']
export const severities = ['critical', 'major', 'warning']
export const receiverTypes = ['webhook', 'dingtalk', 'feishu', 'wecom', 'slack', 'email', 'alertmanager']
/** Names of the receiver types that are the same in every language. */
export const untranslatedTypes: Record<string, string> = {
  webhook: 'Webhook',
  slack: 'Slack',
  alertmanager: 'Alertmanager',
}
export const weekdays = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun']

export type RuleField = keyof UserRule

/** Reports whether a rule is about the share of messages that miss a deadline. */
export const hasDeadline = (r: UserRule): boolean => r.type === 'trail' && ['late', 'unmatched'].includes(r.event ?? '')

/** Returns the key of a field's label. */
export const labelOf = (r: UserRule, field: RuleField): string =>
  field === 'threshold' && hasDeadline(r) ? 'budget' : field

/** Returns the fields that apply to a rule. builtIn describes the rule that an override changes. */
export function fieldsOf(r: UserRule, builtIn?: { perGroup: boolean; unit: string }): RuleField[] {
  const common: RuleField[] = ['name', 'type', 'hold', 'severity', 'off']
  const own: RuleField[] = [...common, 'title', 'firstStep', 'topic']
  const only = (condition: boolean, ...fields: RuleField[]) => (condition ? fields : [])
  if (r.type === 'signal') return [...own, 'signal', 'threshold', 'team', ...only(r.signal !== 'silence', 'group')]
  if (r.type === 'trail') {
    return [
      ...own,
      'event',
      'threshold',
      'tag',
      'window',
      ...only(hasDeadline(r), 'within'),
      ...only(r.event === 'unmatched', 'otherTopic', 'otherTag', 'keyPrefix', 'idField', 'otherIdField'),
      ...only(r.event !== 'stored' && r.event !== 'unmatched', 'group'),
    ]
  }
  if (r.type === 'finding') return [...own, 'finding', 'group', 'team']
  return [
    ...common,
    'builtIn',
    ...only(builtIn?.unit !== '', 'threshold'),
    ...only(builtIn?.perGroup !== false, 'group', 'topic', 'team'),
  ]
}

/** Returns a rule with only the given fields, and without empty ones. A form keeps the values of fields that it hides. */
export const withFields = (r: UserRule, fields: RuleField[]): UserRule => ({
  ...Object.fromEntries(fields.filter((f) => r[f]).map((f) => [f, r[f]])),
  name: r.name,
  type: r.type,
})

/** Splits a list whose entries are separated by commas or semicolons, in ASCII or full width. */
export const splitList = (text: string): string[] =>
  text
    .split(/[,;，；、]/)
    .map((entry) => entry.trim())
    .filter(Boolean)

/** An AlertMatch as it is edited. */
export type MatchForm = { teams: string; rules: string; severities: string[]; labels: Record<string, string> }

export const matchForm = (m: AlertMatch = {}): MatchForm => ({
  teams: (m.teams ?? []).join(', '),
  rules: (m.rules ?? []).join(', '),
  severities: m.severities ?? [],
  labels: m.labels ?? {},
})

export const matchOf = (f: MatchForm): AlertMatch => ({ ...f, teams: splitList(f.teams), rules: splitList(f.rules) })

/** Lists the conditions of a match. `names` translates field and label names, and severities. */
export function describeMatch(m: AlertMatch, names: Record<string, string>): string[] {
  const conditions: [string, string[] | undefined][] = [
    ['teams', m.teams],
    ['severities', m.severities?.map((s) => names[s] ?? s)],
    ['rules', m.rules],
    ...Object.entries(m.labels ?? {}).map(([name, value]): [string, string[]] => [name, [value]]),
  ]
  return conditions.flatMap(([name, values]) => (values?.length ? `${names[name] ?? name}: ${values.join(', ')}` : []))
}
