// The notes that say how a result is limited. Those about unindexed messages link to the search in bodies.
import type { ReactNode } from 'react'
import type { Flows } from '../../api/flows'
import { AppLink } from '../../components/inline'
import { useT } from '../../i18n'

export function FlowNotes({ notes }: { notes: Flows['notes'] }): ReactNode {
  const w = useT().flows
  return notes.map(({ code, text, values }) => (
    <p key={text} data-note={code}>
      {text}{' '}
      {code.startsWith('unindexed-') && (
        <AppLink to="/topics/$topic/search" params={{ topic: values.topic }}>
          {w.scan(values.topic)}
        </AppLink>
      )}
    </p>
  ))
}
