// The loads on users and roles.
package main

import (
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

// grants gives one role a permission for each key.
func grants(clients []*etcd.Client) func() []float64 {
	must(clients[0].RoleAdd(ctx, "reader"))
	grant := func(client *etcd.Client) bool {
		n := int(filled.Add(1))
		return n <= load.Keys &&
			must(client.RoleGrantPermission(ctx, "reader", keyOf(n), "", etcd.PermissionType(etcd.PermRead))) != nil
	}
	return func() []float64 { return run(clients, load.Clients, grant) }
}

// firstSignIn turns authentication on, and times a sign-in with a password that the member has not checked before.
func firstSignIn(client *etcd.Client) func() []float64 {
	must(client.UserAdd(ctx, "root", "secret"))
	must(client.UserGrantRole(ctx, "root", "root"))
	must(client.AuthEnable(ctx))
	return func() []float64 {
		start := time.Now()
		must(client.Authenticate(ctx, "root", "secret"))
		return []float64{millisSince(start)}
	}
}
