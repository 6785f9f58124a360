// Consumer groups that nobody uses: the line that counts them, and the button that marks one.
import { useMutation } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { useRefetchAll } from '../api/actions'
import { markUnused, type Findings } from '../api/findings'
import { showToast } from '../app/toast'
import { useT } from '../i18n'
import { count } from '../lib/format'
import { onGroup } from '../lib/rights'
import { ActionButton, InlineError } from './dialog'
import { AppLink } from './inline'

export function UnusedTotal({ total, team }: { total: Findings['unused']; team?: string }): ReactNode {
  const w = useT().lists.unused
  if (!total?.groups) return null
  return (
    <p className="intext dim" data-test="unused-total">
      <AppLink to="/groups" search={{ state: 'unused', sort: 'lag.desc', team }}>
        {w.total(count(total.groups), count(total.lagMessages))}
      </AppLink>
    </p>
  )
}

/** Puts a group with the unused ones, or takes it out of them if `unused` is false. */
export function UnusedButton({ group, unused }: { group: string; unused: boolean }): ReactNode {
  const w = useT().lists.unused
  const mark = useMutation({
    mutationFn: () => markUnused(group, unused),
    onSuccess: () => showToast(unused ? w.marked(group) : w.expected(group)),
    onSettled: useRefetchAll(),
  })
  return (
    <>
      <ActionButton
        test={unused ? 'mark-unused' : 'mark-used'}
        needs={onGroup(group, 'update')}
        disabled={mark.isPending}
        onClick={() => mark.mutate()}
      >
        {unused ? w.mark : w.expect}
      </ActionButton>
      <InlineError error={mark.error} />
    </>
  )
}
