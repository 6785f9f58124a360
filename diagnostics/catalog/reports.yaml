# Sentences around a list of findings in plain text: the CLI, explanations and alert notifications.
title: {en: "{severity:phrase}: {title}", zh: "{severity:phrase}：{title}"}
part: {en: "- {name}: {backlog:number} waiting", zh: "- {name}：堆积 {backlog:number} 条"}
critical: {en: "critical", zh: "紧急"}
major: {en: "major", zh: "重要"}
warning: {en: "warning", zh: "警告"}
since: {en: "Since {since}", zh: "开始于 {since}"}
cause-confirmed:
  en: "Confirmed cause: {text}"
  zh: "已确认的原因：{text}"
cause-suspected:
  en: "Suspected cause: {text}"
  zh: "疑似原因：{text}"
stale:
  en: "This is the last known state; current data is missing."
  zh: "信号缺失，这是最后已知的状态。"
next: {en: "Next: {text}", zh: "建议：{text}"}
none: {en: "No problems found.", zh: "未发现问题。"}
omitted:
  en: "{count:number} more {count:plural|is|are} not shown; use --group or --topic."
  zh: "另有 {count:number} 个问题未显示，请使用 --group 或 --topic。"
ended: {en: "Ended:", zh: "已结束："}
ended-omitted:
  en: "{count:number} more {count:plural|is|are} not shown; use contrail review."
  zh: "另有 {count:number} 个问题未显示，请使用 contrail review。"
ended-one: {en: "{since:time} to {until:time}  {title}", zh: "{since:time} 至 {until:time}  {title}"}
alerts-firing:
  en: "{count:count|major or critical alert is|major or critical alerts are} firing; see contrail alerts."
  zh: "有 {count:number} 条重要或紧急告警正在触发，请使用 contrail alerts 查看。"
unrouted:
  en: "{count:count|major or critical alert reaches|major or critical alerts reach} no receiver; see contrail alerts receiver list."
  zh: "有 {count:number} 条重要或紧急告警没有匹配的接收方，请使用 contrail alerts receiver list 查看。"
would-be-unrouted:
  en: "some alerts of {count:count|rule|rules}, such as {rule}, would reach no receiver; add one without conditions"
  zh: "{count:number} 条规则（例如 {rule}）的部分告警不会发给任何接收方，请添加一个不带条件的接收方"

# Deadlines, and findings that are marked as normal.
deadline-declared:
  en: "{name}: the deadline is {wait:duration} (declared)."
  zh: "{name}：消费时限为 {wait:duration}（手动设置）。"
deadline-learned:
  en: "{name}: the deadline is {wait:duration} (learned from its history)."
  zh: "{name}：消费时限为 {wait:duration}（根据历史学习）。"
deadline-default:
  en: "{name}: the deadline is {wait:duration} (the default, until the group has a history)."
  zh: "{name}：消费时限为 {wait:duration}（尚无历史，使用默认值）。"
deadline-idle:
  en: "{name}: the group is marked as idle and has no deadline."
  zh: "{name}：已标记为闲置，没有消费时限。"
deadline-unknown:
  en: "{name}: the deadline is learned from its history. Its value appears once the group has recent measurements."
  zh: "{name}：消费时限根据历史学习，有最新数据后显示具体数值。"
normal:
  en: "{name}: {kind} is marked as normal, up to 1.5 times the size that it had when it was marked (level {level})."
  zh: "{name}：{kind} 已标记为正常，规模超过标记时（程度 {level}）的 1.5 倍才会再次报告。"
normal-none:
  en: "{name}: no problem is marked as normal."
  zh: "{name}：没有标记为正常的问题。"

# Unused consumer groups.
unused-none: {en: "No consumer group is unused.", zh: "没有未使用的消费组。"}
unused-list:
  en: "{count:count|consumer group is|consumer groups are} unused, with {backlog:count|message|messages} waiting. Unused groups send no alerts."
  zh: "有 {count:number} 个消费组未被使用，共堆积 {backlog:number} 条消息。未使用的消费组不会触发告警。"
