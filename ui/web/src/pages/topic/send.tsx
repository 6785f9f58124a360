// The dialog that sends a test message to a topic.
import { useState } from 'react'
import { sendMessage, sendPath, useRefetchAll, type TestMessage } from '../../api/actions'
import { useOverview } from '../../api/queries'
import type { SentMessage, Topic } from '../../api/types'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { brokerCli } from '../../lib/cli'
import { count } from '../../lib/format'
import { ActionButton, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { AppLink } from '../../components/inline'

const empty = { body: '', lite: '', keys: '', tag: '', group: '', delay: '', priority: '' }

/** Returns the equivalent CLI arguments. */
function commandOf(topic: string, m: TestMessage): string[] {
  const flags: [string, string | number | undefined][] = [
    ['--key', m.keys],
    ['--tag', m.tag],
    ['--priority', m.priority?.toString()],
    ['--ordered-by', m.messageGroup],
    ['--lite-topic', m.liteTopic],
    ['--delay', m.delayMillis && `${m.delayMillis}ms`],
  ]
  return ['produce', topic, m.body, ...flags.flatMap(([name, value]) => (value ? [name, String(value)] : []))]
}

export function SendDialog({ topic, lite, close }: { topic: Topic; lite: boolean; close: () => void }) {
  const t = useT()
  const w = t.topics.send
  const refetchAll = useRefetchAll()
  const broker = useOverview().data?.node.storeHost ?? '127.0.0.1:10911'
  const [params] = useUrl()
  const [form, setForm] = useState({ ...empty, lite: params.lite ?? '' })
  const [state, setState] = useState<{ busy: boolean; sent?: SentMessage; error?: unknown }>({ busy: false })
  const fifo = topic.attributes?.['message.type'] === 'FIFO'
  const seconds = Number(form.delay || 0)
  const badDelay = !Number.isFinite(seconds) || seconds < 0
  const badPriority = !/^\d{0,9}$/.test(form.priority.trim())
  const invalid = badDelay || badPriority
  const missing = !form.body || (lite && !form.lite.trim())
  const message = {
    body: form.body,
    liteTopic: (lite && form.lite.trim()) || undefined,
    keys: form.keys.trim() || undefined,
    tag: form.tag.trim() || undefined,
    messageGroup: form.group.trim() || undefined,
    delayMillis: seconds > 0 ? Math.round(seconds * 1000) : undefined,
    priority: form.priority.trim() && !badPriority ? Number(form.priority) : undefined,
  }
  const change = (name: keyof typeof empty) => (e: { target: { value: string } }) =>
    setForm({ ...form, [name]: e.target.value })
  const run = async () => {
    setState({ busy: true })
    try {
      setState({ busy: false, sent: await sendMessage(topic.name, message) })
    } catch (error) {
      setState({ busy: false, error })
    }
    refetchAll()
  }
  const actions = (
    <>
      {!missing && (
        <CopyCommandButtons
          cli={brokerCli(commandOf(topic.name, message), broker)}
          path={sendPath(topic.name)}
          body={message}
        />
      )}
      <button type="button" className="act" onClick={close}>
        {state.sent ? t.close : t.actions.cancel}
      </button>
      <ActionButton primary test="send-go" disabled={missing || invalid || state.busy} onClick={() => void run()}>
        {state.sent ? w.again : w.confirm}
      </ActionButton>
    </>
  )
  return (
    <Dialog title={w.title(topic.name)} close={close} actions={actions} busy={state.busy}>
      <p className="dim">{lite ? w.liteNote : w.note}</p>
      {lite && (
        <label className="field">
          <span>{t.topics.liteTopics.name}</span>
          <input
            className="input"
            value={form.lite}
            onChange={change('lite')}
            autoComplete="off"
            spellCheck={false}
            maxLength={64}
            data-test="send-lite"
          />
        </label>
      )}
      <label className="field">
        <span>{w.body}</span>
        <textarea
          className="input"
          style={{ height: 120, padding: 8, fontFamily: 'var(--mono)' }}
          value={form.body}
          onChange={change('body')}
          spellCheck={false}
          data-autofocus
          data-test="send-body"
        />
      </label>
      <div className="row" style={{ alignItems: 'flex-end' }}>
        <label className="field" style={{ flex: 1, minWidth: 0 }}>
          <span>{w.keys}</span>
          <input
            className="input"
            value={form.keys}
            onChange={change('keys')}
            autoComplete="off"
            spellCheck={false}
            data-test="send-keys"
          />
        </label>
        <label className="field" style={{ flex: 1, minWidth: 0 }}>
          <span>{w.tag}</span>
          <input
            className="input"
            value={form.tag}
            onChange={change('tag')}
            autoComplete="off"
            spellCheck={false}
            data-test="send-tag"
          />
        </label>
        {fifo && (
          <label className="field" style={{ flex: 1, minWidth: 0 }}>
            <span>{w.group}</span>
            <input
              className="input"
              value={form.group}
              onChange={change('group')}
              autoComplete="off"
              spellCheck={false}
            />
          </label>
        )}
        {topic.priorities && (
          <label className="field" style={{ flex: 1, minWidth: 0 }}>
            <span>{w.priority}</span>
            <input
              className="input"
              inputMode="numeric"
              value={form.priority}
              onChange={change('priority')}
              autoComplete="off"
              aria-invalid={badPriority}
              data-test="send-priority"
            />
          </label>
        )}
        {!topic.priorities && !lite && (
          <label className="field" style={{ flex: 1, minWidth: 0 }}>
            <span>{w.delay}</span>
            <input
              className="input"
              inputMode="decimal"
              value={form.delay}
              onChange={change('delay')}
              autoComplete="off"
              aria-invalid={badDelay}
              data-test="send-delay"
            />
          </label>
        )}
      </div>
      {invalid && <p className="bad">{badDelay ? w.badDelay(form.delay) : w.badPriority(form.priority)}</p>}
      {state.sent && (
        <p role="status" className="ok" data-test="sent">
          ✓{' '}
          {state.sent.queueOffset < 0
            ? w.scheduled(state.sent.brokerGroup)
            : w.stored(state.sent.brokerGroup, state.sent.queueId, count(state.sent.queueOffset))}{' '}
          <AppLink to="/messages/$id" params={{ id: state.sent.id }}>
            {w.view}
          </AppLink>
        </p>
      )}
      <InlineError error={state.error} />
    </Dialog>
  )
}
