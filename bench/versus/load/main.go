// One load of bench/versus.ts through etcd's own client. Takes and prints JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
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

// The fields are those of Load in contender.ts.
var load struct {
	Endpoint, Kind, Prefix               string
	Clients, Keys, ValueBytes, BatchSize int
	IdleWatches                          int
	Seconds, Rate                        float64
}
var value string
var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func keyOf(n int) string { return fmt.Sprintf("%s/%010d", load.Prefix, n) }

func millisSince(at time.Time) float64 { return 1000 * time.Since(at).Seconds() }

func connect() (clients []*etcd.Client) {
	for range min(load.Clients, connectionsMax) {
		client := must(etcd.New(etcd.Config{Endpoints: []string{load.Endpoint}}))
		must(client.Get(ctx, "connected"))
		clients = append(clients, client)
	}
	return clients
}

// schedule returns the function that waits until the next call is due, and returns that time. Without a rate a call is
// due at once. With a rate, a call that no client was free to send counts as late, so a stall cannot hide itself.
func schedule(start time.Time) func() time.Time {
	if load.Rate == 0 {
		return time.Now
	}
	var sent atomic.Int64
	return func() time.Time {
		due := start.Add(time.Duration(float64(sent.Add(1)-1) / load.Rate * float64(time.Second)))
		time.Sleep(time.Until(due))
		return due
	}
}

// run makes calls until the time is up or one returns false. It returns the milliseconds of each call.
func run(clients []*etcd.Client, callers int, call func(*etcd.Client) bool) []float64 {
	start := time.Now()
	next := schedule(start)
	times := make([][]float64, callers)
	var group sync.WaitGroup
	for i := range times {
		group.Go(func() {
			for at := next(); at.Sub(start).Seconds() < load.Seconds && call(clients[i%len(clients)]); at = next() {
				times[i] = append(times[i], millisSince(at))
			}
		})
	}
	group.Wait()
	return slices.Concat(times...)
}

// prepare sets up the watches and leases of a load, and returns the part that is timed.
func prepare(clients []*etcd.Client) func() []float64 {
	switch load.Kind {
	case "fanOut":
		return fanOut(clients)
	case "kubernetes":
		return kubernetes(clients)
	case "pastPages":
		return pastPages(clients)
	case "shortWatches":
		return shortWatches(clients)
	case "grant":
		return grants(clients)
	case "firstSignIn":
		return firstSignIn(clients[0])
	}
	return func() []float64 { return run(clients, load.Clients, call) }
}

func main() {
	// The client shares the processors with what it measures, so it collects garbage seldom.
	debug.SetGCPercent(800)
	must(0, json.Unmarshal([]byte(os.Args[1]), &load))
	value = strings.Repeat("v", load.ValueBytes)
	timed := prepare(connect())
	start := time.Now()
	times := timed()
	seconds := time.Since(start).Seconds()
	slices.Sort(times)
	quantile := func(q float64) float64 { return times[int(q*float64(len(times)-1))] }
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	must(0, json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"calls": float64(len(times)), "rate": float64(len(times)) / seconds,
		"p50Ms": quantile(0.5), "p99Ms": quantile(0.99), "p999Ms": quantile(0.999), "p9999Ms": quantile(0.9999),
		"maxMs": quantile(1), "cpuSeconds": float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9,
	}))
}
