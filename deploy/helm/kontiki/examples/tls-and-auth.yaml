# TLS from a Secret with tls.crt, tls.key and ca.crt. Clients need a certificate and a password.
tls:
  enabled: true
  existingSecret: kontiki-tls
  requireClientCertificate: true
auth:
  enabled: true
