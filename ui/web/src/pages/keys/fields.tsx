// The fields in which a value has matched. Each is a button that shows only its messages.
import type { ReactNode } from 'react'
import type { KeyTimeline } from '../../api/types'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { count } from '../../lib/format'

export function Fields({ fields = [] }: { fields: KeyTimeline['fields'] }): ReactNode {
  const w = useT().idLookup
  const [params, set] = useUrl()
  const choose = (field?: string): void => set({ field, sel: undefined }, false)
  if (fields.length === 0 && !params.field) return null
  return (
    <div className="wf-fields" data-test="fields">
      {fields.length > 0 && <span className="dim">{w.matched}</span>}
      {fields.map((f) => (
        <button
          key={f.field}
          type="button"
          className={f.shown ? 'act' : 'act quiet'}
          aria-pressed={f.shown}
          title={f.topics?.join(', ')}
          onClick={() => choose(f.field || '(key)')}
        >
          {f.shown && '✓ '}
          <span className={f.field && 'mono'}>{f.field || w.keys}</span>
          <span className="dim">{w.messages(count(f.messages))}</span>
        </button>
      ))}
      {params.field && (
        <button type="button" className="act quiet" onClick={() => choose()}>
          {w.automatic}
        </button>
      )}
    </div>
  )
}
