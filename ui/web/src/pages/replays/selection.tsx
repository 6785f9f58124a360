// The facts of a selection that a flow has made.
import type { ReactNode } from 'react'
import type { ReplaySelection } from '../../api/replays'
import { Fact } from '../../components/states'
import { useT } from '../../i18n'
import { stepName } from '../../lib/flows'

/** Returns the step whose messages a selection covers. */
export const stepOf = ({ topic = '', tag = '' }: ReplaySelection): string => stepName({ topic, tag })

export function StepFacts({ selection: s }: { selection: ReplaySelection }): ReactNode {
  const t = useT()
  const w = t.replays
  return (
    <>
      <Fact name={w.step} value={stepOf(s)} mono />
      <Fact name={w.notReached} value={s.next?.join(', ')} mono />
      <Fact name={w.keyPrefix} value={s.keyPrefix} mono />
      <Fact name={w.idField} value={s.idField} mono />
      <Fact name={w.nextIdField} value={s.nextIdField} mono />
      <Fact name={w.prefixChanges} value={s.prefixChanges} mono />
      <Fact name={w.followedBy} value={s.byTrace ? t.lifecycle.traceId : ''} />
    </>
  )
}
