// Problems and their causes, from the node's memory.
import { useQuery } from '@tanstack/react-query'
import { useEvery } from '../app/live'
import { get } from './client'
import type { components } from './schema'

export type Findings = components['schemas']['Findings']
export type Finding = components['schemas']['DiagnosisFinding']
export type Scope = { group?: string; topic?: string }

/** Except for a topic, the response also has the groups' state. Pages take each backlog from it, so that it matches the findings. */
export function useFindings(scope: Scope) {
  return useQuery({ queryKey: ['findings', scope], refetchInterval: useEvery(2500), queryFn: ({ signal }) => get<Findings>('/findings', { ...scope, snapshot: scope.topic ? undefined : 1 }, signal) })
}
