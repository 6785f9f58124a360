# Findings of package diagnostics/findings: titles, then evidence, next steps and coverage.

consumer-hung:
  en: "{group}: {consumers} {count:plural|has|have} completed no message for {idle:duration}."
  zh: "{group}：{consumers} 已有 {idle:duration}没有处理完任何消息。"
group-hung:
  en: "{group}: no consumer has completed a message for {idle:duration}."
  zh: "{group}：所有消费者已有 {idle:duration}没有处理完任何消息。"
message-blocks-queue:
  en: "{group}: the message at offset {offset} has held up queue {queue} of {topic} on {broker} for {age:duration}."
  zh: "{group}：位点 {offset} 的消息已卡住 {topic} 在 {broker} 上的队列 {queue} 达 {age:duration}。"
queue-stuck:
  en: "{group}: queue {queue} of {topic} on {broker} has been stuck at offset {offset} for {age:duration}. Either that message does not finish, or {consumer} is hung."
  zh: "{group}：{topic} 在 {broker} 上的队列 {queue} 停在位点 {offset} 已有 {age:duration}。可能是这条消息一直处理不完，也可能是 {consumer} 卡死。"
queue-unread:
  en: "{group}: no consumer is reading {queues:count|queue|queues} of {topic}, with {waiting:count|message|messages} waiting."
  zh: "{group}：{topic} 有 {queues:number} 个队列无人消费，{waiting:number} 条消息在等待。"
consumer-pausing:
  en: "{group}: {consumers} {count:plural|pauses|pause} for up to {pause:duration}, about every {period:duration}."
  zh: "{group}：{consumers} 大约每 {period:duration}停顿一次，最长 {pause:duration}。"
consumer-slow:
  en: "{group}: {consumers} {count:plural|is|are} slow, taking {hold:duration} or more from delivery to acknowledgement."
  zh: "{group}：{consumers} 消费慢，从投递到确认至少需要 {hold:duration}。"
version-slow:
  en: "{group}: consumers with client {version} are slow, taking {hold:duration} or more from delivery to acknowledgement ({consumers})."
  zh: "{group}：客户端版本为 {version} 的消费者消费慢，从投递到确认至少需要 {hold:duration}（{consumers}）。"
rollout-slow:
  en: "{group}: newly started consumers are slow, taking {hold:duration} or more from delivery to acknowledgement ({consumers})."
  zh: "{group}：新启动的消费者消费慢，从投递到确认至少需要 {hold:duration}（{consumers}）。"
network-slow:
  en: "{group}: consumers in {network} are slow, taking {hold:duration} or more from delivery to acknowledgement ({consumers})."
  zh: "{group}：网段 {network} 中的消费者消费慢，从投递到确认至少需要 {hold:duration}（{consumers}）。"
group-slow:
  en: "{group}: processing has slowed down in the whole group, to {hold:duration} or more from delivery to acknowledgement."
  zh: "{group}：整个消费组变慢，从投递到确认至少需要 {hold:duration}。"
busiest-slow:
  en: "{group}: processing has slowed down on {consumers}, and possibly on all consumers, to {hold:duration} or more from delivery to acknowledgement."
  zh: "{group}：{consumers} 变慢，其他消费者也可能变慢，从投递到确认至少需要 {hold:duration}。"
shared-dependency:
  en: "{groups} slowed down or began to fail at the same time."
  zh: "{groups} 同时变慢或开始失败。"
consumer-failing:
  en: "{group}: {share:percent} of the messages fail on {consumers}."
  zh: "{group}：{consumers} 上有 {share:percent} 的消息消费失败。"
retry-storm:
  en: "{group}: {share:percent} of attempts fail and cause retries."
  zh: "{group}：{share:percent} 的消费失败并引起重试。"
acks-too-late:
  en: "{group}: {share:percent} of the messages on {consumers} are not acknowledged within their invisible time."
  zh: "{group}：{consumers} 上有 {share:percent} 的消息未在不可见时间内确认。"
consumer-restarting:
  en: "{group}: a consumer on {host} keeps restarting, about every {period:duration} (last as {consumer})."
  zh: "{group}：{host} 上的消费者反复重启，大约每 {period:duration}一次（最近一次为 {consumer}）。"
