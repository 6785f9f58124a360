import type { journey as en } from '../en/journey'

const cn = (d: string) => ` ${d} `

export const journey: typeof en = {
  title: (key) => `业务 Key ${key}`,
  open: '查看该 Key 的全程',
  none: '没有消息带有此 Key',
  noneText: (from) => `已查询 ${from} 以来的全部主题。Key 须与生产者设置的完全一致。`,
  more: '还有比这 500 条更早的消息：请缩短时间范围。',
  findings: '这些消息所在主题及其消费组的问题',
  later: (d) => `相隔${cn(d)}`,
  refused: '被拒绝',
  copies: (n) => `共存储 ${n} 次`,
  nobody: '没有消费组读取它',
  notAsked: '打开即可查看去向',
  explain: '复制为文字',
  explained: '说明已复制，可粘贴到工单',
}
