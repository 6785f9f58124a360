# Reconciliation: the result of a statement, the names of its rows, and the reasons within each row.
statement.balanced:
  en: "{group} consumed every message that {topic} stored in this period ({stored:number})."
  zh: "{topic} 在该时段存储的 {stored:number} 条消息已全部被 {group} 消费。"
statement.balanced-filtered:
  en: "{group} consumed every message that matches its filter. It filtered out {filtered:number} of {stored:number}."
  zh: "符合过滤条件的消息已全部被 {group} 消费。{stored:number} 条中有 {filtered:number} 条被过滤。"
statement.empty:
  en: "{topic} stored no messages in this period."
  zh: "{topic} 在该时段没有存储消息。"
statement.only-newer:
  en: "{topic} stored {n:count|message|messages} in this period, which the trail does not have yet. Try again in a few seconds."
  zh: "{topic} 在该时段存储了 {n:number} 条消息，但消息轨迹尚未收录。请几秒后重试。"
statement.newer:
  en: "This leaves out {n:count|newer message|newer messages}, which the trail does not have yet."
  zh: "另有 {n:number} 条较新的消息尚未被消息轨迹收录，未计入统计。"
statement.missed:
  en: "{n:number} of {stored:count|message|messages} {n:plural|was|were} dead-lettered, skipped or deleted unread in {group}."
  zh: "{stored:number} 条消息中有 {n:number} 条在 {group} 中进入死信队列、被跳过或未消费即过期。"
statement.unknown:
  en: "The outcome of {n:number} of {stored:count|message|messages} in {group} is unknown."
  zh: "{stored:number} 条消息中有 {n:number} 条在 {group} 中的结果未知。"
statement.inexact:
  en: "The period may have had more than {stored:count|message|messages}, because neither the log nor the trail covers all of it."
  zh: "日志和消息轨迹都未能覆盖整个时段，该时段的消息可能多于 {stored:number} 条。"
statement.at-least-once:
  en: "{n:number} of {stored:count|message|messages} may have been consumed more than once by {group}{noneLost:phrase}"
  zh: "{stored:number} 条消息中有 {n:number} 条可能被 {group} 重复消费{noneLost:phrase}"
statement.repeated:
  en: "{group} received {n:number} of {stored:count|message|messages} more than once without a replay{noneLost:phrase}"
  zh: "{stored:number} 条消息中有 {n:number} 条在未重放的情况下被 {group} 重复消费{noneLost:phrase}"
statement.pending:
  en: "{group} has yet to acknowledge {n:number} of {stored:count|message|messages}{noneLost:phrase}"
  zh: "{stored:number} 条消息中有 {n:number} 条尚待 {group} 确认{noneLost:phrase}"
statement.none-lost:
  en: ". None was lost."
  zh: "，没有消息丢失。"
statement.full-stop:
  en: "."
  zh: "。"
statement.discarded:
  en: "{n:number} of {stored:count|message|messages} {n:plural|was|were} discarded with a removed broker group before {group} had acknowledged {n:plural|it|them}."
  zh: "{stored:number} 条消息中有 {n:number} 条在 {group} 确认之前已随被移除的 Broker 组丢弃。"
statement.removal:
  en: "Scheduled messages and open transactions that were discarded when {gap} are not counted."
  zh: "{gap}，随之丢弃的定时消息和未决事务未计入统计。"
row.once:
  en: "Consumed once"
  zh: "消费一次"
row.repeated:
  en: "Consumed more than once"
  zh: "消费多次"
row.filtered:
  en: "Filtered"
  zh: "已过滤"
row.dead:
  en: "Dead-lettered"
  zh: "进入死信队列"
row.skipped:
  en: "Skipped"
  zh: "已跳过"
row.expired:
  en: "Expired unread"
  zh: "未消费即过期"
row.pending:
  en: "Pending"
  zh: "待消费"
row.unknown:
  en: "Unknown"
  zh: "未知"
row.discarded:
  en: "Discarded"
  zh: "已丢弃"
