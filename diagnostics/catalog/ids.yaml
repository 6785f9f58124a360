# Searches by business ID (diagnostics/idmatch).
unindexed.unscanned:
  en: "Messages in {where:phrase} up to {until:time} were recorded without their business IDs, so only their keys were searched."
  zh: "{where:phrase}中 {until:time} 之前的消息没有记录业务 ID，只搜索了它们的 Key。"
unindexed.limited:
  en: "Some messages in {where:phrase} are too large or have too many IDs to be indexed completely."
  zh: "{where:phrase}中有些消息过大或 ID 过多，未被完整索引。"
unindexed.hidden:
  en: "The masked fields of {where:phrase} were not searched."
  zh: "{where:phrase}中已脱敏的字段未参与搜索。"
unindexed.withheld:
  en: "Values in {where:phrase} that look like phone, card or identity numbers are not indexed, and were not searched."
  zh: "{where:phrase}中形似手机号、卡号或证件号的值不会被索引，未参与搜索。"
unindexed.off:
  en: "The bodies in {where:phrase} were not searched, because the topic's business IDs are turned off."
  zh: "{where:phrase}已关闭业务 ID 索引，其消息体未参与搜索。"
unindexed.named:
  en: "Only the fields in the setting idFields were searched in {where:phrase}."
  zh: "{where:phrase}只搜索了 idFields 设置中指定的字段。"
unindexed.unreadable:
  en: "Some bodies in {where:phrase} are binary or free text, and were not searched."
  zh: "{where:phrase}中有些消息体是二进制或自由文本，未参与搜索。"
topics: {en: "{topics}{more:nonzero|more-topics}", zh: "主题 {topics} {more:nonzero|more-topics}"}
more-topics: {en: " and {more:count|other topic|other topics}", zh: "及另外 {more:number} 个主题"}
every-topic: {en: "all topics", zh: "所有主题"}
truncated:
  en: "This list stops at {limit:number} entries, so there may be more such topics."
  zh: "此列表最多 {limit:number} 项，可能还有更多此类主题。"
scan:
  en: "Scan the bodies of these topics, and of any other that may have the value in a field that is not indexed, and pass a match's message ID to contrail explain:"
  zh: "请扫描这些主题的消息体；其他主题如可能在未被索引的字段中含有该值，也应扫描。找到后，把消息 ID 传给 contrail explain："
scan-more: {en: "Do the same for {topics}.", zh: "对 {topics} 也请执行相同的命令。"}
only-keys:
  en: "Only keys were matched. The value also occurs in {fields}; to match it there, pass --field {field}."
  zh: "只匹配了 Key。该值也出现在 {fields} 中，如需按字段匹配，请指定 --field {field}。"
