// A text input with inline validation.
import { useId } from 'react'

type Props = {
  label: string
  hint?: string // describes the valid values
  value: string
  change: (v: string) => void
  wrong?: string
  note?: string // shows how the input was interpreted
  beside?: boolean // puts the label beside the input instead of above it
  numeric?: boolean
  test?: string
}

export function Entry({ label, hint, value, change, wrong, note, beside, numeric, test }: Props) {
  const id = useId()
  const said = wrong || note
  return (
    <div className={beside ? 'field beside' : 'field'}>
      <label htmlFor={id}>{label}{hint && ` (${hint})`}</label>
      <input id={id} className="input mono" value={value} onChange={(e) => change(e.target.value)} inputMode={numeric ? 'numeric' : undefined} spellCheck={false} autoComplete="off" aria-invalid={!!wrong} aria-describedby={said ? `${id}said` : undefined} data-test={test} />
      {said && <small id={`${id}said`} role="status" className={wrong ? 'bad' : 'dim'}>{said}</small>}
    </div>
  )
}
