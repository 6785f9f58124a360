// Substring search for keys and tags in the trail.
import { useQuery } from '@tanstack/react-query'
import { useEffect, useState } from 'react'
import { partMin } from '../lib/ids'
import { get } from './client'
import type { components } from './schema'

export type PartsFound = components['schemas']['Found']

const pause = 250 // ms; each request queries the trail

export function useParts(text: string) {
  const [asked, setAsked] = useState(text)
  useEffect(() => {
    const id = setTimeout(() => setAsked(text), pause)
    return () => clearTimeout(id)
  }, [text])
  const what = asked === text ? text : ''
  return useQuery({
    queryKey: ['find', what],
    enabled: [...what].length >= partMin && new TextEncoder().encode(what).length <= 512,
    staleTime: 10_000,
    retry: false,
    queryFn: ({ signal }) => get<PartsFound>('/find', { what }, signal),
  })
}
