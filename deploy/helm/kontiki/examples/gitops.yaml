# For tools that run `helm template`, such as Argo CD. They can't read a generated secret back, so you create both.
peerSecret:
  existingSecret: kontiki-peer
auth:
  enabled: true
  existingSecret: kontiki-root
bootstrapOnce: true