consumer-unlike:
  en: "{group}: {consumers} joined and is unlike the other consumers."
  zh: "{group}：新加入的 {consumers} 与其他消费者不同。"
no-consumers:
  en: "{group}: no consumer is online."
  zh: "{group}：没有消费者在线。"
consumers-missing:
  en: "{group}: the backlog is growing because only {online} of the usual {usualOnline} consumers {online:plural|is|are} online."
  zh: "{group}：平时有 {usualOnline} 个消费者，现在只有 {online} 个在线，消息正在堆积。"
overloaded:
  en: "{group}: arrivals rose from {usualIn:rate}/s to {in:rate}/s, and the consumers complete only {out:rate}/s."
  zh: "{group}：流入从 {usualIn:rate} 条/秒升至 {in:rate} 条/秒，消费者只能处理 {out:rate} 条/秒。"
hot-queue:
  en: "{group}: queue {queue} of {topic} on {broker} receives {share:percent} of the messages, and its backlog is growing."
  zh: "{group}：{topic} 在 {broker} 上的队列 {queue} 收到了 {share:percent} 的消息，该队列正在堆积。"
falling-behind:
  en: "{group} is falling behind, and the cause is not known."
  zh: "{group} 正在堆积，原因未知。"
backlog-old:
  en: "{group}: the oldest of {backlog:count|unacknowledged message|unacknowledged messages} has waited {age:duration}."
  zh: "{group}：有 {backlog:number} 条消息未确认，最早的一条已等待 {age:duration}。"
consuming-disabled:
  en: "{group}: consuming is disabled."
  zh: "{group}：消费已被禁用。"
group-paused:
  en: "{topic:if|paused-part|paused-all} is paused by {by}{until:if|paused-until}."
  zh: "{topic:if|paused-part|paused-all} 已被 {by} 暂停{until:if|paused-until}。"
paused-too-long:
  en: "{topic:if|paused-part|paused-all} is paused by {by}{until:if|paused-until}, but retention will delete the first waiting message at {deletesAt:time}."
  zh: "{topic:if|paused-part|paused-all} 已被 {by} 暂停{until:if|paused-until}，但最早的未消费消息将在 {deletesAt:time} 过期删除。"
quota-exceeded:
  en: "{user:if|quota-user|quota-topic} is over the send quota of {limit:rate} messages per second that {by} set."
  zh: "{user:if|quota-user|quota-topic} 超出了 {by} 设置的发送配额（每秒 {limit:rate} 条）。"
quota-user:
  en: "User {user}"
  zh: "用户 {user}"
quota-topic:
  en: "Topic {topic}"
  zh: "主题 {topic}"
paused-all:
  en: "{group}"
  zh: "{group}"
paused-part:
  en: "{group}: {queue:if|paused-queue|paused-topic}"
  zh: "{group}：{queue:if|paused-queue|paused-topic}"
paused-topic:
  en: "topic {topic}"
  zh: "主题 {topic}"
paused-queue:
  en: "queue {queue} of {topic} on {broker}"
  zh: "{topic} 在 {broker} 上的队列 {queue}"
paused-until:
  en: " until {until:time}"
  zh: "，至 {until:time} 结束"
rate-limited:
  en: "{group} is held to the rate limit of {limit:rate} messages per second that {by} set."
  zh: "{group} 正受限流约束：{by} 设置的上限为每秒 {limit:rate} 条。"
subscriptions-differ:
  en: "{group}: the consumers have different subscriptions."
  zh: "{group}：订阅关系不一致。"
client-id-shared:
  en: "{group}: two processes use the client ID {consumers}."
  zh: "{group}：两个进程使用了同一个客户端 ID {consumers}。"
traffic-stopped:
  en: "{topic}: {scope:phrase} stopped."
  zh: "{topic}：{scope:phrase}已中断。"
traffic-dropped:
  en: "{topic}: {scope:phrase} dropped from {usualRate:rate}/s to {rate:rate}/s."
  zh: "{topic}：{scope:phrase}从 {usualRate:rate} 条/秒降至 {rate:rate} 条/秒。"
