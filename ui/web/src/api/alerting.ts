// The alert rules, receivers and silences that users create.
import { useQuery } from '@tanstack/react-query'
import { get, post } from './client'
import type { components } from './schema'

type S = components['schemas']
export type Alerting = S['Alerting']
export type AlertingRequest = S['ChangeAlerting']
export type AlertMatch = S['AlertingMatch']
export type UserRule = S['AlertingRule']
export type UserReceiver = S['AlertingReceiver']
export type UserSilence = S['AlertingSilence']
export type SavedRule = S['SavedRule']
export type SavedReceiver = S['SavedReceiver']
export type SavedSilence = S['SavedSilence']
export type RulePreview = S['RulePreview']

export const alertingPath = '/alerting'

export const useAlerting = () =>
  useQuery({
    queryKey: ['alerting'],
    refetchInterval: 15_000,
    queryFn: ({ signal }) => get<Alerting>(alertingPath, {}, signal),
  })

export const changeAlerting = (request: AlertingRequest) => post<S['AlertingChanged']>(alertingPath, request)
export const previewRule = (rule: UserRule) => post<RulePreview>(`${alertingPath}/preview`, { rule })
export const testReceiver = (name: string) => post(`${alertingPath}/receivers/${encodeURIComponent(name)}/test`, {})
