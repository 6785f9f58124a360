// The health of a consumer group or an application.
import type { ReactNode } from 'react'
import { useT } from '../i18n'
import { SeverityTag } from './findings'

export function Health({ health = 'unknown' }: { health?: string }): ReactNode {
  const w = useT().lists.groups
  return (
    <span data-test="health" data-health={health}>
      {health === 'ok' ? (
        <span className="ok">✓ {w.healthy}</span>
      ) : health === 'unknown' ? (
        <span className="none" title={w.unknownHint}>
          ? {w.unknown}
        </span>
      ) : (
        <SeverityTag severity={health} />
      )}
    </span>
  )
}
