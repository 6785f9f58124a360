// The dialog that commits or rolls back a transaction on behalf of its producer, or has it checked again.
import { useState } from 'react'
import { decide, decisionRequest, useRefetchAll, type Decision } from '../../api/actions'
import { useClients, useOverview } from '../../api/queries'
import type { Client, Transaction } from '../../api/types'
import { useT, type Dictionary } from '../../i18n'
import { brokerCli } from '../../lib/cli'
import { ActionButton, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { AppLink } from '../../components/inline'

/**
 * Describes whether a producer could still resolve the transaction. A gRPC client may be a producer
 * that has not reported its topics yet.
 */
function producerStatus(clients: Client[] | undefined, group: string, t: Dictionary): { text: string; tone: string } {
  const w = t.transactions.dialog
  if (!clients) return { text: w.producersUnknown, tone: 'warn' }
  const producers = clients.filter((c) => c.producerOf.includes(group)).length
  if (producers) return { text: w.online(producers), tone: 'warn' }
  const unreported = clients.filter((c) => c.protocol === 'grpc' && !c.producerOf.length && !c.consumerOf.length).length
  return unreported ? { text: w.unreported(unreported), tone: 'warn' } : { text: w.noProducers, tone: 'dim' }
}

export function DecideDialog({ half: h, outcome, close }: { half: Transaction; outcome: Decision; close: () => void }) {
  const t = useT()
  const w = t.transactions.dialog
  const refetchAll = useRefetchAll()
  const broker = useOverview().data?.node.storeHost ?? '127.0.0.1:10911'
  const clients = useClients().data?.clients
  const producers = producerStatus(clients, h.producerGroup, t)
  const [reason, setReason] = useState('')
  const [state, setState] = useState<{ busy: boolean; done?: boolean; error?: unknown }>({ busy: false })
  const run = async () => {
    setState({ busy: true })
    try {
      await decide(h, outcome, reason)
      setState({ busy: false, done: true })
    } catch (error) {
      setState({ busy: false, error })
    }
  }
  const finish = () => (refetchAll(), close())
  const actions = (
    <>
      {!state.done && (
        <CopyCommandButtons
          cli={brokerCli(
            [
              'txn',
              outcome,
              '--broker-group',
              h.broker,
              '--offset',
              String(h.halfOffset),
              '--position',
              String(h.position),
            ],
            broker,
          )}
          path="/transactions/decide"
          body={decisionRequest(h, outcome, reason)}
        />
      )}
      <button type="button" className="act" onClick={finish}>
        {state.done ? t.close : t.actions.cancel}
      </button>
      {!state.done && (
        <ActionButton
          danger={outcome !== 'check'}
          test="decide-go"
          disabled={state.busy || reason.trim() === ''}
          onClick={() => void run()}
        >
          {w[outcome]}
        </ActionButton>
      )}
    </>
  )
  return (
    <Dialog title={w[outcome]} close={finish} actions={actions} busy={state.busy}>
      <p>{{ commit: w.commitText(h.topic), rollback: w.rollbackText, check: w.checkText }[outcome]}</p>
      {outcome !== 'check' && <p className="warn">! {h.discarded ? w.verifyFirst : w.warning}</p>}
      {(outcome === 'check' || !h.discarded) && <p className={producers.tone}>{producers.text}</p>}
      {!state.done && (
        <label className="field">
          <span>{w.reason}</span>
          <input
            className="input"
            value={reason}
            maxLength={500}
            onChange={(e) => setReason(e.target.value)}
            data-test="reason"
          />
        </label>
      )}
      {state.done && (
        <p role="status" className="ok" data-test="decided">
          ✓ {{ commit: w.committed, rollback: w.rolledBack, check: w.reopened }[outcome]}{' '}
          <AppLink to="/messages/$id" params={{ id: h.uniqKey }}>
            {w.viewLifecycle}
          </AppLink>
        </p>
      )}
      <InlineError error={state.error} />
    </Dialog>
  )
}