row.not-sent:
  en: "Not sent"
  zh: "未发送"
once.first-attempt:
  en: "Acknowledged after the first delivery."
  zh: "首次投递即被确认。"
once.retried:
  en: "Acknowledged after an attempt that the consumer reported as failed."
  zh: "消费者报告失败后，重试成功。"
once.resent:
  en: "Acknowledged after the dead letter was resent."
  zh: "死信重发后被确认。"
once.replayed:
  en: "Acknowledged only after a replay."
  zh: "重放后才被确认。"
repeated.replayed:
  en: "Replayed on purpose, and consumed again."
  zh: "主动重放后再次被消费。"
repeated.resent:
  en: "Consumed again because the dead letter was resent."
  zh: "因死信重发而再次被消费。"
repeated.reset:
  en: "Consumed again after the group's offset moved back."
  zh: "消费位点回退后再次被消费。"
repeated.redelivered:
  en: "Delivered and acknowledged more than once, as when one failure leaves two retries."
  zh: "被多次投递并确认，例如一次消费失败产生了两条重试消息。"
repeated.redelivered.next:
  en: "Check that the consumer handles duplicates."
  zh: "请确认消费者已做幂等处理。"
repeated.sent-twice:
  en: "The producer sent the same message more than once, and the group consumed each."
  zh: "生产者多次发送了同一条消息，消费组逐条消费了它们。"
repeated.sent-twice.next:
  en: "Check that the consumer handles duplicates."
  zh: "请确认消费者已做幂等处理。"
filtered.filtered:
  en: "The subscription did not match."
  zh: "不符合订阅的过滤条件。"
dead.dead:
  en: "In the group's dead-letter queue."
  zh: "位于消费组的死信队列中。"
dead.dead.next:
  en: "Fix the cause, then resend the dead letters."
  zh: "请先排除原因，再重发死信。"
skipped.reset:
  en: "An offset reset moved the group past them."
  zh: "重置消费位点时被跳过。"
skipped.reset.next:
  en: "Replay them if they are still needed."
  zh: "如仍需要，请重放这些消息。"
skipped.before-group:
  en: "The group started at a later offset."
  zh: "消费组从更靠后的位点开始消费。"
skipped.before-group.next:
  en: "Replay them if they are still needed."
  zh: "如仍需要，请重放这些消息。"
skipped.moved:
  en: "A client moved the offset past them without receiving them."
  zh: "客户端未收到这些消息，就将位点移到了它们之后。"
skipped.moved.next:
  en: "Replay them if they are still needed."
  zh: "如仍需要，请重放这些消息。"
expired.expired:
  en: "Retention deleted them before the group consumed them."
  zh: "消费组消费之前，已因超过保留期限被删除。"
expired.expired.next:
  en: "Export the keys and have the producer send them again."
  zh: "请导出 Key，并由生产者重新发送。"
discarded.discarded:
  en: "Not consumed yet when {gap}."
  zh: "尚未被消费，而{gap}。"
discarded.discarded.next:
  en: "Export the keys and have the producer send them again. Other groups that have consumed them then get them twice."
  zh: "请导出 Key，并由生产者重新发送。已消费过它们的其他消费组会重复收到。"
discarded.in-flight:
  en: "Delivered, and possibly processed, but not acknowledged when {gap}."
  zh: "已投递且可能已被处理，但尚未确认，而{gap}。"
discarded.in-flight.next:
  en: "Check these keys in the consumer's own records before you send them again. Other groups that have consumed them then get them twice."
  zh: "重新发送之前，请先在消费者自己的记录中核对这些 Key。已消费过它们的其他消费组会重复收到。"
discarded.retrying:
  en: "An attempt had failed, and the retry was not delivered yet when {gap}."
  zh: "消费失败且重试尚未投递，而{gap}。"
discarded.retrying.next:
  en: "Export the keys and have the producer send them again. Other groups that have consumed them then get them twice."
  zh: "请导出 Key，并由生产者重新发送。已消费过它们的其他消费组会重复收到。"
