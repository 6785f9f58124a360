// /flows: the steps that keys take from topic to topic, and the keys that stopped before a step.
import type { ReactNode } from 'react'
import { micros } from '../../api/analysis'
import { path } from '../../api/client'
import { useFlows, type Flows, type FunnelRow } from '../../api/flows'
import { useRefresh } from '../../app/shortcuts'
import { useRange, useUrl, type UrlParams } from '../../app/url'
import { CopyAs, PageActions } from '../../components/actions'
import { AppliedInput } from '../../components/filters'
import { AppLink, Freshness } from '../../components/inline'
import { IncompleteWarning, Loaded, StatusMessage } from '../../components/states'
import { useT } from '../../i18n'
import { cli } from '../../lib/cli'
import { covers, stepName } from '../../lib/flows'
import { FunnelView } from './funnel'
import { FlowNotes } from './notes'
import { Stopped } from './stopped'

// With a step selected, `topic` and `next` name its two ends. `flow` then keeps the chosen topic, if that is another one.
const allFlows = '*'
const noStep: UrlParams = { flow: undefined, next: undefined, group: undefined, reason: undefined, sort: undefined }

export function FlowsPage(): ReactNode {
  const t = useT()
  const w = t.flows
  const [params, set] = useUrl()
  const { range } = useRange()
  const refresh = useRefresh()
  const { topic, next, group, reason, flow = topic } = params
  const start = flow === allFlows ? undefined : flow
  const query = useFlows(start, range)
  const link = topic && next ? { topic, next, group, reason } : undefined
  const choose = (name?: string): void => set({ ...noStep, topic: name || undefined }, false)
  const isSelected = (r: FunnelRow): boolean => covers(r.from, topic) && covers(r.step, next)
  const select = (r: FunnelRow, reason?: string): void => {
    const from = stepName(r.from)
    if (isSelected(r)) choose(start)
    else
      set(
        {
          ...noStep,
          topic: from,
          next: stepName(r.step),
          reason,
          flow: start === from ? undefined : (start ?? allFlows),
        },
        false,
      )
  }
  const command = (): string => {
    const { from, to } = micros(range)
    const times = { from: new Date(from / 1000).toISOString(), to: new Date(to / 1000).toISOString() }
    return cli(topic ? ['flow', topic] : ['flow'], { next, group, reason, ...times }, location.origin)
  }
  return (
    <>
      <div className="head">
        <h1>{w.title}</h1>
        <span className="say">{w.subtitle}</span>
        <PageActions
          before={
            <>
              <Freshness at={query.dataUpdatedAt} />
              <AppliedInput
                kind="topic"
                scope={{ system: 0 }}
                className={start ? 'input chosen' : 'input'}
                style={{ width: 200 }}
                placeholder={w.allTopics}
                aria-label={w.topic}
                title={w.topicHint}
                data-test="topic"
                value={start ?? ''}
                onCommit={(name) => name !== (start ?? '') && choose(name)}
              />
              {start && (
                <button type="button" className="act quiet" aria-label={t.removeFilter(start)} onClick={() => choose()}>
                  ×
                </button>
              )}
              <button type="button" className="act" data-test="refresh" onClick={refresh}>
                {t.refresh}
              </button>
            </>
          }
        >
          <CopyAs
            curl={() => path(link ? '/flows/stopped' : '/flows', { ...(link ?? { topic }), ...micros(range) })}
            cli={command}
          />
        </PageActions>
      </div>
      <div className={link ? 'funnels above' : 'funnels'} aria-busy={query.isFetching}>
        <Loaded query={query} rows={4}>
          {(flows) => <Funnels flows={flows} narrowed={!!start} isSelected={isSelected} select={select} />}
        </Loaded>
      </div>
      {link && <Stopped key={`${topic} ${next}`} link={link} close={() => choose(start)} />}
    </>
  )
}

type FunnelsProps = {
  flows: Flows
  narrowed: boolean // whether the user has chosen a topic
  isSelected: (r: FunnelRow) => boolean
  select: (r: FunnelRow, reason?: string) => void
}

function Funnels({ flows, narrowed, ...selection }: FunnelsProps): ReactNode {
  const w = useT().flows
  const obstacle = flows.notes.find((n) => n.code.startsWith('obstacle.'))
  const all = narrowed && (
    <AppLink to="/flows" className="act">
      {w.showAll}
    </AppLink>
  )
  return (
    <>
      <IncompleteWarning coverage={flows.coverage} />
      {flows.funnels.length === 0 && (
        <StatusMessage tone="none" title={w.none} actions={all}>
          <p data-test="obstacle">{obstacle?.text}</p>
        </StatusMessage>
      )}
      {flows.funnels.map((f) => (
        <FunnelView key={stepName(f.rows[0].step)} funnel={f} {...selection} />
      ))}
      <div className="flow-notes intext dim" data-test="notes">
        <FlowNotes notes={flows.notes.filter((n) => n !== obstacle)} />
        {flows.funnels.length > 0 && <p>{w.legend}</p>}
      </div>
    </>
  )
}
