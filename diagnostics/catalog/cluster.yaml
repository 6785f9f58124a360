# Problems of a cluster (cmd/contrail/internal/health). CODE says what is wrong, and CODE.next what to do about it.
no-leader:
  en: "{group} has no leader that this node can reach, so sends to it fail."
  zh: "{group} 没有本节点可达的主节点，发往它的消息会失败。"
no-leader.next:
  en: "Start a majority of its nodes, and check the network between them."
  zh: "请启动它的多数节点，并检查节点之间的网络。"
log-repairing:
  en: "The log of {group} on {node} was damaged. That replica does not vote until it has copied the log from a leader."
  zh: "{group} 在 {node} 上的日志已损坏。该副本从主节点复制完日志之前不参与投票。"
log-repairing.next:
  en: "Keep the other replicas running, and do not replace one that is down: it may have the only complete log. Check this node's disk."
  zh: "请保持其他副本运行，不要替换已停止的副本：它可能持有唯一完整的日志。同时检查该节点的磁盘。"
copy-lacks-space:
  en: "The replica of {group} on {node} needs {bytes:bytes} more disk space to copy the leader's log."
  zh: "{group} 在 {node} 上的副本还需要 {bytes:bytes} 磁盘空间才能复制主节点的日志。"
copy-lacks-space.next:
  en: "Start any node that is down, so that the replica can delete its old files. Otherwise enlarge the disk or lower the retention."
  zh: "请启动已停止的节点，以便该副本删除旧文件；否则请扩容磁盘或缩短保留期限。"
logs-damaged:
  en: "{group} cannot elect a leader, because {damaged} of its {replicas} replicas had damaged logs. Sends to it fail."
  zh: "{group} 的 {replicas} 个副本中有 {damaged} 个日志损坏，无法选出主节点，发往它的消息会失败。"
logs-damaged.next:
  en: "Stop the node with the intact log, run contrail backup salvage on it, and restore that backup."
  zh: "请停止日志完好的节点，在其上运行 contrail backup salvage，然后恢复该备份。"
replica-unknown:
  en: "The state of the replica of {group} on {node} is unknown."
  zh: "{group} 在 {node} 上的副本状态未知。"
replica-unknown.next:
  en: "The leader normally reports it within seconds. If it does not, check from the leader's node."
  zh: "主节点通常几秒内就会上报。若一直没有，请到主节点上查看。"
member-out-of-sync:
  en: "The replica of {group} on {node} is out of sync."
  zh: "{group} 在 {node} 上的副本未同步。"
member-out-of-sync.next:
  en: "It catches up by itself. If its lag does not shrink, check that node's disk and network."
  zh: "副本会自动追赶。若落后量不减少，请检查该节点的磁盘和网络。"
no-redundancy:
  en: "{group} has {inSync} of {replicas} replicas in sync, so one more failure can stop it."
  zh: "{group} 的 {replicas} 个副本中只有 {inSync} 个保持同步，再有一个故障就可能停止服务。"
no-redundancy.next:
  en: "Restart no other node until the missing replicas are back, or replace them."
  zh: "在缺失的副本恢复之前不要重启其他节点，也可以替换这些副本。"
node-down:
  en: "{node} is unreachable."
  zh: "{node} 无法连接。"
node-down.next:
  en: "Check its process, its log, the network, and whether its disk hangs. If it is lost, drain it and replace its replicas."
  zh: "请检查它的进程、日志、网络，以及磁盘是否卡住。若节点已无法恢复，请排空它并替换其副本。"
spare-node-down:
  en: "{node} is unreachable, but has no replicas."
  zh: "{node} 无法连接，但其上没有副本。"
spare-node-down.next:
  en: "That is normal for a node that has been replaced. Otherwise check its process and the network."
  zh: "若该节点已被替换，这是正常的。否则请检查它的进程和网络。"
node-outdated:
  en: "{node} runs a release that is too old for this cluster, so the upgraded nodes treat it as down."
  zh: "{node} 运行的版本过旧，无法加入该集群，已升级的节点将其视为宕机。"
node-outdated.next:
  en: "First stop every node that runs such a release. Then start them with the new version."
  zh: "请先停止所有运行此类旧版本的节点，再用新版本启动它们。"
node-silent:
  en: "{node} is connected, but has not reported its status."
  zh: "{node} 已连接，但尚未上报状态。"
node-silent.next:
  en: "That is normal while it starts. Otherwise check that this node can reach its broker port."
  zh: "节点启动期间这是正常的。否则请检查本节点能否访问它的 Broker 端口。"
log-failed:
  en: "A replica on {node} has stopped: {error}"
  zh: "{node} 上有副本已停止：{error}"
log-failed.next:
  en: "Check the node's disk, and then restart the node."
  zh: "请检查该节点的磁盘，然后重启节点。"
node-unfit:
  en: "{node} {fault:phrase}. It leads only if no other node can."
  zh: "{node} {fault:phrase}。只有其他节点都不能担任主节点时，它才会担任。"
node-unfit.next:
  en: "{advice:phrase}. It returns to service by itself."
  zh: "{advice:phrase}。之后它会自动恢复服务。"
