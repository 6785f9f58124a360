// /reconciliation: what a consumer group did with every message that a topic stored in a period.
import { useGroup, useGroups, useTopics } from '../../api/queries'
import { useUrl } from '../../app/url'
import { Tabs } from '../../components/panel'
import { Loaded, StatusMessage } from '../../components/states'
import { useT } from '../../i18n'
import { AllSchedules, DailyTab } from './daily'
import { KeysTab } from './keys'
import { StatementTab } from './statement'

const tabIds = ['statement', 'keys', 'daily'] as const

export function ReconciliationPage() {
  const w = useT().reconciliation
  const [params, set] = useUrl()
  const { group } = params
  const groups = useGroups()
  const topics = useTopics()
  const state = useGroup(group ?? '', !!group).data
  const candidates = (topics.data?.topics ?? []).filter((x) => !x.system && !/^%(RETRY|DLQ)%/.test(x.name))
  const read = new Set([...(state?.queues ?? []), ...(state?.subscriptions ?? [])].map((x) => x.topic))
  const own = candidates.filter((x) => read.has(x.name))
  const topic = params.topic ?? own[0]?.name
  const tab = tabIds.find((id) => id === params.tab) ?? 'statement'
  const reset = { row: undefined, reason: undefined, sort: undefined }
  return (
    <>
      <div className="head">
        <h1>{w.title}</h1>
        <span className="say">{w.subtitle}</span>
      </div>
      <Loaded query={groups}>
        {(all) => (
          <>
            <div className="strip">
              <Choice
                label={w.group}
                test="group"
                value={group}
                options={all.groups.filter((g) => !g.system).map((g) => g.name)}
                onChange={(name) => set({ group: name, topic: undefined, ...reset }, false)}
              />
              <Choice
                label={w.topic}
                test="topic"
                value={topic}
                options={(own.length > 0 ? own : candidates).map((x) => x.name)}
                onChange={(name) => set({ topic: name, ...reset }, false)}
              />
            </div>
            {group && topic ? (
              <>
                <Tabs
                  tabs={tabIds.map((id) => ({ id, label: w.tabs[id] }))}
                  value={tab}
                  label={w.title}
                  onChange={(id) => set({ tab: id === 'statement' ? undefined : id, ...reset }, false)}
                />
                {tab === 'statement' && <StatementTab pair={{ topic, group }} />}
                {tab === 'keys' && <KeysTab key={`${topic} ${group}`} pair={{ topic, group }} />}
                {tab === 'daily' && <DailyTab pair={{ topic, group }} />}
              </>
            ) : (
              <>
                <StatusMessage title={w.choose}>
                  <p>{w.chooseText}</p>
                </StatusMessage>
                <AllSchedules />
              </>
            )}
          </>
        )}
      </Loaded>
    </>
  )
}

type ChoiceProps = {
  label: string
  test: string
  value?: string
  options: string[]
  onChange: (value?: string) => void
}

function Choice({ label, test, value = '', options, onChange }: ChoiceProps) {
  return (
    <label className="row">
      <span className="dim">{label}</span>
      <select
        className="input"
        style={{ width: 220 }}
        data-test={test}
        value={value}
        onChange={(e) => onChange(e.target.value || undefined)}
      >
        {[...new Set([value, ...options])].sort().map((name) => (
          <option key={name} value={name}>
            {name || '…'}
          </option>
        ))}
      </select>
    </label>
  )
}
