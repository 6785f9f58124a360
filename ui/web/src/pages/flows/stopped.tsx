// The keys that have not reached a step: why they stopped, what sets them apart, and how to repair them.
import { useMutation, useQueryClient } from '@tanstack/react-query'
import { useMemo, type ReactNode } from 'react'
import { useAlerts } from '../../api/actions'
import { changeAlerting, type UserRule } from '../../api/alerting'
import { path } from '../../api/client'
import { useStoppedKeys, type StoppedKey, type StoppedKeys, type StoppedQuery } from '../../api/flows'
import { useJob } from '../../api/jobs'
import { useKeys } from '../../app/keyboard'
import { useRange, useUrl } from '../../app/url'
import type { Column } from '../../components/column'
import { ActionButton, InlineError } from '../../components/dialog'
import { AppliedInput } from '../../components/filters'
import { AppLink, Time } from '../../components/inline'
import { JobBar } from '../../components/job'
import { IncompleteWarning, Loaded, StatusMessage } from '../../components/states'
import { Table } from '../../components/table'
import { useT } from '../../i18n'
import { count, truncateMiddle } from '../../lib/format'
import { onAlertsOf } from '../../lib/rights'
import { percent } from '../analysis/format'
import { useOpenMessage } from '../messages/page'
import { ExportMenu } from '../reconciliation/totals'
import { ReplayButton } from '../replays/dialog'
import { FlowNotes } from './notes'

export function Stopped({ link, close }: { link: StoppedQuery; close: () => void }): ReactNode {
  const t = useT()
  const w = t.flows
  const job = useJob()
  const query = useStoppedKeys(job, link, useRange().range)
  // Escape closes an open dialog or menu first.
  useKeys({ Escape: () => !document.querySelector('[data-test="dialog"], [role="menu"]') && close() })
  const s = query.data
  const unproven = s?.notes.find((n) => n.code === 'group-unproven')?.values.group
  const name = w.between(link.topic, link.next)
  return (
    <section className="stopped fill" data-test="stopped" aria-label={name} aria-busy={query.isFetching}>
      <header>
        <h2 className="grow" data-test="summary" aria-live="polite">
          {s?.summary.text ?? name}
        </h2>
        {s && (
          <>
            {s.replay && s.row.group && (
              <ReplayButton group={s.row.group} selection={s.replay} fixed primary={!s.replayNeedsCheck} />
            )}
            {s.rule && <Notify rule={s.rule} existing={s.existingRule} />}
            {s.matching > 0 && (
              <ExportMenu
                label={w.export}
                // The export covers the list's period, even if the range is relative.
                href={(format) =>
                  path('/flows/stopped/export', { ...link, from: s.fromMicros, to: s.toMicros, format })
                }
              />
            )}
          </>
        )}
        <button type="button" className="act quiet" data-test="close" onClick={close}>
          {t.close} <kbd>Esc</kbd>
        </button>
      </header>
      {(link.group || unproven || (s && !s.row.group && !s.row.steady)) && (
        <GroupChoice value={link.group} candidates={unproven ? [unproven] : s?.row.candidates} />
      )}
      <JobBar job={job} />
      <Loaded query={query} rows={4}>
        {(s) => <Result stopped={s} reason={link.reason} />}
      </Loaded>
    </section>
  )
}

function Result({ stopped: s, reason }: { stopped: StoppedKeys; reason?: string }): ReactNode {
  const w = useT().flows
  const [, set] = useUrl()
  const openMessage = useOpenMessage()
  const { group, from } = s.row
  const columns = useColumns(s.row.byTrace, s.row.idField)
  const filter = (id: string | undefined, label: string): ReactNode => (
    <button
      key={id ?? ''}
      type="button"
      className="act"
      data-reason={id ?? 'all'}
      aria-pressed={id === reason}
      onClick={() => set({ reason: id }, false)}
    >
      {label}
    </button>
  )
  return (
    <>
      <IncompleteWarning coverage={s.coverage} />
      {s.notes.length > 0 && (
        <div className="flow-notes intext" role="status">
          <FlowNotes notes={s.notes} />
        </div>
      )}
      <div className="about">
        {s.differences.length > 0 && (
          <div data-test="differences">
            <span className="dim">{w.differences}</span>
            <div>
              {s.differences.map((d) => (
                <p key={d.attribute + d.value}>
                  {w.difference(percent(d.chosen, d.chosenOf), d.text)}{' '}
                  <span className="dim">{w.others(percent(d.others, d.othersOf))}</span>
                </p>
              ))}
            </div>
          </div>
        )}
        <div data-test="evidence">
          <span className="dim">{w.inferred}</span>
          <p className="dim">
            {s.row.evidenceText} {s.row.keyPrefix && w.keyPrefix(s.row.keyPrefix)}
          </p>
        </div>
      </div>
      {(s.reasons.length > 0 || reason) && (
        <div className="strip" role="group" aria-label={w.reason}>
          {filter(undefined, w.allStopped)}
          {s.reasons.map((r) => filter(r.reason, r.text))}
          {group && s.reasons.some((r) => r.reason === 'dead') && (
            <AppLink
              to="/dlq/$group"
              params={{ group }}
              search={{ topic: from.topic, tag: from.tag }}
              className="act quiet"
            >
              {w.deadLetters(group)}
            </AppLink>
          )}
        </div>
      )}
      <Table
        rows={s.keys}
        columns={columns}
        rowKey={(k) => `${k.id} ${k.key || s.keys.indexOf(k)}`}
        label={w.stoppedKeys}
        name="stopped-keys"
        open={openMessage}
        footer={s.matching > s.keys.length && <span>{w.oldest(count(s.keys.length), count(s.matching))}</span>}
        empty={<StatusMessage title={reason ? w.noneWithReason : w.noneStopped} />}
      />
    </>
  )
}