unfit-disk:
  en: "cannot write to its data directory, which is missing or on a read-only or failed disk"
  zh: "无法写入数据目录：目录已丢失，或其磁盘为只读或已故障"
unfit-disk-advice:
  en: "If its files are lost, replace the node. Otherwise, check its disk and its kernel log, and make the file system writable again"
  zh: "若其文件已丢失，请替换该节点；否则请检查它的磁盘和内核日志，并让文件系统恢复可写"
unfit-stuck:
  en: "has a replica that hangs, usually because its disk does not respond"
  zh: "上有副本卡住，通常是因为磁盘没有响应"
unfit-stuck-advice:
  en: "Check the node's disk, and whether its file system is frozen"
  zh: "请检查该节点的磁盘，以及文件系统是否被冻结"
unfit-inodes:
  en: "has run out of inodes, so its log cannot create new files"
  zh: "的 inode 已耗尽，日志无法创建新文件"
unfit-inodes-advice:
  en: "Delete other programs' files from its file system, or enlarge it; do not delete anything in the data directory"
  zh: "请删除该文件系统中其他程序的文件，或为其扩容；不要删除数据目录中的任何内容"
unfit-files:
  en: "has run out of file descriptors, so it turns away new clients"
  zh: "的文件描述符已耗尽，正在拒绝新的客户端"
unfit-files-advice:
  en: "Stop the client that opens too many connections, or raise the limit of open files with prlimit and LimitNOFILE"
  zh: "请停止打开过多连接的客户端，或用 prlimit 和 LimitNOFILE 调大可打开文件数"
unfit-memory:
  en: "has run out of memory, so it rejects sends"
  zh: "的内存已耗尽，正在拒绝发送"
unfit-memory-advice:
  en: "Give the node more memory"
  zh: "请为该节点增加内存"
unfit-connections:
  en: "has reached a limit on connections, so it turns away new clients"
  zh: "的连接数已达上限，正在拒绝新的客户端"
unfit-connections-advice:
  en: "Stop the client that opens too many connections, or add memory or nodes"
  zh: "请停止打开过多连接的客户端，或增加内存或节点"
unfit-ports:
  en: "has run out of ephemeral ports, so it cannot open connections to other nodes"
  zh: "的临时端口已耗尽，无法连接其他节点"
unfit-ports-advice:
  en: "Stop the program that uses up the ports of its machine, or widen net.ipv4.ip_local_port_range"
  zh: "请停止占用该机器端口的程序，或扩大 net.ipv4.ip_local_port_range"
log-store-down:
  en: "{node} cannot offload segments to tiered storage: {error}"
  zh: "{node} 无法把日志段转存到分级存储：{error}"
log-store-down.next:
  en: "Check log.store and its credentials. Until then, the segments stay on the local disk."
  zh: "请检查 log.store 及其凭证。在此之前，日志段会留在本地磁盘上。"
disk-unknown:
  en: "{node} cannot determine its free disk space."
  zh: "{node} 无法获取磁盘剩余空间。"
disk-unknown.next:
  en: "Check the file system of its data directory."
  zh: "请检查其数据目录所在的文件系统。"
disk-nearly-full:
  en: "The disk of {node} is {used:percent} full, with {free:bytes} free."
  zh: "{node} 的磁盘已用 {used:percent}，剩余 {free:bytes}。"
disk-nearly-full.next:
  en: "{command:if|free-by-command|free-otherwise}"
  zh: "{command:if|free-by-command|free-otherwise}"
sends-stopped:
  en: "Broker group {group} rejects sends for lack of disk space. Consumers keep working."
  zh: "{group} 因磁盘空间不足而拒绝发送，消费不受影响。"
sends-stopped.next:
  en: "{down:if|free-by-starting|free-space}"
  zh: "{down:if|free-by-starting|free-space}"
reserve-used-up:
  en: "Broker group {group} has no disk space for sends, retries or due messages. Acks and offset commits stop next, or have stopped."
  zh: "{group} 已没有磁盘空间用于发送、重试和投递到期消息，消息确认和位点提交即将或已经停止。"
reserve-used-up.next:
  en: "{down:if|free-by-starting|free-space}"
  zh: "{down:if|free-by-starting|free-space}"
free-by-starting:
  en: "Start {down}, or free some space on the nodes whose disks are full."
  zh: "请启动 {down}，或在磁盘已满的节点上释放空间。"
free-space:
  en: "{command:if|free-by-command|free-otherwise}"
  zh: "{command:if|free-by-command|free-otherwise}"
free-by-command:
  en: "Free some space, or delete the oldest messages of all broker groups, consumed or not, with `{command}`. Without --yes, it only shows what would be deleted."
  zh: "请释放空间，或执行 `{command}` 删除所有 Broker 组中最旧的消息（无论是否已消费）。不加 --yes 时只显示将被删除的内容。"
free-otherwise:
  en: "{setting:if|free-by-offloading|free-by-hand}"
  zh: "{setting:if|free-by-offloading|free-by-hand}"