traffic-surged:
  en: "{topic}: {scope:phrase} surged from {usualRate:rate}/s to {rate:rate}/s."
  zh: "{topic}：{scope:phrase}从 {usualRate:rate} 条/秒激增至 {rate:rate} 条/秒。"
size-changed:
  en: "{topic}: the mean message size changed from {usualSize:bytes} to {size:bytes}."
  zh: "{topic}：消息平均大小从 {usualSize:bytes} 变为 {size:bytes}。"
not-forwarding:
  en: "{group} still acknowledges messages, but its processes now send {rate:rate}/s to {topic} instead of {usualRate:rate}/s."
  zh: "{group} 仍在确认消息，但它的进程向 {topic} 的发送从 {usualRate:rate} 条/秒降至 {rate:rate} 条/秒。"
transactions-undecided:
  en: "Producer group {producer} has decided none of its last {checks:count|transaction check|transaction checks}."
  zh: "生产者组 {producer} 最近 {checks:number} 次事务回查都没有给出结果。"

scope-topic: {en: "traffic", zh: "流量"}
scope-part: {en: "traffic {part:phrase}", zh: "{part:phrase}流量"}
part-producer: {en: "from producer group {producer}", zh: "来自生产者组 {producer} 的"}
part-host: {en: "from host {host}", zh: "来自主机 {host} 的"}
part-host-none: {en: "from unknown hosts", zh: "来自未知主机的"}
part-process: {en: "from client {process}", zh: "来自客户端 {process} 的"}
part-process-none: {en: "from clients without an ID", zh: "来自无 ID 客户端的"}
part-tag: {en: "with tag {tag}", zh: "Tag 为 {tag} 的"}
part-tag-none: {en: "without a tag", zh: "无 Tag 的"}
part-forwarder: {en: "from the processes of consumer group {forwarder}", zh: "来自消费组 {forwarder} 所在进程的"}
part-origin-send: {en: "of normal sends", zh: "普通发送的"}
part-origin-timer: {en: "of scheduled messages", zh: "定时消息的"}
part-origin-transaction: {en: "of transactional messages", zh: "事务消息的"}

holds-messages:
  en: "{inFlight:count|delivered message is|delivered messages are} not acknowledged."
  zh: "有 {inFlight:number} 条已投递的消息未确认。"
others-progress:
  en: "The other consumers are completing messages."
  zh: "其他消费者仍在正常处理消息。"
behind-offset:
  en: "The group's offset cannot advance to the {behind:count|later message|later messages} in that queue."
  zh: "该队列中其后的 {behind:number} 条消息无法提交位点。"
more-stuck:
  en: "{stuck:count|more queue is|more queues are} stuck in the same way."
  zh: "另有 {stuck:number} 个队列同样卡住。"
other-queues-progress:
  en: "{consumer} is completing newer messages, so it is not hung."
  zh: "{consumer} 仍在处理更新的消息，因此它没有卡死。"
only-queue:
  en: "The broker cannot tell which: {consumer} is stuck on no other queue, and reports only its committed offset."
  zh: "Broker 无法区分这两种情况：{consumer} 没有其他卡住的队列，且只上报消费位点。"
last-reader:
  en: "Queue {queue} on {broker} was last read by {consumer}."
  zh: "{broker} 上的队列 {queue} 最后由 {consumer} 拉取。"
normal-between:
  en: "Between pauses, messages are completed at the usual speed."
  zh: "两次停顿之间的处理速度正常。"
hold-rose:
  en: "The group usually takes at most {usual:duration}."
  zh: "该组平时最多需要 {usual:duration}。"
peers-faster:
  en: "The other consumers typically take at most {others:duration}."
  zh: "其他消费者一般最多需要 {others:duration}。"
peers-less-loaded:
  en: "The other consumers have too little load to show whether they have slowed down too."
  zh: "其他消费者负载太低，无法判断它们是否也变慢了。"
all-restarted:
  en: "The slow consumers all started when the slowdown began, or later."
  zh: "变慢的消费者都是在变慢开始时或之后启动的。"
