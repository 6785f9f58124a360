// The dialog that previews a batch of changes to topics and consumer groups, and then makes them.
import { useState, type ReactNode } from 'react'
import { useRefetchAll, useRemoval } from '../../api/actions'
import { remainder, runBatch, usePreview, type Batch, type ResourceChanges } from '../../api/definitions'
import { showToast } from '../../app/toast'
import { ActionButton, ConfirmName, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { ChangeTable } from './change-table'
import { Effects, previewable } from './effects'

type Props = {
  title: string
  batch: Batch
  failure?: ResourceChanges // the result of an earlier attempt that stopped midway
  rows?: number[] // for an import, the row in the file of each entry
  children?: ReactNode // notes above the preview
  back?: () => void
  close: () => void
  onDone?: () => void | Promise<void>
}

export function ReviewDialog(p: Props) {
  const t = useT()
  const w = t.manage
  const refetchAll = useRefetchAll()
  const [{ batch, attempt }, setBatch] = useState({ batch: p.batch, attempt: 0 })
  const [state, setState] = useState<{ busy?: boolean; error?: unknown; failure?: ResourceChanges }>({
    failure: p.failure,
  })
  const [force, setForce] = useState(false)
  const [typed, setTyped] = useState('')
  const { failure } = state
  const preview = usePreview(batch, attempt, !failure)
  const shown = failure ?? preview.data
  const changes = (shown?.changes ?? []).filter((c) => c.action !== 'none' || c.error)
  const deleting = batch.path === '/definitions/delete'
  const valid = !!shown && !shown.error && changes.length > 0
  const needsForce = changes.some((c) => c.needsForce)
  const confirmation = changes.length === 1 ? changes[0].name : w.confirmMany(changes.length)

  const run = async () => {
    setState({ busy: true })
    try {
      const result = await runBatch(batch, { force })
      if (result.error) {
        setState({ failure: result })
      } else {
        showToast(deleting ? w.deleted(count(changes.length)) : w.applied(count(changes.length)))
        p.close()
        await p.onDone?.()
      }
    } catch (error) {
      setState({ error })
    }
    refetchAll()
  }
  const removal = useRemoval(run)
  const retry = (result: ResourceChanges) => {
    setBatch({ batch: remainder(batch, result), attempt: attempt + 1 })
    setState({})
  }
  const actions = (
    <>
      {valid && <CopyCommandButtons path={batch.path} body={{ ...batch.body, force: force || undefined }} />}
      <button type="button" className="act" disabled={state.busy} onClick={(!failure && p.back) || p.close}>
        {failure ? t.close : p.back ? t.actions.back : t.actions.cancel}
      </button>
      {failure ? (
        <ActionButton primary test="retry" onClick={() => retry(failure)}>
          {w.reviewRest}
        </ActionButton>
      ) : (
        <ActionButton
          primary
          danger={deleting || needsForce}
          test="confirm"
          disabled={!valid || state.busy || (needsForce && !force) || (deleting && typed.trim() !== confirmation)}
          onClick={() => (deleting ? removal.mutate() : void run())}
        >
          {state.busy ? t.actions.working : deleting ? w.delete : w.apply}
        </ActionButton>
      )}
    </>
  )
  return (
    <Dialog title={p.title} close={p.close} actions={actions} busy={state.busy} size={780}>
      {shown ? <Summary result={shown} deleting={deleting} /> : !preview.error && <p className="dim">{w.loading}</p>}
      {p.children}
      {changes.length > 0 && <ChangeTable changes={changes} rows={attempt === 0 ? p.rows : undefined} />}
      {valid && changes.length === 1 && previewable(changes[0]).length > 0 && <Effects change={changes[0]} />}
      {valid && needsForce && (
        <label className="checks">
          <input type="checkbox" checked={force} onChange={(e) => setForce(e.target.checked)} data-test="force" />
          {deleting ? w.forceDelete : w.forceChange}
        </label>
      )}
      {valid && deleting && <ConfirmName name={confirmation} value={typed} onChange={setTyped} />}
      <InlineError error={state.error ?? preview.error} />
    </Dialog>
  )
}

function Summary({ result, deleting }: { result: ResourceChanges; deleting: boolean }) {
  const w = useT().manage
  const total = (key: 'status' | 'action', value: string) => result.changes.filter((c) => c[key] === value).length
  if (result.error) {
    const invalid = total('status', 'invalid')
    const done = total('status', 'done') - total('action', 'none')
    const stopped = w.stopped(count(done), count(total('status', 'failed')), count(total('status', 'not-started')))
    return (
      <p className="bad" role="alert" data-test="summary">
        ✕ {invalid ? w.invalid(count(invalid), count(result.changes.length)) : result.dryRun ? '' : stopped}{' '}
        {!invalid && result.error}
      </p>
    )
  }
  const [created, updated, same] = ['create', 'update', 'none'].map((action) => count(total('action', action)))
  return <p data-test="summary">{deleting ? w.deleteSummary : w.applySummary(created, updated, same)}</p>
}
