# Flows. These are the headlines of a funnel.
complete:
  en: "Every key from {start} has reached its next step, or is still underway."
  zh: "来自 {start} 的每个 Key 都已继续流转，或仍在途中。"
complete-partly:
  en: "No key from {start} is known to have stopped, but some could not be followed."
  zh: "未发现来自 {start} 的 Key 中断，但有部分 Key 无法跟踪。"
complete-sampled:
  en: "No key in a sample from {start} has stopped."
  zh: "来自 {start} 的抽样 Key 均未中断。"
steady:
  en: "{missing:number} of {keys:count|key|keys} in {from} {missing:plural|has|have} not reached {step}."
  zh: "{from} 的 {keys:number} 个 Key 中有 {missing:number} 个尚未到达 {step}。"
steady-sampled:
  en: "In a sample, {share:percent} of the keys in {from} have not reached {step}."
  zh: "抽样显示，{from} 中 {share:percent} 的 Key 尚未到达 {step}。"
worsened:
  en: "{missing:number} of {keys:count|key|keys} in {from} {missing:plural|has|have} not reached {step}, although at other times nearly all did."
  zh: "{from} 的 {keys:number} 个 Key 中有 {missing:number} 个尚未到达 {step}，而其他时间几乎全部到达。"
worsened-sampled:
  en: "In a sample, {share:percent} of the keys in {from} have not reached {step}, although at other times nearly all did."
  zh: "抽样显示，{from} 中 {share:percent} 的 Key 尚未到达 {step}，而其他时间几乎全部到达。"
usual:
  en: "{arrived:percent} of the keys in {from} reach {step}. That share has not clearly changed in this time range, so it is probably intended."
  zh: "{from} 中 {arrived:percent} 的 Key 会到达 {step}。该比例在此时间范围内没有明显变化，很可能是预期行为。"
declined:
  en: "The share of the keys in {from} that reach {step} fell from {before:percent} to {after:percent} at {at:time}."
  zh: "{from} 中到达 {step} 的 Key 比例在 {at:time} 从 {before:percent} 降至 {after:percent}。"
late:
  en: "Keys from {from} are reaching {step} late, after {delay:duration}. The newer ones are probably queued behind them, so do not replay those."
  zh: "来自 {from} 的 Key 延迟 {delay:duration} 才到达 {step}。较新的 Key 很可能仍在排队，请勿重放。"
twice:
  en: "Keys from {from} have reached {step} more than once, although earlier keys did so only once."
  zh: "来自 {from} 的 Key 多次到达 {step}，而此前的 Key 只到达一次。"

# The notes beside a step.
unindexed-note:
  en: "{keys:number} unknown; the business IDs of some later messages are not indexed"
  zh: "{keys:number} 个无法判断；部分后续消息的业务 ID 未被索引"
usual-note:
  en: "this share is usual"
  zh: "该比例属于常态"
late-note:
  en: "late: keys now take {delay:duration}"
  zh: "有延迟：目前需要 {delay:duration}"
twice-sampled-note:
  en: "{keys:number} of {of:number} sampled keys arrived more than once"
  zh: "抽样的 {of:number} 个 Key 中有 {keys:number} 个多次到达"
separator: {en: "; ", zh: "；"}
missing:
  en: "{keys:number} {keys:plural|has|have} not arrived"
  zh: "{keys:number} 个尚未到达"
missing-sampled:
  en: "{keys:number} of {of:number} sampled keys {keys:plural|has|have} not arrived"
  zh: "抽样的 {of:number} 个 Key 中有 {keys:number} 个尚未到达"
shift:
  en: "{before:percent} arrived until {at:time}, and {after:percent} since"
  zh: "{at:time} 之前有 {before:percent} 继续流转，之后为 {after:percent}"
scheduled:
  en: "{keys:number} sent as scheduled or transactional messages, and not delivered"
  zh: "{keys:number} 个已作为定时或事务消息发出，但尚未投递"
dip:
  en: "only {after:percent} arrived from {at:time} to {until:time}"
  zh: "{at:time} 至 {until:time} 期间只有 {after:percent} 继续流转"
reused:
  en: "the keys do not identify single cases, so messages are counted"
  zh: "这里的 Key 不对应单笔业务，因此按消息计数"
reason.consumed:
  en: "{keys:number} consumed, and nothing followed"
  zh: "{keys:number} 个已消费，但没有后续消息"
