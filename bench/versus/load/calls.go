// The loads that repeat one kind of call.
package main

import (
	"math/rand/v2"
	"sync/atomic"

	etcd "go.etcd.io/etcd/client/v3"
)

var filled atomic.Int64

// call returns false when there is nothing left to do.
func call(client *etcd.Client) bool {
	key := keyOf(rand.IntN(load.Keys))
	switch load.Kind {
	case "fill":
		return fill(client, max(1, load.BatchSize))
	case "put":
		must(client.Put(ctx, key, value))
	case "get":
		must(client.Get(ctx, key))
	case "range":
		list(client, 100)
	case "list":
		list(client, 10_000)
	case "txn":
		exists := etcd.Compare(etcd.Version(key), ">", 0)
		must(client.Txn(ctx).If(exists).Then(etcd.OpPut(key, value)).Else(etcd.OpGet(key)).Commit())
	}
	return true
}

// fill writes the next keys, in one transaction if they are several.
func fill(client *etcd.Client, count int) bool {
	from := int(filled.Add(int64(count))) - count
	if from >= load.Keys {
		return false
	}
	if count == 1 {
		return must(client.Put(ctx, keyOf(from), value)) != nil
	}
	var puts []etcd.Op
	for n := from; n < min(from+count, load.Keys); n++ {
		puts = append(puts, etcd.OpPut(keyOf(n), value))
	}
	return must(client.Txn(ctx).Then(puts...).Commit()).Succeeded
}

func list(client *etcd.Client, count int) {
	from := rand.IntN(load.Keys - count + 1)
	if len(must(client.Get(ctx, keyOf(from), etcd.WithRange(keyOf(from+count)))).Kvs) != count {
		panic("a range lacks keys")
	}
}
