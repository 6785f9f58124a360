// The preview of a replay.
import type { ReactNode } from 'react'
import type { ReplayPreview } from '../../api/replays'
import { AppLink } from '../../components/inline'
import { useT } from '../../i18n'
import { count, duration } from '../../lib/format'
import { handled, skipped } from './outcomes'

export function Preview({ group, preview }: { group: string; preview: ReplayPreview }): ReactNode {
  const t = useT()
  const w = t.replays
  const { counts, selected, request } = preview
  const unchecked = selected - handled(counts)
  const examples = (outcome: 'ready' | 'missing'): ReactNode => {
    const rows = preview.examples.filter((m) => m.outcome === outcome)
    return (
      rows.length > 0 && (
        <details data-test={`examples-${outcome}`}>
          <summary>{w.examples[outcome](count(rows.length))}</summary>
          <ul>
            {rows.map((m, i) => (
              <li key={i} className="mono" style={{ overflowWrap: 'anywhere' }}>
                <AppLink to="/messages/$id" params={{ id: m.id }}>
                  {m.keys.join(' ') || m.businessId?.value || m.id}
                </AppLink>{' '}
                <span className="dim">
                  {m.topic}
                  {m.businessId?.missing && ` · ${t.idLookup.missing[m.businessId.missing]}`}
                </span>
              </li>
            ))}
          </ul>
        </details>
      )
    )
  }
  return (
    <div data-test="plan" role="status">
      <p>
        <b>{counts.replayed + unchecked ? w.wouldReplay(count(counts.replayed), group) : w.nothing}</b>{' '}
        {unchecked > 0 && w.unchecked(count(unchecked))}{' '}
        {counts.replayed + unchecked > 0 &&
          !preview.warnings.includes('paused') &&
          w.takes(duration(Math.max(1, (counts.replayed + unchecked) / (request.rate ?? 1)) * 1e6))}
      </p>
      {request.selection.keyField && !request.selection.key && (
        <p>{t.idLookup.selectedBy(request.selection.keyField)}</p>
      )}
      {skipped(counts, w).map((text) => (
        <p key={text}>{text}</p>
      ))}
      {preview.warnings.map((code) => (
        <p key={code} className="warn">
          ! {w.warnings[code] ?? code}
        </p>
      ))}
      {examples('ready')}
      {examples('missing')}
    </div>
  )
}
