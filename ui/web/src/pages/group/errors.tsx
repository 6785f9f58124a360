// The errors despite which a group has acknowledged messages, one to a row.
import { useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { get } from '../../api/client'
import { useRange } from '../../app/url'
import { AppLink, Time } from '../../components/inline'
import { Loaded } from '../../components/states'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import type { RetriedErrors } from '../dead-letters/causes'
import { ReplayButton } from '../replays/dialog'

export function AcknowledgedErrors({ group }: { group: string }): ReactNode {
  const t = useT()
  const w = t.handlers.acknowledgedErrors
  const columns = t.deadLetters.causes
  const { range, resolved } = useRange()
  const query = useQuery({
    queryKey: ['acknowledged-errors', group, range],
    staleTime: 30_000,
    retry: false,
    queryFn: ({ signal }) => {
      const { from, to } = resolved()
      const params = { from: new Date(from).toISOString(), to: new Date(to).toISOString() }
      return get<RetriedErrors>(`/groups/${encodeURIComponent(group)}/acknowledged-errors`, params, signal)
    },
  })
  const headline = (all: RetriedErrors): string => {
    if (all.errors.length > 0) return all.gap ? `${w.caution} ${t.incomplete}` : w.caution
    if (all.gap) return w.unknown(all.gap.text)
    return all.recorded ? w.none : w.noReports
  }
  return (
    <Loaded query={query}>
      {(all) => (
        <section className="error-list" aria-label={w.tab} data-test="acknowledged-errors">
          <p className="pad">{headline(all)}</p>
          {all.errors.length > 0 && (
            <table className="plain-table">
              <thead>
                <tr>
                  <th scope="col">{columns.error}</th>
                  <th scope="col">{columns.place}</th>
                  <th scope="col" className="num">
                    {w.messages}
                  </th>
                  <th scope="col">{columns.oldest}</th>
                  <th scope="col">{columns.newest}</th>
                  <th scope="col">{columns.actions}</th>
                </tr>
              </thead>
              <tbody>
                {all.errors.map(({ error, messages, firstMicros, lastMicros, example }) => (
                  <tr key={error.id}>
                    <td className="headline">
                      <div title={error.title}>
                        <AppLink to="/messages/$id" params={{ id: example }} search={{ tab: 'handler' }}>
                          {error.title}
                        </AppLink>
                      </div>
                    </td>
                    <td className="place">
                      <div className="cut">
                        {error.place} <span className="dim">{error.applications.join(', ')}</span>
                      </div>
                    </td>
                    <td className="num">
                      <AppLink
                        to="/messages"
                        search={{ group, error: error.id, state: 'acked-with-error' }}
                        className="count"
                      >
                        {all.truncated && '≥ '}
                        {count(messages)}
                      </AppLink>
                    </td>
                    <td>
                      <Time ms={firstMicros / 1000} />
                    </td>
                    <td>
                      <Time ms={lastMicros / 1000} />
                    </td>
                    <td>
                      <ReplayButton group={group} selection={{ state: 'acked-with-error', error: error.id }} />
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
          )}
          <div className="below dim">
            {all.truncated && w.examined(count(all.examined))} {all.omitted > 0 && w.omitted(count(all.omitted))}
          </div>
        </section>
      )}
    </Loaded>
  )
}
