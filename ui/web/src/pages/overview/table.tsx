// The list of incidents. A row opens its evidence, and its button takes the next step.
import type { ReactNode } from 'react'
import { useNow } from '../../app/live'
import { useIsTeamUser } from '../../app/rights'
import { useUrl } from '../../app/url'
import { Cause, PageLink, SeverityTag } from '../../components/findings'
import { bothZones } from '../../components/inline'
import { useT } from '../../i18n'
import { age } from '../../lib/format'
import { subjectOf, type Incident } from '../../lib/incidents'
import { isClusterPage } from '../../lib/rights'

/** Says what the name of an incident's row is. An application is followed by the group in which it has the problem. */
function kindsOf(i: Incident, kinds: Record<string, string>): string[] {
  const kind = (['group', 'topic', 'node', 'brokerGroup'] as const).find((k) => i[k])
  if (!i.application) return [kinds[kind ?? '']]
  if (!kind || i[kind] === i.application) return [kinds.application]
  return [kinds.application, `${kinds[kind]} ${i[kind]}`]
}

export function IncidentTable({ incidents, label }: { incidents: Incident[]; label: string }): ReactNode {
  const t = useT()
  const w = t.incidents
  const [{ sel }, set] = useUrl()
  const now = useNow()
  const teamUser = useIsTeamUser()
  if (incidents.length === 0) return null
  return (
    <table className="plain-table incidents" aria-label={label}>
      <thead>
        <tr>
          {[t.alerts.severity, w.problem, t.alerts.duration, t.problem.next].map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {incidents.map((i) => (
          <tr
            key={i.id}
            className={i.id === sel ? 'click on' : 'click'}
            data-test="finding"
            data-code={i.code}
            onClick={(e) => !(e.target as Element).closest('a') && set({ sel: i.id === sel ? undefined : i.id })}
          >
            <td>
              <SeverityTag severity={i.severity} />
            </td>
            <td>
              <button type="button" className="plain" aria-expanded={i.id === sel} data-test="open">
                <b>{i.application ?? (subjectOf(i) || t.pages.cluster)}</b>
              </button>{' '}
              <span className="dim">
                {[
                  ...kindsOf(i, w.kinds),
                  i.alerts.some((l) => l.alarm.acknowledged) && w.acknowledged,
                  i.alerts.some((l) => l.alarm.muted) && w.muted,
                  i.finding?.stale && t.findings.stale,
                ]
                  .filter(Boolean)
                  .join(' · ')}
              </span>
              {i.team && (
                <span className="dim">
                  {' '}
                  · {t.manage.settings.team} <span data-test="team">{i.team}</span>
                </span>
              )}
              <div data-test="observation">{i.observation}</div>
              {!i.page && i.finding && <div>{i.finding.next.text}</div>}
              {i.finding && (
                <div className="why">
                  <Cause finding={i.finding} />
                </div>
              )}
            </td>
            <td title={i.since ? bothZones(i.since) : undefined}>
              {i.since ? t.cluster.duration(age(Math.max(0, now - i.since))) : <span className="dim">{t.unknown}</span>}
            </td>
            <td>{!(teamUser && isClusterPage(i.page)) && <PageLink page={i.page} className="act" />}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
