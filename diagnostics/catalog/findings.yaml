# Findings of package diagnostics/findings.
consumer-hung:
  en: "{consumers} has completed nothing for {idle:duration}."
  zh: "{consumers} 已有 {idle:duration}没有完成任何消息。"
