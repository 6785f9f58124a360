# Sentences around a list of findings in plain text: the CLI, explanations and alert notifications.
title: {en: "{severity:phrase}: {title}", zh: "{severity:phrase}：{title}"}
critical: {en: "critical", zh: "紧急"}
major: {en: "major", zh: "重要"}
warning: {en: "warning", zh: "提示"}
since: {en: "Since {since}", zh: "开始于 {since}"}
stale:
  en: "This is the last known state; signals are missing."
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

# Alert notifications.
finding: {en: "Finding: {title}", zh: "诊断：{title}"}
more:
  en: "The console shows {count:count|more finding|more findings}."
  zh: "另有 {count:number} 条诊断结果，请在控制台查看。"
no-cause:
  en: "Live diagnosis has not identified a cause."
  zh: "实时诊断尚未确定原因。"
incomplete:
  en: "Live diagnosis is incomplete. {reason}"
  zh: "实时诊断不完整。{reason}"
