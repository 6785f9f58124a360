# Searches inside bodies (ui/api/body_search.go).
empty:
  en: "No messages were stored in this time range."
  zh: "该时间范围内没有存储任何消息。"
complete:
  en: "{matched:number} of {messages:count|message|messages} {matched:plural|matches|match}. The whole time range was searched."
  zh: "{messages:number} 条消息中有 {matched:number} 条匹配，已搜索整个时间范围。"
partial:
  en: "{matched:count|match|matches} in {searched:number} of {messages:count|message|messages}. There may be more.{stop:phrase}"
  zh: "已搜索 {messages:number} 条消息中的 {searched:number} 条，找到 {matched:number} 条，可能还有更多。{stop:phrase}"
unknown:
  en: "No match in {searched:number} of {messages:count|message|messages}, but the search did not cover everything.{stop:phrase}"
  zh: "已搜索 {messages:number} 条消息中的 {searched:number} 条，未找到匹配项，但搜索并未覆盖全部内容。{stop:phrase}"
stopped-by-limit:
  en: " It stopped at its limit of matches."
  zh: "结果数已达上限，搜索已停止。"
stopped-by-maxBytes:
  en: " It stopped at its limit of bytes to read."
  zh: "读取量已达上限，搜索已停止。"
stopped-by-timeout:
  en: " It stopped at its time limit."
  zh: "用时已达上限，搜索已停止。"

# Gaps.
gap-unfinished:
  en: "{messages:count|message has|messages have} not been searched yet{until:if|until}."
  zh: "还有 {messages:number} 条消息尚未搜索{until:if|until}。"
until:
  en: ", all stored by {until:time}{utc:if|utc}"
  zh: "，均存储于 {until:time}{utc:if|utc} 及之前"
utc:
  en: " UTC"
  zh: " UTC"
gap-deleted:
  en: "{broker}: retention may have deleted messages that were stored by {until:time}{utc:if|utc}."
  zh: "{broker}：存储于 {until:time}{utc:if|utc} 及之前的消息可能已过期删除。"
gap-deleted-meanwhile:
  en: "{broker}: {messages:count|message was|messages were} deleted during the search."
  zh: "{broker}：有 {messages:number} 条消息在搜索期间被删除。"
gap-unreachable:
  en: "{broker} was not searched: {detail}"
  zh: "未能搜索 {broker}：{detail}"
gap-unreadable:
  en: "{broker}: a read error left {messages:count|message|messages} unsearched{until:if|until}: {detail}"
  zh: "{broker}：读取失败，有 {messages:number} 条消息未能搜索{until:if|until}：{detail}"
gap-unconfirmed:
  en: "{broker}: no leader confirmed that this node's replica is up to date, so the newest messages may be missing."
  zh: "{broker}：未能向 Leader 确认本节点的副本是最新的，可能缺少最新的消息。"
gap-lite-expired:
  en: "Lite topics that have expired were not searched."
  zh: "已过期的轻量主题未被搜索。"
gap-pending:
  en: "Scheduled messages that are not due and open transactions were not searched, and this range may have some. Search for their keys instead."
  zh: "未到期的定时消息和未决事务未被搜索，而该时间范围内可能有这类消息。请改为按 Key 搜索。"
gap-lite-limit:
  en: "{broker}: only the 1,000 most recently written lite topics were searched. Name a lite topic to search it."
  zh: "{broker}：只搜索了最近写入的 1,000 个轻量主题，其他轻量主题请指定名称搜索。"
gap-hidden:
  en: "{messages:count|message was|messages were} skipped, because you may not see {messages:plural|its|their} contents."
  zh: "有 {messages:number} 条消息的内容你无权查看，已跳过。"
gap-masked:
  en: "{messages:count|message was|messages were} searched without the masked values."
  zh: "有 {messages:number} 条消息的脱敏内容未参与搜索。"
gap-truncated:
  en: "Only the first 4 MiB of {messages:count|body|bodies} were searched."
  zh: "有 {messages:number} 个消息体只搜索了前 4 MiB。"
gap-corrupt:
  en: "{messages:count|body|bodies} could not be decompressed."
  zh: "有 {messages:number} 个消息体无法解压。"
gap-encoding:
  en: "{messages:count|body is|bodies are} not in UTF-8, so only ASCII text can be found there. Declare the encoding with the setting log.bodyEncoding, such as gbk."
  zh: "有 {messages:number} 个消息体不是 UTF-8 编码，其中只能找到 ASCII 文本。请用配置项 log.bodyEncoding 声明编码，例如 gbk。"
gap-not-json:
  en: "The condition needs JSON or Protobuf with a schema, and could not be applied to {messages:count|body|bodies}{detail:if|detail}."
  zh: "条件要求消息体为 JSON 或已配置 Schema 的 Protobuf，有 {messages:number} 个消息体无法判断{detail:if|detail}。"
gap-condition-failed:
  en: "The condition failed for {messages:count|message|messages}{detail:if|detail}."
  zh: "有 {messages:number} 条消息在计算条件时出错{detail:if|detail}。"
detail:
  en: " ({detail})"
  zh: "（{detail}）"
gap-missing-field:
  en: "{messages:count|message lacks|messages lack} a field or property that the condition uses{detail:if|detail}."
  zh: "有 {messages:number} 条消息缺少条件中用到的字段或属性{detail:if|detail}。"
