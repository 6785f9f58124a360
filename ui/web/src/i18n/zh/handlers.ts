import type { handlers as en } from '../en/handlers'

export const handlers: typeof en = {
  about: '以下内容由应用通过 OpenTelemetry 上报，不影响 Broker 的结论。',
  none: '没有应用上报过这条消息',
  noneText:
    '这不代表没有发生错误。设置 otlp.listen，并将消费者的 OpenTelemetry 链路和日志发送到该地址，即可在此查看异常。',
  failed: '无法读取应用的上报',
  attempt: (n) => `第 ${n} 次尝试`,
  unknownAttempt: '无法确定对应哪一次投递',
  eitherGroup: '属于这些消费组之一',
  slowestCall: (call, took) => `最慢的调用 ${call}，${took}`,
  reportedBy: (user) => `由 ${user} 发送`,
  acknowledged: '出错后仍被确认',
  openTrace: '打开链路',
  noError: '没有上报错误。',
  masked: '（内容已脱敏）',
  sources: {
    thrown: '来自处理程序的 Span',
    logged: '日志中的异常',
    call: '失败的调用',
    text: '错误日志',
  },
  sameError: '有同一错误的消息',
  stack: '调用栈',
  details: '详情',
  error: '上报的错误或原因',
  causesTitle: '上报的错误与共同点',
  examined: (n, all) => `最新的 ${n} 条死信（共 ${all} 条）。`,
  noReport: '没有上报错误。',
  reportedByApplications: (names) => `由 ${names} 上报`,
  filterAndExport: '列出或导出',
}
