// A text input with inline validation.
import { useId } from 'react'

type Props = {
  label: string
  hint?: string // describes the valid values
  value: string
  onChange: (v: string) => void
  error?: string
  note?: string // shows how the input was interpreted
  inline?: boolean // puts the label beside the input instead of above it
  numeric?: boolean
  test?: string
}

export function TextField({ label, hint, value, onChange, error, note, inline, numeric, test }: Props) {
  const id = useId()
  const message = error || note
  return (
    <div className={inline ? 'field beside' : 'field'}>
      <label htmlFor={id}>
        {label}
        {hint && ` (${hint})`}
      </label>
      <input
        id={id}
        className="input mono"
        value={value}
        onChange={(e) => onChange(e.target.value)}
        inputMode={numeric ? 'numeric' : undefined}
        spellCheck={false}
        autoComplete="off"
        aria-invalid={!!error}
        aria-describedby={message ? `${id}said` : undefined}
        data-test={test}
      />
      {message && (
        <small id={`${id}said`} role="status" className={error ? 'bad' : 'dim'}>
          {message}
        </small>
      )}
    </div>
  )
}
