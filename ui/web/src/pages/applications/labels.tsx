// What the list of applications and an application's page both show.
import type { ReactNode } from 'react'
import type { Application } from '../../api/applications'
import { Health } from '../../components/health'
import { useT } from '../../i18n'
import { onlySends } from '../../lib/applications'

export function ApplicationHealth({ of: a }: { of: Application }): ReactNode {
  const w = useT().applications
  if (!onlySends(a)) return <Health health={a.health} />
  return (
    <span className="dim" title={w.onlySendsHint}>
      {w.onlySends}
    </span>
  )
}

export function Reconnecting({ complete }: { complete: boolean }): ReactNode {
  const w = useT().applications
  if (complete) return null
  return (
    <p className="strip dim" role="status" data-test="reconnecting">
      ? {w.reconnecting}
    </p>
  )
}