free-by-offloading:
  en: "Free some space, or check that log.store works, lower {setting} and restart the nodes one at a time. That deletes no messages."
  zh: "请释放空间，或确认 log.store 可用后调低 {setting} 并逐个重启节点。这不会删除消息。"
free-by-hand:
  en: "Delete other files or enlarge the disk. A node with a full disk cannot store new messages."
  zh: "请删除其他文件或扩容磁盘。磁盘写满后，该节点无法存储新消息。"
certificate-expired:
  en: "The {use:phrase} certificate of {node} expired {ago:duration} ago."
  zh: "{node} 的{use:phrase}证书已过期 {ago:duration}。"
certificate-expired.next:
  en: "Replace the certificate's files. The node loads them without a restart."
  zh: "请替换证书文件，节点无需重启即可加载。"
certificate-expiring:
  en: "The {use:phrase} certificate of {node} expires in {left:duration}."
  zh: "{node} 的{use:phrase}证书将在 {left:duration}后过期。"
certificate-expiring.next:
  en: "Replace the certificate's files. The node loads them without a restart."
  zh: "请替换证书文件，节点无需重启即可加载。"
certificate-reload-failed:
  en: "{node} cannot reload its {use:phrase} certificate: {error}"
  zh: "{node} 无法重新加载{use:phrase}证书：{error}"
certificate-reload-failed.next:
  en: "Correct the files before the node's next restart. It still uses the previous certificate."
  zh: "请在节点下次重启前修正文件。节点目前仍在使用原来的证书。"
use-clients:
  en: "client port"
  zh: "客户端端口"
use-console:
  en: "console"
  zh: "控制台"
use-replication:
  en: "replication"
  zh: "复制端口"
trail-down:
  en: "The trail is down on {node}: {error}"
  zh: "{node} 的轨迹不可用：{error}"
trail-down.next:
  en: "Check ClickHouse and the node's log. Sending and consuming are not affected."
  zh: "请检查 ClickHouse 和该节点的日志。消息收发不受影响。"
trail-behind:
  en: "The trail is {lag:duration} behind {node}."
  zh: "轨迹比 {node} 落后 {lag:duration}。"
trail-behind.next:
  en: "Check whether ClickHouse is short of CPU or memory. Searches miss recent messages until it catches up."
  zh: "请检查 ClickHouse 的 CPU 和内存是否不足。追上之前，查询不到最近的消息。"
trail-replica-down:
  en: "The trail's replica on {node} is down, so the trail has no redundancy."
  zh: "{node} 上的轨迹副本不可用，轨迹已没有冗余。"
trail-replica-down.next:
  en: "Read that node's log, or start the node if it is down. Until then, losing the other replica loses the trail's history."
  zh: "请查看该节点的日志；如果节点已停止，请启动它。恢复之前，若另一个副本也丢失，轨迹历史将无法找回。"
alert-firing:
  en: "The alert {rule} is firing: {summary}"
  zh: "告警 {rule} 正在触发：{summary}"
alert-firing.next:
  en: "Run contrail alerts, or open the alert in the console."
  zh: "请运行 contrail alerts，或在控制台中打开该告警。"
change-failed:
  en: "This node cannot start its replica of {group}: {error}"
  zh: "本节点无法启动 {group} 的副本：{error}"
change-failed.next:
  en: "Remove the cause. The node keeps retrying."
  zh: "请排除故障原因，节点会持续重试。"
node-drained:
  en: "{node} is drained."
  zh: "{node} 已排空。"
node-drained.next:
  en: "If it was drained for maintenance, undrain it afterwards. A node that was replaced stays drained."
  zh: "如果是为维护而排空，请在维护结束后取消排空。已被替换的节点保持排空即可。"
node-stopping:
  en: "{node} is stopping, and is moving its clients to other nodes."
  zh: "{node} 正在停止，并将其客户端迁往其他节点。"
node-stopping.next:
  en: "Wait for it to exit. A second signal stops it at once, but can fail sends."
  zh: "请等待它退出。再发一次信号可使其立即停止，但可能导致发送失败。"
node-stopping-needed:
  en: "{node} is stopping, but {group} has no majority without it."
  zh: "{node} 正在停止，但没有它 {group} 将失去多数派。"
node-stopping-needed.next:
  en: "Bring the other replicas back. The node waits for them only as long as shutdown.keepMajorityFor allows."
  zh: "请恢复其他副本。该节点最多等待 shutdown.keepMajorityFor 设定的时长。"
stop-no-leader:
  en: "{group} has no leader."
  zh: "{group} 没有主节点。"
stop-no-leader.next:
  en: "Start its other nodes first."
  zh: "请先启动它的其他节点。"
stop-loses-majority:
  en: "{group} would lose its majority (other replicas that can vote: {left}; needed: {needed})."
  zh: "{group} 将失去多数派（其他可投票的副本：{left}；需要：{needed}）。"
stop-loses-majority.next:
  en: "Wait until its other replicas run, can store messages and have caught up."
  zh: "请等待它的其他副本恢复运行、能够存储消息并追平。"
stop-too-few-replicas:
  en: "{group} has fewer than three replicas, so every stop interrupts it."
  zh: "{group} 的副本少于三个，任何停机都会使其中断。"
