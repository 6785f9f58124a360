// /map: message flow between applications, or between producers, topics and consumer groups.
import { useMemo } from 'react'
import { micros } from '../../api/analysis'
import { path } from '../../api/client'
import { useTrafficMap } from '../../api/map'
import type { TrafficMap } from '../../api/types'
import { useIsTeamUser } from '../../app/rights'
import { useRange, useUrl } from '../../app/url'
import { useT, type Dictionary } from '../../i18n'
import { cli } from '../../lib/cli'
import { count } from '../../lib/format'
import { notableGaps } from '../../lib/gaps'
import {
  edgesAround,
  failureRatio,
  fromOf,
  isGuess,
  maxDrawnEdges,
  nameOf,
  nodesOf,
  toOf,
  unconsumedTopics,
  worstEdge,
} from '../../lib/map'
import { CopyAs, PageActions } from '../../components/actions'
import { IncompleteWarning, Loaded, StatusMessage } from '../../components/states'
import { TextFilter, ToggleFilter } from '../../components/filters'
import { AppLink } from '../../components/inline'
import { Table } from '../../components/table'
import { percent } from '../analysis/format'
import { ApplicationsView } from './applications'
import { useColumns } from './columns'
import { Diagram } from './diagram'

const maxNamed = 3 // topics named in the summary sentence

export function MapPage() {
  const t = useT()
  const { range } = useRange()
  const [{ at, level }, set] = useUrl()
  const application = at?.startsWith('application:') ? nameOf(at) : undefined
  const showsGroups = at ? !application : level === 'groups'
  const scope = showsGroups ? {} : ({ level: 'applications', application } as const)
  const query = useTrafficMap(range, scope)
  const levelButton = (id: string | undefined, label: string) => (
    <button
      type="button"
      className="act"
      aria-pressed={showsGroups === !!id}
      onClick={() => set({ level: id, at: undefined, sort: undefined }, false)}
    >
      {label}
    </button>
  )
  const flags = () => {
    const { from, to } = micros(range)
    return { from: new Date(from / 1000).toISOString(), to: new Date(to / 1000).toISOString() }
  }
  return (
    <>
      <div className="head">
        <h1>{t.map.title}</h1>
        <span className="row" role="group" aria-label={t.map.level} style={{ gap: 4 }}>
          {levelButton(undefined, t.pages.applications)}
          {levelButton('groups', t.map.groupsLevel)}
        </span>
        <span className="say" />
        <PageActions>
          <CopyAs
            curl={() => path('/map', { ...micros(range), ...scope })}
            cli={() =>
              cli(['map', ...(application ? [application] : showsGroups ? ['--groups'] : [])], flags(), location.origin)
            }
          />
        </PageActions>
      </div>
      <Loaded query={query} rows={6}>
        {(m) => {
          if (m.answer === 'failed' || m.answer === 'not-recorded')
            return (
              <StatusMessage
                tone={m.answer === 'failed' ? 'bad' : 'none'}
                title={m.answer === 'failed' ? t.analysis.failed : t.analysis.notRecorded}
              >
                <p>{m.reason}</p>
              </StatusMessage>
            )
          if (showsGroups && m.map.lines.length > 0) return <GroupsView map={m} at={query.dataUpdatedAt} />
          if (!showsGroups && m.applications?.topics.lines.length)
            return <ApplicationsView map={m} maps={m.applications} focus={application} at={query.dataUpdatedAt} />
          return <StatusMessage title={application ? t.map.noTraffic(application) : t.map.empty} />
        }}
      </Loaded>
    </>
  )
}