arrivals-normal:
  en: "Load does not explain it: {in:rate}/s arrive, and {usualIn:rate}/s is usual."
  zh: "不是负载导致的：当前流入 {in:rate} 条/秒，平时为 {usualIn:rate} 条/秒。"
backlog-grows:
  en: "The backlog is {backlog:number} and growing: {in:rate}/s arrive and {out:rate}/s are completed."
  zh: "已堆积 {backlog:number} 条且仍在增加：流入 {in:rate} 条/秒，处理 {out:rate} 条/秒。"
gradual:
  en: "The time has been rising gradually."
  zh: "耗时在逐渐上升。"
same-start:
  en: "Their problems started within {within:duration} of each other."
  zh: "它们的问题在 {within:duration}之内先后出现。"
common-topic:
  en: "All of them read {topic}."
  zh: "它们都消费 {topic}。"
peers-succeed:
  en: "On the other consumers {othersShare:percent} fail."
  zh: "其他消费者的失败率为 {othersShare:percent}。"
failures-share-tag:
  en: "{traitShare:percent} of the failures have tag {tag} in {topic}, which is {traitTraffic:percent} of the traffic."
  zh: "{traitShare:percent} 的失败消息是 {topic} 中 Tag 为 {tag} 的消息，而这类消息只占流量的 {traitTraffic:percent}。"
failures-share-topic:
  en: "{traitShare:percent} of the failures are from {topic}, which is {traitTraffic:percent} of the traffic."
  zh: "{traitShare:percent} 的失败消息来自 {topic}，而该 Topic 只占流量的 {traitTraffic:percent}。"
failed-attempts:
  en: "{failed:number} of {attempts:number} attempts failed in the last 30 s."
  zh: "最近 30 秒的 {attempts:number} 次消费中有 {failed:number} 次失败。"
usual-failures:
  en: "Usually {usualShare:percent} fail."
  zh: "平时的失败率为 {usualShare:percent}。"
expired-leases:
  en: "The invisible time of {expired:count|message|messages} ran out, so they are delivered again."
  zh: "{expired:number} 条消息的不可见时间已到，将被重复投递。"
short-lives:
  en: "It joined and left {lives:number} times in the last minutes, and last stayed for {life:duration}."
  zh: "最近几分钟内上线又下线 {lives:number} 次，最近一次在线 {life:duration}。"
differs-in-network:
  en: "It connects from {value}, and the others from {usualValue}."
  zh: "它来自网段 {value}，其他消费者来自 {usualValue}。"
differs-in-language:
  en: "Its client is {value}, and that of the others is {usualValue}."
  zh: "它的客户端是 {value}，其他消费者是 {usualValue}。"
differs-in-version:
  en: "Its client version is {value}, and that of the others is {usualValue}."
  zh: "它的客户端版本是 {value}，其他消费者是 {usualValue}。"
backlog-waits:
  en: "{backlog:count|message is|messages are} waiting."
  zh: "有 {backlog:number} 条消息在等待。"
pause-reason:
  en: "Reason: {note}"
  zh: "原因：{note}"
pause-holds:
  en: "{held:count|message is|messages are} waiting in paused queues."
  zh: "已暂停的队列中有 {held:number} 条消息在等待。"
more-pauses:
  en: "The group has {others:count|other pause|other pauses}."
  zh: "该消费组另有 {others:number} 项暂停。"
pause-deletes:
  en: "Retention will delete the first waiting message at {deletesAt:time}."
  zh: "最早的未消费消息将在 {deletesAt:time} 过期删除。"
ramping-up:
  en: "The rate is ramping up, and is now {allowed:rate} per second."
  zh: "正在预热，当前速率为每秒 {allowed:rate} 条。"
above-limit:
  en: "Messages arrive at {in:rate} per second, so the backlog cannot shrink."
  zh: "消息以每秒 {in:rate} 条到达，堆积不会减少。"
quota-rejects:
  en: "About {over:rate} messages per second are rejected with a flow-control error."
  zh: "每秒约有 {over:rate} 条消息因流控被拒绝。"
