import type { ledger as en } from '../en/ledger'

export const ledger: typeof en = {
  title: '消息去向',
  note: '每根柱子是当时写入的消息。“位点已提交”表示消费组的位点已越过这些消息。点击任一部分可查看哪些已消费、哪些被过滤。',
  storedAfter: '写入时间晚于',
  topic: '主题',
  group: '消费组',
  stages: {
    committed: '位点已提交',
    retried: '重试过',
    dead: '死信',
    jumped: '位点跳过',
    deleted: '提交前已删除',
    discarded: '已随 Broker 组丢弃',
    uncommitted: '已读取未提交',
    waiting: '等待投递',
    'not-subscribed': '未订阅',
    unknown: '未知',
  },
  unknown: (gap) => `未找到消息，但${gap}。`,
  none: (topic) => `轨迹中没有 ${topic} 在该时间范围内的消息。`,
  loading: '正在统计…',
  gaps: '该时间范围内的轨迹有缺口',
  untimed: (n) => `其中 ${n} 条消息没有轨迹记录，未画入柱状图。`,
}