reason.dead:
  en: "{keys:number} dead-lettered"
  zh: "{keys:number} 个已成为死信"
reason.retrying:
  en: "{keys:number} being retried"
  zh: "{keys:number} 个正在重试"
reason.waiting:
  en: "{keys:number} waiting to be consumed"
  zh: "{keys:number} 个等待消费"
reason.filtered:
  en: "{keys:number} filtered out by the subscription"
  zh: "{keys:number} 个被订阅条件过滤"
reason.skipped:
  en: "{keys:number} skipped by the group's offset"
  zh: "{keys:number} 个被消费位点跳过"
reason.expired:
  en: "{keys:number} deleted by retention before being consumed"
  zh: "{keys:number} 个在消费之前已过期删除"
reason.discarded:
  en: "{keys:number} discarded with a removed broker group"
  zh: "{keys:number} 个已随被移除的 Broker 组丢弃"
reason.underway:
  en: "{keys:number} still underway"
  zh: "{keys:number} 个仍在途中"
reason.blocked:
  en: "{keys:number} waiting for another step"
  zh: "{keys:number} 个在等待其他步骤"
reason.twice:
  en: "{keys:number} arrived more than once"
  zh: "{keys:number} 个多次到达"
reason.no-group:
  en: "{keys:number} with nothing following"
  zh: "{keys:number} 个没有后续消息"
reason.unknown:
  en: "{keys:number} unknown, because the trail is incomplete"
  zh: "{keys:number} 个因消息轨迹不完整而无法判断"

prefix-added: {en: "keys gain the prefix {to}", zh: "Key 增加了前缀 {to}"}
prefix-removed: {en: "keys lose the prefix {from}", zh: "Key 去掉了前缀 {from}"}
prefix-changes: {en: "the prefix {from} becomes {to}", zh: "前缀 {from} 变为 {to}"}
prefix-changes-id: {en: "the ID changes its prefix", zh: "ID 的前缀发生了变化"}

# How a step was inferred.
evidence: {en: "{shared:phrase} {by:phrase}", zh: "{shared:phrase}{by:phrase}"}
by-keys:
  en: "Keys appear in {from}, and then in {step}."
  zh: "Key 先出现在 {from}，随后出现在 {step}。"
by-id:
  en: "Business IDs appear as {field} in {from}, and then as {nextField} in {step}."
  zh: "业务 ID 先出现在 {from} 的 {field}，随后出现在 {step} 的 {nextField}。"
by-trace:
  en: "Trace IDs appear in {from}, and then in {step}."
  zh: "Trace ID 先出现在 {from}，随后出现在 {step}。"
group.client:
  en: "A client or process of {group} sends the second message while it holds the first."
  zh: "{group} 的客户端或进程在持有前一条消息期间发送了后一条消息。"
group.name:
  en: "The producer group {producer} is named after {group}, which holds the first message when the second is sent."
  zh: "生产者组 {producer} 与 {group} 名称对应，且后一条消息发送时 {group} 正持有前一条消息。"
group.timing:
  en: "Only timing points to {group}: no other group holds the first message when the second is sent."
  zh: "仅凭时间推断为 {group}：后一条消息发送时，没有其他消费组持有前一条消息。"
group.user:
  en: "You have chosen the consumer group {group}."
  zh: "消费组 {group} 由你指定。"
group.several:
  en: "The sender of the second message is not known for certain. It may be: {candidates}."
  zh: "无法确定后一条消息的发送方，可能是：{candidates}。"
group.none:
  en: "No consumer group is known to send the second message."
  zh: "无法确定由哪个消费组发送后一条消息。"

# Why no flow can be derived.
obstacle.no-messages:
  en: "No flow can be derived: {topic} has no messages in this time range. Choose a longer range."
  zh: "无法推导流程：{topic} 在此时间范围内没有消息。请选择更长的范围。"
obstacle.too-few:
  en: "No flow can be derived: {topic} has too few messages in this time range. Choose a longer range."
  zh: "无法推导流程：{topic} 在此时间范围内的消息太少。请选择更长的范围。"
obstacle.no-keys:
  en: "No flow can be derived: the messages of {topic} have no keys, business IDs or trace IDs that differ. Set a key such as the order number, or name its field in the topic's settings."
  zh: "无法推导流程：{topic} 的消息没有可区分的 Key、业务 ID 或 Trace ID。请将订单号等设为 Key，或在主题设置中指定其所在字段。"
