// The dialog for editing a dead letter's body, tag, keys or properties and resending it.
import { useState } from 'react'
import { deadLettersPath, resendChanged, useRefetchAll } from '../../api/actions'
import { useBody, useOverview } from '../../api/queries'
import type { Body, DeadLetter, ResendResult } from '../../api/types'
import { useT } from '../../i18n'
import { brokerCli } from '../../lib/cli'
import { diffEdits, initialEdit, editFlags, type Edit, type Property } from '../../lib/dead-letter-edit'
import { Loaded } from '../../components/states'
import { ActionButton, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { AppLink } from '../../components/inline'

const readAsBase64 = (file: File) =>
  new Promise<string>((done, failed) => {
    const r = new FileReader()
    r.onload = () => done((r.result as string).replace(/^[^,]*,?/, ''))
    r.onerror = () => failed(r.error)
    r.readAsDataURL(file)
  })

export function EditDialog({ letter: d, id, close }: { letter: DeadLetter; id: string; close: () => void }) {
  const t = useT()
  // Remember the message as it was when the dialog opened, so that a list refresh does not discard the user's edits.
  const [opened] = useState({ id, position: d.position })
  const query = useBody(opened.id, opened.position, true)
  if (query.data) return <Form letter={d} id={id} body={query.data} close={close} />
  return (
    <Dialog
      title={t.deadLetters.edit.title}
      close={close}
      actions={
        <button type="button" className="act" onClick={close}>
          {t.actions.cancel}
        </button>
      }
    >
      <Loaded query={query}>{() => null}</Loaded>
    </Dialog>
  )
}

function Form({ letter: d, id, body, close }: { letter: DeadLetter; id: string; body: Body; close: () => void }) {
  const t = useT()
  const w = t.deadLetters.edit
  const refetchAll = useRefetchAll()
  const broker = useOverview().data?.node.storeHost ?? '127.0.0.1:10911'
  const [original] = useState(() => initialEdit(d, body))
  const [edit, setEdit] = useState(original)
  const [again, setAgain] = useState(false)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState<unknown>()
  const [result, setResult] = useState<ResendResult | undefined>()
  const change = diffEdits(original, edit, body)
  const request = { broker: d.broker, offset: d.offset, again, ...change }
  const changed = Object.keys(change).length > 0
  const submit = async () => {
    setBusy(true)
    setError(undefined)
    try {
      setResult(await resendChanged(d.group, request))
      refetchAll()
    } catch (e) {
      setError(e)
    }
    setBusy(false)
  }
  const done = result?.outcome === 'resent'
  const actions = (
    <>
      {changed && !done && (
        <CopyCommandButtons
          cli={brokerCli(
            [
              'dlq',
              'resend',
              d.group,
              String(d.offset),
              '--broker-group',
              d.broker,
              ...(again ? ['--again'] : []),
              ...editFlags(change),
            ],
            broker,
          )}
          path={deadLettersPath(d.group, '/resend-changed')}
          body={request}
        />
      )}
      <button type="button" className="act" onClick={close}>
        {done ? t.close : t.actions.cancel}
      </button>
      {!done && (
        <ActionButton
          primary
          test="edit-go"
          disabled={busy || !changed || (!!d.resentAt && !again)}
          onClick={() => void submit()}
        >
          {t.deadLetters.resend}
        </ActionButton>
      )}
    </>
  )
  return (
    <Dialog title={w.title} close={close} actions={actions} busy={busy} size={760}>
      {!done && <Fields body={body} edit={edit} patch={(p) => setEdit((old) => ({ ...old, ...p }))} />}
      {!done && d.resentAt && (
        <label className="checks">
          <input type="checkbox" checked={again} onChange={(e) => setAgain(e.target.checked)} data-test="edit-again" />{' '}
          {t.deadLetters.dialog.resendAnyway('1')}
        </label>
      )}
      {result && (
        <p role="status" className={done ? 'ok' : 'bad'} data-test="edit-outcome">
          {t.deadLetters.dialog.outcomes[result.outcome] ?? result.outcome} {result.why}{' '}
          {done && (
            <AppLink to="/messages/$id" params={{ id }}>
              {t.deadLetters.dialog.open}
            </AppLink>
          )}
        </p>
      )}
      <InlineError error={error} />
    </Dialog>
  )
}

function Fields({ body, edit, patch }: { body: Body; edit: Edit; patch: (p: Partial<Edit>) => void }) {
  const t = useT()
  const w = t.deadLetters.edit
  const setProperty = (i: number, p: Partial<Property>) =>
    patch({ properties: edit.properties.map((old, at) => (at === i ? { ...old, ...p } : old)) })
  return (
    <>
      <p>{w.text}</p>
      <label className="field">
        <span>{t.messages.columns.tag}</span>
        <input
          className="input"
          value={edit.tag}
          onChange={(e) => patch({ tag: e.target.value })}
          data-test="edit-tag"
        />
      </label>
      <label className="field">
        <span>{t.messages.columns.keys}</span>
        <input
          className="input mono"
          value={edit.keys}
          onChange={(e) => patch({ keys: e.target.value })}
          data-test="edit-keys"
        />
      </label>
      <fieldset style={{ border: 0, padding: 0, margin: '10px 0' }}>
        <legend>{w.properties}</legend>
        {edit.properties.map((p, i) => (
          <div key={i} className="row" style={{ gap: 6, marginBottom: 4 }}>
            <input
              className="input mono"
              style={{ width: 200 }}
              aria-label={w.name}
              placeholder={w.name}
              value={p.name}
              onChange={(e) => setProperty(i, { name: e.target.value })}
            />
            <input
              className="input mono grow"
              aria-label={`${w.value} ${p.name}`}
              placeholder={w.value}
              value={p.value}
              onChange={(e) => setProperty(i, { value: e.target.value })}
            />
            <button
              type="button"
              className="act quiet"
              aria-label={w.remove(p.name)}
              onClick={() => patch({ properties: edit.properties.filter((_, at) => at !== i) })}
            >
              ×
            </button>
          </div>
        ))}
        <button
          type="button"
          className="act quiet"
          onClick={() => patch({ properties: [...edit.properties, { name: '', value: '' }] })}
        >
          {w.add}
        </button>
      </fieldset>
      {edit.text !== undefined && edit.file === undefined && (
        <label className="field">
          <span>{w.body}</span>
          <textarea
            className="input mono"
            style={{ height: 220, padding: 8, resize: 'vertical' }}
            spellCheck={false}
            value={edit.text}
            onChange={(e) => patch({ text: e.target.value })}
            data-test="edit-body"
          />
        </label>
      )}
      {edit.text === undefined && <p className="dim">{body.truncated ? t.lifecycle.truncated : w.noText}</p>}
      <label className="field">
        <span>{w.file}</span>
        <input
          type="file"
          onChange={(e) =>
            void (e.target.files?.[0]
              ? readAsBase64(e.target.files[0]).then((file) => patch({ file }))
              : patch({ file: undefined }))
          }
          data-test="edit-file"
        />
      </label>
    </>
  )
}