unused-next:
  en: "Next: once its owner agrees, remove a group and its offsets with contrail group delete GROUP. If it should have consumers, run contrail group mark-unused GROUP --undo."
  zh: "建议：与负责人确认后，用 contrail group delete GROUP 删除消费组及其位点。如果该组应当有消费者，请运行 contrail group mark-unused GROUP --undo。"
unused-never-seen: {en: "no consumer seen", zh: "从未见过消费者"}
unused-marked: {en: "marked by {by}", zh: "由 {by} 标记"}
unused-omitted: {en: "{count:number} more {count:plural|is|are} not shown; raise --limit.", zh: "另有 {count:number} 个未显示，请调大 --limit。"}
unused-total:
  en: "Housekeeping: {count:count|unused consumer group holds|unused consumer groups hold} {backlog:count|message|messages}; see contrail group unused."
  zh: "待清理：{count:number} 个未使用的消费组堆积了 {backlog:number} 条消息，请使用 contrail group unused 查看。"
now-unused:
  en: "{name} is unused until a consumer connects, and sends no alerts. Its backlog of {backlog:count|message|messages} no longer outlives the retention, so older messages are deleted now."
  zh: "{name} 已标记为未使用，在有消费者连接之前不会触发告警。堆积的 {backlog:number} 条消息不再延长保留，已超过保留时间的会立即删除。"
now-in-use:
  en: "{name} is in use, and sends an alert if its messages wait without a consumer."
  zh: "{name} 已标记为使用中，有消息等待而没有消费者时会触发告警。"

# Alert notifications.
finding: {en: "Problem: {title}", zh: "问题：{title}"}
more:
  en: "The console shows {count:count|more problem|more problems}."
  zh: "另有 {count:number} 个问题，请在控制台查看。"
no-cause:
  en: "Live diagnosis has not identified a cause."
  zh: "实时诊断尚未确定原因。"
incomplete:
  en: "Live diagnosis is incomplete. {reason}"
  zh: "实时诊断不完整。{reason}"

# The progress of contrail reconcile and contrail review.
job-waiting: {en: "Waiting for other queries. Ctrl-C cancels.", zh: "正在等待其他查询结束。按 Ctrl-C 取消。"}
job-started: {en: "Reading the trail. Ctrl-C cancels.", zh: "正在读取消息轨迹。按 Ctrl-C 取消。"}
job-progress: {en: "Reading the trail: {percent}%. Ctrl-C cancels.", zh: "正在读取消息轨迹：{percent}%。按 Ctrl-C 取消。"}

# contrail review.
review: {en: "Review of {from:time} to {to:time}", zh: "复盘：{from:time} 至 {to:time}"}
review-none: {en: "No problem started in this range.", zh: "该时间段内没有出现新问题。"}
review-unknown:
  en: "No problem was found, but the review is incomplete; see the notes."
  zh: "未发现问题，但复盘结果不完整，请查看说明。"
review-harmed:
  en: "Messages were late, dead-lettered or deleted unread, although this node recorded no problem."
  zh: "有消息延迟、进入死信队列或未读即被删除，但本节点没有记录相应的问题。"
review-ended:
  en: "Started {since:time} and ended by {until:time}"
  zh: "开始于 {since:time}，到 {until:time} 已结束"
review-ongoing:
  en: "Started {since:time} and had not ended by {until:time}"
  zh: "开始于 {since:time}，到 {until:time} 仍未结束"
review-columns:
  en: "GROUP\tTOPIC\tDELETED\tDEAD-LETTERED\tRETRIED\tDUPLICATED\tLATE (OVER {late:duration})\tLONGEST WAIT"
  zh: "消费组\t主题\t已删除\t死信\t重试\t重复\t延迟（超过 {late:duration}）\t最长等待"
review-producers: {en: "(producers)", zh: "（生产者）"}
review-export:
  en: "To list these messages with their keys, add --file affected.csv."
  zh: "如需列出这些消息及其 Key，请加上 --file affected.csv。"
review-unaffected:
  en: "No message was late, retried, duplicated, dead-lettered or deleted unread."
  zh: "没有消息延迟、重试、重复、进入死信队列或未读即被删除。"
review-notes: {en: "Notes:", zh: "说明："}