obstacle.constant-key:
  en: "No flow can be derived: the messages of {topic} have only a few different keys. Give each message a business key, such as the order's ID."
  zh: "无法推导流程：{topic} 的消息只有少数几个不同的 Key。请为每条消息设置业务 Key，例如订单号。"
obstacle.reused-keys:
  en: "No flow can be derived: the keys of {topic} are reused, and no other topic follows them closely. Add a key that identifies each case, such as the order's ID."
  zh: "无法推导流程：{topic} 的 Key 会重复使用，且没有其他主题紧随其后。请添加能区分每笔业务的 Key，例如订单号。"
obstacle.counters:
  en: "No flow can be derived: {topic} has the same keys as another topic, but they may be two unrelated counters. Propagate trace IDs to link them."
  zh: "无法推导流程：{topic} 与另一个主题的 Key 相同，但它们可能只是两个无关的计数器。传递 Trace ID 即可确认。"
obstacle.unproven:
  en: "No flow can be derived: {topic} shares business IDs with another topic, but neither their order nor a consumer shows that one follows the other. To compare the two anyway, name the next step (--next)."
  zh: "无法推导流程：{topic} 与另一个主题有相同的业务 ID，但先后顺序和消费者都无法证明二者前后相接。如仍需比较，请指定下一步（--next）。"
obstacle.unrelated:
  en: "No flow can be derived: no other topic that you can read has the keys, business IDs or trace IDs of {topic}. If the next step comes much later, choose a longer range."
  zh: "无法推导流程：你可读取的其他主题中都没有 {topic} 的 Key、业务 ID 或 Trace ID。如果下一步发生得很晚，请选择更长的范围。"
obstacle.none:
  en: "No flow can be derived: no two topics that you can read share keys, business IDs or trace IDs in this time range."
  zh: "无法推导流程：在此时间范围内，你可读取的主题之间没有共同的 Key、业务 ID 或 Trace ID。"
obstacle.incomplete:
  en: "Whether there is a flow is unknown, because {gap}. Choose a time range without that gap."
  zh: "无法确定是否存在流程，因为{gap}。请选择不含该缺失的时间范围。"

# Why no stopped keys can be listed, if a gap may hide those that arrived.
step-unknown:
  en: "whether any key has taken this step is unknown"
  zh: "无法确定是否有 Key 经过此步骤"
step-unknown.detail:
  en: "no key of {from} was found in {step}, but {gap}"
  zh: "未在 {step} 中找到 {from} 的 Key，但{gap}"
step-unknown.next:
  en: "choose a time range without that gap"
  zh: "请选择不含该缺失的时间范围"

# The limits of the sample.
read-gap:
  en: "Some keys may be missing from this result, because {gap}."
  zh: "此结果可能缺少部分 Key，因为{gap}。"
read-sampled:
  en: "The figures marked with ~ come from a sample of keys. The list of stopped keys checks them all."
  zh: "带 ~ 的数字来自 Key 抽样。中断 Key 的列表会检查全部 Key。"
read-windows:
  en: "The range has more than {limit:number} messages, so the sample comes from four short periods. It can miss slow steps; choose a shorter range to see those."
  zh: "此范围内的消息超过 {limit:number} 条，因此只从四个较短的时段抽样。较慢的步骤可能不会显示；如需查看，请缩短范围。"
read-topics:
  en: "{topics:count|topic|topics} with little traffic {topics:plural|was|were} left out."
  zh: "有 {topics:number} 个流量较小的主题未纳入分析。"
read-masked:
  en: "Topics whose keys are masked can be followed only by trace ID."
  zh: "Key 已脱敏的主题只能通过 Trace ID 跟踪。"
read-index-off:
  en: "This node does not index business IDs, so only keys and trace IDs are followed."
  zh: "此节点未对业务 ID 建立索引，因此只跟踪 Key 和 Trace ID。"
unindexed-earlier:
  en: "{messages:count|message|messages} in {topic} could not be followed, because their business IDs are not indexed, are masked or are in another field. A search in the bodies can find an ID."
  zh: "{topic} 中有 {messages:number} 条消息的业务 ID 未建立索引、已脱敏或位于其他字段，无法跟踪。可搜索消息体来查找 ID。"
