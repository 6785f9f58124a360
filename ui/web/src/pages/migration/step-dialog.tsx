// The dialog that previews a step of the migration and then takes it.
import { useMutation } from '@tanstack/react-query'
import { useState, type ReactNode } from 'react'
import { useRefetchAll } from '../../api/actions'
import { previewStep, takeStep } from '../../api/migration'
import { ActionButton, Dialog, InlineError } from '../../components/dialog'
import { Field } from '../../components/text-field'
import { useT } from '../../i18n'
import { isValid, maximum, stepFields, type MigrationField, type MigrationForm } from '../../lib/migration'
import { Plan } from './plan'

const fields = {
  check: ['nameServers', 'cluster', 'accessKey', 'secret', 'accept'],
  join: ['nameServers', 'cluster', 'accessKey', 'secret', 'pollMillis', 'accept'],
  shift: ['share', 'maxPauseMillis', 'ignoreGroups', 'stopped', 'accept'],
  back: ['maxPauseMillis', 'ignoreGroups', 'stopped', 'accept'],
  carry: ['dueAfterMillis', 'ignoreGroups', 'stopped'],
  finish: ['ignoreGroups', 'stopped', 'accept'],
  leave: ['ignoreGroups', 'accept'],
} satisfies Record<string, MigrationField[]>

export type StepName = keyof typeof fields
export type Request = { step: StepName; topic?: string }
type Props = { request: Request; nameServers: string; close: () => void }

export function StepDialog({ request, nameServers, close }: Props): ReactNode {
  const t = useT()
  const w = t.migration
  const [step, setStep] = useState(request.step)
  const [form, setForm] = useState<MigrationForm>({
    nameServers,
    share: '100',
    maxPauseMillis: '120',
    dueAfterMillis: '600',
  })
  const preview = useMutation({ mutationFn: previewStep })
  const apply = useMutation({ mutationFn: takeStep, onSuccess: close, onSettled: useRefetchAll() })
  const body = { ...stepFields(form), step, topics: request.topic ? [request.topic] : undefined }
  const plan = preview.data
  const busy = preview.isPending || apply.isPending
  const back = () => (preview.reset(), apply.reset())
  const confirm = () => (step === 'check' ? (back(), setStep('join')) : apply.mutate(body))
  const actions = (
    <>
      <button type="button" className="act" disabled={busy} onClick={plan ? back : close}>
        {plan ? t.actions.back : t.actions.cancel}
      </button>
      {plan ? (
        <ActionButton key="confirm" primary test="confirm" disabled={busy || plan.blocked} onClick={confirm}>
          {step === 'check' ? w.toJoin : w.steps[step]}
        </ActionButton>
      ) : (
        <ActionButton
          key="preview"
          primary
          test="preview"
          disabled={busy || !fields[step].every((f) => isValid(f, form[f]))}
          onClick={() => preview.mutate(body)}
        >
          {step === 'check' ? w.steps.check : w.preview}
        </ActionButton>
      )}
    </>
  )
  return (
    <Dialog title={`${w.steps[step]} ${request.topic ?? ''}`} close={close} actions={actions} busy={busy} size={820}>
      {plan ? (
        <Plan plan={plan} />
      ) : (
        <fieldset className="plain" disabled={busy}>
          <p>{w.about[step]}</p>
          <Inputs step={step} form={form} set={(change) => setForm({ ...form, ...change })} />
        </fieldset>
      )}
      <InlineError error={preview.error ?? apply.error} />
    </Dialog>
  )
}

function Inputs({ step, form, set }: { step: StepName; form: MigrationForm; set: (change: MigrationForm) => void }) {
  const w = useT().migration
  return (
    <>
      {fields[step].map((f) => (
        <Field
          key={f}
          test={f}
          label={w.fields[f]}
          value={form[f] ?? ''}
          error={isValid(f, form[f]) ? undefined : w.range(String(maximum(f)))}
        >
          {(attributes) => (
            <input
              {...attributes}
              className="input mono"
              type={f === 'secret' ? 'password' : 'text'}
              autoComplete="off"
              value={form[f] ?? ''}
              onChange={(e) => set({ [f]: e.target.value })}
            />
          )}
        </Field>
      ))}
      {step === 'shift' && (
        <Field label={w.order} value={form.order ?? ''}>
          {(attributes) => (
            <select
              {...attributes}
              className="input"
              value={form.order ?? ''}
              onChange={(e) => set({ order: e.target.value })}
            >
              <option value="">{w.orders.detect}</option>
              <option value="keep">{w.orders.keep}</option>
              <option value="ignore">{w.orders.ignore}</option>
            </select>
          )}
        </Field>
      )}
    </>
  )
}
