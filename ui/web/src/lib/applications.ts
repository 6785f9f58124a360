// Judgments about applications that several pages share.
import type { Application } from '../api/applications'

const healths = ['ok', 'unknown', 'notice', 'warning', 'major', 'critical']

/** Reports whether an application has no consumer group and no problem, so that there is nothing to judge. */
export const onlySends = (a: Application): boolean => a.groups.length === 0 && !a.problem

/** Ranks an application by its health, the worst highest. */
export const healthRank = (a: Application): number => (onlySends(a) ? 0 : healths.indexOf(a.health))

export const hasIncident = (a: Application): boolean => a.health === 'critical' || a.health === 'major'
export const hasProblem = (a: Application): boolean => healthRank(a) >= healths.indexOf('notice')