unindexed-later:
  en: "An ID from before {until:time} may have arrived in {messages:count|message|messages} whose business IDs are not indexed or are masked, or that lack the followed field. It may have been renamed, or removed from the topic's ID fields. A search in the bodies can check an ID."
  zh: "有 {messages:number} 条后续消息的业务 ID 未建立索引、已脱敏或缺少所跟踪的字段（该字段可能已改名，或已从主题的 ID 字段中移除），{until:time} 之前的 ID 可能已随它们到达。可搜索消息体进行核对。"

# The list of stopped keys.
group-unproven:
  en: "No replay is offered, because a step that is not visible may come between {group} and {step}, and a replay would then repeat the work of {group}. If it sends to {step} itself, name it as the consumer group (--group {group})."
  zh: "未提供重放：{group} 与 {step} 之间可能存在不可见的步骤，此时重放会让 {group} 重复处理。如果确实由它直接发送到 {step}，请将其指定为消费组（--group {group}）。"
group-unknown:
  en: "To replay, name the consumer group that sends to {step} (--group)."
  zh: "如需重放，请指定向 {step} 发送消息的消费组（--group）。"
group-readers:
  en: "To replay, name the consumer group that sends to {step} (--group). {topic} is read by {groups}."
  zh: "如需重放，请指定向 {step} 发送消息的消费组（--group）。消费 {topic} 的消费组：{groups}。"
advice-late:
  en: "Older keys are still arriving, after {delay:duration}, so the newer ones count as underway. Replaying those would handle them twice."
  zh: "较早的 Key 仍在陆续到达（延迟 {delay:duration}），因此较新的 Key 视为在途。重放会导致它们被处理两次。"
advice-blocked:
  en: "Keys reach {awaits} before {step}, and some have not. Look at that step first, and do not replay them for this one."
  zh: "Key 通常先到达 {awaits}，再到达 {step}，而部分 Key 尚未到达前者。请先排查该步骤，不要为当前步骤重放它们。"
advice-usual:
  en: "This is usual: about {share:percent} of the keys have reached {step} ever since {since:time}. The step probably filters on purpose, so no replay is offered. A small loss can hide in that share: if you know of a fault, choose its time as the range (--from and --to)."
  zh: "这属于常态：自 {since:time} 起，到达 {step} 的 Key 一直约为 {share:percent}。该步骤很可能是有意过滤，因此不提供重放。少量丢失可能无法从该比例看出：如果已知发生过故障，请将时间范围设为故障时段（--from 和 --to）。"
advice-still:
  en: "Usually {share:percent} of the keys reach {step}, but none has since {since:time}. They may be waiting inside the application, so no replay is offered until newer keys arrive."
  zh: "通常有 {share:percent} 的 Key 到达 {step}，但自 {since:time} 起没有任何 Key 到达。它们可能仍在应用内部等待，因此在较新的 Key 到达之前不提供重放。"
advice-outside:
  en: "A replay leaves out {keys:count|key|keys} that stopped while the step passed on its usual share. To include them, widen its --from and --to."
  zh: "重放不包含在该步骤保持常态比例期间中断的 {keys:number} 个 Key。如需包含，请扩大其 --from 和 --to。"
doubt-held:
  en: "{keys:count|key|keys} may still be waiting inside the application, such as in a thread pool or an outbox, and a replay would then handle them twice. Check that, or list them again once newer keys arrive."
  zh: "有 {keys:number} 个 Key 可能仍在应用内部（如线程池或发件箱）等待，此时重放会导致重复处理。请先确认，或等较新的 Key 到达后再次查看。"
doubt-filtered:
  en: "This step also stops some keys on purpose, and those cannot be told from lost ones. Check that its handler would stop them again, and do nothing else with them twice."
  zh: "该步骤也会有意中断部分 Key，无法与丢失的 Key 区分。请确认处理程序会再次中断它们，且不会对它们重复执行其他操作。"
doubt-blocked:
  en: "A replay would also deliver {keys:count|key|keys} that {keys:plural|has|have} not reached {awaits}. Repair that step first."
  zh: "重放还会投递 {keys:number} 个尚未到达 {awaits} 的 Key。请先修复该步骤。"
