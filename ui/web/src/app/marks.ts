// What the charts of a page are about: they mark what changed there.
import { useLocation, useParams } from '@tanstack/react-router'
import { useEffect, useId, useMemo, useSyncExternalStore } from 'react'
import type { About } from '../api/changes'
import { store } from './store'

/** A topic's or a group's page, or the overview; undefined: a page whose charts have no marks. */
export function useAbout(): About | undefined {
  const { topic, group } = useParams({ strict: false }) as { topic?: string; group?: string }
  const { pathname } = useLocation()
  const on = pathname === '/' || pathname.startsWith('/topics/') || pathname.startsWith('/groups/')
  return useMemo(() => (on ? { topic, group } : undefined), [on, topic, group])
}

const shown = store<{ ids: string[] }>({ ids: [] })

/** Whether this chart is the first of its page: the list of changes stands there, once. */
export function useFirst(): boolean {
  const id = useId()
  useEffect(() => {
    shown.set({ ids: [...shown.get().ids, id] })
    return () => shown.set({ ids: shown.get().ids.filter((x) => x !== id) })
  }, [id])
  return useSyncExternalStore(shown.subscribe, () => shown.get().ids[0]) === id
}