stop-too-few-replicas.next:
  en: "Add replicas first, or accept the interruption."
  zh: "请先添加副本，或接受这次中断。"
stop-disk-full:
  en: "{group} would reject sends, because the disk of {node} is full."
  zh: "{node} 的磁盘已满，{group} 将拒绝发送。"
stop-disk-full.next:
  en: "Free some space there first."
  zh: "请先在该节点上释放空间。"
stop-too-early:
  en: "{node} has just restarted or recovered, and clients may not know yet."
  zh: "{node} 刚刚重启或恢复，客户端可能尚未感知。"
stop-too-early.next:
  en: "Wait another {left:duration}."
  zh: "请再等待 {left:duration}。"
versions-differ:
  en: "Nodes run different versions: {versions}."
  zh: "各节点的版本不一致：{versions}。"
versions-differ.next:
  en: "Finish the upgrade, one node at a time."
  zh: "请逐个节点完成升级。"
retention-ignored:
  en: "{node} ignores the stored retention, and deletes messages according to its configuration file."
  zh: "{node} 未采用集群保存的保留策略，仍按其配置文件删除消息。"
retention-ignored.next:
  en: "Remove log.ignoreStoredRetention from its file and restart it."
  zh: "请从其配置文件中删除 log.ignoreStoredRetention 后重启。"
retention-paused:
  en: "{node} deletes no messages, because it has not learned the stored retention since it started."
  zh: "{node} 启动后尚未获取集群保存的保留策略，因此暂不删除消息。"
retention-paused.next:
  en: "Check that the first broker group has a leader, and that the node can reach its broker port."
  zh: "请确认第一个 Broker 组有主节点，且该节点能访问其 Broker 端口。"
messages-missing:
  en: "{node} cannot read some long-kept messages or dead letters: {error}"
  zh: "{node} 无法读取部分长期保留的消息或死信：{error}"
messages-missing.next:
  en: "In a cluster, the replica repairs itself once all other nodes are up. On a single node, stop it and run contrail log salvage, or restore a backup. If a group is blocked by messages that could not be salvaged, skip them with contrail group reset-offset."
  zh: "在集群中，其他节点全部在线后，该副本会自动修复。单节点请先停止节点，再运行 contrail log salvage，或从备份恢复。如果消费者组被无法恢复的消息阻塞，请用 contrail group reset-offset 重置消费位点以跳过这些消息。"
deleted-early:
  en: "Messages of {topic} were deleted before their time, for lack of space on {node}."
  zh: "{node} 空间不足，{topic} 的消息被提前删除。"
deleted-early.next:
  en: "Add disk space, raise log.keepBytes if it is set, or shorten the retention of the largest topics. Let groups that are far behind catch up, or mark them as unused."
  zh: "请扩容磁盘、调大 log.keepBytes（如已设置），或缩短占用空间最多的主题的保留时间。让严重落后的消费组追上进度，或将其标记为未使用。"
clock-differs:
  en: "The clock of {node} is {by:duration} off from the other nodes', so it leads only if no other node can."
  zh: "{node} 的时钟与其他节点相差 {by:duration}，仅在其他节点都无法担任时才会成为主节点。"
clock-differs.next:
  en: "Fix its time synchronization. No restart is needed."
  zh: "请修复该节点的时间同步，无需重启。"
deletion-waits:
  en: "{node} started long after its last write. In case its clock is wrong, it deletes nothing by age for another {left:duration}."
  zh: "{node} 的启动时间距上次写入已很久。为防止时钟有误，接下来 {left:duration} 内不会按时间删除消息。"
deletion-waits.next:
  en: "Check its clock. If the time is right, you need do nothing."
  zh: "请检查该节点的时钟。如果时间正确，则无需处理。"
log-shorter:
  en: "{node} has deleted old messages of {group} that the other replicas still have, so it leads only if no other node can."
  zh: "{node} 已删除 {group} 中其他副本仍保留的旧消息，仅在其他节点都无法担任时才会成为主节点。"
log-shorter.next:
  en: "This ends when those messages expire on the other replicas."
  zh: "这些消息在其他副本上过期后，此状态会自动解除。"
retention-differs:
  en: "The nodes' configuration files set different retention limits."
  zh: "各节点配置文件中的保留策略不一致。"
retention-differs.next:
  en: "Set the retention for the whole cluster. Until then, a message is deleted when most nodes would delete it."
  zh: "请为整个集群统一设置保留策略。在此之前，只有多数节点都会删除的消息才会被删除。"
backup-failed:
  en: "The last backup failed: {error}"
  zh: "最近一次备份失败：{error}"
backup-failed.next:
  en: "Remove the cause, and run contrail backup again."
  zh: "请排除故障原因后重新运行 contrail backup。"
backup-none:
  en: "No backup has been reported."
  zh: "尚无备份记录。"
backup-none.next:
  en: "Run contrail backup on a schedule if you need to restore messages after a loss."
  zh: "若需要在数据丢失后恢复消息，请定期运行 contrail backup。"