underway-keys:
  en: "{keys:count|key|keys} in {from} {keys:plural|is|are} still on the way to {step}."
  zh: "{from} 中有 {keys:number} 个 Key 仍在前往 {step} 的途中。"
twice-keys:
  en: "{keys:count|key|keys} in {from} {keys:plural|has|have} reached {step} more than once."
  zh: "{from} 中有 {keys:number} 个 Key 多次到达 {step}。"
twice-keys-sampled:
  en: "In a sample, {keys:count|key|keys} in {from} {keys:plural|has|have} reached {step} more than once."
  zh: "抽样显示，{from} 中有 {keys:number} 个 Key 多次到达 {step}。"
twice-sample:
  en: "These keys come from a sample. Choose a shorter range to list them all."
  zh: "这些 Key 来自抽样。如需列出全部，请缩短时间范围。"
values-expired:
  en: "{keys:count|business ID|business IDs} cannot be shown, because the log no longer has the messages."
  zh: "有 {keys:number} 个业务 ID 无法显示，因为日志中已没有对应的消息。"
values-unread:
  en: "Some business IDs cannot be shown, because the log could not be read. Try again."
  zh: "部分业务 ID 无法显示，因为日志读取失败。请重试。"
stopped:
  en: "{keys:count|key|keys} in {from} {keys:plural|has|have} not reached {step}."
  zh: "{from} 中有 {keys:number} 个 Key 尚未到达 {step}。"
stopped-unknown:
  en: "No key in {from} is known to have stopped, but the trail is incomplete."
  zh: "未发现 {from} 中有 Key 中断，但消息轨迹不完整。"
stopped-none:
  en: "Every key in {from} has reached its next step, or is still underway."
  zh: "{from} 中的每个 Key 都已继续流转，或仍在途中。"

# The command line.
cli.columns:
  en: "STEP\tBY\tREACHED\t\tMEDIAN\tP99\t"
  zh: "步骤\t执行者\t到达\t\t中位数\tP99\t"
cli.stopped-columns:
  en: "KEY\tREASON\tSTORED\tCONSUMER\tMESSAGE ID"
  zh: "KEY\t原因\t存储时间\t消费者\t消息 ID"
cli.share: {en: "{share:percent}", zh: "{share:percent}"}
cli.producer: {en: "producer {producer}", zh: "生产者 {producer}"}
cli.by: {en: "{group} ({evidence:phrase})", zh: "{group}（{evidence:phrase}）"}
cli.by-client: {en: "same client", zh: "同一客户端"}
cli.by-name: {en: "by its name", zh: "依据名称"}
cli.by-timing: {en: "by timing", zh: "依据时间"}
cli.elsewhere: {en: "{keys:number} went to {steps} instead", zh: "{keys:number} 个转到了 {steps}"}
cli.field: {en: "ID in {field}", zh: "ID 字段 {field}"}
cli.scan: {en: "To search the bodies: {command}", zh: "搜索消息体：{command}"}
cli.repeated: {en: "its next steps are listed above", zh: "后续步骤见上方"}
cli.list:
  en: "To list them: {command}"
  zh: "列出这些 Key：{command}"
cli.difference:
  en: "What sets them apart: {stopped:percent} of their messages {text} ({arrived:percent} for the keys that arrived)."
  zh: "它们的特征：{stopped:percent} 的消息{text}（已到达的 Key 中为 {arrived:percent}）。"
cli.replay:
  en: "Once the consumer is fixed, replay those that were consumed. That leaves out a message of which another key has arrived. The handler then runs again from the start: {command}"
  zh: "修复消费者后，可重放已消费的消息（另有 Key 已到达的消息不会重放），处理程序会从头再执行一次：{command}"
cli.replay-doubtful:
  en: "Replay them only after that check, and once the consumer is fixed: {command}"
  zh: "仅在完成上述检查并修复消费者后才可重放：{command}"
cli.candidates:
  en: "maybe {groups}"
  zh: "可能是 {groups}"
cli.rule:
  en: "If every key should arrive, get notified when some do not: {command}"
  zh: "如果每个 Key 都应到达，可在未到达时接收通知：{command}"
cli.more:
  en: "{keys:number} more {keys:plural|is|are} not shown. To write all keys to a file, add --file missing.csv."
  zh: "另有 {keys:number} 个未显示。如需将全部 Key 写入文件，请加上 --file missing.csv。"