discarded.dead-letter:
  en: "Dead letters that were not resent before {gap}."
  zh: "死信尚未重发，而{gap}。"
discarded.dead-letter.next:
  en: "Export the keys and have the producer send them again. Other groups that have consumed them then get them twice."
  zh: "请导出 Key，并由生产者重新发送。已消费过它们的其他消费组会重复收到。"
skipped.after-removal:
  en: "The group had not started to read them when {gap}."
  zh: "消费组尚未开始消费这些消息，而{gap}。"
pending.waiting:
  en: "Waiting in the queue."
  zh: "在队列中等待投递。"
pending.delivered:
  en: "Delivered, and not acknowledged yet."
  zh: "已投递，尚未确认。"
pending.retrying:
  en: "An attempt failed, and the retry is not consumed yet."
  zh: "消费失败，重试尚未完成。"
pending.resent:
  en: "The dead letter was resent, and is not consumed yet."
  zh: "死信已重发，尚未被消费。"
pending.replayed:
  en: "Replayed, and the replayed copy is not consumed yet."
  zh: "已重放，重放的副本尚未被消费。"
pending.not-subscribed:
  en: "The group has no subscription and no offsets for this topic."
  zh: "消费组未订阅该主题，也没有该主题的消费位点。"
pending.not-subscribed.next:
  en: "Check the names of the topic and the group."
  zh: "请检查主题和消费组的名称。"
unknown.unrecorded:
  en: "The log has them but the trail does not, because {gap}."
  zh: "日志中有这些消息，但消息轨迹中没有，因为{gap}。"
unknown.uncounted:
  en: "Consumed at least once, but possibly more often, because {gap}."
  zh: "至少消费了一次，但可能不止一次，因为{gap}。"
unknown.redelivered:
  en: "Consumed at least once. Another delivery was never acknowledged, as after a rebalance or a restart, and may have been processed too."
  zh: "至少消费了一次。另有一次投递未被确认（常见于重平衡或重启之后），也可能已被处理。"
unknown.redelivered.next:
  en: "Check that the consumer handles duplicates."
  zh: "请确认消费者已做幂等处理。"
unknown.lease-ended:
  en: "Consumed at least once. An earlier delivery was not acknowledged within its invisible time, and may have failed or finished late."
  zh: "至少消费了一次。此前的投递未在不可见时间内确认，可能是消费失败，也可能是处理超时。"
unknown.lease-ended.next:
  en: "Check that the consumer handles duplicates."
  zh: "请确认消费者已做幂等处理。"
unknown.sent-back-late:
  en: "Consumed at least once, as a retry. The consumer that sent them back may also have retried them locally."
  zh: "重试消息已被消费。退回消息的消费者也可能在本地重试过，因此可能不止消费一次。"
unknown.sent-back-late.next:
  en: "Check that the consumer handles duplicates."
  zh: "请确认消费者已做幂等处理。"
unknown.delivered-then-skipped:
  en: "Delivered, and possibly processed, before a reset or another client moved the offset past them."
  zh: "消息已投递且可能已被处理，之后位点重置或其他客户端使消费位点越过了它们。"
unknown.delivered-then-skipped.next:
  en: "Check these keys in the consumer's own records before you send them again."
  zh: "重新发送之前，请先在消费者自己的记录中核对这些 Key。"
unknown.delivered-then-filtered:
  en: "Delivered, and possibly processed, before a consumer whose filter excludes them moved past them."
  zh: "消息已投递且可能已被处理，之后另一个消费者因过滤条件不匹配而跳过了它们。"
unknown.delivered-then-filtered.next:
  en: "Check these keys in the consumer's own records before you send them again."
  zh: "重新发送之前，请先在消费者自己的记录中核对这些 Key。"
unknown.delivered-then-deleted:
  en: "Delivered, and possibly processed, but deleted by retention before they were acknowledged."
  zh: "消息已投递且可能已被处理，但在确认之前因超过保留期限被删除。"
