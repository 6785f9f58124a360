export const findings = {
  title: 'Problems',
  none: 'No problems found.',
  unavailable: 'Current problems are unknown because the node did not respond.',
  since: 'Since',
  next: 'Next:',
  stale: 'Last known state; no recent data',
  severities: { critical: 'Critical', major: 'Major', warning: 'Warning' } as Record<string, string>,
  more: (n: string) => `Show ${n} more`,
  omitted: (n: string) => `${n} more are listed on the group and topic pages.`,
  review: 'Review this range and list the affected messages',
  endedOmitted: (n: string) => `${n} more are not shown.`,
  ended: (n: string) => `Resolved in the last hour (${n})`,
}
