// A collapsible JSON tree, and the Raw JSON tab.
import { useState } from 'react'
import type { MessageLifecycle } from '../../api/types'
import { download } from '../../app/toast'
import { useT } from '../../i18n'
import { CodeBlock } from '../../components/inline'
import { exactNumber } from '../../lib/exact-json'
import { copiesOf } from '../../lib/waterfall/model'

export function Tree({ value }: { value: unknown }) {
  return (
    <div className="tree" data-test="tree">
      <Branch value={value} depth={0} />
    </div>
  )
}

const expandedDepth = 3
const maxEntries = 100

function Branch({ name, value, depth }: { name?: string; value: unknown; depth: number }) {
  const t = useT()
  const [open, setOpen] = useState(depth < expandedDepth)
  const [all, setAll] = useState(false)
  const key = name !== undefined && (
    <>
      <span className="k">{name}</span>:{' '}
    </>
  )
  if (value === null || typeof value !== 'object' || exactNumber(value))
    return (
      <div>
        {key}
        <Leaf value={value} />
      </div>
    )
  const list = Array.isArray(value)
  const entries = Object.entries(value)
  const [left, right] = list ? ['[', ']'] : ['{', '}']
  if (entries.length === 0)
    return (
      <div>
        {key}
        {left}
        {right}
      </div>
    )
  return (
    <div>
      <button
        type="button"
        className="plain"
        aria-expanded={open}
        aria-label={`${open ? t.lifecycle.collapse : t.lifecycle.expand} ${name ?? ''}`}
        onClick={() => setOpen(!open)}
      >
        {open ? '▾ ' : '▸ '}
      </button>
      {key}
      {left}
      {!open && (
        <span className="z">
          {' '}
          {entries.length} {right}
        </span>
      )}
      {open && (
        <>
          <div className="kids">
            {entries.slice(0, all ? undefined : maxEntries).map(([k, v]) => (
              <Branch key={k} name={list ? undefined : k} value={v} depth={depth + 1} />
            ))}
            {!all && entries.length > maxEntries && (
              <button type="button" className="act quiet" onClick={() => setAll(true)}>
                + {entries.length - maxEntries}
              </button>
            )}
          </div>
          {right}
        </>
      )}
    </div>
  )
}

function Leaf({ value }: { value: unknown }) {
  if (typeof value === 'string') return <span className="s">{JSON.stringify(value)}</span>
  if (exactNumber(value)) return <span className="n">{exactNumber(value)}</span>
  return <span className="z">{String(value)}</span>
}

export function JsonTab({ lifecycle }: { lifecycle: MessageLifecycle }) {
  const t = useT()
  const text = JSON.stringify(lifecycle, null, 2)
  return (
    <div className="pad" style={{ paddingTop: 12 }}>
      <div className="row" style={{ marginBottom: 8 }}>
        <button
          type="button"
          className="act"
          onClick={() => download(`${copiesOf(lifecycle)[0]?.id ?? 'message'}.json`, 'application/json', text)}
        >
          {t.exportAs} JSON
        </button>
      </div>
      <CodeBlock text={text} label={t.lifecycle.tabs.json} />
    </div>
  )
}
