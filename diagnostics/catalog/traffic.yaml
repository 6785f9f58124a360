# The evidence for a line of the map, by traffic.Proof.
recorded:
  en: "The broker received or delivered these messages."
  zh: "Broker 收到或投递过这些消息。"
trace:
  en: "Messages carry the trace context of messages that the same process consumed."
  zh: "消息携带了同一进程此前所消费消息的追踪上下文。"
keys:
  en: "Messages have the keys of messages that this group held when they were sent."
  zh: "消息发送时，该消费组正持有具有相同 Key 的消息。"
process:
  en: "One process both consumes and sends, but the two may be unrelated."
  zh: "同一进程既消费又发送，但两者不一定相关。"
host:
  en: "Consumers and producers run on the same host. This is a guess."
  zh: "消费者与生产者在同一主机上，仅为推测。"
apportioned:
  en: "Several applications send to this topic, so its deliveries are divided by their share of the sends."
  zh: "多个应用向该主题发送消息，投递数按各自的发送占比估算。"
