// Loads the incidents of the cluster or of one team, and the reasons why some may be missing.
import type { UseQueryResult } from '@tanstack/react-query'
import { useAlerts } from '../../api/actions'
import { useApplicationOfGroup } from '../../api/applications'
import { useFindings } from '../../api/findings'
import { useOverview } from '../../api/queries'
import { toBrokerTime, useNow } from '../../app/live'
import { useT } from '../../i18n'
import { gapsOf, incidentsOf } from '../../lib/incidents'

const maxDataAge = 30_000 // ms; a node that hangs returns no error

export function useIncidents(team?: string) {
  const t = useT()
  const [overview, found, alerts] = [useOverview(), useFindings({ team }), useAlerts()]
  const now = useNow(5000)
  // Old data still lists its incidents, but cannot show that there are no others.
  const current = <T>(q: UseQueryResult<T>): T | undefined =>
    q.error || now - toBrokerTime(q.dataUpdatedAt) > maxDataAge ? undefined : q.data
  const all = incidentsOf({ found: found.data, alerts: alerts.data, overview: overview.data }, t, team)
  const applicationOf = useApplicationOfGroup(all.some((i) => i.group))
  return {
    overview,
    found,
    alerts,
    all: all.map((i) => ({ ...i, application: i.application ?? applicationOf.get(i.group ?? '') })),
    gaps: gapsOf({ found: current(found), alerts: current(alerts), overview: current(overview) }, t),
    loading: [overview, found, alerts].some((q) => q.isPending && q.failureCount === 0),
  }
}
