import type { masking as en } from '../en/masking'

export const masking: typeof en = {
  notice: (topics, more) => `${topics}${more ? ` 及另外 ${more} 个主题` : ' '}中的部分内容已脱敏。`,
  unmaskedNotice: '本页正在显示原始内容，每次请求都会记入审计日志。',
  unmask: '查看原文',
  maskAgain: '恢复脱敏',
  hiddenBody: '该消息体已被脱敏规则隐藏。',
  open: '脱敏…',
  title: (topic) => `${topic} 的脱敏规则`,
  intro: '控制台和 API 会隐藏这些内容，消费者收到的消息不变。只要设置了字段，无法解析的消息体就会整体隐藏。',
  labels: {
    fields: '消息体字段',
    properties: '消息属性',
    keys: '隐藏消息 Key',
    body: '隐藏整个消息体',
    unmaskUsers: '可查看原文的用户',
    unmaskTeams: '可查看原文的团队',
  },
  hints: {
    fields: '例如 card.number, email',
    properties: '属性名，* 表示全部',
    unmaskUsers: '超级用户无需列出',
    unmaskTeams: '用逗号分隔',
  },
  preview: '用最近的消息试运行',
  tried: (n, hidden) => `已在 ${n} 条消息上试运行，其中 ${hidden} 条的消息体整体隐藏。`,
  unmatched: (names) => `这些消息中都没有 ${names}，请检查拼写。`,
  save: '保存',
  remove: '删除规则',
  removeText: '删除规则后，所有有权读取该主题的用户都能看到全部内容。',
}
