// The sign-in session. Without access control, no sign-in is required.
import { useSyncExternalStore } from 'react'
import { get, post, unsigned } from '../api/client'
import type { Session } from '../api/types'
import { resume } from './live'
import { store } from './store'

type State = { known: boolean; needed: boolean; name: string }

const session = store<State>({ known: false, needed: false, name: '' })

const take = (s: Session) => session.set({ known: true, needed: s.needed, name: s.name })

/**
 * Loads the session once at startup. If that fails, the app still renders and each page shows its
 * own error.
 */
export const look = () => get<Session>('/session').then(take, () => session.set({ known: true }))

unsigned.told = () => session.set({ known: true, needed: true, name: '' })

export async function signIn(name: string, secret: string) {
  take(await post<Session>('/session', { name, secret }))
  resume()
}

export const signOut = () => post<Session>('/session/end', {}).then(take)

export const useSession = () => useSyncExternalStore(session.subscribe, session.get)
