apiVersion: v2
name: ottla
description: A Kafka-compatible distributed commit log, without a JVM
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
keywords: [kafka, streaming, messaging]
