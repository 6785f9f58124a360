// An input that says what is wrong with what was typed.
import { useId } from 'react'

type Props = {
  label: string
  hint?: string // what is possible
  value: string
  change: (v: string) => void
  wrong?: string
  note?: string // what was understood
  beside?: boolean // the label stands before the input, not above it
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
