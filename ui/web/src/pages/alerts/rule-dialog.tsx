// The dialog that creates or edits an alert rule, or an override of a built-in rule.
import { useState } from 'react'
import { useAlerting, type SavedRule, type UserRule } from '../../api/alerting'
import type { NameKind } from '../../api/names'
import type { AlertRule } from '../../api/types'
import { useT } from '../../i18n'
import { useIsTeamUser } from '../../app/rights'
import {
  fieldsOf,
  hasDeadline,
  labelOf,
  ruleTypes,
  severities,
  signals,
  trailEvents,
  withFields,
  type RuleField,
} from '../../lib/alerting'
import { NameField } from '../../components/name-field'
import { TextField } from '../../components/text-field'
import { Choice, FieldRow, SaveDialog } from './form'
import { formatCondition } from './labels'
import { RulePreviewChart } from './rule-preview'

type Props = { saved?: SavedRule; builtIn?: AlertRule; team?: string; close: () => void }
type TextKey = Exclude<RuleField, 'off'>

const defaults = { name: '', type: 'signal', signal: 'backlog', event: 'dead-lettered', window: '5m' }
const examples: Record<string, string> = {
  seconds: '5m',
  share: '20%',
  age: '5m',
  silence: '10m',
  'failure-share': '20%',
}

export function RuleDialog({ saved, builtIn, team, close }: Props) {
  const t = useT()
  const w = t.alerting
  const findingCodes = useAlerting().data?.findingCodes ?? []
  const teamUser = useIsTeamUser()
  const [version] = useState(saved?.revision.version ?? 0) // a later change by another user must be a conflict
  const [r, setRule] = useState<UserRule>({
    ...defaults,
    team,
    ...(builtIn && { type: 'override', builtIn: builtIn.id }),
    ...saved?.rule,
  })
  const fields = fieldsOf(r, builtIn)
  const rule = withFields(r, fields)
  const set = (key: TextKey) => (value: string) => setRule({ ...r, [key]: value })
  const field = (key: TextKey) => ({
    name: key,
    label: w.fields[labelOf(r, key)],
    value: r[key] ?? '',
    onChange: set(key),
    test: key,
  })
  const text = (key: TextKey, hint?: string) => fields.includes(key) && <TextField {...field(key)} hint={hint} />
  const name = (key: TextKey, kind: NameKind) => fields.includes(key) && <NameField {...field(key)} kind={kind} />
  const choice = (key: TextKey, options: string[], names: Record<string, string>) =>
    fields.includes(key) && (
      <Choice
        label={w.fields[key]}
        options={options}
        names={names}
        value={r[key] ?? ''}
        onChange={set(key)}
        test={key}
      />
    )
  const example = hasDeadline(r) ? '1%' : (examples[builtIn?.unit ?? rule.signal ?? ''] ?? '100')
  const scopeText =
    r.type === 'trail'
      ? (w.deadlineTexts[r.event ?? ''] ?? w.trailScopeText)
      : teamUser
        ? t.teams.scopeHint
        : w.scopeText
  const title = builtIn ? w.overrideTitle(builtIn.title) : saved ? w.editTitle(saved.rule.name) : w.newRule
  return (
    <SaveDialog title={title} request={{ rules: [{ rule, ifVersion: version }] }} close={close}>
      {(fail) => (
        <>
          {builtIn && <p>{w.overrideText(formatCondition(builtIn, t))}</p>}
          <FieldRow>
            {!saved && text('name', w.nameHint)}
            {!builtIn && choice('type', [...ruleTypes], w.ruleTypes)}
          </FieldRow>
          <FieldRow>
            {choice('signal', signals, w.signals)}
            {choice('event', trailEvents, w.events)}
            {choice('finding', [...new Set(['', ...findingCodes, r.finding ?? ''])], { '': w.anyFinding })}
            {text('within', w.withinRange)}
          </FieldRow>
          <FieldRow>
            {text('threshold', w.suchAs(example))}
            {text('window', w.windowRange)}
          </FieldRow>
          {fields.includes('topic') && <p className="dim">{scopeText}</p>}
          <FieldRow>
            {name('group', 'group')}
            {name('topic', 'topic')}
            {name('team', 'team')}
            {text('tag')}
            {text('keyPrefix', w.optional)}
          </FieldRow>
          <FieldRow>
            {name('otherTopic', 'topic')}
            {text('otherTag', w.optional)}
          </FieldRow>
          <FieldRow>
            {text('idField', w.optional)}
            {text('otherIdField', w.optional)}
          </FieldRow>
          <FieldRow>
            {text('hold', w.suchAs('2m'))}
            {choice('severity', ['', ...severities], {
              ...t.alerts.severities,
              '': w.defaultValue(t.alerts.severities[builtIn?.severity ?? 'major']),
            })}
          </FieldRow>
          <FieldRow>
            {text('title', w.optional)}
            {text('firstStep', w.optional)}
          </FieldRow>
          <label className="checks">
            <input
              type="checkbox"
              checked={r.off ?? false}
              onChange={(e) => setRule({ ...r, off: e.target.checked })}
            />{' '}
            <span>{builtIn ? w.disableBuiltIn : w.disable}</span>
          </label>
          {!r.off && <RulePreviewChart rule={rule} onError={fail} />}
        </>
      )}
    </SaveDialog>
  )
}