site-standby:
  en: "Site {site} is the standby of site {peer}: it has no leaders and serves no clients."
  zh: "站点 {site} 是站点 {peer} 的备站点：没有 Leader，也不为客户端提供服务。"
site-standby.next:
  en: "Run contrail site status to see both sites."
  zh: "运行 contrail site status 查看两个站点。"
site-switching:
  en: "A switch between the sites has not finished, and writes may be rejected."
  zh: "站点切换尚未完成，写入可能被拒绝。"
site-switching.next:
  en: "If its command has ended, repeat it or run contrail site cancel."
  zh: "若切换命令已退出，请重新执行，或运行 contrail site cancel。"
standby-behind:
  en: "The standby site is {lag:duration} behind."
  zh: "备站点落后 {lag:duration}。"
standby-behind.next:
  en: "Run contrail site status, which names the problem of each node."
  zh: "运行 contrail site status，查看每个节点的问题。"
standby-unknown:
  en: "It is unknown how far the standby site is behind."
  zh: "无法确定备站点落后多少。"
standby-unknown.next:
  en: "Run contrail site status, which names the problem of each node."
  zh: "运行 contrail site status，查看每个节点的问题。"
standby-problem:
  en: "The standby site is not up to date: {cause}"
  zh: "备站点未同步：{cause}"
standby-problem.next:
  en: "Run contrail site status, which names the problem of each node."
  zh: "运行 contrail site status，查看每个节点的问题。"
backup-old:
  en: "The last successful backup started {age:duration} ago."
  zh: "最近一次成功的备份开始于 {age:duration}前。"
backup-old.next:
  en: "Check the job that runs contrail backup."
  zh: "请检查运行 contrail backup 的定时任务。"
secrets-unreadable:
  en: "{node} cannot decrypt the stored secrets of some users or receivers ({secrets} in all), so those do not work there."
  zh: "{node} 无法解密部分用户或接收方的 {secrets} 项已存密钥，这些用户或接收方在该节点上无法使用。"
secrets-unreadable.next:
  en: "Restart the nodes with the previous cluster key as their secondary key, or set those secrets again."
  zh: "请将原集群密钥设为备用密钥后重启各节点，或重新设置这些密钥。"
admin-secret-stale:
  en: "The admin's secret file on {node} does not hold the admin's current secret."
  zh: "{node} 上的管理员密钥文件与管理员当前的密钥不一致。"
admin-secret-stale.next:
  en: "Write the current secret to the file. Editing the file does not change the secret; contrail user set-secret does."
  zh: "请把当前密钥写入该文件。修改文件不会改变密钥，改密钥请使用 contrail user set-secret。"
key-rotation-mixed:
  en: "The cluster key is being rotated, and the nodes have different primary keys."
  zh: "集群密钥正在轮换，各节点的主密钥不一致。"
key-rotation-mixed.next:
  en: "Swap the two keys on the remaining nodes. Do not remove a key yet."
  zh: "请在其余节点上互换两个密钥，暂时不要移除任何密钥。"
key-rotation-partial:
  en: "The cluster key is being rotated. The secondary key {secondary} is not confirmed on these nodes, which is expected if you have yet to add it there or have already removed it: {nodes}."
  zh: "集群密钥正在轮换，以下节点未确认持有备用密钥 {secondary}（尚未添加或已经移除时属于正常情况）：{nodes}。"
key-rotation-partial.next:
  en: "Finish the current round of restarts before you start the next."
  zh: "请先完成本轮重启，再开始下一轮。"
key-rotation-reencrypting:
  en: "The cluster key is being rotated, and some stored secrets ({secrets} in all) still need the secondary key."
  zh: "集群密钥正在轮换，仍有 {secrets} 项已存密钥依赖备用密钥。"
key-rotation-reencrypting.next:
  en: "Do not remove that key yet. The leader of the first broker group re-encrypts them within seconds."
  zh: "暂时不要移除备用密钥。第一个 Broker 组的主节点会在几秒内重新加密。"
key-rotation-ready:
  en: "All nodes use the cluster key {primary} and also accept {secondary}, which no stored secret needs."
  zh: "所有节点都使用集群密钥 {primary}，同时接受 {secondary}；已存密钥均不依赖后者。"
key-rotation-ready.next:
  en: "If {secondary} is the new key, swap the two keys on each node. If it is the old key, remove it."
  zh: "若 {secondary} 是新密钥，请在各节点上互换两个密钥；若是旧密钥，请将其移除。"

# Obstacles to changes. Those that hold a change up for good are problems too.
cause-down:
  en: "is down"
  zh: "已宕机"
cause-cannot-work:
  en: "runs, but cannot work"
  zh: "在运行但无法工作"
unconsumed:
  en: "{consumerGroup} has not consumed {messages:count|message|messages} of {topic}."
  zh: "{consumerGroup} 尚未消费 {topic} 的 {messages:number} 条消息。"
unconsumed.next:
  en: "Let the group catch up, or delete it if it is no longer used."
  zh: "请等待该消费组追平；如已不再使用，请将其删除。"
unread:
  en: "No consumer group reads the {messages:count|message|messages} of {topic}."
  zh: "没有消费组读取 {topic} 的 {messages:number} 条消息。"
