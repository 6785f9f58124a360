// Whether the cluster is healthy, and what to do about each problem.
import { useState } from 'react'
import type { ClusterHealth } from '../../api/cluster'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { tones } from './section'

const collapsedCount = 6
const icons: Record<string, string> = { healthy: '✓', warning: '!', critical: '✕' }

export function Summary({ health: { state, problems } }: { health: ClusterHealth }) {
  const w = useT().cluster
  const [expanded, setExpanded] = useState(false)
  const shown = expanded ? problems : problems.slice(0, collapsedCount)
  return (
    <>
      <p className="sentence" role="status" data-test="state">
        <span className={tones[state] ?? 'dim'} aria-hidden="true">
          {icons[state] ?? '?'}
        </span>{' '}
        {w.states[state] ?? w.states.unknown}
      </p>
      {problems.length > 0 && (
        <div className="findings">
          <ol aria-label={w.problems}>
            {shown.map((p, i) => (
              <li key={i} data-test="problem" data-code={p.code}>
                <span className={`tag ${tones[p.severity] ?? ''}`}>
                  {w.severities[p.alertSeverity ?? p.severity] ?? p.severity}
                </span>
                <div>
                  {p.text}
                  <div className="dim next">{p.next}</div>
                </div>
              </li>
            ))}
          </ol>
          {shown.length < problems.length && (
            <button type="button" className="act quiet" data-test="more-problems" onClick={() => setExpanded(true)}>
              {w.moreProblems(count(problems.length - shown.length))}
            </button>
          )}
        </div>
      )}
    </>
  )
}