unknown.delivered-then-deleted.next:
  en: "Check these keys in the consumer's own records before you send them again."
  zh: "重新发送之前，请先在消费者自己的记录中核对这些 Key。"
unknown.removed-unrecorded:
  en: "Discarded when {gap}, unless they were finished just before. The version that removed it did not record its end."
  zh: "{gap}；除非恰好在移除前处理完毕，否则这些消息已随之丢弃。执行移除的版本没有记录它的结束位置。"
unknown.removed-unrecorded.next:
  en: "Check these keys in the consumer's own records before you send them again. Other groups that have consumed them then get them twice."
  zh: "重新发送之前，请先在消费者自己的记录中核对这些 Key。已消费过它们的其他消费组会重复收到。"
unknown.incomplete:
  en: "Records may be missing, because {gap}."
  zh: "记录可能缺失，因为{gap}。"
unknown.incomplete.next:
  en: "Check these keys in the consumer's own records."
  zh: "请在消费者自己的记录中核对这些 Key。"
unknown.not-found:
  en: "The trail has no message with the key, but {gap}."
  zh: "消息轨迹中没有该 Key 的消息，但{gap}。"
unknown.not-indexed:
  en: "No indexed message has the value, but the business IDs of some messages in this period are not indexed."
  zh: "已索引的消息中没有该值，但该时段内部分消息的业务 ID 未被索引。"
unknown.not-indexed.next:
  en: "Scan the bodies with contrail message grep. If the list has message keys, pass --field key."
  zh: "请用 contrail message grep 扫描消息体。如果列表中是消息 Key，请指定 --field key。"
unknown.no-field:
  en: "The value was not found, but some messages of this period may have it in a field that is not indexed or was not matched."
  zh: "未找到该值，但该时段内部分消息可能在未被索引或未参与匹配的字段中含有它。"
unknown.no-field.next:
  en: "See the indexed fields with contrail topic ids and name one with --field, or scan the bodies with contrail message grep. If the list has message keys, pass --field key."
  zh: "请用 contrail topic ids 查看已索引的字段并用 --field 指定，或用 contrail message grep 扫描消息体。如果列表中是消息 Key，请指定 --field key。"
unknown.only-key:
  en: "A message has the value as its key. The trail does not record whether the field has it too."
  zh: "有消息以该值作为 Key，消息轨迹不会记录该字段是否也有此值。"
unknown.only-key.next:
  en: "Repeat the request without a field to match the keys too."
  zh: "请不指定字段重试，以同时匹配消息 Key。"
unknown.hidden-id:
  en: "No visible field has the value, but a masked field may have it."
  zh: "可见字段中没有该值，但已脱敏的字段中可能有。"
unknown.hidden-id.next:
  en: "If you have the right, repeat the request unmasked. If the list has message keys, pass --field key."
  zh: "如有权限，请以查看原文的方式重试。如果列表中是消息 Key，请指定 --field key。"
unknown.unlisted:
  en: "An SQL92 filter skipped more than 64 messages in one response, and the trail lists only the first 64."
  zh: "SQL92 过滤条件在一次响应中跳过了 64 条以上的消息，而消息轨迹只记录前 64 条。"
unknown.broadcast:
  en: "Delivered, but broadcasting consumers do not report what they consume."
  zh: "已投递，但广播模式的消费者不上报消费进度。"
unknown.ambiguous-retry:
  en: "Several messages have the same ID, and a retry may belong to any of them."
  zh: "多条消息的 ID 相同，无法确定重试属于哪一条。"
unknown.returned:
  en: "An attempt failed, and the trail has neither a retry nor a dead letter."
  zh: "消费失败，但消息轨迹中既没有重试也没有死信。"
unknown.passed-over:
  en: "The broker skipped them although they match the filter."
  zh: "这些消息符合过滤条件，却被 Broker 跳过。"
unknown.unsettled:
  en: "The group's offset is past them, but the trail has no acknowledgment."
  zh: "消费位点已越过这些消息，但消息轨迹中没有确认记录。"
