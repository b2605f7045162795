apiVersion: v2
name: kontiki-app
description: An application whose replicas are the nodes of its own database
type: application
version: 0.14.0
kubeVersion: ">=1.30.0-0"
keywords: [sqlite, raft, node]
annotations:
  licenses: Apache-2.0
