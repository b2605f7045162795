# A file that spells out the defaults, as those do that began as etcd's sample.
name: 'default'
data-dir: /var/lib/etcd
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
max-snapshots: 5
max-wals: 5
listen-client-urls: http://localhost:2379
advertise-client-urls: http://localhost:2379
listen-peer-urls: http://localhost:2380
initial-advertise-peer-urls: http://localhost:2380
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
force-new-cluster: false
strict-reconfig-check: false
cors:
discovery:
discovery-srv:
discovery-fallback: 'proxy'
proxy: 'off'
proxy-failure-wait: 5000
proxy-read-timeout: 0
enable-pprof: true
client-transport-security: &off
  cert-file:
  key-file:
  trusted-ca-file:
  client-cert-auth: false
  auto-tls: false
peer-transport-security:
  <<: *off
  allowed-cn:
  allowed-hostname:
self-signed-cert-validity: 1
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
log-level: debug
logger: zap
log-outputs: [stderr]
auto-compaction-mode: periodic
auto-compaction-retention: "1"
