// "This is normal here": marking a finding as normal, undoing that, and the marks of a group or topic.
import { useMutation } from '@tanstack/react-query'
import { useRefetchAll } from '../api/actions'
import { forgetNormal, markNormal, type Expectation, type Finding } from '../api/findings'
import { useT } from '../i18n'
import { onGroup, onTopic } from '../lib/rights'
import { ActionButton, InlineError } from './dialog'
import { UnusedButton } from './unused'

const mayUpdate = (kind: string, name: string) => (kind === 'group' ? onGroup : onTopic)(name, 'update')

/**
 * Returns a function that renders a finding's button, and the lines that go below the list. The offer to undo is among
 * those, because the finding soon leaves the list.
 */
export function useNormal(expectation?: Expectation) {
  const w = useT().findings
  const onSettled = useRefetchAll()
  const forget = useMutation({ mutationFn: forgetNormal, onSuccess: () => mark.reset(), onSettled })
  const mark = useMutation({ mutationFn: markNormal, onMutate: (): void => forget.reset(), onSettled })
  const { data: changed, variables: marked } = mark
  const button = (f: Finding) =>
    f.code === 'no-consumers' && !f.untilMicros ? (
      <>
        <UnusedButton group={f.groups[0]} unused />
        {normalButton(f)}
      </>
    ) : (
      normalButton(f)
    )
  const normalButton = (f: Finding) =>
    f.level > 0 &&
    !(changed && marked?.id === f.id && marked.detectedMicros === f.detectedMicros) && (
      <ActionButton
        test="normal"
        needs={f.groups.length ? mayUpdate('group', f.groups[0]) : mayUpdate('topic', f.topics[0])}
        disabled={mark.isPending}
        onClick={() => mark.mutate(f)}
      >
        {w.normal}
      </ActionButton>
    )
  const forgetButton = (test: string, label: string, of: Expectation, kind: string, keepLevel?: number) => (
    <ActionButton
      test={test}
      needs={mayUpdate(of.kind, of.name)}
      disabled={forget.isPending}
      onClick={() => forget.mutate({ of, kind, keepLevel })}
    >
      {label}
    </ActionButton>
  )
  const kinds = Object.keys(expectation?.normal ?? {})
  const lines = (
    <>
      {changed && marked && (
        <p role="status" data-test="marked">
          ✓ {w.marked(changed.after.name, w.kinds[marked.kind] ?? marked.kind)}{' '}
          {forgetButton('undo', w.undo, changed.before, marked.kind, changed.before.normal?.[marked.kind])}
        </p>
      )}
      <InlineError error={mark.error ?? forget.error} />
      {expectation && kinds.length > 0 && (
        <details data-test="marks">
          <summary className="dim">{w.marks(kinds.length)}</summary>
          {kinds.map((kind) => (
            <p key={kind}>
              {w.kinds[kind] ?? kind} {forgetButton('forget', w.forget, expectation, kind)}
            </p>
          ))}
        </details>
      )}
    </>
  )
  return { button, lines, any: !!changed || kinds.length > 0 }
}
