// Package kubernetes holds the versions of the Kubernetes modules whose own tests test/platforms/etcd-tools/kubernetes-suites.ts
// runs against Kontiki.
package kubernetes

import (
	_ "k8s.io/apiextensions-apiserver/test/integration/fixtures"
	_ "k8s.io/apiserver/pkg/storage/etcd3/testserver"
)
