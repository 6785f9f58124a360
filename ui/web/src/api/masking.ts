// API calls for masking rules.
import { useQuery, type UseQueryResult } from '@tanstack/react-query'
import { get, post } from './client'
import type { components } from './schema'

type S = components['schemas']
export type MaskingRule = S['MaskingRule']

export const useMasking = (): UseQueryResult<S['Masking']> =>
  useQuery({
    queryKey: ['masking'],
    queryFn: ({ signal }) => get<S['Masking']>('/masking', {}, signal),
    refetchInterval: 30_000,
  })

export const setMasking = (topic: string, request: S['SetMasking']): Promise<S['MaskingTrial']> =>
  post<S['MaskingTrial']>(`/topics/${encodeURIComponent(topic)}/masking`, request)
