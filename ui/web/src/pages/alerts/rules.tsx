// The Rules tab: each rule's condition and how often it has fired.
import { useMemo } from 'react'
import type { AlertRule } from '../../api/types'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { Fact } from '../../components/states'
import type { Column } from '../../components/column'
import { Panel } from '../../components/panel'
import { CodeBlock, TimeAge } from '../../components/inline'
import { Table } from '../../components/table'
import { formatCondition, Severity } from './labels'

export function Rules({ rules, updatedAt }: { rules: AlertRule[]; updatedAt: number }) {
  const t = useT()
  const w = t.alerts
  const [params, set] = useUrl()
  const selected = rules.find((r) => r.id === params.sel)
  const columns = useMemo<Column<AlertRule>[]>(
    () => [
      {
        id: 'severity',
        label: w.severity,
        width: 100,
        unsortable: true,
        value: (r) => r.severity,
        render: (r) => <Severity severity={r.severity} inactive={r.firing === 0} />,
      },
      {
        id: 'rule',
        label: w.rule,
        width: 260,
        grow: 2,
        unsortable: true,
        value: (r) => r.title,
        render: (r) => r.title,
      },
      {
        id: 'condition',
        label: w.condition,
        width: 240,
        grow: 1,
        unsortable: true,
        value: (r) => formatCondition(r, t),
        render: (r) => <span className={r.off ? 'dim' : ''}>{r.off ? w.ruleOff : formatCondition(r, t)}</span>,
      },
      {
        id: 'firing',
        label: w.state,
        width: 110,
        unsortable: true,
        value: (r) => r.firing,
        render: (r) =>
          r.firing ? <span className="bad">{t.firing(r.firing)}</span> : r.pending ? w.states.pending : '',
      },
      {
        id: 'often',
        label: w.firedCount,
        width: 90,
        right: true,
        unsortable: true,
        value: (r) => r.fired,
        render: (r) => (r.fired ? count(r.fired) : ''),
      },
      {
        id: 'last',
        label: w.lastFired,
        width: 200,
        right: true,
        unsortable: true,
        value: (r) => r.lastFiredAt,
        render: (r) => <TimeAge ms={r.lastFiredAt} />,
      },
    ],
    [t, w],
  )
  return (
    <div className="split">
      <div className="grow fill">
        <Table
          rows={rules}
          columns={columns}
          rowKey={(r) => r.id}
          name="rules"
          label={w.tabs.rules}
          onSelect={(r) => set({ sel: r.id })}
          selected={selected?.id}
          updatedAt={updatedAt}
        />
      </div>
      {selected && <RulePanel rule={selected} close={() => set({ sel: undefined })} />}
    </div>
  )
}

function RulePanel({ rule: r, close }: { rule: AlertRule; close: () => void }) {
  const t = useT()
  const w = t.alerts
  const hold = r.holdMillis ? `${r.holdMillis / 1000}s` : '0s'
  const yaml = `alerts:\n  rules:\n    ${r.id}: {${r.unit ? `threshold: ${r.threshold}, ` : ''}hold: ${hold}}
    # or: {off: true}`
  return (
    <Panel title={r.title} close={close}>
      <p style={{ marginTop: 0 }}>{r.meaning}</p>
      <dl className="facts">
        <Fact name={w.firstStep} value={r.firstStep} />
        <Fact name={w.condition} value={r.off ? w.ruleOff : formatCondition(r, t)} />
        <Fact name={w.prometheus} value={r.alert} mono />
        <Fact
          name={w.state}
          value={r.omitted > 0 ? <span className="warn">{w.omitted(count(r.omitted))}</span> : undefined}
        />
      </dl>
      <h2 style={{ margin: '16px 0 6px' }}>{w.override}</h2>
      <CodeBlock text={yaml} label={w.override} />
    </Panel>
  )
}
