export const findings = {
  title: 'Problems',
  none: 'No problems found.',
  unavailable: 'Current problems are unknown because the node did not respond.',
  since: 'Since',
  next: 'Next:',
  stale: 'Last known state; signals are missing',
  severities: { critical: 'Critical', major: 'Major', warning: 'Warning' } as Record<string, string>,
  more: (n: string) => `Show ${n} more`,
  omitted: (n: string) => `${n} more are shown only on the pages of their groups and topics.`,
  review: 'Review this range and list the affected messages',
  endedOmitted: (n: string) => `${n} more are not shown.`,
  ended: (n: string) => `Ended in the last hour (${n})`,
}
