// Problems and their causes, from the node's memory.
import { useQuery } from '@tanstack/react-query'
import { useEvery } from '../app/live'
import { get } from './client'
import type { components } from './schema'

export type Findings = components['schemas']['Findings']
export type Finding = components['schemas']['DiagnosisFinding']
export type Scope = { group?: string; topic?: string }

export function useFindings(scope: Scope) {
  return useQuery({ queryKey: ['findings', scope], refetchInterval: useEvery(2500), queryFn: ({ signal }) => get<Findings>('/findings', scope, signal) })
}
