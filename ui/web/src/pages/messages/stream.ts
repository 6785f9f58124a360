// A streaming search. Previous rows stay visible until the first new results arrive.
import { useCallback, useEffect, useReducer, useRef } from 'react'
import { stream, type Params } from '../../api/client'
import type { Matches, Message, Progress } from '../../api/types'
import { now } from '../../app/live'
import { refreshEvent } from '../../app/shortcuts'

export type SearchState = {
  state: 'idle' | 'running' | 'older' | 'done' | 'stopped' | 'broken'
  messages: Message[]
  fresh: boolean // whether messages are from the current query
  done?: Matches
  scannedTo?: number
  error?: unknown
  at: number // when the search started, in ms
  from: number
  to: number
}

type Action =
  | { kind: 'start'; from: number; to: number; older: boolean }
  | { kind: 'line'; line: Progress }
  | { kind: 'end' }
  | { kind: 'stop' }
  | { kind: 'broken'; error: unknown }
  | { kind: 'clear' }

const idle: SearchState = { state: 'idle', messages: [], fresh: true, at: 0, from: 0, to: 0 }
export const keyOf = (m: Message) => `${m.position}.${m.queueId}.${m.queueOffset}.${m.topic}`

export function reduce(s: SearchState, a: Action): SearchState {
  switch (a.kind) {
    case 'clear':
      return idle
    case 'start':
      if (a.older) return { ...s, state: 'older' }
      return {
        ...s,
        state: 'running',
        fresh: false,
        done: undefined,
        error: undefined,
        scannedTo: undefined,
        at: now(),
        from: a.from,
        to: a.to,
      }
    case 'line':
      return applyLine(s, a.line)
    case 'end':
      return s.done ? { ...s, state: 'done' } : { ...s, state: 'stopped' }
    case 'stop':
      return { ...s, state: 'stopped', fresh: true, messages: s.fresh ? s.messages : [] }
    case 'broken':
      return { ...s, state: 'broken', error: a.error, fresh: true, messages: s.fresh ? s.messages : [] }
  }
}

function applyLine(s: SearchState, line: Progress): SearchState {
  if (line.scannedToMicros) return { ...s, scannedTo: line.scannedToMicros }
  const more = line.done ? line.done.messages : (line.messages ?? [])
  const existing = s.fresh ? s.messages : []
  const seen = new Set(existing.map(keyOf))
  const added = more.filter((m) => !seen.has(keyOf(m)))
  const messages = added.length ? [...existing, ...added] : existing
  return {
    ...s,
    fresh: true,
    messages,
    done: line.done ? { ...line.done, histogram: mergeHistogram(s.done, line.done) } : s.done,
  }
}

/**
 * Keeps the existing histogram when loading older pages. Only the first page includes one, and it
 * covers the whole range.
 */
const mergeHistogram = (before: Matches | undefined, done: Matches) =>
  done.histogram.length ? done.histogram : (before?.histogram ?? [])

export const pageSize = 1000

export function useSearchStream(params: Params | undefined, window: () => { from: number; to: number }) {
  const [search, dispatch] = useReducer(reduce, idle)
  const running = useRef<AbortController | undefined>(undefined)
  const key = params ? JSON.stringify(params) : ''
  const next = search.done?.next

  const run = useCallback(
    (older: { before: string; from: number; to: number } | undefined) => {
      running.current?.abort()
      if (!key) return dispatch({ kind: 'clear' })
      const control = (running.current = new AbortController())
      const { from, to } = older ?? window()
      dispatch({ kind: 'start', from, to, older: !!older })
      const query = {
        ...(JSON.parse(key) as Params),
        from: Math.round(from * 1000),
        to: Math.round(to * 1000),
        limit: pageSize,
        before: older?.before,
      }
      stream<Progress>(
        '/messages/stream',
        query,
        (line) => !control.signal.aborted && dispatch({ kind: 'line', line }),
        control.signal,
      )
        .then(() => !control.signal.aborted && dispatch({ kind: 'end' }))
        .catch((error: unknown) => !control.signal.aborted && dispatch({ kind: 'broken', error }))
    },
    [key, window],
  )
  useEffect(() => {
    const refresh = () => run(undefined)
    refresh()
    window_.addEventListener(refreshEvent, refresh)
    return () => {
      window_.removeEventListener(refreshEvent, refresh)
      running.current?.abort()
    }
  }, [run])
  const stop = useCallback(() => {
    running.current?.abort()
    dispatch({ kind: 'stop' })
  }, [])
  const older = useCallback(() => {
    if (next && search.state === 'done') run({ before: next, from: search.from, to: search.to })
  }, [run, next, search.state, search.from, search.to])
  const refresh = useCallback(() => run(undefined), [run])
  return { search, stop, older, refresh }
}

const window_ = globalThis.window
