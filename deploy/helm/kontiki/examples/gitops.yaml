# For tools that run `helm template`, such as Argo CD, with Secrets that you manage yourself.
peerSecret:
  existingSecret: kontiki-peer
auth:
  enabled: true
  existingSecret: kontiki-root
backup:
  enabled: true
  existingClaim: kontiki-backups
spread:
  nodes: AtLeastThree
