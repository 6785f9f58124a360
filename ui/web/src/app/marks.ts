// Hooks that decide which changes are marked on a page's charts.
import { useLocation, useParams } from '@tanstack/react-router'
import { useEffect, useId, useMemo, useSyncExternalStore } from 'react'
import type { About } from '../api/changes'
import { store } from './store'

/**
 * Returns the topic or group of the current page (neither on the overview), or undefined if the
 * page's charts have no markers.
 */
export function useAbout(): About | undefined {
  const { topic, group } = useParams({ strict: false }) as { topic?: string; group?: string }
  const { pathname } = useLocation()
  const on = pathname === '/' || pathname.startsWith('/topics/') || pathname.startsWith('/groups/')
  return useMemo(() => (on ? { topic, group } : undefined), [on, topic, group])
}

const shown = store<{ ids: string[] }>({ ids: [] })

/**
 * Reports whether this is the first chart on the page. Only that chart shows the list of changes.
 */
export function useFirst(): boolean {
  const id = useId()
  useEffect(() => {
    shown.set({ ids: [...shown.get().ids, id] })
    return () => shown.set({ ids: shown.get().ids.filter((x) => x !== id) })
  }, [id])
  return useSyncExternalStore(shown.subscribe, () => shown.get().ids[0]) === id
}
