// Watch fan-out: every client watches one key, which is written at a fixed rate.
package main

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const lastValue = "end"

// fanOut times each event from the start of its put to its arrival at a watcher.
func fanOut(clients []*etcd.Client) func() []float64 {
	key, start := keyOf(0), time.Now()
	times := make([][]float64, load.Clients)
	var watchers sync.WaitGroup
	for i := range times {
		events := watch(clients[i%len(clients)], key)
		watchers.Go(func() { times[i] = delays(events, start) })
	}
	return func() []float64 {
		puts := run(clients, 1, func(client *etcd.Client) bool {
			sent := strconv.FormatFloat(millisSince(start), 'f', 3, 64)
			return must(client.Put(ctx, key, sent+" "+value)) != nil
		})
		must(clients[0].Put(ctx, key, lastValue))
		watchers.Wait()
		all := slices.Concat(times...)
		if len(all) != len(puts)*load.Clients {
			panic("a watch lacks events")
		}
		return all
	}
}

func delays(events etcd.WatchChan, start time.Time) (times []float64) {
	for response := range events {
		for _, event := range response.Events {
			sent, _, _ := strings.Cut(string(event.Kv.Value), " ")
			if sent == lastValue {
				return times
			}
			times = append(times, millisSince(start)-must(strconv.ParseFloat(sent, 64)))
		}
	}
	panic("a watch has ended")
}

// watch returns once the server has created the watch.
func watch(client *etcd.Client, key string, options ...etcd.OpOption) etcd.WatchChan {
	events := client.Watch(ctx, key, append(options, etcd.WithCreatedNotify())...)
	if !(<-events).Created {
		panic("a watch was not created")
	}
	return events
}
