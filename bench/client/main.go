// One round of bench/client.ts for etcd's own client: the same work as worker.mjs.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const loneCalls = 1000

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// rate runs work so many times, width at once, and returns runs a second.
func rate(count, width int, work func(key string)) float64 {
	start := time.Now()
	var next atomic.Int64
	var group sync.WaitGroup
	for range width {
		group.Go(func() {
			for n := next.Add(1); n <= int64(count); n = next.Add(1) {
				work(fmt.Sprint("keys/", n%1000))
			}
		})
	}
	group.Wait()
	return float64(count) / time.Since(start).Seconds()
}

func cpuUs() float64 {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}

// peakKb is 0 on other systems than Linux.
func peakKb() (kb float64) {
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	fmt.Sscan(rest, &kb)
	return kb
}

func main() {
	arg := func(i int) int { return must(strconv.Atoi(os.Args[i])) }
	calls, callers, watches, events, firstRevision := arg(2), arg(3), arg(4), arg(5), arg(6)
	client := must(etcd.New(etcd.Config{Endpoints: os.Args[1:2]}))
	ctx, value := context.Background(), strings.Repeat("v", 256)
	put := func(key string) { must(client.Put(ctx, key, value)) }
	get := func(key string) { must(client.Get(ctx, key)) }
	watch := func(string) {
		updates := client.Watch(ctx, "events/", etcd.WithPrefix(), etcd.WithRev(int64(firstRevision)))
		for seen := 0; seen < events; {
			seen += len((<-updates).Events)
		}
	}

	rate(calls/5, callers, func(key string) { put(key); get(key) })
	cpuBefore := cpuUs()
	figures := map[string]float64{"puts": rate(calls, callers, put), "gets": rate(calls, callers, get)}
	figures["cpuUs"] = (cpuUs() - cpuBefore) / float64(2*calls)
	var times []float64
	rate(loneCalls, 1, func(key string) {
		start := time.Now()
		get(key)
		times = append(times, float64(time.Since(start).Microseconds()))
	})
	sort.Float64s(times)
	figures["medianUs"], figures["p99Us"] = times[loneCalls/2], times[loneCalls*99/100]
	figures["events"] = float64(events) * rate(watches, watches, watch)
	figures["memoryMb"] = peakKb() / 1024
	fmt.Println(string(must(json.Marshal(figures))))
}
