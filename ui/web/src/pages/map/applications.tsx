// The map of all applications, and that of one application with its neighbors.
import { useMemo, type ReactNode } from 'react'
import { useApplications } from '../../api/applications'
import type { MapEdge, TrafficMap } from '../../api/types'
import { useUrl } from '../../app/url'
import { TextFilter, ToggleFilter } from '../../components/filters'
import { AppLink } from '../../components/inline'
import { IncompleteWarning } from '../../components/states'
import { Table } from '../../components/table'
import { useT } from '../../i18n'
import { hasIncident } from '../../lib/applications'
import { count } from '../../lib/format'
import { backbone, betweenNodes, fromOf, keyOf, maxDrawnEdges, nameOf, neighborhood, toOf } from '../../lib/map'
import { useColumns } from './columns'
import { Diagram, type Tone } from './diagram'

const maxNamed = 4 // applications named in the summary sentence
const fewEdges = 40 // up to this many are all drawn
const hiddenColumns = ['p99']

type Props = { map: TrafficMap; maps: NonNullable<TrafficMap['applications']>; focus?: string; at: number }

export function ApplicationsView({ map, maps: { direct, topics }, focus, at }: Props): ReactNode {
  const t = useT()
  const w = t.map
  const [params, set] = useUrl()
  const broken = useApplications().data?.applications.filter(hasIncident) ?? []
  const tones = new Map(
    broken.map((a): [string, Tone] => [keyOf('application', a.name), a.health === 'critical' ? 'bad' : 'warn']),
  )
  const all = focus ? topics : direct
  const drawn = useMemo(
    () =>
      focus
        ? neighborhood(topics, keyOf('application', focus), maxDrawnEdges)
        : { nodes: direct.nodes, lines: backbone(direct.lines, fewEdges) },
    [direct, topics, focus],
  )
  const columns = useColumns(t, hiddenColumns)
  const others = (end: (l: MapEdge) => string): number =>
    direct.lines.filter((l) => end(l) !== keyOf('application', focus ?? '')).length
  const named = broken.slice(0, maxNamed).map((a) => a.name)
  if (broken.length > maxNamed) named.push(w.more(broken.length - maxNamed))
  const answer = focus
    ? w.neighbors(focus, others(fromOf), others(toOf))
    : [
        w.applications(direct.nodes.filter((n) => n.kind === 'application').length),
        broken.length > 0 && w.withIncidents(named.join(', '), broken.length),
      ]
        .filter(Boolean)
        .join(' ')
  const notes = [
    drawn.lines.length < betweenNodes(all.lines).length &&
      (focus ? w.drawn : w.drawnBackbone)(count(drawn.lines.length), count(all.lines.length)),
    all.linesLeftOut > 0 && w.omitted(count(all.linesLeftOut)),
    w.applicationsLegend,
  ]
  const choose = (key: string): void =>
    set({ at: focus && nameOf(key) === focus && key.startsWith('application:') ? undefined : key }, false)
  return (
    <>
      <p data-test="answer" role="status" className="sentence">
        {answer}
      </p>
      <IncompleteWarning coverage={map.coverage} />
      <div className="strip">
        <TextFilter label={w.title} />
        <ToggleFilter name="zoom" label={w.actualSize} />
        {focus && (
          <>
            <span className="chip">
              <span>{w.focusedOn(focus)}</span>
              <button type="button" aria-label={t.removeFilter(focus)} onClick={() => set({ at: undefined }, false)}>
                ×
              </button>
            </span>
            <AppLink to="/applications/$application" params={{ application: focus }}>
              {w.open(focus)}
            </AppLink>
          </>
        )}
      </div>
      <Diagram
        {...drawn}
        at={focus && keyOf('application', focus)}
        fit={params.zoom !== '1'}
        choose={choose}
        tones={tones}
      />
      <p className="dim pad map-notes">{notes.filter(Boolean).join(' ')}</p>
      <div className="fill map-table">
        <Table
          rows={all.lines}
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
