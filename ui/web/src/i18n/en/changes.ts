// What changed when it began.
import { counted } from './counted'

export const changes = {
  kinds: {
    joined: 'joined', left: 'left', restarts: 'restarts', subscription: 'subscription', topic: 'topic', group: 'group', reset: 'offset reset', deploy: 'deploy', refusal: 'refused', config: 'settings', access: 'access', start: 'start', stop: 'stop',
  } as Record<string, string>,
  repeats: (every: string, times: string) => `every ${every}, ${times} times`,
  postedBy: (who: string) => `posted by ${who}`,
  ends: () => '. ',
  list: (n: string) => (n === '1' ? '1 change in this range' : `${n} changes in this range`),
  none: 'no change recorded in this range',
  unknown: (why: string) => `What changed is not known: ${why}`,
  older: (n: string) => `${counted(n, 'older one is', 'older ones are')} not listed.`,
  offsets: 'Offsets before and after',
  noCause: 'What stands next to a moment need not be its cause.',
}
