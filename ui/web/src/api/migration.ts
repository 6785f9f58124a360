// API calls for a migration from Apache RocketMQ.
import { useQuery, type UseQueryResult } from '@tanstack/react-query'
import { get, post } from './client'
import type { components } from './schema'

type Schemas = components['schemas']
export type Migration = Schemas['Migration']
export type MigrationNote = Schemas['MigrationNote']
export type MigrationPlan = Schemas['MigrationPlan']
export type MigrationStep = Schemas['MigrationStep']
export type MigrationTopic = Schemas['MigrationTopic']

export const useMigration = (): UseQueryResult<Migration> =>
  useQuery({
    queryKey: ['migration'],
    queryFn: ({ signal }) => get<Migration>('/migration', {}, signal),
    refetchInterval: 2000,
  })

export const previewStep = (step: MigrationStep): Promise<MigrationPlan> => post('/migration/preview', step)
export const takeStep = (step: MigrationStep): Promise<MigrationPlan> => post('/migration/steps', step)
