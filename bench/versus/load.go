// One load of bench/versus.ts through etcd's own client: callers in a closed loop. Takes and prints JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const connectionsMax = 8

var load struct {
	Endpoint, Kind, Prefix    string
	Clients, Keys, ValueBytes int
	Seconds                   float64
}
var value string
var filled atomic.Int64

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func keyOf(n int) string { return fmt.Sprintf("%s/%010d", load.Prefix, n) }

func list(client *etcd.Client, count int) {
	from := rand.IntN(load.Keys - count + 1)
	if len(must(client.Get(context.Background(), keyOf(from), etcd.WithRange(keyOf(from+count)))).Kvs) != count {
		panic("a range lacks keys")
	}
}

// call returns false when there is nothing left to do.
func call(client *etcd.Client) bool {
	ctx, key := context.Background(), keyOf(rand.IntN(load.Keys))
	switch load.Kind {
	case "fill":
		n := int(filled.Add(1))
		return n <= load.Keys && must(client.Put(ctx, keyOf(n-1), value)) != nil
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

func connect() (clients []*etcd.Client) {
	for range min(load.Clients, connectionsMax) {
		client := must(etcd.New(etcd.Config{Endpoints: []string{load.Endpoint}}))
		must(client.Get(context.Background(), "connected"))
		clients = append(clients, client)
	}
	return clients
}

// run returns the sorted milliseconds of all calls.
func run(clients []*etcd.Client, start time.Time) []float64 {
	times := make([][]float64, load.Clients)
	var group sync.WaitGroup
	for i := range times {
		group.Go(func() {
			for at := time.Now(); at.Sub(start).Seconds() < load.Seconds && call(clients[i%len(clients)]); at = time.Now() {
				times[i] = append(times[i], 1000*time.Since(at).Seconds())
			}
		})
	}
	group.Wait()
	return slices.Sorted(slices.Values(slices.Concat(times...)))
}

func main() {
	// The client shares the processors with what it measures, so it collects garbage seldom.
	debug.SetGCPercent(800)
	must(0, json.Unmarshal([]byte(os.Args[1]), &load))
	value = strings.Repeat("v", load.ValueBytes)
	clients := connect()
	start := time.Now()
	times := run(clients, start)
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	must(0, json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"calls": float64(len(times)), "rate": float64(len(times)) / time.Since(start).Seconds(),
		"p50Ms": times[len(times)/2], "p99Ms": times[len(times)*99/100],
		"cpuSeconds": float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9,
	}))
}