function useColumns(byTrace: boolean, idField: string): Column<StoppedKey>[] {
  const t = useT()
  const w = t.flows
  return useMemo(
    () => [
      {
        id: 'key',
        label: byTrace ? t.lifecycle.traceId : idField && idField !== '(key)' ? idField : w.key,
        width: 180,
        grow: 1,
        value: (k) => k.key,
        render: (k) => (
          <AppLink to="/messages/$id" params={{ id: k.id }} className="cut mono" title={k.key}>
            {k.key || <span className="dim">{w.valueUnknown}</span>}
          </AppLink>
        ),
      },
      {
        id: 'reason',
        label: w.reason,
        width: 210,
        value: (k) => w.reasons[k.reason] ?? k.reason,
        render: (k) =>
          k.reason === 'dead' && k.group ? (
            <AppLink to="/dlq/$group" params={{ group: k.group }} search={{ key: byTrace ? undefined : k.key }}>
              {w.reasons.dead}
            </AppLink>
          ) : k.awaits ? (
            w.awaits(k.awaits)
          ) : (
            (w.reasons[k.reason] ?? k.reason)
          ),
      },
      {
        id: 'stored',
        label: t.reconciliation.storedAt,
        width: 140,
        value: (k) => k.storedMicros,
        render: (k) => <Time ms={k.storedMicros / 1000} />,
      },
      { id: 'consumer', label: w.consumer, width: 200, grow: 1, value: (k) => k.consumer },
      {
        id: 'id',
        label: t.messages.columns.id,
        width: 132,
        value: (k) => k.id,
        render: (k) => (
          <span className="mono" title={k.id}>
            {truncateMiddle(k.id)}
          </span>
        ),
      },
    ],
    [t, w, byTrace, idField],
  )
}

/** Lets the user name the consumer group that performs the step. The reasons and the replay depend on it. */
function GroupChoice({ value = '', candidates = [] }: { value?: string; candidates?: string[] }): ReactNode {
  const w = useT().flows
  const [, set] = useUrl()
  const choose = (name: string): void => {
    if (name !== value) set({ group: name || undefined, reason: undefined }, false)
  }
  return (
    <div className="strip" data-test="group-choice">
      <label className="row">
        {w.whichGroup}
        <AppliedInput kind="group" scope={{ system: 0 }} style={{ width: 200 }} value={value} onCommit={choose} />
      </label>
      {candidates.map((name) => (
        <button key={name} type="button" className="act" aria-pressed={name === value} onClick={() => choose(name)}>
          {name}
        </button>
      ))}
      {!value && <span className="dim">{w.whyGroup}</span>}
    </div>
  )
}

/** Saves the alert rule that expects every key to reach the step, or links to it. */
function Notify({ rule, existing }: { rule: UserRule; existing: string }): ReactNode {
  const t = useT()
  const w = t.flows
  const silent = useAlerts().data?.silent
  const client = useQueryClient()
  const save = useMutation({
    mutationFn: () => changeAlerting({ rules: [{ rule, ifVersion: 0 }] }),
    onSuccess: () =>
      client.invalidateQueries({
        predicate: (q) => ['alerting', 'flows'].includes(q.queryKey[0] as string),
        refetchType: 'none',
      }),
  })
  const name = existing || (save.isSuccess && rule.name)
  const warning = save.data?.changes.find((c) => c.warning)?.warning
  if (name)
    return (
      <>
        <span role="status" data-test="rule">
          <AppLink to="/alerts" search={{ tab: 'rules', sel: `user-${name}` }} className="act" title={name}>
            ✓ {existing ? w.openRule : w.ruleSaved}
          </AppLink>
        </span>
        {silent && (
          <p className="intext warn" data-test="no-receiver">
            ! {w.noReceiver}{' '}
            <AppLink to="/alerts" search={{ tab: 'told' }}>
              {t.findings.addReceiver}
            </AppLink>
          </p>
        )}
        {warning && <p className="warn">! {warning}</p>}
      </>
    )
  return (
    <>
      <span title={w.notifyHint(rule.threshold ?? '', rule.within ?? '')}>
        <ActionButton
          test="notify"
          needs={onAlertsOf(undefined, rule.topic)}
          disabled={save.isPending}
          onClick={() => save.mutate()}
        >
          {w.notify}
        </ActionButton>
      </span>
      <InlineError error={save.error} />
    </>
  )
}
