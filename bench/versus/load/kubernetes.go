// The kinds of calls that Kubernetes API servers make, on objects that a fill has written.
package main

import (
	"math/rand/v2"
	"strconv"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const (
	apiServers    = 3
	pageSize      = 100
	pages         = 5
	eventBytes    = 500
	leaseSeconds  = 3600
	compactPeriod = time.Second
)

// kubernetes times updates (60 %), gets (28 %), events with a lease (10 %) and paged lists (2 %). Meanwhile each API
// server watches all objects, and the history is compacted.
func kubernetes(clients []*etcd.Client) func() []float64 {
	for i := range apiServers {
		events := watch(clients[i%len(clients)], load.Prefix+"/", etcd.WithPrefix(), etcd.WithPrevKV())
		go func() {
			for response := range events {
				must(0, response.Err())
			}
		}()
	}
	lease := must(clients[0].Grant(ctx, leaseSeconds)).ID
	return func() []float64 {
		go compactPeriodically(clients[0])
		return run(clients, load.Clients, func(client *etcd.Client) bool {
			key := keyOf(rand.IntN(load.Keys))
			switch percent := rand.IntN(100); {
			case percent < 60:
				update(client, key)
			case percent < 88:
				must(client.Get(ctx, key))
			case percent < 98:
				event := "events/" + strconv.Itoa(rand.Int())
				isNew := etcd.Compare(etcd.ModRevision(event), "=", 0)
				must(client.Txn(ctx).If(isNew).Then(etcd.OpPut(event, value[:eventBytes], etcd.WithLease(lease))).Commit())
			default:
				listInPages(client)
			}
			return true
		})
	}
}

// update writes an object unless it has changed since it was read.
func update(client *etcd.Client, key string) {
	isUnchanged := etcd.Compare(etcd.ModRevision(key), "=", must(client.Get(ctx, key)).Kvs[0].ModRevision)
	must(client.Txn(ctx).If(isUnchanged).Then(etcd.OpPut(key, value)).Else(etcd.OpGet(key)).Commit())
}

// listInPages reads all pages at the revision of the first.
func listInPages(client *etcd.Client) {
	first := rand.IntN(load.Keys - pages*pageSize + 1)
	from, end, revision := keyOf(first), keyOf(first+pages*pageSize), int64(0)
	for range pages {
		page := must(client.Get(ctx, from, etcd.WithRange(end), etcd.WithLimit(pageSize), etcd.WithRev(revision)))
		from = string(page.Kvs[pageSize-1].Key) + "\x00"
		if revision == 0 {
			revision = page.Header.Revision
		}
	}
}

// compactPeriodically compacts to the revision of one period earlier.
func compactPeriodically(client *etcd.Client) {
	for {
		revision := must(client.Put(ctx, "compacted", "")).Header.Revision
		time.Sleep(compactPeriod)
		must(client.Compact(ctx, revision))
	}
}
