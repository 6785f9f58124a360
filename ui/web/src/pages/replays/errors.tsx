// The errors of the messages that a replay selects, of which the user can choose one.
import type { ReactNode } from 'react'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import type { RetriedErrors } from '../dead-letters/causes'

type Props = { all: RetriedErrors; chosen?: string; choose: (id: string) => void }

export function ReplayErrors({ all, chosen, choose }: Props): ReactNode {
  const w = useT().handlers.acknowledgedErrors
  if (all.errors.length === 0 && !all.truncated) return null
  return (
    <div role="radiogroup" aria-label={w.tab} data-test="replay-errors">
      {all.errors.length > 1 && !chosen && <p className="warn">! {w.mixed}</p>}
      <p>{w.caution}</p>
      <div style={{ maxHeight: 180, overflow: 'auto' }}>
        {all.errors.map(({ error, messages }) => (
          <label className="checks" key={error.id}>
            <input type="radio" name="error" checked={error.id === chosen} onChange={() => choose(error.id)} />
            <span style={{ overflowWrap: 'anywhere' }}>
              <b>{count(messages)}</b> × {error.title} <span className="dim">{error.place}</span>
            </span>
          </label>
        ))}
      </div>
      <p className="dim">
        {all.truncated && (all.examined > 0 ? w.examined(count(all.examined)) : w.unreadable)}{' '}
        {all.omitted > 0 && w.omitted(count(all.omitted))}
      </p>
    </div>
  )
}
