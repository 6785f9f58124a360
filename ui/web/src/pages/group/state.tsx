// The tag that shows whether a group is online, offline or paused.
import type { ReactNode } from 'react'
import type { Group } from '../../api/types'
import { useT } from '../../i18n'

export function GroupState({ group }: { group: Group }): ReactNode {
  const t = useT()
  if (group.pauses?.length) return <span className="tag warn">{t.controls.paused}</span>
  if (group.online) return <span className="tag ok">✓ {t.groups.online}</span>
  if (group.status?.unused) return <span className="tag">○ {t.lists.unused.label}</span>
  return (
    <span className={group.lagMessages ? 'tag bad' : 'tag'}>
      {group.lagMessages ? '✕' : '○'} {t.groups.offline}
    </span>
  )
}
