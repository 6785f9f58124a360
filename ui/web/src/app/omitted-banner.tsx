// The notice on every page while the node cannot read some broker groups.
import { useSyncExternalStore, type ReactNode } from 'react'
import { omitted } from '../api/client'
import { useT } from '../i18n'

export function OmittedBanner(): ReactNode {
  const w = useT().overview
  const { groups } = useSyncExternalStore(omitted.subscribe, omitted.get)
  if (!groups) return null
  return (
    <p className="page-banner" role="note" data-test="omitted-groups">
      {w.omittedGroups(groups)}
    </p>
  )
}
