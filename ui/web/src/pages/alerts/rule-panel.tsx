// The side panel of a rule: its details and, for a built-in rule, its overrides.
import type { SavedRule, UserRule } from '../../api/alerting'
import type { AlertRule } from '../../api/types'
import { useT, type Dictionary } from '../../i18n'
import { onAlertsOf } from '../../lib/rights'
import { count } from '../../lib/format'
import { Fact } from '../../components/states'
import { Panel } from '../../components/panel'
import { labelOf } from '../../lib/alerting'
import { Time } from '../../components/inline'
import { EditButtons, NewButton } from './form'
import { formatCondition } from './labels'
import { RuleDialog } from './rule-dialog'
import { RunbookFact } from './runbook'

const settings = [
  'signal',
  'finding',
  'event',
  'group',
  'topic',
  'team',
  'tag',
  'otherTopic',
  'otherTag',
  'keyPrefix',
  'idField',
  'otherIdField',
  'within',
  'threshold',
  'window',
  'hold',
] as const

/** Lists the settings of a saved rule. */
function SavedFacts({ saved: { rule, revision } }: { saved: SavedRule }) {
  const t = useT()
  const changed = (
    <>
      {revision.changedBy} · <Time ms={revision.changedAt} />
    </>
  )
  return (
    <>
      {settings.map((key) => (
        <Fact key={key} name={t.alerting.fields[labelOf(rule, key)]} value={settingText(rule, key, t)} />
      ))}
      <Fact name={t.alerts.severity} value={rule.severity && t.alerts.severities[rule.severity]} />
      <Fact name={t.alerts.state} value={rule.off ? t.alerts.ruleOff : undefined} />
      <Fact name={t.alerting.changedBy} value={changed} />
    </>
  )
}

function settingText(rule: UserRule, key: (typeof settings)[number], t: Dictionary): string | undefined {
  const value = rule[key]
  if (key === 'finding' && rule.type === 'finding') return value ?? t.alerting.anyFinding
  if (key === 'signal' || key === 'event') return value && { ...t.alerting.signals, ...t.alerting.events }[value]
  return value
}

function RuleButtons({ saved, builtIn }: { saved: SavedRule; builtIn?: AlertRule }) {
  const w = useT().alerting
  return (
    <span className="row">
      <EditButtons
        name={saved.rule.name}
        edit={(close) => <RuleDialog saved={saved} builtIn={builtIn} close={close} />}
        needs={onAlertsOf(saved.rule.group, saved.rule.team ? '' : saved.rule.topic)}
        deletion={{ deleteRules: [saved.rule.name] }}
        warning={builtIn ? w.deleteOverrideText : w.deleteRuleText}
      />
    </span>
  )
}

export function RulePanel({ rule: r, saved, close }: { rule: AlertRule; saved: SavedRule[]; close: () => void }) {
  const t = useT()
  const w = t.alerts
  const own = saved.find((s) => s.rule.name === r.user?.name)
  return (
    <Panel title={r.title} close={close}>
      {r.noDataText && <p className="warn">? {r.noDataText}</p>}
      {r.omitted > 0 && <p className="warn">! {w.omitted(count(r.omitted))}</p>}
      {r.meaning && <p style={{ marginTop: 0 }}>{r.meaning}</p>}
      <dl className="facts">
        <Fact name={w.firstStep} value={r.firstStep} />
        <RunbookFact rule={r} />
        {own && <SavedFacts saved={own} />}
        {!r.user && <Fact name={w.condition} value={r.off ? w.ruleOff : formatCondition(r, t)} />}
        <Fact name={t.alerting.ruleId} value={r.id} mono />
        <Fact name={w.prometheus} value={r.alert} mono />
      </dl>
      {own && <RuleButtons saved={own} />}
      {!r.user && <Overrides rule={r} overrides={saved.filter((s) => s.rule.builtIn === r.id)} />}
    </Panel>
  )
}

function Overrides({ rule, overrides }: { rule: AlertRule; overrides: SavedRule[] }) {
  const w = useT().alerting
  return (
    <>
      <div className="row between" style={{ margin: '16px 0 6px' }}>
        <h2>{w.overrides}</h2>
        <NewButton
          label={w.newOverride}
          test="new-override"
          needs={rule.perGroup ? undefined : 'cluster'}
          dialog={(close) => <RuleDialog builtIn={rule} close={close} />}
        />
      </div>
      {overrides.length === 0 && <p className="dim">{w.noOverrides}</p>}
      {overrides.map((saved) => (
        <section key={saved.rule.name} data-test="override">
          <div className="row between" style={{ marginTop: 12 }}>
            <b>{saved.rule.name}</b>
            <RuleButtons saved={saved} builtIn={rule} />
          </div>
          <dl className="facts">
            <SavedFacts saved={saved} />
          </dl>
        </section>
      ))}
    </>
  )
}