quota-reports:
  en: "About {over:rate} messages per second are over it. They are accepted, because the quota only reports."
  zh: "每秒约有 {over:rate} 条消息超额。该配额仅统计，消息仍被接收。"
blocking-message:
  en: "The queue is consumed in order, so all later messages wait for this message."
  zh: "该队列为顺序消费，后续消息都在等待这条消息。"
one-owner:
  en: "Only {consumer} can read that queue, so more consumers would not help."
  zh: "该队列只能由 {consumer} 消费，增加消费者没有用。"
no-baseline:
  en: "There is no earlier healthy period to compare with, so it is unknown whether load rose or processing slowed."
  zh: "没有可供对比的正常时段，无法判断是流量上升还是处理变慢。"
cause-unclear:
  en: "Usually {usualIn:rate}/s arrive. The signals do not show whether load or slower processing is the cause."
  zh: "平时流入 {usualIn:rate} 条/秒。现有信号无法区分是负载还是处理变慢所致。"
throughput-held:
  en: "The consumers complete no fewer messages than usual, and showed no slowdown before the backlog began."
  zh: "消费者的处理量不低于平时，堆积开始前也没有变慢的迹象。"
cause-unknown:
  en: "The recent signals show no cause."
  zh: "最近的信号中找不到原因。"
catching-up:
  en: "It will catch up in about {remaining:duration}: {in:rate}/s arrive and {out:rate}/s are completed."
  zh: "预计约 {remaining:duration}后追上：流入 {in:rate} 条/秒，处理 {out:rate} 条/秒。"
subscriptions-lose:
  en: "Each queue goes to one consumer regardless of its subscription, so some messages may never be processed."
  zh: "队列分配不考虑订阅关系，因此部分消息可能永远不会被处理。"
same-queues:
  en: "Both processes read the same queues, and other queues may be read by neither."
  zh: "两个进程消费相同的队列，其他队列可能无人消费。"
rate-changed:
  en: "The rate is usually {usualRate:rate}/s, and was {rate:rate}/s in the last 30 s."
  zh: "平时为 {usualRate:rate} 条/秒，最近 30 秒为 {rate:rate} 条/秒。"
located:
  en: "The change is in the traffic {part:phrase}. The rest is as usual."
  zh: "变化集中在{part:phrase}流量，其余流量正常。"
still-acknowledging:
  en: "{group} acknowledges {out:rate}/s."
  zh: "{group} 每秒确认 {out:rate} 条。"
no-checker:
  en: "No producer of the group was connected for {noClient:count|check|checks}."
  zh: "有 {noClient:number} 次回查时该组没有生产者在线。"
checks-undecided:
  en: "The checks reached a producer, which responded \"unknown\" or not at all."
  zh: "回查已发给生产者，但它返回“未知”或没有响应。"

inspect-hung:
  en: "Look at the thread stacks of {consumers}, then restart {count:plural|it|them}."
  zh: "查看 {consumers} 的线程堆栈，然后重启。"
inspect-stuck:
  en: "Look at the thread stacks of {consumer}. If one thread is blocked, suspect the message. If all are, suspect the consumer."
  zh: "查看 {consumer} 的线程堆栈：只有一个线程阻塞说明是消息的问题，全部阻塞说明是消费者的问题。"
open-message:
  en: "Open that message and find out why its listener does not finish. Restarting the consumer would deliver the later messages again."
  zh: "打开这条消息，查明监听器为何处理不完。重启消费者会导致其后的消息重复投递。"
check-assignment:
  en: "Run the group check. Shared client IDs, different subscriptions and mixed allocation strategies leave queues unassigned."
  zh: "运行消费组诊断。客户端 ID 重复、订阅关系不一致或分配策略不同都会导致队列无人消费。"
inspect-pauses:
  en: "Look for garbage collection pauses, CPU throttling, a periodic job or occasional very slow messages on {consumers}."
  zh: "检查 {consumers} 是否有 GC 停顿、CPU 限流、定时任务，或偶尔出现处理极慢的消息。"
inspect-slow:
  en: "Look at the thread stacks and the host of {consumers}, or stop {count:plural|it|them} so that the others take over."
  zh: "查看 {consumers} 的线程堆栈和所在主机，或将其下线，由其他消费者接管。"
