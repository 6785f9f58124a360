// /replays: the replays with their progress.
import { useMutation, useQueryClient } from '@tanstack/react-query'
import { useMemo, type ReactNode } from 'react'
import { path } from '../../api/client'
import { changeReplay, isActive, replaysPath, useReplays, type Replay } from '../../api/replays'
import { useUrl } from '../../app/url'
import { PageActions } from '../../components/actions'
import type { Column } from '../../components/column'
import { ActionButton, InlineError, Progress } from '../../components/dialog'
import { TeamFilter } from '../../components/filters'
import { AppLink, GroupName, Time } from '../../components/inline'
import { Panel } from '../../components/panel'
import { Fact, Loaded, StatusMessage } from '../../components/states'
import { Table } from '../../components/table'
import { useT, type Dictionary } from '../../i18n'
import { count } from '../../lib/format'
import { onGroup } from '../../lib/rights'
import { ReplayButton } from './dialog'
import { handled, skipped } from './outcomes'
import { StepFacts, stepOf } from './selection'

function describe(r: Replay, w: Dictionary['replays']): string {
  return r.cause ? (w.causes[r.cause]?.(r.detail ?? '') ?? r.cause) : (w.states[r.state] ?? r.state)
}

export function ReplaysPage(): ReactNode {
  const t = useT()
  const w = t.replays
  const [params, set] = useUrl()
  const query = useReplays(params.team)
  const columns = useMemo<Column<Replay>[]>(
    () => [
      { id: 'at', label: w.started, width: 150, value: (r) => r.startedAt, render: (r) => <Time ms={r.startedAt} /> },
      {
        id: 'group',
        label: w.group,
        width: 150,
        value: (r) => r.group,
        name: (r) => r.group,
        render: (r) => <GroupName name={r.group} />,
      },
      {
        id: 'state',
        label: w.state,
        width: 200,
        grow: 2,
        value: (r) => describe(r, w),
        render: (r) => (
          <span className={r.cause ? 'cut warn' : 'cut'} title={describe(r, w)}>
            {describe(r, w)}
          </span>
        ),
      },
      {
        id: 'replayed',
        label: w.replayed,
        width: 150,
        right: true,
        value: (r) => r.counts.replayed,
        render: (r) => `${count(r.counts.replayed)} / ${count(r.selected)}`,
      },
      { id: 'reason', label: w.reason, width: 120, grow: 1, value: (r) => r.request.reason ?? '' },
    ],
    [w],
  )
  return (
    <>
      <div className="head">
        <h1>{w.title}</h1>
        <span className="say dim">{w.intro}</span>
        <PageActions primary={<ReplayButton />} />
      </div>
      <div className="strip">
        <TeamFilter />
      </div>
      <Loaded query={query}>
        {({ replays }) => {
          const selected = replays.find((r) => r.id === params.sel) ?? (params.sel ? undefined : replays[0])
          return (
            <div className="split">
              <div className="grow fill">
                <Table
                  rows={replays}
                  columns={columns}
                  rowKey={(r) => r.id}
                  label={w.title}
                  name="replays"
                  onSelect={(r) => set({ sel: r.id })}
                  open={(r) => set({ sel: r.id })}
                  selected={selected?.id}
                  updatedAt={query.dataUpdatedAt}
                  empty={
                    <StatusMessage title={params.team ? t.lists.noneOfTeam(params.team) : w.none}>
                      <p>{w.noneText}</p>
                    </StatusMessage>
                  }
                />
              </div>
              {selected && <Details key={selected.id} replay={selected} close={() => set({ sel: 'none' })} />}
            </div>
          )
        }}
      </Loaded>
    </>
  )
}

const flowLead = 600_000 // ms; the flow also shows how the step worked before the keys stopped

function Details({ replay: r, close }: { replay: Replay; close: () => void }): ReactNode {
  const t = useT()
  const w = t.replays
  const client = useQueryClient()
  const change = useMutation({
    mutationFn: (action: 'stop' | 'resume') => changeReplay(r, action),
    onSuccess: () => client.invalidateQueries({ queryKey: ['replays'] }),
  })
  const button = (action: 'stop' | 'resume', label: string): ReactNode => (
    <ActionButton
      test={action}
      needs={onGroup(r.group, 'update')}
      disabled={change.isPending}
      onClick={() => change.mutate(action)}
    >
      {label}
    </ActionButton>
  )
  const { fromMicros, toMicros, consumers, by, ...filters } = r.request.selection
  const ofFlow = by === 'unfollowed'
  return (
    <Panel title={w.titleFor(r.group)} close={close}>
      <p data-test="replay-state" className={r.cause ? 'warn' : undefined} style={{ overflowWrap: 'anywhere' }}>
        <b>{describe(r, w)}</b>
      </p>
      <Progress done={handled(r.counts)} total={r.selected} />
      <p>{w.progress(count(r.counts.replayed), count(r.selected))}</p>
      {skipped(r.counts, w).map((text) => (
        <p key={text}>{text}</p>
      ))}
      {r.incomplete && <p className="warn">? {w.warnings.incomplete}</p>}
      <div className="row wrap" style={{ margin: '12px 0' }}>
        {isActive(r) && button('stop', w.stop)}
        {r.state === 'trying' && r.trialId && button('resume', w.skipTrial)}
        {r.state === 'stopped' && button('resume', w.resume)}
        <a className="act" href={path(`${replaysPath(r.group)}/${r.id}/export`)} download>
          {w.export}
        </a>
        {ofFlow && (
          <AppLink
            to="/flows"
            className="act"
            search={{
              topic: stepOf(filters),
              next: filters.next?.[0],
              group: r.group,
              from: fromMicros ? String(Math.floor(fromMicros / 1000) - flowLead) : undefined,
              to: undefined,
              last: undefined,
            }}
          >
            {w.openFlow}
          </AppLink>
        )}
      </div>
      <InlineError error={change.error} />
      <dl className="facts">
        <Fact name="ID" value={r.id} mono />
        <Fact name={w.by} value={r.by} />
        <Fact name={w.reason} value={r.request.reason} />
        <Fact name={w.selection} value={w.selections[by ?? ''] ?? by} />
        {ofFlow ? <StepFacts selection={filters} /> : <Fact name={w.topics} value={r.topics.join(', ')} mono />}
        <Fact name={w.from} value={fromMicros ? <Time ms={fromMicros / 1000} /> : ''} />
        <Fact name={w.to} value={toMicros ? <Time ms={toMicros / 1000} /> : ''} />
        <Fact name={w.selectedConsumers} value={consumers?.join(', ')} mono />
        <Fact
          name={w.filters}
          value={Object.entries(ofFlow ? {} : filters)
            .map(([k, v]) => `${k}=${String(v)}`)
            .join(' ')}
          mono
        />
        <Fact name={w.rate} value={count(r.request.rate ?? 0)} />
        <Fact
          name={w.firstMessage}
          value={
            r.trialId && (
              <AppLink to="/messages/$id" params={{ id: r.trialId }}>
                {r.trialId}
              </AppLink>
            )
          }
          mono
        />
      </dl>
    </Panel>
  )
}
