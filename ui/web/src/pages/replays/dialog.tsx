// The dialog that previews and starts a replay, and the button that opens it.
import { useMutation, useQueryClient } from '@tanstack/react-query'
import { useNavigate } from '@tanstack/react-router'
import { useState, type ReactNode } from 'react'
import {
  previewReplay,
  replaysPath,
  startReplay,
  type ReplayPreview,
  type ReplayRequest,
  type ReplaySelection,
} from '../../api/replays'
import { now } from '../../app/live'
import { usePrefs } from '../../app/prefs'
import { useRange } from '../../app/url'
import { ActionButton, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { Time } from '../../components/inline'
import { NameField } from '../../components/name-field'
import { Fact } from '../../components/states'
import { TextField } from '../../components/text-field'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { onGroup } from '../../lib/rights'
import { clock, date, parseTime } from '../../lib/time'
import { ReplayErrors } from './errors'
import { handled } from './outcomes'
import { Preview } from './preview'
import { StepFacts } from './selection'

type Props = {
  group?: string
  /** The selection without its time range, which starts as that of the page. The default is what the group acknowledged. */
  selection?: ReplaySelection
  /** Whether the selection is complete. It is then sent unchanged, and the user cannot edit it. */
  fixed?: boolean
}

export function ReplayButton({ group, selection, fixed, primary }: Props & { primary?: boolean }): ReactNode {
  const w = useT().replays
  const [open, setOpen] = useState(false)
  return (
    <>
      <ActionButton
        test="replay"
        primary={primary}
        needs={group ? onGroup(group, 'update') : undefined}
        onClick={() => setOpen(true)}
      >
        {w.open}
      </ActionButton>
      {open && <ReplayDialog group={group} selection={selection} fixed={fixed} close={() => setOpen(false)} />}
    </>
  )
}

function ReplayDialog({ group: given, selection = {}, fixed, close }: Props & { close: () => void }): ReactNode {
  const t = useT()
  const w = t.replays
  const { zone } = usePrefs()
  const { resolved } = useRange()
  const client = useQueryClient()
  const navigate = useNavigate()
  const [form, setForm] = useState(() => {
    const text = (ms: number): string => `${date(ms, zone)} ${clock(ms, zone, 's')}`
    const { from, to } = resolved()
    return {
      group: given ?? '',
      from: text(from),
      to: text(Math.ceil(to / 1000) * 1000),
      effect: selection.effect,
      error: selection.error,
      consumers: [] as string[],
      rate: '100',
      reason: '',
      trial: true,
      again: false,
    }
  })
  const [consumers, setConsumers] = useState<ReplayPreview['consumers']>([])
  const [errors, setErrors] = useState<ReplayPreview['errors']>()
  const preview = useMutation({
    mutationFn: (r: ReplayRequest) => previewReplay(form.group, r),
    onSuccess: (p) => {
      setConsumers(p.consumers.filter((c) => c.client && !fixed))
      setErrors(fixed ? undefined : p.errors)
    },
  })
  const start = useMutation({
    mutationFn: (r: ReplayRequest) => startReplay(form.group, r),
    onSuccess: async () => {
      await client.invalidateQueries({ queryKey: ['replays'] })
      await client.invalidateQueries({ queryKey: ['flows'], refetchType: 'none' })
      close()
      await navigate({ to: '/replays' })
    },
  })
  /** Changes the form in a way that outdates the preview. */
  const select = (patch: Partial<typeof form>): void => {
    setForm({ ...form, ...patch })
    if (!patch.error) setErrors(undefined)
    preview.reset()
    start.reset()
  }
  const from = parseTime(form.from, zone, now())
  const to = parseTime(form.to, zone, now())
  const rate = /^\d+$/.test(form.rate.trim()) ? Number(form.rate) : 0
  const valid = !!form.group && from !== undefined && to !== undefined && rate >= 1 && rate <= 10_000
  const plan = preview.data
  const request: ReplayRequest = {
    selection:
      plan?.request.selection ??
      (fixed
        ? selection
        : {
            ...selection,
            effect: form.effect,
            error: form.error,
            consumers: form.consumers,
            fromMicros: Math.round((from ?? 0) * 1000),
            toMicros: Math.round((to ?? 0) * 1000),
          }),
    rate,
    skipTrial: !form.trial,
    again: form.again,
    reason: form.reason,
  }
  const deliverable = plan ? plan.counts.replayed + plan.selected - handled(plan.counts) : 0
  const by = selection.by ?? 'acknowledged'
  const filters = Object.entries({ ...selection, error: form.error }).filter(
    ([k, v]) => v && !['by', 'effect', 'lateMicros'].includes(k),
  )
  const checkbox = (test: string, label: ReactNode, checked: boolean, set: (on: boolean) => void): ReactNode => (
    <label className="checks" key={test}>
      <input type="checkbox" data-test={test} checked={checked} onChange={(e) => set(e.target.checked)} />
      <span style={{ overflowWrap: 'anywhere' }}>{label}</span>
    </label>
  )
  const time = (key: 'from' | 'to', parsed: number | undefined): ReactNode => (
    <TextField
      label={w[key]}
      value={form[key]}
      onChange={(v) => select({ [key]: v })}
      error={parsed === undefined ? w.badTime : undefined}
      test={key}
    />
  )
  return (
    <Dialog
      title={given ? w.titleFor(given) : w.dialogTitle}
      close={close}
      busy={start.isPending}
      size={700}
      actions={
        <>
          <CopyCommandButtons path={replaysPath(form.group)} body={request} />
          <button type="button" className="act" onClick={close}>
            {t.actions.cancel}
          </button>
          <button
            type="button"
            className={plan ? 'act' : 'act primary'}
            data-test="preview"
            disabled={!valid || preview.isPending}
            onClick={() => preview.mutate(request)}
          >
            {preview.isPending ? w.previewing : w.preview}
          </button>
          <button
            type="button"
            className={plan ? 'act primary' : 'act'}
            data-test="confirm"
            disabled={!valid || deliverable === 0 || start.isPending}
            onClick={() => start.mutate(request)}
          >
            {w.start}
          </button>
        </>
      }
    >
      <p>
        {w.selects[by]} {w.onlyThisGroup}
      </p>
      {fixed && (
        <dl className="facts" data-test="selection" style={{ marginBottom: 12 }}>
          <StepFacts selection={selection} />
          <Fact name={w.listed} value={selection.ids && count(selection.ids.length)} />
          {!!selection.fromMicros && !!selection.toMicros && (
            <Fact
              name={w.stored}
              value={
                <>
                  <Time ms={selection.fromMicros / 1000} /> – <Time ms={selection.toMicros / 1000} />
                </>
              }
            />
          )}
        </dl>
      )}
      {!fixed && filters.length > 0 && (
        <p className="mono dim">{filters.map(([k, v]) => `${k}=${String(v)}`).join(' ')}</p>
      )}
      {!given && (
        <NameField
          kind="group"
          scope={{ system: 0 }}
          label={w.group}
          test="group"
          value={form.group}
          onChange={(group) => (select({ group: group.trim(), consumers: [] }), setConsumers([]))}
        />
      )}
      {by === 'effect' && (
        <label className="field">
          <span>{t.review.effect}</span>
          <select
            className="input"
            data-test="effect"
            value={form.effect}
            onChange={(e) => select({ effect: e.target.value })}
          >
            {Object.entries(t.review.effects).map(([id, label]) => (
              <option key={id} value={id}>
                {label}
              </option>
            ))}
          </select>
        </label>
      )}
      <div style={{ display: 'grid', gridTemplateColumns: '1fr 1fr', columnGap: 12 }}>
        {!fixed && time('from', from)}
        {!fixed && time('to', to)}
        <TextField
          label={w.rate}
          value={form.rate}
          onChange={(v) => setForm({ ...form, rate: v })}
          error={rate >= 1 && rate <= 10_000 ? undefined : w.badRate}
          numeric
          test="rate"
        />
        <TextField
          label={w.reason}
          value={form.reason}
          onChange={(v) => setForm({ ...form, reason: v })}
          test="reason"
        />
      </div>
      {checkbox('trial', w.trial, form.trial, (trial) => setForm({ ...form, trial }))}
      {checkbox('again', w.again, form.again, (again) => select({ again }))}
      {by === 'acknowledged' && !plan && consumers.length === 0 && <p className="dim">{w.consumersLater}</p>}
      {consumers.length > 0 && (
        <div role="group" aria-label={w.consumers} data-test="consumers">
          <p className="dim">{w.consumers}</p>
          <div style={{ maxHeight: 180, overflow: 'auto' }}>
            {consumers.map((c) =>
              checkbox(
                `consumer-${c.client}`,
                <>
                  <span className="mono">{c.client}</span>{' '}
                  <span className="dim">
                    {w.offsets(count(c.offsets))}, <Time ms={c.firstMicros / 1000} /> –{' '}
                    <Time ms={c.lastMicros / 1000} />
                  </span>
                </>,
                form.consumers.includes(c.client),
                (on) =>
                  select({
                    consumers: on ? [...form.consumers, c.client] : form.consumers.filter((x) => x !== c.client),
                  }),
              ),
            )}
          </div>
        </div>
      )}
      {errors && <ReplayErrors all={errors} chosen={form.error} choose={(error) => select({ error })} />}
      {plan && <Preview group={form.group} preview={{ ...plan, request }} />}
      <InlineError error={start.error ?? preview.error} />
    </Dialog>
  )
}
