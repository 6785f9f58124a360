// The dialog that cancels a scheduled message.
import { useState } from 'react'
import { cancelScheduled, useRefetchAll } from '../../api/actions'
import { useOverview } from '../../api/queries'
import type { CancelResult, Message } from '../../api/types'
import { useT } from '../../i18n'
import { brokerCli, recallHandle } from '../../lib/cli'
import { ActionButton, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { AppLink, Time, TopicName } from '../../components/inline'

export type PendingMessage = Pick<Message, 'realTopic' | 'broker' | 'dueMicros' | 'id' | 'keys'>

export function CancelDialog({ message: m, close }: { message: PendingMessage; close: () => void }) {
  const t = useT()
  const w = t.scheduled.dialog
  const refetchAll = useRefetchAll()
  const broker = useOverview().data?.node.storeHost ?? '127.0.0.1:10911'
  const [state, setState] = useState<{ busy: boolean; result?: CancelResult; error?: unknown }>({ busy: false })
  const handle = recallHandle(m.realTopic, m.broker, m.dueMicros, m.id)
  const run = async () => {
    setState({ busy: true })
    try {
      setState({ busy: false, result: await cancelScheduled(m.realTopic, handle) })
    } catch (error) {
      setState({ busy: false, error })
    }
  }
  const finish = () => (refetchAll(), close())
  const actions = (
    <>
      {!state.result && (
        <CopyCommandButtons
          cli={brokerCli(['schedule', 'cancel', m.realTopic, handle], broker)}
          path="/scheduled/cancel"
          body={{ topic: m.realTopic, recallHandle: handle }}
        />
      )}
      <button type="button" className="act" onClick={finish}>
        {state.result ? t.close : t.actions.back}
      </button>
      {!state.result && (
        <ActionButton danger test="cancel-go" disabled={state.busy} onClick={() => void run()}>
          {w.confirm}
        </ActionButton>
      )}
    </>
  )
  const ok = state.result?.outcome === 'cancelled'
  return (
    <Dialog title={w.title} close={finish} actions={actions} busy={state.busy}>
      <p>{w.text(m.realTopic)}</p>
      <dl className="facts">
        <dt>{t.messages.columns.topic}</dt>
        <dd>
          <TopicName name={m.realTopic} />
        </dd>
        <dt>{t.messages.columns.id}</dt>
        <dd className="mono">
          <AppLink to="/messages/$id" params={{ id: m.id }}>
            {m.id}
          </AppLink>
        </dd>
        {m.keys.length > 0 && (
          <>
            <dt>{t.messages.columns.keys}</dt>
            <dd className="mono">{m.keys.slice(0, 5).join(' ')}</dd>
          </>
        )}
        <dt>{w.due}</dt>
        <dd>
          <Time ms={m.dueMicros / 1000} precision="ms" />
        </dd>
      </dl>
      {!state.result && <p className="dim">{w.late}</p>}
      {state.result && (
        <p role="status" className={ok ? 'ok' : 'warn'} data-test="cancelled">
          {ok ? '✓' : '!'} {w.outcomes[state.result.outcome] ?? state.result.text}
        </p>
      )}
      <InlineError error={state.error} />
    </Dialog>
  )
}
