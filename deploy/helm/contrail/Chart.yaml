apiVersion: v2
name: contrail
description: A message broker for Apache RocketMQ clients that traces every message
type: application
version: 0.8.0
appVersion: "0.8.0"
