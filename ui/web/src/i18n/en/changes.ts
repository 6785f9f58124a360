// Strings for the changes that are marked on charts.
import { counted } from './plural'

export const changes = {
  kinds: {
    joined: 'joined',
    left: 'left',
    restarts: 'restarts',
    subscription: 'subscription',
    topic: 'topic',
    group: 'group',
    reset: 'offset reset',
    deploy: 'deploy',
    rollout: 'rollout',
    refusal: 'rejected',
    config: 'settings',
    access: 'access',
    start: 'start',
    stop: 'stop',
  } as Record<string, string>,
  repeats: (every: string, times: string) => `every ${every}, ${times} times`,
  postedBy: (who: string) => `posted by ${who}`,
  list: (n: string) => (n === '1' ? '1 change in this range' : `${n} changes in this range`),
  loadFailed: (why: string) => `Could not load changes: ${why}`,
  older: (n: string) => `${counted(n, 'older change is', 'older changes are')} not listed.`,
  offsets: 'Offsets before and after',
}
