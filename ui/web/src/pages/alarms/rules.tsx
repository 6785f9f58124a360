// The Rules tab: each rule's condition and how often it has fired.
import { useMemo } from 'react'
import type { AlarmRule } from '../../api/types'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { Fact } from '../../parts/answer'
import { Panel } from '../../parts/panel'
import { Code, TimeAge } from '../../parts/small'
import { Table, type Column } from '../../parts/table'
import { conditionOf, Severity } from './words'

export function Rules({ rules, updatedAt }: { rules: AlarmRule[]; updatedAt: number }) {
  const t = useT()
  const w = t.alarms
  const [params, set] = useUrl()
  const picked = rules.find((r) => r.id === params.sel)
  const columns = useMemo<Column<AlarmRule>[]>(
    () => [
      { id: 'severity', label: w.severity, width: 100, fixed: true, value: (r) => r.severity, render: (r) => <Severity of={r.severity} over={r.firing === 0} /> },
      { id: 'rule', label: w.rule, width: 260, grow: 2, fixed: true, value: (r) => r.title, render: (r) => r.title },
      { id: 'condition', label: w.condition, width: 240, grow: 1, fixed: true, value: (r) => conditionOf(r, t), render: (r) => <span className={r.off ? 'dim' : ''}>{r.off ? w.ruleOff : conditionOf(r, t)}</span> },
      { id: 'firing', label: w.state, width: 110, fixed: true, value: (r) => r.firing, render: (r) => (r.firing ? <span className="bad">{t.fires(r.firing)}</span> : r.pending ? w.states.pending : '') },
      { id: 'often', label: w.often, width: 90, right: true, fixed: true, value: (r) => r.fired, render: (r) => (r.fired ? count(r.fired) : '') },
      { id: 'last', label: w.lastFired, width: 200, right: true, fixed: true, value: (r) => r.lastFiredAt, render: (r) => <TimeAge ms={r.lastFiredAt} /> },
    ],
    [t, w],
  )
  return (
    <div className="split">
      <div className="grow fill">
        <Table rows={rules} columns={columns} rowKey={(r) => r.id} name="rules" label={w.tabs.rules} pick={(r) => set({ sel: r.id })} picked={picked?.id} updatedAt={updatedAt} />
      </div>
      {picked && <One rule={picked} close={() => set({ sel: undefined })} />}
    </div>
  )
}

function One({ rule: r, close }: { rule: AlarmRule; close: () => void }) {
  const t = useT()
  const w = t.alarms
  const hold = r.holdMillis ? `${r.holdMillis / 1000}s` : '0s'
  const yaml = `alerts:\n  rules:\n    ${r.id}: {${r.unit ? `threshold: ${r.threshold}, ` : ''}hold: ${hold}}
    # or: {off: true}`
  return (
    <Panel title={r.title} close={close}>
      <p style={{ marginTop: 0 }}>{r.meaning}</p>
      <dl className="facts">
        <Fact name={w.firstStep} value={r.firstStep} />
        <Fact name={w.condition} value={r.off ? w.ruleOff : conditionOf(r, t)} />
        <Fact name={w.prometheus} value={r.alert} mono />
        <Fact name={w.state} value={r.omitted > 0 ? <span className="warn">{w.omitted(count(r.omitted))}</span> : undefined} />
      </dl>
      <h2 style={{ margin: '16px 0 6px' }}>{w.change}</h2>
      <Code text={yaml} what={w.change} />
    </Panel>
  )
}
