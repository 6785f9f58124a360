// URL state. Everything that a user might share in a link is stored in plain-text search
// parameters.
import { useNavigate, useSearch } from '@tanstack/react-router'
import { useCallback, useMemo } from 'react'
import { fromUrl, resolve, toUrl, type Range } from '../lib/range'
import { now } from './live'

export type UrlParams = Record<string, string | undefined>

export function parseSearch(text: string): UrlParams {
  return Object.fromEntries(new URLSearchParams(text))
}

export function formatSearch(params: UrlParams): string {
  const q = new URLSearchParams()
  for (const [k, v] of Object.entries(params)) if (v !== undefined && v !== '') q.set(k, String(v))
  const s = q.toString().replaceAll('%3A', ':').replaceAll('%2F', '/').replaceAll('%2C', ',')
  return s ? '?' + s : ''
}

export type SetUrl = (patch: UrlParams, replace?: boolean) => void

export function useUrl(): [UrlParams, SetUrl] {
  const params = useSearch({ strict: false }) as UrlParams
  const navigate = useNavigate()
  const set = useCallback<SetUrl>(
    (patch, replace = true) => {
      void navigate({
        to: '.',
        search: ((old: UrlParams) => ({ ...old, ...patch })) as never,
        replace,
        resetScroll: false,
      })
    },
    [navigate],
  )
  return [params, set]
}

/** Returns the parameters that are preserved when navigating between pages: the time range. */
export const rangeParamsOf = (p: UrlParams): UrlParams => ({ last: p.last, from: p.from, to: p.to })

export function useRange() {
  const [params, set] = useUrl()
  const { last, from, to } = params
  const range = useMemo(() => fromUrl({ last, from, to }), [last, from, to])
  const setRange = useCallback((r: Range) => set(toUrl(r), false), [set])
  return { range, setRange, resolved: () => resolve(range, now()) }
}

/** Returns the current URL with the range converted to absolute times. */
export function absoluteLink(range: Range): string {
  const url = new URL(location.href)
  url.searchParams.delete('last')
  const { from, to } = resolve(range, now())
  url.searchParams.set('from', String(Math.round(from)))
  url.searchParams.set('to', String(Math.round(to)))
  return url.toString()
}
