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
ended-one: {en: "{since:time} to {until:time}  {title}", zh: "{since:time} 至 {until:time}  {title}"}