unread.next:
  en: "Consume them, or wait until retention has deleted them."
  zh: "请消费这些消息，或等待它们过期删除。"
broadcast-behind:
  en: "The broadcasting consumer {client} of {consumerGroup} has not received {messages:count|message|messages} of {topic}."
  zh: "{consumerGroup} 的广播消费者 {client} 尚未收到 {topic} 的 {messages:number} 条消息。"
broadcast-behind.next:
  en: "Start that consumer, or let it catch up. If it is gone for good, undo the retirement and retire the broker group again."
  zh: "请启动该消费者，或等待它追平。如果它已永久下线，请撤销停写，再重新停写该 Broker 组。"
broadcast-unknown:
  en: "It is unknown how much of {topic} the broadcasting consumer {client} of {consumerGroup} has received."
  zh: "无法得知 {consumerGroup} 的广播消费者 {client} 已收到 {topic} 的多少消息。"
broadcast-unknown.next:
  en: "Try again in 30 s, when it has pulled every queue."
  zh: "请在 30 秒后重试，届时它应已拉取每个队列。"
broadcast-offline:
  en: "It is unknown how much of {topic} the broadcasting group {consumerGroup} has received, because its consumers are offline."
  zh: "广播消费组 {consumerGroup} 的消费者不在线，无法得知它已收到 {topic} 的多少消息。"
broadcast-offline.next:
  en: "Start its consumers, and try again."
  zh: "请启动它的消费者后重试。"
broadcast-absent:
  en: "It is unknown which topics the broadcasting group {consumerGroup} reads and how much it has received, because its consumers are offline."
  zh: "广播消费组 {consumerGroup} 的消费者不在线，无法得知它读取哪些主题、已收到多少消息。"
broadcast-absent.next:
  en: "Start its consumers and try again, or delete the group if it is no longer used."
  zh: "请启动它的消费者后重试；如已不再使用，请删除该消费组。"
scheduled:
  en: "{messages:count|scheduled message or retry is|scheduled messages or retries are} not due yet."
  zh: "有 {messages:number} 条定时消息或重试尚未到期。"
scheduled.next:
  en: "Wait for them, or cancel them; see contrail schedule list."
  zh: "请等待其到期或将其取消，参见 contrail schedule list。"
transactions-open:
  en: "{messages:count|transaction is|transactions are} open."
  zh: "有 {messages:number} 个事务尚未结束。"
transactions-open.next:
  en: "Wait for their producers, or decide them; see contrail txn list."
  zh: "请等待生产者处理或手动决定，参见 contrail txn list。"
dead-letters:
  en: "{consumerGroup} has {messages:count|dead letter that was|dead letters that were} not resent."
  zh: "{consumerGroup} 有 {messages:number} 条死信尚未重发。"
dead-letters.next:
  en: "See contrail dlq list {consumerGroup}."
  zh: "参见 contrail dlq list {consumerGroup}。"
dead-letters-unknown:
  en: "It is unknown whether {messages:count|further dead letter|further dead letters} of {consumerGroup} {messages:plural|was|were} resent."
  zh: "无法得知 {consumerGroup} 的另外 {messages:number} 条死信是否已重发。"
dead-letters-unknown.next:
  en: "See contrail dlq list {consumerGroup}."
  zh: "参见 contrail dlq list {consumerGroup}。"
topic-retention:
  en: "{topic} keeps its messages for {keepFor:duration}, and that time is not over for {messages:count|message|messages} in this broker group."
  zh: "{topic} 的消息保留 {keepFor:duration}，该 Broker 组中还有 {messages:number} 条消息未到期。"
topic-retention.next:
  en: "Leave the broker group retired for another {left:duration}. A shorter --keep-for would also delete messages in the other broker groups."
  zh: "请让该 Broker 组再保持停写 {left:duration}。缩短 --keep-for 也会删除其他 Broker 组中的消息。"
dedup-window:
  en: "The deduplication of {topic} needs this broker group for another {left:duration}, to recognize repeats of its messages."
  zh: "{topic} 的去重在接下来的 {left:duration}内仍需要该 Broker 组来识别重复发送。"
dedup-window.next:
  en: "Wait that long, or shorten the topic's --dedup-window."
  zh: "请等待这段时间，或缩短该主题的 --dedup-window。"
sends-may-arrive:
  en: "Messages may still arrive from producers with older routes."
  zh: "使用旧路由的生产者可能仍会发来消息。"
sends-may-arrive.next:
  en: "Try again in {left:duration}."
  zh: "请在 {left:duration}后重试。"
replay-running:
  en: "The replay {replay} for {consumerGroup} may still need messages of this broker group; their number is unknown."
  zh: "{consumerGroup} 的回放 {replay} 可能仍需要该 Broker 组的消息，数量未知。"
replay-running.next:
  en: "Wait for it, or stop it; see contrail replay list."
  zh: "请等待其完成或将其停止，参见 contrail replay list。"
not-backed-up:
  en: "The messages since the last backup, at {since:time}, could never be restored."
  zh: "上次备份（{since:time}）之后的消息将永远无法恢复。"
