// Queries for findings: the problems that the node has diagnosed, with their causes.
import { useQuery } from '@tanstack/react-query'
import { usePollInterval } from '../app/live'
import { get, post } from './client'
import type { components } from './schema'

export type Findings = components['schemas']['Findings']
export type Finding = components['schemas']['DiagnosisFinding']
export type Deadline = components['schemas']['DiagnosisDeadline']
export type Expectation = components['schemas']['Expectation']
export type ExpectationChanged = components['schemas']['ExpectationChanged']
export type Scope = { group?: string; topic?: string }

/**
 * Polls the findings for a scope. Unless the scope is a topic, the response includes a snapshot of the groups. Pages
 * read backlogs from that snapshot so that they match the findings.
 */
export function useFindings(scope: Scope & { team?: string }) {
  return useQuery({
    queryKey: ['findings', scope],
    refetchInterval: usePollInterval(2500),
    queryFn: ({ signal }) => get<Findings>('/findings', { ...scope, snapshot: scope.topic ? undefined : 1 }, signal),
  })
}

export const markNormal = (f: Finding) =>
  post<ExpectationChanged>(`/findings/${encodeURIComponent(f.id)}/normal`, { detectedMicros: f.detectedMicros })

export const forgetNormal = ({ of, ...body }: { of: Expectation; kind: string; keepLevel?: number }) =>
  post<ExpectationChanged>(`/${of.kind}s/${encodeURIComponent(of.name)}/normal/forget`, body)

export const markUnused = (group: string, unused: boolean) =>
  post<components['schemas']['UnusedChanged']>(`/groups/${encodeURIComponent(group)}/unused`, { unused })
