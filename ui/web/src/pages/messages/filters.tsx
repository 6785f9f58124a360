// Search filters, shown as chips. To add one, the user picks a field and enters a value.
import { Menu } from '@mantine/core'
import { useState } from 'react'
import { useUrl } from '../../app/url'
import { AppliedInput } from '../../components/filters'
import { useT } from '../../i18n'

export const filterNames = [
  'topic',
  'tag',
  'key',
  'field',
  'trace',
  'producerGroup',
  'client',
  'group',
  'state',
  'error',
] as const
const states = ['scheduled', 'fired', 'cancelled', 'retried', 'dead', 'half', 'acked-with-error'] as const
export type FilterName = (typeof filterNames)[number]

export function Filters({ primary }: { primary?: FilterName }) {
  const t = useT()
  const [params, set] = useUrl()
  const [adding, setAdding] = useState<FilterName | undefined>()
  const shown = filterNames.filter((f) => params[f] && f !== primary)
  const unused = filterNames.filter((f) => !params[f] && f !== primary && (f !== 'field' || params.key))
  return (
    <>
      {shown.map((f) => (
        <span key={f} className="chip">
          <span className="cut">
            <span className="dim">{t.messages.filters[f]} = </span>
            {(f === 'state' && t.messages.states[params[f]!]) || params[f]}
          </span>
          <button
            type="button"
            aria-label={t.removeFilter(`${t.messages.filters[f]} = ${params[f]}`)}
            onClick={() => set({ [f]: undefined }, false)}
          >
            ×
          </button>
        </span>
      ))}
      {adding === 'state' && (
        <StateSelect onCommit={(v) => (setAdding(undefined), v && set({ state: v, sel: undefined }, false))} />
      )}
      {adding && adding !== 'state' && (
        <FilterInput
          name={adding}
          onCommit={(v) => (setAdding(undefined), v && set({ [adding]: v, sel: undefined }, false))}
        />
      )}
      {!adding && unused.length > 0 && (
        <Menu position="bottom-start" shadow="md" returnFocus={false}>
          <Menu.Target>
            <button type="button" className="act quiet">
              + {t.addFilter}
            </button>
          </Menu.Target>
          <Menu.Dropdown>
            {unused.map((f) => (
              <Menu.Item key={f} onClick={() => setAdding(f)}>
                {t.messages.filters[f]} {f === 'group' && <span className="dim">({t.messages.groupHint})</span>}
              </Menu.Item>
            ))}
          </Menu.Dropdown>
        </Menu>
      )}
    </>
  )
}

function StateSelect({ onCommit }: { onCommit: (v: string) => void }) {
  const t = useT()
  return (
    <select
      className="input"
      autoFocus
      aria-label={t.messages.filters.state}
      defaultValue=""
      onChange={(e) => onCommit(e.target.value)}
      onBlur={(e) => onCommit(e.target.value)}
    >
      <option value="">{t.messages.filters.state}</option>
      {states.map((s) => (
        <option key={s} value={s}>
          {t.messages.states[s]}
        </option>
      ))}
    </select>
  )
}

/** A filter input that suggests known names. The value is applied on Enter or blur. */
export function FilterInput({
  name = 'id',
  onCommit,
  initial = '',
  width = 220,
  autoFocus = true,
  placeholder,
  label: ownLabel,
}: {
  name?: FilterName | 'id'
  label?: string // replaces the label that the name implies
  onCommit: (v: string) => void
  initial?: string
  width?: number
  autoFocus?: boolean
  placeholder?: string
}) {
  const t = useT()
  const label = ownLabel ?? (name === 'id' ? t.messages.id : t.messages.filters[name])
  return (
    <AppliedInput
      kind={name === 'topic' || name === 'group' || name === 'client' ? name : undefined}
      style={{ width }}
      value={initial}
      onCommit={onCommit}
      autoFocus={autoFocus}
      placeholder={placeholder ?? label}
      aria-label={label}
    />
  )
}