not-sent.never:
  en: "The topic stored no message with the key in this period, and the trail has none within 24 hours of it."
  zh: "主题在该时段没有存储该 Key 的消息，前后 24 小时的消息轨迹中也没有。"
not-sent.never.next:
  en: "Check the producer's log. Open the key to look for it in other topics and among rejected sends."
  zh: "请检查生产者日志。打开该 Key 可在其他主题和被拒绝的发送中查找。"
not-sent.other-period:
  en: "Stored outside this period."
  zh: "存储时间不在该时段内。"
not-sent.other-period.next:
  en: "Choose a longer period."
  zh: "请扩大时间范围。"
not-sent.scheduled:
  en: "Sent as a scheduled message, which is not due yet or was canceled."
  zh: "已作为定时消息发送，但尚未到期或已被取消。"
not-sent.unreleased:
  en: "Sent as a scheduled message or in a transaction. Unless it was canceled or rolled back, it was discarded when {gap}."
  zh: "已作为定时消息或事务消息发送。除非已被取消或回滚，否则已被丢弃，因为{gap}。"
not-sent.unreleased.next:
  en: "Open the key to see which, and have the producer send it again if it was discarded."
  zh: "请打开该 Key 确认；如已被丢弃，请由生产者重新发送。"
not-sent.uncommitted:
  en: "Sent in a transaction that was not committed."
  zh: "已作为事务消息发送，但事务未提交。"
cli.period:
  en: "Stored from {from:time} to {to:time}, as of {asOf:time}."
  zh: "存储时间：{from:time} 至 {to:time}，统计截至 {asOf:time}。"
cli.total:
  en: "Stored"
  zh: "存储总数"
cli.counted:
  en: "The log still has {inLog:number} of them. The others were counted from the trail."
  zh: "日志中仍保留其中的 {inLog:number} 条，其余根据消息轨迹统计。"
cli.gap:
  en: "Gap in the evidence: {gap}."
  zh: "依据缺口：{gap}。"
cli.topic-deleted:
  en: "The topic was deleted at {at:time}. Earlier messages are not included."
  zh: "主题于 {at:time} 被删除，此前的消息未统计。"
cli.export:
  en: "To list the keys of a row, add --row ROW, and --file FILE to export them."
  zh: "添加 --row ROW 可列出某一行的 Key，再添加 --file FILE 可导出。"
cli.keys:
  en: "Looked up {n:count|key|keys}{column:if|cli.column}."
  zh: "已查询 {n:number} 个 Key{column:if|cli.column}。"
cli.field:
  en: "They were matched as business IDs in {field}."
  zh: "已按字段 {field} 中的业务 ID 匹配。"
cli.other-fields:
  en: "Some of the values also occur in {fields}. To match by another field, pass --field."
  zh: "部分值也出现在 {fields} 中。如需按其他字段匹配，请指定 --field。"
cli.column:
  en: " from the column \"{column}\""
  zh: "（来自“{column}”列）"
cli.duplicates:
  en: "{n:count|repeated key was|repeated keys were} left out."
  zh: "已忽略 {n:number} 个重复的 Key。"
cli.ignored:
  en: "These rows were not read as keys: {rows}."
  zh: "以下各行未作为 Key 读取：{rows}。"
cli.more-keys:
  en: "There are more. Export all of them with --file."
  zh: "还有更多，可用 --file 导出全部。"

# Sentences that follow the statement of a topic that deduplicates.
sends.deduplicated:
  en: "Deduplication dropped {n:count|repeated send|repeated sends}."
  zh: "去重丢弃了 {n:number} 次重复发送。"
sends.identity-reused:
  en: "{n:count|send|sends} reused an identity with other content."
  zh: "{n:number} 次发送标识相同但内容不同。"
sends.possibly-repeated:
  en: "{n:count|send was|sends were} stored as possibly repeated."
  zh: "{n:number} 次发送被存储并标记为可能重复。"
