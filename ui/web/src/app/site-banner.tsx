// The notice on every page of a standby site.
import type { ReactNode } from 'react'
import { useOverview } from '../api/queries'
import type { Node } from '../api/types'
import { useT } from '../i18n'
import { duration } from '../lib/format'

export function SiteBanner(): ReactNode {
  const site = useOverview().data?.node.site
  if (!site?.standby) return null
  return (
    <p className="page-banner" role="note" data-test="standby">
      <SiteState site={site} />
    </p>
  )
}

/** Says which site is the standby, and how far it is behind. */
export function SiteState({ site }: { site: NonNullable<Node['site']> }): ReactNode {
  const w = useT().cluster.site
  return (
    <>
      {(site.standby ? w.standby : w.primary)(site.name, site.peer)}{' '}
      {site.completeUntil ? w.behind(duration(site.lagMillis * 1000)) : w.unknown}
    </>
  )
}