roll-back:
  en: "Stop the rollout of {version}, and compare it with the previous version."
  zh: "暂停 {version} 的发布，并与上一个版本对比。"
check-rollout:
  en: "Find out what was deployed, and roll it back if it is the cause."
  zh: "确认刚发布了什么；如果是它导致的，请回滚。"
check-network:
  en: "Check the path from {network} to the brokers and to the services that the consumers call."
  zh: "检查从 {network} 到 Broker 以及到消费者所调用服务的网络。"
check-dependency:
  en: "Check what the consumers depend on, such as a database. More consumers would add to its load."
  zh: "检查消费者依赖的服务，例如数据库。增加消费者只会加重它的负担。"
compare-consumers:
  en: "Compare the thread stacks of {consumers} with those of the others before you add consumers."
  zh: "在增加消费者之前，先对比 {consumers} 与其他消费者的线程堆栈。"
check-shared:
  en: "Look at what they share, such as a database, a service or a network. More consumers would add to its load."
  zh: "检查它们共同依赖的数据库、服务或网络。增加消费者只会加重它的负担。"
inspect-failing:
  en: "Read the log of {consumers}, and stop {count:plural|it|them} before messages use up their retries."
  zh: "查看 {consumers} 的日志，并在消息耗尽重试次数之前将其下线。"
compare-failures:
  en: "Compare the failing messages with the others, and read the consumers' logs. More consumers would only fail faster."
  zh: "对比失败消息与其他消息，并查看消费者日志。增加消费者只会失败得更快。"
raise-invisible-time:
  en: "Use a longer invisible time or smaller batches, and check that the code acknowledges every message."
  zh: "延长不可见时间或减小批量，并确认代码对每条消息都做了确认。"
inspect-restarts:
  en: "Read that consumer's log for crashes, out-of-memory kills or lost connections. Each restart delivers messages again."
  zh: "查看该消费者的日志，排查崩溃、OOM 或断连。每次重启都会导致消息重复投递。"
check-newcomer:
  en: "Check that {consumers} belongs in this group. It receives a share of the group's messages."
  zh: "确认 {consumers} 是否应属于该组。它会分走该组的一部分消息。"
start-consumers:
  en: "Start the consumers, or read their logs to see why they do not connect."
  zh: "启动消费者，或查看日志排查无法连接的原因。"
restore-consumers:
  en: "Find out why consumers left, and start them again."
  zh: "查明消费者下线的原因，并重新启动。"
add-consumers:
  en: "Add {more:count|consumer|consumers}, and check that the completion rate rises with them."
  zh: "增加 {more:number} 个消费者，并确认处理速率随之上升。"
add-queues:
  en: "About {needed:number} consumers are needed, but {queues:count|queue limits|queues limit} their number. Add queues first, or raise the consumers' thread count."
  zh: "大约需要 {needed:number} 个消费者，但只有 {queues:number} 个队列。请先增加队列，或调大消费线程数。"
spread-keys:
  en: "Find the key or message group that goes to queue {queue}, and spread it over more queues."
  zh: "找出发往队列 {queue} 的 Key 或消息组，把它分散到更多队列。"
compare-capacity:
  en: "Look at the consumers' thread stacks. Add consumers only if what they depend on has capacity to spare."
  zh: "查看消费者的线程堆栈。只有在其依赖的服务还有余量时才增加消费者。"
run-check:
  en: "Run the group check."
  zh: "运行消费组诊断。"
wait:
  en: "No action is needed unless that is too long."
  zh: "如果可以接受这个时间，则无需处理。"
enable-consuming:
  en: "Enable consuming in the group's settings if this is not intended."
  zh: "如果不是有意为之，请在消费组配置中启用消费。"
resume:
  en: "Resume the group when the reason no longer applies: contrail group resume {group}"
  zh: "暂停原因消除后，请恢复消费：contrail group resume {group}"
resume-or-keep:
  en: "Resume the group in time (contrail group resume {group}), or raise the retention (contrail cluster retention)."
  zh: "请及时恢复消费（contrail group resume {group}），或延长消息保留时间（contrail cluster retention）。"
