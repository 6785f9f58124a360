// The overview's map of applications, in the colors of the incidents.
import { useNavigate } from '@tanstack/react-router'
import { useMemo, type ReactNode } from 'react'
import { useSlowPoll } from '../../api/analysis'
import { useTrafficMap } from '../../api/map'
import { rangeParamsOf, useRange, useUrl } from '../../app/url'
import { AppLink } from '../../components/inline'
import { Skeleton } from '../../components/states'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import type { Incident } from '../../lib/incidents'
import { betweenNodes, excerpt, keyOf, nameOf } from '../../lib/map'
import { Diagram, type Tone } from '../map/diagram'

const maxNodes = 14 // more would not fit below the charts
const scope = { level: 'applications' } as const

const nodeOf = (i: Incident): string =>
  i.application ? keyOf('application', i.application) : keyOf('group', i.group ?? '')

/** `incidents` has the most severe first. */
export function IncidentMap({ incidents }: { incidents: Incident[] }): ReactNode {
  const t = useT()
  const navigate = useNavigate()
  const [params, set] = useUrl()
  const { range } = useRange()
  const { data: map, error } = useTrafficMap(range, scope, useSlowPoll(range))
  const tones = new Map(
    incidents.toReversed().map((i): [string, Tone] => [nodeOf(i), i.severity === 'critical' ? 'bad' : 'warn']),
  )
  const troubled = JSON.stringify([...tones.keys()].sort()) // the layout is too slow to repeat on each poll
  const whole = map?.applications?.direct
  const drawn = useMemo(() => whole && excerpt(whole, JSON.parse(troubled) as string[], maxNodes), [whole, troubled])
  const failure = error?.message ?? (map?.answer === 'failed' || map?.answer === 'not-recorded' ? map.reason : '')

  const choose = (key: string): void => {
    const incident = incidents.find((i) => nodeOf(i) === key)
    const search = rangeParamsOf(params)
    if (incident) set({ sel: incident.id })
    else if (!key.startsWith('application:')) void navigate({ to: '/map', search: { ...search, at: key } as never })
    else
      void navigate({
        to: '/applications/$application',
        params: { application: nameOf(key) } as never,
        search: search as never,
      })
  }
  const content = (): ReactNode => {
    if (failure) return <p className="dim">? {failure}</p>
    if (!map) return <Skeleton rows={4} />
    if (!drawn?.nodes.length) return <p className="dim">{t.map.empty}</p>
    return <Diagram {...drawn} at={undefined} fit choose={choose} tones={tones} />
  }
  const isPartial =
    whole && drawn && (drawn.nodes.length < whole.nodes.length || drawn.lines.length < betweenNodes(whole.lines).length)
  return (
    <section className="overview-map">
      <div className="sect-head">
        <h2>{t.pages.applications}</h2>
        <span className="grow dim">
          {isPartial && t.overview.mapShows(count(drawn.nodes.length), count(whole.nodes.length))}
        </span>
        <AppLink to="/map">{t.overview.openMap}</AppLink>
      </div>
      {content()}
    </section>
  )
}
