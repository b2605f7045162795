apiVersion: v2
name: kontiki
description: A replicated key-value store with the etcd v3 API
type: application
version: 0.14.0
appVersion: 0.14.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd, raft, key-value]
annotations:
  licenses: Apache-2.0