raise-limit:
  en: "Raise or remove the limit if the backlog is not acceptable: contrail group limit {group} RATE. More consumers will not help."
  zh: "如果不能接受堆积，请调高或取消限流：contrail group limit {group} RATE。增加消费者没有作用。"
raise-quota:
  en: "Find out why the senders are this fast, or raise the quota with contrail quota set."
  zh: "请查明发送速率为何这么高，或用 contrail quota set 调高配额。"
unblock-queue:
  en: "Find out why that message does not finish. If it cannot be fixed now, move it to the dead-letter queue: contrail group unblock {group} --topic {topic} --broker-group {broker} --queue {queue}"
  zh: "请查明这条消息为何处理不完。如果暂时无法修复，可将其转入死信队列：contrail group unblock {group} --topic {topic} --broker-group {broker} --queue {queue}"
align-subscriptions:
  en: "Bring all consumers to the same subscription, or move the different ones to a group of their own."
  zh: "让所有消费者使用相同的订阅关系，或把不同的消费者移到单独的组。"
set-instance-names:
  en: "Set a different instance name in each process."
  zh: "为每个进程设置不同的实例名。"
check-senders:
  en: "Check with the topic's producers whether this is intended."
  zh: "向该 Topic 的生产者确认这是否符合预期。"
check-upstream:
  en: "Look at {forwarder} first: it is completing fewer messages than usual."
  zh: "先检查 {forwarder}：它处理的消息比平时少。"
inspect-forwarding:
  en: "Read the logs of {group} for swallowed send errors or a changed filter. Acknowledged messages are not delivered again."
  zh: "查看 {group} 的日志，排查被吞掉的发送异常或变更的过滤条件。已确认的消息不会再次投递。"
compare-messages:
  en: "Compare the new messages with earlier ones."
  zh: "对比新消息与之前的消息。"
start-producer:
  en: "Start a producer of {producer} before the transactions are discarded."
  zh: "在事务被丢弃之前，启动 {producer} 的生产者。"
fix-checker:
  en: "Fix the transaction checker of {producer}, or decide the transactions by hand before they are discarded."
  zh: "修复 {producer} 的事务回查逻辑，或在事务被丢弃之前手动提交或回滚。"

coverage-starting:
  en: "This node has collected signals for less than 75 s, so it may not see every problem yet."
  zh: "本节点采集信号不足 75 秒，可能还无法发现所有问题。"
coverage-missing:
  en: "There are no current signals from {brokers}, so problems there are unknown."
  zh: "缺少 {brokers} 的最新信号，无法判断其上是否有问题。"
coverage-interrupted:
  en: "Signals were interrupted in the last 45 s, so a new problem may not be visible yet."
  zh: "最近 45 秒内信号曾中断，新出现的问题可能还看不到。"
coverage-no-replica:
  en: "This node has no replica of {brokers}, so problems there may be missing."
  zh: "本节点没有 {brokers} 的副本，可能遗漏那里的问题。"
coverage-no-group:
  en: "This node does not know the consumer group."
  zh: "本节点没有该消费组的信息。"
coverage-timeout:
  en: "Looking up findings took more than {timeout:duration}, so this alert was sent without them."
  zh: "查询诊断结果超过 {timeout:duration}，本条告警未附带诊断结果。"
coverage-stale:
  en: "The last analysis is {age:duration} old, so current problems are unknown."
  zh: "最近一次分析在 {age:duration}之前，当前是否有问题未知。"
coverage-crowded:
  en: "{topic} has more than {limit:number} tags, producer groups, hosts or clients, so a change in just one of them may not be found."
  zh: "{topic} 的 Tag、生产者组、主机或客户端超过 {limit:number} 个，其中单独一个发生变化时可能无法发现。"
coverage-limited:
  en: "Some traffic is not analyzed. The limits are {groups:number} active groups, {consumers:number} consumers, {queues:number} queues and {topics:number} topics."
  zh: "部分流量未被分析。上限为 {groups:number} 个活跃消费组、{consumers:number} 个消费者、{queues:number} 个队列和 {topics:number} 个 Topic。"
