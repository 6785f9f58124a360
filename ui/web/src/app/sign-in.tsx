// The sign-in form, shown instead of the app when access control requires it.
import { useQueryClient } from '@tanstack/react-query'
import { useState, type FormEvent, type ReactNode } from 'react'
import { useT } from '../i18n'
import { InlineError } from '../components/dialog'
import { Brand } from '../components/icons'
import { signIn, signOut, useSession } from './session'

export function SignInGate({ children }: { children: ReactNode }) {
  const { loaded, needed, name } = useSession()
  if (!loaded) return null
  return needed && !name ? <SignIn /> : children
}

function SignIn() {
  const t = useT().signIn
  const client = useQueryClient()
  const [name, setName] = useState('')
  const [secret, setSecret] = useState('')
  const [state, setState] = useState<{ busy: boolean; error?: unknown }>({ busy: false })
  const submit = (e: FormEvent) => {
    e.preventDefault()
    setState({ busy: true })
    signIn(name.trim(), secret).then(
      () => client.clear(), // drop the previous user's data
      (error: unknown) => setState({ busy: false, error }),
    )
  }
  return (
    <main className="sign-in">
      <form onSubmit={submit} data-test="sign-in">
        <h1>
          <Brand /> Contrail
        </h1>
        <p className="dim">{t.intro}</p>
        <div className="field">
          <label htmlFor="user">{t.name}</label>
          <input
            id="user"
            className="input big"
            autoComplete="username"
            autoFocus
            required
            maxLength={64}
            value={name}
            onChange={(e) => setName(e.target.value)}
          />
        </div>
        <div className="field">
          <label htmlFor="secret">{t.secret}</label>
          <input
            id="secret"
            className="input big"
            type="password"
            autoComplete="current-password"
            required
            maxLength={255}
            value={secret}
            onChange={(e) => setSecret(e.target.value)}
          />
        </div>
        <InlineError error={state.error} />
        <button type="submit" className="act primary" disabled={state.busy}>
          {t.submit}
        </button>
      </form>
    </main>
  )
}

/** Shows the signed-in user in the top bar. Clicking it signs out. */
export function UserButton() {
  const t = useT().signIn
  const { name } = useSession()
  if (!name) return null
  return (
    <button
      type="button"
      className="barbtn"
      data-test="sign-out"
      title={t.signOut}
      aria-label={`${name}. ${t.signOut}`}
      onClick={() => void signOut()}
    >
      {name}
    </button>
  )
}
