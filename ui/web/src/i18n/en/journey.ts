// Words of a business key's page, and of explaining.
export const journey = {
  title: (key: string) => `Key ${key}`,
  open: 'Journey of this key',
  none: 'No message has this key',
  noneText: (from: string) => `All topics were asked, from ${from} on. A key is found exactly as the producer set it.`,
  more: 'There are older messages than these 500: choose a shorter time range.',
  findings: 'Problems of the topics and consumer groups of these messages',
  later: (d: string) => `${d} later`,
  refused: 'refused',
  copies: (n: number) => `stored ${n} times`,
  nobody: 'no group reads it',
  notAsked: 'open it to see where it is',
  explain: 'Copy as text',
  explained: 'Explanation copied, for a ticket',
}
