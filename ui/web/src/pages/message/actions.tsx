// Actions on the lifecycle page: resend dead letters, cancel a scheduled message, and verify
// consumption.
import { useState, type ReactNode } from 'react'
import { path } from '../../api/client'
import type { MessageLifecycle, Message } from '../../api/types'
import { useT } from '../../i18n'
import { cli } from '../../lib/cli'
import { onGroup, onMessagesOf } from '../../lib/rights'
import { isDeadLetter, ownerOf, isPending, userTopic } from '../../lib/copies'
import { copiesOf } from '../../lib/waterfall/model'
import { CopyAs, PageActions } from '../../components/actions'
import { ActionButton } from '../../components/dialog'
import { ResendDialog, type ResendCandidate } from '../dead-letters/resend'
import { ExplainButton } from '../keys/explain'
import { CancelDialog } from '../scheduled/cancel'
import { VerifyDialog } from './verify'

/**
 * Converts a dead-letter copy for ResendDialog. It counts as resent if another copy was resent from
 * it.
 */
export function toResendCandidate(m: Message, copies: Message[]): ResendCandidate {
  const copy = copies.find((c) => c.resentFrom === m.offsetId)
  return {
    broker: m.broker,
    offset: m.queueOffset,
    topic: userTopic(m),
    uniqKey: m.id,
    originMessage: m.originId,
    keys: m.keys.join(' '),
    resentAt: copy ? Math.floor(copy.appendedMicros / 1000) : undefined,
  }
}

/** Resends a group's dead letters of a message. `named` adds the group to the label. */
export function ResendButton(p: { lifecycle: MessageLifecycle; group: string; named?: boolean }): ReactNode {
  const t = useT()
  const [letters, setLetters] = useState<ResendCandidate[]>()
  const copies = copiesOf(p.lifecycle)
  const dead = copies.filter((m) => isDeadLetter(m) && ownerOf(m) === p.group)
  return (
    <>
      <ActionButton
        test="life-resend"
        needs={onGroup(p.group, 'update')}
        onClick={() => setLetters(dead.map((m) => toResendCandidate(m, copies)))}
      >
        {p.named ? `${t.deadLetters.resend} · ${p.group}` : t.deadLetters.resend}
      </ActionButton>
      {letters && <ResendDialog group={p.group} target={{ letters }} close={() => setLetters(undefined)} />}
    </>
  )
}

type OpenDialog = { kind: 'cancel'; message: Message } | { kind: 'verify' }

/** The primary action resends a dead letter. For any other message, it copies the explanation. */
export function MessageActions({ id, lifecycle }: { id: string; lifecycle: MessageLifecycle }) {
  const t = useT()
  const [open, setOpen] = useState<OpenDialog | undefined>()
  const copies = copiesOf(lifecycle).filter((m) => !m.removed)
  const deadIn = [...new Set(copies.filter(isDeadLetter).map(ownerOf))]
  const pending = copies.find(
    (m) => isPending(m) && !m.cancelledMicros && !ownerOf(m) && m.dueMicros > lifecycle.now * 1000,
  )
  const close = () => setOpen(undefined)
  const [resend, ...resendOthers] = deadIn.map((group) => (
    <ResendButton key={group} lifecycle={lifecycle} group={group} named={deadIn.length > 1} />
  ))
  const explain = <ExplainButton what={id} kind="message" />
  return (
    <PageActions primary={resend ?? explain}>
      {resendOthers}
      {resend && explain}
      {lifecycle.stored && (
        <ActionButton
          test="life-verify"
          needs={lifecycle.verdicts.map((v) => onGroup(v.group, 'update'))}
          onClick={() => setOpen({ kind: 'verify' })}
        >
          {t.verify.open}
        </ActionButton>
      )}
      <CopyAs
        curl={() => path(`/messages/${encodeURIComponent(id)}`)}
        cli={() => cli(['message', 'show', id], {}, location.origin)}
      />
      {pending && (
        <ActionButton
          danger
          test="life-cancel"
          needs={onMessagesOf(userTopic(pending))}
          onClick={() => setOpen({ kind: 'cancel', message: pending })}
        >
          {t.scheduled.cancel}
        </ActionButton>
      )}
      {open?.kind === 'cancel' && <CancelDialog message={open.message} close={close} />}
      {open?.kind === 'verify' && lifecycle.stored && (
        <VerifyDialog message={lifecycle.stored} groups={lifecycle.verdicts.map((v) => v.group)} close={close} />
      )}
    </PageActions>
  )
}
