// Stands in for etcd's server in tests that start one inside their own process: see embed/embed.go.
module go.etcd.io/etcd/server/v3

go 1.27.0

require (
	go.etcd.io/etcd/client/pkg/v3 v3.7.0
	go.uber.org/zap v1.27.1
)
