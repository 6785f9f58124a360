import type { changes as en } from '../en/changes'

export const changes: typeof en = {
  kinds: {
    joined: '加入',
    left: '离开',
    restarts: '反复重启',
    subscription: '订阅变更',
    topic: '主题',
    group: '消费组',
    reset: '重置消费进度',
    deploy: '发布',
    rollout: '滚动发布',
    refusal: '被拒绝',
    config: '配置',
    access: '权限',
    start: '启动',
    stop: '停止',
  },
  repeats: (every, times) => `每 ${every} 一次，共 ${times} 次`,
  postedBy: (who) => `由 ${who} 登记`,
  list: (n) => `该时间范围内有 ${n} 项变更`,
  loadFailed: (why) => `无法加载变更记录：${why}`,
  older: (n) => `另有 ${n} 项更早的变更未列出。`,
  offsets: '重置前后的位点',
}
