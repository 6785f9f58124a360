// The dialog that sets the Protobuf schema of a topic.
import { useQueryClient } from '@tanstack/react-query'
import { useState } from 'react'
import { maxDescriptorBytes, schemaPath, useSchema, type SetTopicSchema, type TopicSchema } from '../../api/bodies'
import { post } from '../../api/client'
import { showToast } from '../../app/toast'
import { ActionButton, Dialog, InlineError } from '../../components/dialog'
import { CodeBlock, Time } from '../../components/inline'
import { TextField } from '../../components/text-field'
import { useT } from '../../i18n'
import { toBase64 } from '../../lib/base64'
import { bytes, shorten } from '../../lib/format'
import { onTopic } from '../../lib/rights'

const protoc = 'protoc --include_imports --descriptor_set_out=shop.binpb shop.proto'

export function SchemaButton({ topic }: { topic: string }) {
  const t = useT()
  const [open, setOpen] = useState(false)
  return (
    <>
      <ActionButton test="schema" needs={onTopic(topic, 'update')} onClick={() => setOpen(true)}>
        {t.bodies.schema.title}
      </ActionButton>
      {open && <SchemaDialog topic={topic} close={() => setOpen(false)} />}
    </>
  )
}

/** Parses pairs such as "refund=shop.Refund". Without "=", the type is "", and the server asks for one. */
function parseTagTypes(text: string): Record<string, string> {
  const pairs = text.split(/[,;，；]/).filter((pair) => pair.trim())
  return Object.fromEntries(pairs.map((pair) => [...pair.split(/[=＝]/), ''].slice(0, 2).map((part) => part.trim())))
}

type Draft = { descriptorSet?: string; type?: string; tagTypes?: string; remove?: boolean }

function SchemaDialog({ topic, close }: { topic: string; close: () => void }) {
  const t = useT()
  const w = t.bodies.schema
  const client = useQueryClient()
  const { data: stored, error: loadError } = useSchema(topic)
  const [draft, setDraft] = useState<Draft>({})
  const [state, setState] = useState<{ busy?: boolean; error?: unknown; preview?: TopicSchema }>({})
  const edit = (patch: Draft) => (setDraft((d) => ({ ...d, remove: false, ...patch })), setState({}))
  const type = draft.type ?? stored?.type ?? ''
  const tagTypes =
    draft.tagTypes ??
    Object.entries(stored?.tagTypes ?? {})
      .map((pair) => pair.join('='))
      .join(', ')
  const request: SetTopicSchema = draft.remove
    ? { delete: true }
    : { descriptorSet: draft.descriptorSet, type, tagTypes: parseTagTypes(tagTypes) }
  const choose = async (file?: File) => {
    const fits = file && file.size <= maxDescriptorBytes
    edit({ descriptorSet: fits ? await toBase64(file) : undefined })
    if (file && !fits) setState({ error: t.manage.tooLarge(bytes(file.size), bytes(maxDescriptorBytes)) })
  }
  const send = async (dryRun: boolean) => {
    setState({ busy: true })
    try {
      const result = await post<TopicSchema>(schemaPath(topic), { ...request, dryRun })
      if (dryRun) return setState({ preview: result })
      for (const key of ['schema', 'body', 'topic-ids']) void client.invalidateQueries({ queryKey: [key] })
      showToast(draft.remove ? w.deleted : w.saved)
      close()
    } catch (error) {
      setState({ error })
    }
  }
  const confirming = !!state.preview || !!draft.remove
  const actions = (
    <>
      {stored?.defined && !draft.remove && (
        <button
          type="button"
          className="act quiet"
          style={{ marginRight: 'auto' }}
          onClick={() => edit({ remove: true })}
        >
          {w.remove}
        </button>
      )}
      <button type="button" className="act" onClick={close}>
        {t.actions.cancel}
      </button>
      <ActionButton
        primary
        danger={draft.remove}
        test={confirming ? 'confirm' : 'preview'}
        disabled={state.busy || (!stored?.defined && draft.descriptorSet === undefined)}
        onClick={() => void send(!confirming)}
      >
        {draft.remove ? w.remove : confirming ? w.save : w.preview}
      </ActionButton>
    </>
  )
  return (
    <Dialog title={`${w.title} · ${topic}`} close={close} actions={actions} busy={state.busy}>
      <p>{w.intro}</p>
      <CodeBlock text={protoc} label="protoc" />
      {stored?.defined && (
        <p className="dim">
          {w.changedBy(stored.changedBy)} <Time ms={stored.changedAt} /> · {shorten(stored.types.join(', '), 300)}
        </p>
      )}
      <label className="field" style={{ marginTop: 12 }}>
        <span>{stored?.defined ? w.newFile : w.file}</span>
        <input type="file" onChange={(e) => void choose(e.target.files?.[0])} data-test="file" />
      </label>
      <TextField label={w.type} hint={w.typeHint} value={type} onChange={(v) => edit({ type: v })} test="type" />
      <TextField label={w.tagTypes} hint={w.tagTypesHint} value={tagTypes} onChange={(v) => edit({ tagTypes: v })} />
      {draft.remove && <p className="warn">! {w.removeText}</p>}
      {state.preview && <Trial schema={state.preview} />}
      <InlineError error={state.error ?? loadError} />
    </Dialog>
  )
}

function Trial({ schema: { trial, type } }: { schema: TopicSchema }) {
  const w = useT().bodies.schema
  return (
    <div role="status" data-test="trial">
      <p>
        <b>{trial?.messages ? w.decoded(trial.decoded, trial.messages) : w.untried}</b>{' '}
        <span className="mono dim">{type}</span>
      </p>
      {!!trial?.unknownFields && <p className="warn">! {w.unknownFields}</p>}
      {trial?.error && <p className="warn">! {trial.error}</p>}
    </div>
  )
}