function GroupsView({ map, at }: { map: TrafficMap; at: number }) {
  const teamUser = useIsTeamUser()
  const t = useT()
  const w = t.map
  const [params, set] = useUrl()
  const focus = params.at
  const showGuesses = params.guesses === '1'
  const guesses = map.map.lines.filter(isGuess).length
  const lines = useMemo(() => {
    const shown = map.map.lines.filter((l) => showGuesses || !isGuess(l))
    return focus ? edgesAround(shown, focus) : shown
  }, [map, focus, showGuesses])
  const drawn = useMemo(() => lines.slice(0, maxDrawnEdges), [lines])
  const nodes = useMemo(() => nodesOf(map.map.nodes, drawn), [map, drawn])
  const columns = useColumns(t)
  const name = nameOf(focus ?? '')
  const choose = (key: string) => set({ at: key === focus ? undefined : key, level: 'groups' }, false)
  const notes = [
    lines.length > drawn.length && w.drawn(count(drawn.length), count(lines.length)),
    map.map.linesLeftOut > 0 && w.omitted(count(map.map.linesLeftOut)),
    map.looked.share < 1 && w.measured(count(map.looked.messages), count(map.looked.messagesStored)),
    w.legend,
    drawn.some(isGuess) && w.guessLegend,
  ]
  return (
    <>
      <p data-test="answer" role="status" className="sentence">
        {summarize(map, t, teamUser)}
      </p>
      <IncompleteWarning coverage={map.coverage} />
      <div className="strip">
        <TextFilter label={w.title} />
        {guesses > 0 && <ToggleFilter name="guesses" label={w.showGuesses(count(guesses))} />}
        <ToggleFilter name="zoom" label={w.actualSize} />
        {focus && (
          <span className="chip">
            <span>{w.focusedOn(name)}</span>
            <button type="button" aria-label={t.removeFilter(name)} onClick={() => choose(focus)}>
              ×
            </button>
          </span>
        )}
        {focus && <NodeLink kind={focus.slice(0, focus.indexOf(':'))} name={name} label={w.open(name)} />}
      </div>
      {lines.length === 0 ? (
        <p className="pad">{notableGaps(map.coverage).length > 0 ? w.trafficUnknown(name) : w.noTraffic(name)}</p>
      ) : (
        <Diagram nodes={nodes} lines={drawn} at={focus} fit={params.zoom !== '1'} choose={choose} />
      )}
      <p className="dim pad map-notes">{notes.filter(Boolean).join(' ')}</p>
      <div className="fill map-table">
        <Table
          rows={lines}
          columns={columns}
          rowKey={(l) => `${fromOf(l)} ${toOf(l)}`}
          label={w.title}
          name="map"
          filter={params.q}
          sort="rate.desc"
          updatedAt={at}
        />
      </div>
    </>
  )
}

/**
 * Summarizes the worst failure and any unconsumed topics. If there are none, it counts the nodes.
 */
function summarize(m: TrafficMap, t: Dictionary, teamUser: boolean): string {
  const w = t.map
  const bad = worstEdge(m.map.lines)
  const unconsumed = unconsumedTopics(m)
  const of = (kind: string) => m.map.nodes.filter((n) => n.kind === kind).length
  const parts: string[] = []
  if (bad) {
    const share = percent(failureRatio(bad) * 1e6, 1e6)
    parts.push(bad.toKind === 'topic' ? w.mostRejected(bad.from, bad.to, share) : w.mostFailed(bad.to, bad.from, share))
  }
  if (unconsumed.length > 0)
    parts.push(
      (teamUser ? t.teams : w).unconsumed(
        [
          ...unconsumed.slice(0, maxNamed),
          ...(unconsumed.length > maxNamed ? [w.more(unconsumed.length - maxNamed)] : []),
        ].join(', '),
      ),
    )
  if (parts.length === 0)
    parts.push(w.counts(w.producers(of('producer')), w.topics(of('topic')), w.groups(of('group'))))
  return parts.join(' ')
}

function NodeLink({ kind, name, label }: { kind: string; name: string; label: string }) {
  if (kind === 'topic')
    return (
      <AppLink to="/topics/$topic" params={{ topic: name }}>
        {label}
      </AppLink>
    )
  if (kind === 'group')
    return (
      <AppLink to="/groups/$group" params={{ group: name }}>
        {label}
      </AppLink>
    )
  return null
}
