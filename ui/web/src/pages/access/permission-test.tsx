// Tests whether a user may perform an action, and shows which policy decided.
import { useState, type FormEvent } from 'react'
import { testPermission } from '../../api/access'
import type { PermissionResult, AccessUser } from '../../api/types'
import { useT } from '../../i18n'
import { InlineError } from '../../components/dialog'

export function PermissionTest({ users }: { users: AccessUser[] }) {
  const w = useT().access
  const [q, setQ] = useState({ user: users[0]?.name ?? '', resource: '', action: 'Pub', from: '' })
  const [state, setState] = useState<{ result?: PermissionResult; error?: unknown }>({})
  const submit = (e: FormEvent) => {
    e.preventDefault()
    testPermission(q).then(
      (result) => setState({ result }),
      (error: unknown) => setState({ error }),
    )
  }
  const change = (patch: Partial<typeof q>) => (setQ({ ...q, ...patch }), setState({}))
  return (
    <form className="pad" style={{ maxWidth: 560, paddingTop: 16 }} onSubmit={submit} data-test="right">
      <label className="field">
        <span>{w.user}</span>
        <select className="input" value={q.user} onChange={(e) => change({ user: e.target.value })}>
          {users.map((u) => (
            <option key={u.name}>{u.name}</option>
          ))}
        </select>
      </label>
      <label className="field">
        <span>{w.action}</span>
        <select className="input" value={q.action} onChange={(e) => change({ action: e.target.value })}>
          {['Pub', 'Sub', 'Create', 'Update', 'Delete', 'Get', 'List'].map((a) => (
            <option key={a}>{a}</option>
          ))}
        </select>
      </label>
      <label className="field">
        <span>{w.resource}</span>
        <input
          className="input"
          required
          value={q.resource}
          placeholder="Topic:orders"
          onChange={(e) => change({ resource: e.target.value })}
          spellCheck={false}
        />
      </label>
      <label className="field">
        <span>{w.source}</span>
        <input
          className="input"
          value={q.from}
          placeholder="10.0.3.7"
          onChange={(e) => change({ from: e.target.value })}
          spellCheck={false}
        />
      </label>
      <button type="submit" className="act primary">
        {w.test}
      </button>
      {state.result && (
        <p role="status" data-test="answer">
          <b className={state.result.allowed ? 'ok' : 'bad'}>{state.result.allowed ? w.allowed : w.denied}</b>{' '}
          {state.result.why}
        </p>
      )}
      <InlineError error={state.error} />
    </form>
  )
}
