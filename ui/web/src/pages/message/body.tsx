// The Body and Properties tabs. Content is loaded on request and always rendered as text.
import { useState } from 'react'
import { path } from '../../api/client'
import { useBody } from '../../api/queries'
import type { Body, Message } from '../../api/types'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { userTopic } from '../../lib/copies'
import { bytes } from '../../lib/format'
import { parseExact } from '../../lib/exact-json'
import { hexDump } from '../../lib/hex'
import { StatusMessage, Loaded } from '../../components/states'
import { ChoiceFilter } from '../../components/filters'
import { CopyButton } from '../../components/inline'
import { SchemaButton } from '../topic/schema'
import { Tree } from './json'

function LoadPrompt({ label, load }: { label: string; load: () => void }) {
  const t = useT()
  return (
    <StatusMessage
      title={label}
      actions={
        <button type="button" className="act" onClick={load}>
          {label}
        </button>
      }
    >
      <p>{t.lifecycle.showBodyText}</p>
    </StatusMessage>
  )
}

type Props = { id: string; copies: Message[] }

function useBodyOnRequest({ id, copies }: Props) {
  const [params, set] = useUrl()
  const requested = params.show === '1'
  const query = useBody(id, copies.length > 1 ? copies[0].position : undefined, requested)
  return { requested, query, load: () => set({ show: '1' }) }
}

export function BodyTab(p: Props) {
  const t = useT()
  const { requested, query, load } = useBodyOnRequest(p)
  if (!requested) return <LoadPrompt label={t.lifecycle.showBody} load={load} />
  return (
    <Loaded query={query}>
      {(b) => (
        <BodyView
          id={p.id}
          topic={p.copies[0] && userTopic(p.copies[0])}
          body={b}
          position={p.copies.length > 1 ? p.copies[0].position : undefined}
        />
      )}
    </Loaded>
  )
}

function parsed(b: Body): unknown {
  try {
    return b.kind === 'json' ? parseExact(b.text) : undefined
  } catch {
    return undefined
  }
}

function BodyView({ id, topic, body: b, position }: { id: string; topic?: string; body: Body; position?: number }) {
  const t = useT()
  const [params] = useUrl()
  const tree = parsed(b)
  const views = [...(tree !== undefined ? ['tree'] : []), ...(b.text ? ['text'] : []), 'hex'] as (
    'tree' | 'text' | 'hex'
  )[]
  const view = views.find((v) => v === params.view) ?? views[0]
  if (b.masked === 'body') return <StatusMessage tone="none" title={t.masking.hiddenBody} />
  return (
    <>
      <div className="legend">
        <ChoiceFilter
          name="view"
          label={t.lifecycle.tabs.body}
          defaultValue={views[0]}
          options={views.map((v) => ({ id: v, label: t.lifecycle.bodyViews[v] }))}
        />
        <span>{t.lifecycle.bodySize(bytes(b.bytes), bytes(b.storedBytes))}</span>
        {b.compression && <span>{t.lifecycle.compressed(b.compression)}</span>}
        {b.protobufType && <span>{t.bodies.decodedAs(b.protobufType)}</span>}
        {b.unknownFields && <span className="warn">! {t.bodies.unknownFields}</span>}
        {b.schemaError && (
          <span className="warn">
            ! {t.bodies.notDecoded}: {b.schemaError}
          </span>
        )}
        {b.truncated && <span className="warn">! {t.lifecycle.truncated}</span>}
        {b.error && (
          <span className="bad">
            ✕ {t.lifecycle.badBody}: {b.error}
          </span>
        )}
        {!b.text && b.bytes > 0 && <span>{t.lifecycle.noText}</span>}
        {view === 'hex' && <span>{t.lifecycle.hexLimit}</span>}
        <span className="grow" />
        {topic && (b.kind === 'binary' || b.schemaError || b.unknownFields) && <SchemaButton topic={topic} />}
        {b.text && <CopyButton text={b.text} label={t.lifecycle.body} />}
        <a className="act" href={path(`/messages/${encodeURIComponent(id)}/raw`, { position, plain: 1 })} download>
          {t.lifecycle.download}
        </a>
      </div>
      {b.bytes === 0 && !b.error && <p className="dim pad">{t.lifecycle.emptyBody}</p>}
      {view === 'tree' && <Tree value={tree} />}
      {view === 'text' && (
        <pre className="bodytext" data-test="body">
          {pretty(b, tree)}
        </pre>
      )}
      {view === 'hex' && <pre className="hexdump">{hexDump(b.hex)}</pre>}
    </>
  )
}

const pretty = (b: Body, tree: unknown) => (tree !== undefined ? JSON.stringify(tree, null, 2) : b.text)

export function PropertiesTab(p: Props) {
  const t = useT()
  const [filter, setFilter] = useState('')
  const { requested, query, load } = useBodyOnRequest(p)
  if (!requested) return <LoadPrompt label={t.lifecycle.showProperties} load={load} />
  return (
    <Loaded query={query}>
      {(b) => {
        const all = Object.entries(b.properties).sort(([a], [c]) => a.localeCompare(c))
        const shown = all.filter(([k, v]) => (k + '\n' + v).toLowerCase().includes(filter.toLowerCase()))
        if (all.length === 0) return <p className="dim pad">{t.lifecycle.noProperties}</p>
        return (
          <>
            <div className="legend">
              <input
                className="input"
                value={filter}
                onChange={(e) => setFilter(e.target.value)}
                placeholder={t.filterBy(t.lifecycle.property)}
                aria-label={t.filterBy(t.lifecycle.property)}
              />
            </div>
            <table className="plain-table">
              <thead>
                <tr>
                  <th scope="col" style={{ width: 260 }}>
                    {t.lifecycle.property}
                  </th>
                  <th scope="col">{t.lifecycle.value}</th>
                </tr>
              </thead>
              <tbody>
                {shown.map(([k, v]) => (
                  <tr key={k}>
                    <td className="mono">{k}</td>
                    <td className="mono" style={{ overflowWrap: 'anywhere' }}>
                      {v} <CopyButton text={v} label={k} />
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
          </>
        )
      }}
    </Loaded>
  )
}