not-backed-up.next:
  en: "Run contrail backup first."
  zh: "请先运行 contrail backup。"
trail-incomplete:
  en: "The trail lacks the latest records of {group}, so what became of those messages would stay unknown: {error}"
  zh: "轨迹中缺少 {group} 的最新记录，这些消息的去向将永远无法得知：{error}"
trail-incomplete.next:
  en: "Try again when contrail cluster status shows that the trail has caught up."
  zh: "请等 contrail cluster status 显示轨迹已追平后重试。"
topic-only-here:
  en: "The topic {topic} is in no other broker group."
  zh: "主题 {topic} 不在任何其他 Broker 组中。"
topic-only-here.next:
  en: "Run contrail topic set {topic} --extend-to {meta}."
  zh: "请运行 contrail topic set {topic} --extend-to {meta}。"
ordered-backlog:
  en: "Keys of {topic} would move to other queues, and could overtake the {messages:count|message|messages} that ordered consumers have left."
  zh: "{topic} 的 Key 会改发到其他队列，可能先于顺序消费者尚未处理的 {messages:number} 条消息被消费。"
ordered-backlog.next:
  en: "Stop its producers and let the consumers catch up, or add --force to accept that."
  zh: "请先停止其生产者并等待消费者消费完，或加上 --force 接受乱序。"
ordered-sends:
  en: "Keys of {topic} would move to other queues while producers are sending to ordered consumers."
  zh: "生产者仍在向顺序消费者发送消息，此时 {topic} 的 Key 会改发到其他队列。"
ordered-sends.next:
  en: "Stop its producers and let the consumers catch up, or add --force to accept that."
  zh: "请先停止其生产者并等待消费者消费完，或加上 --force 接受乱序。"
topics-unknown:
  en: "The topics and consumer groups of {group} are unknown, because none of its replicas responds."
  zh: "{group} 没有副本响应，无法得知它的主题和消费组。"
topics-unknown.next:
  en: "Start its nodes first."
  zh: "请先启动它的节点。"
contents-unled:
  en: "It is unknown what {group} holds, because it has no leader."
  zh: "{group} 没有主节点，无法得知其中的内容。"
contents-unled.next:
  en: "Start its nodes first. --force removes it anyway."
  zh: "请先启动它的节点。--force 会照样移除。"
contents-unknown:
  en: "It is unknown what {group} holds, because its leader has not answered: {error}"
  zh: "{group} 的主节点没有应答，无法得知其中的内容：{error}"
contents-unknown.next:
  en: "Try again."
  zh: "请重试。"
removed-earlier:
  en: "It is unknown here what the earlier removal of {group} has discarded."
  zh: "此处无法得知先前移除 {group} 时丢弃了什么。"
removed-earlier.next:
  en: "See contrail audit."
  zh: "参见 contrail audit。"
not-restored:
  en: "It is unknown what {group} held, because a restore has left it out."
  zh: "恢复时略过了 {group}，无法得知其中原有的内容。"
not-restored.next:
  en: "Have the producers send its unconsumed messages again."
  zh: "请由生产者重新发送其中未消费的消息。"
more-obstacles:
  en: "{count:count|further entry is|further entries are} not listed."
  zh: "另有 {count:number} 项未列出。"
more-obstacles.next:
  en: "Remove the listed obstacles, and check again."
  zh: "请先排除已列出的障碍，再重新检查。"
has-standby:
  en: "A broker group cannot be retired in a cluster with a standby site."
  zh: "有备用站点的集群不能停写 Broker 组。"
has-standby.next:
  en: "Keep the group, or take the standby site out of the configuration first."
  zh: "请保留该组，或先从配置中移除备用站点。"
migrating:
  en: "A broker group cannot be retired during a migration."
  zh: "迁移期间不能停写 Broker 组。"
migrating.next:
  en: "Finish the migration first."
  zh: "请先完成迁移。"
version-unknown:
  en: "The version of node {node} is unknown, because it does not respond, and an older one would forget the change."
  zh: "节点 {node} 没有响应，版本未知，而旧版本会丢失此变更。"
version-unknown.next:
  en: "Start or replace it first."
  zh: "请先启动或替换它。"
version-differs:
  en: "Node {node} runs version {version}, not {own}."
  zh: "节点 {node} 运行的版本是 {version}，而不是 {own}。"
version-differs.next:
  en: "Finish the upgrade first."
  zh: "请先完成升级。"
being-removed:
  en: "{group} rejects writes, because it is being removed."
  zh: "{group} 正在被移除，因此拒绝写入。"
being-removed.next:
  en: "If it is not removed, it accepts them again in {left:duration}."
  zh: "如果未被移除，它将在 {left:duration}后恢复写入。"
replacement-unusable:
  en: "The replacement of node {node} is stuck, because node {replacement} {cause:phrase}."
  zh: "节点 {node} 的替换已停滞，因为节点 {replacement} {cause:phrase}。"
replacement-unusable.next:
  en: "Bring node {replacement} back, or choose another node: contrail cluster drain {drain} --replace-by NODE"
  zh: "请恢复节点 {replacement}，或另选节点：contrail cluster drain {drain} --replace-by NODE"
