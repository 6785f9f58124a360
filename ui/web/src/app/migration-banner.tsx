// The notice on every page while the cluster shares its clients with Apache RocketMQ.
import { useSyncExternalStore, type ReactNode } from 'react'
import { migrating } from '../api/client'
import { AppLink } from '../components/inline'
import { useT } from '../i18n'
import { useIsTeamUser } from './rights'

export function MigrationBanner(): ReactNode {
  const w = useT().migration
  const teamUser = useIsTeamUser()
  if (!useSyncExternalStore(migrating.subscribe, migrating.get).running) return null
  return (
    <p className="page-banner" role="note" data-test="migrating">
      {w.banner} {!teamUser && <AppLink to="/migration">{w.show}</AppLink>}
    </p>
  )
}
