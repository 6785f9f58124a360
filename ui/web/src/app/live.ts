// Live updates, from one server-sent event stream shared by the whole app. Pausing closes the
// stream and stops all polling.
import { useIsMutating } from '@tanstack/react-query'
import { useCallback, useSyncExternalStore } from 'react'
import { path } from '../api/client'
import type { Point, Tick, TrailStatus } from '../api/types'
import { store } from './store'

export type LiveState = {
  status: 'connecting' | 'live' | 'paused' | 'broken'
  points: Point[] // received since page load, up to one hour
  trail?: TrailStatus
  stopped: string
  skew: number // broker clock minus browser clock, in ms
}

const maxPoints = 3600
const reconnectMillis = 3000

export const live = store<LiveState>({ status: 'connecting', points: [], stopped: '', skew: 0 })
let source: EventSource | undefined
let timer: ReturnType<typeof setTimeout> | undefined

export function resume() {
  clearTimeout(timer)
  source?.close()
  if (live.get().status !== 'broken') live.set({ status: 'connecting' })
  source = new EventSource(path('/live'))
  source.onmessage = handleTick
  source.addEventListener('tick', handleTick)
  source.onerror = () => {
    if (live.get().status === 'paused') return
    live.set({ status: 'broken' })
    if (source?.readyState === EventSource.CLOSED) timer = setTimeout(resume, reconnectMillis)
  }
}

export function pause() {
  clearTimeout(timer)
  source?.close()
  live.set({ status: 'paused' })
}

export const toggle = () => (live.get().status === 'paused' ? resume() : pause())

function handleTick(e: MessageEvent<string>) {
  const tick = JSON.parse(e.data) as Tick
  const points = live.get().points
  const updated =
    points.length && points[points.length - 1].at >= tick.point.at ? points : [...points.slice(-maxPoints), tick.point]
  live.set({
    status: 'live',
    points: updated,
    trail: tick.trail,
    stopped: tick.stopped,
    skew: tick.point.at - Date.now(),
  })
}

export const useLive = () => useSyncExternalStore(live.subscribe, live.get)
export const useLiveStatus = () => useSyncExternalStore(live.subscribe, () => live.get().status)

/** Returns the current time on the broker's clock, in ms. */
export const now = () => Date.now() + live.get().skew

/** Converts a browser timestamp to the broker's clock. */
export const toBrokerTime = (ms: number) => ms + live.get().skew

type Clock = { at: number; listeners: Set<() => void>; timer?: ReturnType<typeof setInterval> }
const clocks = new Map<number, Clock>()

/**
 * Returns the shared clock for an interval, so that all components with that interval use one
 * timer.
 */
function sharedClock(interval: number): Clock {
  let c = clocks.get(interval)
  if (!c) clocks.set(interval, (c = { at: now(), listeners: new Set() }))
  return c
}

function listen(interval: number, fn: () => void): () => void {
  const c = sharedClock(interval)
  c.listeners.add(fn)
  c.timer ??= setInterval(() => {
    if (live.get().status === 'paused') return
    c.at = now()
    for (const f of c.listeners) f()
  }, interval)
  return () => {
    c.listeners.delete(fn)
    if (c.listeners.size === 0) c.timer = void clearInterval(c.timer)
  }
}

/**
 * Returns the broker's current time and re-renders at the given interval, unless updates are
 * paused.
 */
export function useNow(interval = 1000): number {
  const subscribe = useCallback((fn: () => void) => listen(interval, fn), [interval])
  return useSyncExternalStore(subscribe, () => {
    const c = sharedClock(interval)
    if (!c.timer && live.get().status !== 'paused' && Math.abs(now() - c.at) > interval) c.at = now()
    return c.at
  })
}

/** The key of the mutations that delete or rename what the page shows. */
export const removalKey = ['removal']

/** Returns a refetch interval for a query, or false while live updates are paused or the page's subject is being removed. */
export function usePollInterval(ms: number): number | false {
  const isRemoving = useIsMutating({ mutationKey: removalKey }) > 0
  return useLiveStatus() === 'paused' || isRemoving ? false : ms
}
