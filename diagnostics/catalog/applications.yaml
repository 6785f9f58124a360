# The explanation of an application.
title:
  en: "Application {name} has {instances:count|instance|instances} and {groups:count|consumer group|consumer groups}, with a backlog of {lag:count|message|messages}."
  zh: "应用 {name} 有 {instances:number} 个实例、{groups:number} 个消费组，堆积 {lag:number} 条消息。"
fine: {en: "No problems were found in its consumer groups.", zh: "其消费组未发现问题。"}
unknown: {en: "Its health is unknown, because the alerts are out of date.", zh: "告警状态已过期，健康状况未知。"}
only-sends: {en: "It has no consumer group, so its health is not judged.", zh: "该应用没有消费组，因此不评估其健康状况。"}
reconnecting:
  en: "A node has just started or failed, so some instances may not have reconnected yet."
  zh: "有节点刚刚启动或发生故障，部分实例可能尚未重连。"
down: {en: "It has had no instance since {at:time}.", zh: "自 {at:time} 起没有任何实例。"}
deployed:
  en: "It was last deployed or restarted at {at:time} (inferred): {started:count|instance|instances} started and {stopped:number} stopped."
  zh: "最近一次发布或重启在 {at:time}（推断）：启动 {started:number} 个实例，停止 {stopped:number} 个。"
source-declared: {en: "An operator has declared it. Its instances are inferred from client IDs.", zh: "该应用由运维人员声明，实例根据客户端 ID 推断。"}
source-service: {en: "It is inferred from its clients, and named after their OpenTelemetry service.name.", zh: "该应用根据客户端推断，名称取自 OpenTelemetry 的 service.name。"}
source-workload: {en: "It is inferred from its clients, and named after their Kubernetes host names.", zh: "该应用根据客户端推断，名称取自 Kubernetes 主机名。"}
source-producer-group: {en: "It is inferred from its clients, and named after their producer group.", zh: "该应用根据客户端推断，名称取自生产者组。"}
source-consumer-groups: {en: "It is inferred from its clients, and named after their consumer groups.", zh: "该应用根据客户端推断，名称取自消费组。"}
source-topic: {en: "It is inferred from its clients, and named after a topic that they send to.", zh: "该应用根据客户端推断，名称取自其发送的主题。"}
source-process: {en: "It is a single process without a group of its own.", zh: "该应用是单个进程，没有自己的分组。"}
not-found: {en: "There is no application {name}.", zh: "不存在应用 {name}。"}
