// The loads whose cost may grow with the number of keys or watches.
package main

import (
	"context"
	"fmt"
	"sync"

	etcd "go.etcd.io/etcd/client/v3"
)

const longPageSize = 500

// pastPages times the pages of lists of all keys at a past revision.
func pastPages(clients []*etcd.Client) func() []float64 {
	revision := must(clients[0].Put(ctx, keyOf(0), value)).Header.Revision - 1
	from := keyOf(0)
	return func() []float64 {
		return run(clients, 1, func(client *etcd.Client) bool {
			page := must(client.Get(ctx, from, etcd.WithRange(keyOf(load.Keys)), etcd.WithLimit(longPageSize), etcd.WithRev(revision)))
			from = keyOf(0)
			if page.More {
				from = string(page.Kvs[longPageSize-1].Key) + "\x00"
			}
			return true
		})
	}
}

// shortWatches times rounds that watch a new prefix, put a key, wait for its event and cancel the watch.
func shortWatches(clients []*etcd.Client) func() []float64 {
	var created sync.WaitGroup
	for i := range load.IdleWatches {
		created.Go(func() { watch(clients[0], fmt.Sprintf("idle/%d/", i), etcd.WithPrefix()) })
	}
	created.Wait()
	// One watch stays in any case, because the client closes a stream with its last watch.
	watch(clients[0], "idle")
	job := 0
	return func() []float64 {
		return run(clients, 1, func(client *etcd.Client) bool {
			job++
			prefix := fmt.Sprintf("job/%d/", job)
			watching, cancel := context.WithCancel(ctx)
			defer cancel()
			events := client.Watch(watching, prefix, etcd.WithPrefix(), etcd.WithCreatedNotify())
			<-events
			must(client.Put(ctx, prefix+"result", "done"))
			if len((<-events).Events) != 1 {
				panic("a watch lacks its event")
			}
			return true
		})
	}
}
