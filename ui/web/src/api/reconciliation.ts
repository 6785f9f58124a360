// API calls for reconciliations and daily statements.
import { useInfiniteQuery, useQuery } from '@tanstack/react-query'
import type { Range } from '../lib/range'
import { micros } from './analysis'
import { get, post, query } from './client'
import type { Job } from './jobs'
import type { components } from './schema'

type Schemas = components['schemas']
export type Statement = Schemas['ReconciledStatement']
export type RowTotal = Schemas['ReconciledRowTotal']
export type ReconciledMessage = Schemas['ReconciledMessage']
export type KeyList = Schemas['KeyList']
export type KeyFates = Schemas['KeyFates']
export type KeyFate = Schemas['KeyFate']
export type Schedule = Schemas['StatementSchedule']
export type ScheduleChange = Schemas['ChangeStatements']

export type Pair = { topic: string; group: string }
/** A topic, a group and a period in µs. */
export type Period = Pair & { from: number; to: number }

// A reconciliation is expensive, so it is never refetched automatically.
const once = { staleTime: Infinity, retry: false }

export const useStatement = (job: Job, pair: Pair, range: Range) =>
  useQuery({
    queryKey: ['reconciliation', pair, range],
    ...once,
    queryFn: ({ signal }) => job.run<Statement>('/reconciliation', { ...pair, ...micros(range) }, { signal }),
  })

export const useRowMessages = (job: Job, selection: Period & { row: string; reason?: string }) =>
  useInfiniteQuery({
    queryKey: ['reconciled-messages', selection],
    ...once,
    initialPageParam: '',
    queryFn: ({ signal, pageParam }) =>
      job.run<Schemas['ReconciledMessages']>(
        '/reconciliation/messages',
        { ...selection, limit: 500, after: pageParam },
        { signal },
      ),
    getNextPageParam: (page) => page.next,
  })

export const lookUpKeys = (job: Job, period: Period, list: KeyList) =>
  job.run<KeyFates>('/reconciliation/keys', period, { body: list })

export const exportKeys = async (period: Period, list: KeyList, format: string) =>
  (await query('/reconciliation/keys/export', { ...period, format }, list)).blob()

export const dailyPath = '/reconciliation/daily'

export const useSchedules = (pair: Partial<Pair>) =>
  useQuery({
    queryKey: ['daily-statements', pair],
    queryFn: ({ signal }) => get<Schemas['StatementSchedules']>(dailyPath, pair, signal),
    // The first statement follows within seconds.
    refetchInterval: (q) => (q.state.data?.schedules.some((s) => s.days.length === 0) ? 5000 : false),
  })

export const changeSchedule = (change: ScheduleChange) => post<Schemas['ChangedStatements']>(dailyPath, change)
