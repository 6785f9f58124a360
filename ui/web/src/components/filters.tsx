// List filters that are stored in the URL: text, name, team, single choice and toggle. Each returns to the
// first page.
import { useEffect, useState, type ComponentProps, type KeyboardEvent, type ReactNode } from 'react'
import type { NameKind, NameScope } from '../api/names'
import { useUrl } from '../app/url'
import { useT } from '../i18n'
import { isLong } from '../lib/names'
import { NameInput } from './name-field'

export function TextFilter({ label }: { label: string }) {
  const t = useT()
  const [params, set] = useUrl()
  const [text, setText] = useState(params.q ?? '')
  const [seen, setSeen] = useState(params.q)
  if (seen !== params.q) {
    setSeen(params.q)
    if ((params.q ?? '') !== text) setText(params.q ?? '')
  }
  useEffect(() => {
    const id = setTimeout(() => text !== (params.q ?? '') && set({ q: text || undefined, page: undefined }), 150)
    return () => clearTimeout(id)
  }, [text, params.q, set])
  return (
    <input
      className="input"
      style={{ width: 240 }}
      value={text}
      onChange={(e) => setText(e.target.value)}
      placeholder={t.filterBy(label)}
      aria-label={t.filterBy(label)}
      type="search"
    />
  )
}

type AppliedProps = Omit<ComponentProps<'input'>, 'value' | 'onChange'> & {
  kind?: NameKind // the kind of names to complete
  scope?: NameScope
  options?: string[]
  value: string // the applied value
  onCommit: (text: string) => void
}

/** An input whose text is applied on Enter, on blur or when the user chooses a name. */
export function AppliedInput({ kind, scope, options, value, onCommit, ...rest }: AppliedProps): ReactNode {
  const [text, setText] = useState(value)
  const [seen, setSeen] = useState(value)
  if (seen !== value) {
    setSeen(value)
    setText(value)
  }
  const input = {
    className: 'input',
    ...rest,
    style: kind && isLong(text) ? { ...rest.style, minWidth: `min(${text.length + 3}ch, 40vw)` } : rest.style,
    value: text,
    onBlur: () => text !== value && onCommit(text.trim()),
    onKeyDown: (e: KeyboardEvent<HTMLInputElement>) => {
      if (e.key === 'Enter' && !e.nativeEvent.isComposing) onCommit(text.trim())
      if (e.key !== 'Escape') return
      if (text === value) e.currentTarget.blur()
      setText(value)
      onCommit(value)
    },
  }
  if (!kind) return <input {...input} spellCheck={false} autoComplete="off" onChange={(e) => setText(e.target.value)} />
  return <NameInput {...input} kind={kind} scope={scope} options={options} onChange={setText} onPick={onCommit} />
}

/** Sets the parameter `team`. */
export function TeamFilter(): ReactNode {
  const t = useT()
  const [{ team = '' }, set] = useUrl()
  const apply = (name: string): void => {
    if (name !== team) set({ team: name || undefined, page: undefined, sel: undefined }, false)
  }
  return (
    <span className="row" style={{ gap: 2 }}>
      <AppliedInput
        kind="team"
        className={team ? 'input chosen' : 'input'}
        style={{ width: 150 }}
        value={team}
        onCommit={apply}
        placeholder={t.lists.allTeams}
        aria-label={t.teams.team}
        data-test="team-filter"
      />
      {team && (
        <button type="button" className="act quiet" aria-label={t.removeFilter(team)} onClick={() => apply('')}>
          ×
        </button>
      )}
    </span>
  )
}

export function ChoiceFilter({
  name,
  options,
  defaultValue,
  label,
}: {
  name: string
  options: { id: string; label: string }[]
  defaultValue: string
  label: string
}) {
  const [params, set] = useUrl()
  const value = params[name] ?? defaultValue
  return (
    <div className="row" role="group" aria-label={label} style={{ gap: 4 }}>
      {options.map((o) => (
        <button
          key={o.id}
          type="button"
          className="act"
          aria-pressed={o.id === value}
          onClick={() => set({ [name]: o.id === defaultValue ? undefined : o.id, page: undefined })}
        >
          {o.label}
        </button>
      ))}
    </div>
  )
}

export function ToggleFilter({ name, label }: { name: string; label: string }) {
  const [params, set] = useUrl()
  return (
    <button
      type="button"
      className="act"
      aria-pressed={params[name] === '1'}
      onClick={() => set({ [name]: params[name] === '1' ? undefined : '1', page: undefined })}
    >
      {label}
    </button>
  )
}
