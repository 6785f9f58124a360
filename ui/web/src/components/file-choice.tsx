// The question that the server asks when a file's sheet is ambiguous or its encoding is not UTF-8.
import { ApiError } from '../api/client'
import type { FileOptions } from '../api/definitions'
import { useT } from '../i18n'
import { InlineError } from './dialog'

/** Shows why a file was not read: the options if it is ambiguous, and otherwise the error. */
export function FileProblem({ error, choose }: { error: unknown; choose: (answer: FileOptions) => void }) {
  const w = useT().manage
  const choice = error instanceof ApiError ? error.problem.choice : undefined
  if (!choice) return <InlineError error={error} />
  return (
    <div className="field" data-test="file-choice">
      <p role="alert">{choice.field === 'sheet' ? w.chooseSheet : w.chooseEncoding}</p>
      {choice.options.map((o) => (
        <div className="row" key={o.value}>
          <button type="button" className="act" onClick={() => choose({ [choice.field]: o.value })}>
            {o.value}
          </button>
          <span className="cut">{o.sample}</span>
        </div>
      ))}
    </div>
  )
}