new-member-unusable:
  en: "The new replica of {group} is stuck, because node {node} {cause:phrase}."
  zh: "{group} 的新副本已停滞，因为节点 {node} {cause:phrase}。"
new-member-unusable.next:
  en: "Bring node {node} back, repeat the command with another node, or give up: contrail cluster remove-member {node} --broker-group {group}"
  zh: "请恢复节点 {node}、改用其他节点重新执行命令，或放弃：contrail cluster remove-member {node} --broker-group {group}"
replacement-has-replicas:
  en: "Node {replacement}, the earlier replacement of node {node}, is down and has replicas that this change would leave there."
  zh: "节点 {node} 先前的替换节点 {replacement} 已宕机，而此变更不会迁走它上面的副本。"
replacement-has-replicas.next:
  en: "Run contrail cluster drain {replacement} --replace-by {by}, which also moves the rest of those of node {node}."
  zh: "请运行 contrail cluster drain {replacement} --replace-by {by}，它也会迁走节点 {node} 的其余副本。"
founder-down:
  en: "{group} cannot start, because its initial member, node {node}, is down."
  zh: "{group} 的初始成员节点 {node} 已宕机，因此无法启动。"
founder-down.next:
  en: "Start node {node}. If it is lost, replace it, run contrail cluster retire-group {group} --force and remove-group {group} --force, and add a group with another name."
  zh: "请启动节点 {node}。如果它已无法恢复，请先替换它，再运行 contrail cluster retire-group {group} --force 和 remove-group {group} --force，然后换一个名称添加 Broker 组。"
replica-down:
  en: "The addition of {group} is not complete, because node {node} is down."
  zh: "节点 {node} 已宕机，{group} 的添加尚未完成。"
replica-down.next:
  en: "Start node {node}, or replace it: contrail cluster drain {node} --replace-by NODE"
  zh: "请启动节点 {node}，或替换它：contrail cluster drain {node} --replace-by NODE"
majority-down:
  en: "A change waits for {group}, of whose {replicas} replicas only {running} can be reached."
  zh: "有变更在等待 {group}：它的 {replicas} 个副本中只有 {running} 个可达。"
majority-down.next:
  en: "Start its other nodes, because no replica can be replaced without a majority. {advice:phrase}"
  zh: "请启动它的其他节点，没有多数派就无法替换任何副本。{advice:phrase}"
lost-cluster-advice:
  en: "If their data is lost for good, restore a backup, which contrail backup salvage can make from a surviving replica."
  zh: "如果它们的数据已无法恢复，请从备份恢复；contrail backup salvage 可以用幸存的副本生成备份。"
lost-group-advice:
  en: "If their data is lost for good, only restoring a backup keeps the group's messages; contrail backup salvage can make one from a surviving replica. To give them up instead, run contrail cluster retire-group {group} --force, and then remove-group {group} --force."
  zh: "如果它们的数据已无法恢复，只有从备份恢复才能保留该组的消息；contrail backup salvage 可以用幸存的副本生成备份。若要放弃这些消息，请先运行 contrail cluster retire-group {group} --force，再运行 remove-group {group} --force。"
majority-at-risk:
  en: "The change of the replicas of {group} is stuck, because it would leave no majority while node {node} is down."
  zh: "{group} 的副本变更已停滞，因为节点 {node} 宕机期间，该变更会使其失去多数派。"
majority-at-risk.next:
  en: "Start node {node}, or replace it first: contrail cluster drain {node} --replace-by NODE"
  zh: "请启动节点 {node}，或先替换它：contrail cluster drain {node} --replace-by NODE"
no-successor:
  en: "Node {node} still leads {group}, because its other replicas are drained, down or unable to lead."
  zh: "节点 {node} 仍是 {group} 的主节点，因为其他副本已排空、已宕机或无法担任主节点。"
no-successor.next:
  en: "Start or undrain another of its nodes, or add a replica with contrail cluster add-member."
  zh: "请启动它的其他节点或取消其排空，或用 contrail cluster add-member 添加副本。"
leader-cannot-work:
  en: "Node {node} runs, but cannot work, so it must not lead."
  zh: "节点 {node} 在运行但无法工作，不能担任主节点。"
leader-cannot-work.next:
  en: "See contrail cluster status."
  zh: "参见 contrail cluster status。"
catching-up:
  en: "The replica of {group} on node {node} is catching up, at entry {entry} of {entries}."
  zh: "{group} 在节点 {node} 上的副本正在追赶，进度 {entry}/{entries}。"
electing:
  en: "{group} is electing a leader."
  zh: "{group} 正在选举主节点。"
leader-moving:
  en: "Node {node} leads {group} until another replica is ready."
  zh: "在其他副本就绪之前，{group} 的主节点仍是节点 {node}。"
replicas-changing:
  en: "{group} is switching to its new replicas."
  zh: "{group} 正在切换到新的副本。"
replicas-behind:
  en: "Not enough replicas of {group} have responded yet."
  zh: "{group} 已响应的副本还不够多。"
not-open:
  en: "This node has not opened {group} yet."
  zh: "本节点尚未打开 {group}。"
