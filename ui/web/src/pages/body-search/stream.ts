// The state of a streamed search inside bodies.
import { useCallback, useEffect, useRef, useState } from 'react'
import { bodySearchPath, type BodyMatch, type BodySearch } from '../../api/bodies'
import { stream, type Params } from '../../api/client'

export type BodySearchState = { running: boolean; matches: BodyMatch[]; last?: BodySearch; error?: unknown }

/**
 * Runs a search once the component has mounted. The caller gives the component a new key for each search. `resume`
 * continues a search that was canceled, failed or reached its budget.
 */
export function useBodySearch(topic: string, params: Params, interrupted: string) {
  const [state, setState] = useState<BodySearchState>({ running: true, matches: [] })
  const [request] = useState({ topic, params, interrupted })
  const controller = useRef<AbortController>(undefined)
  const run = useCallback(
    (next?: string) => {
      const { signal } = (controller.current = new AbortController())
      let done = false
      const onLine = (last: BodySearch) => {
        done = last.done
        if (signal.aborted) return
        setState((s) => ({
          running: !last.done,
          last,
          matches: last.matches.length ? [...s.matches, ...last.matches] : s.matches,
        }))
      }
      const fail = (error: unknown) => !signal.aborted && setState((s) => ({ ...s, running: false, error }))
      stream(bodySearchPath(request.topic), { ...request.params, next }, onLine, signal).then(
        () => done || fail(request.interrupted),
        fail,
      )
    },
    [request],
  )
  useEffect(() => {
    run()
    return () => controller.current?.abort()
  }, [run])
  const cancel = () => {
    controller.current?.abort()
    setState((s) => ({ ...s, running: false }))
  }
  const resume = () => {
    setState((s) => ({ ...s, running: true, error: undefined }))
    run(state.last?.next)
  }
  return { ...state, cancel, resume }
}
