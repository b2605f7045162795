# TLS with a certificate that cert-manager issues and renews. The members load a renewed one without a restart.
tls:
  enabled: true
  certManager:
    issuerRef:
      name: internal-ca
      kind: ClusterIssuer
