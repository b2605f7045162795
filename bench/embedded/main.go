// One node of bench/embedded.ts on a Go library. The node that is elected runs the loads and prints their rates.
package main

import (
	"encoding/json"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

var plan struct {
	Library, Directory string
	ID, CommandBytes   int
	Addresses          []string
	InFlight           []int
	Seconds            float64
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func rate(propose func([]byte), inFlight int) float64 {
	start := time.Now()
	var count atomic.Int64
	var group sync.WaitGroup
	for range inFlight {
		group.Go(func() {
			for ; time.Since(start).Seconds() < plan.Seconds; count.Add(1) {
				propose(make([]byte, plan.CommandBytes))
			}
		})
	}
	group.Wait()
	return float64(count.Load()) / time.Since(start).Seconds()
}

func main() {
	must(0, json.Unmarshal([]byte(os.Args[1]), &plan))
	must(0, os.MkdirAll(plan.Directory, 0o700))
	// Each returns once this node leads.
	lead := map[string]func() func([]byte){"hashicorp": leadHashicorp, "etcd-raft": leadEtcdRaft}
	propose := lead[plan.Library]()
	var rates []float64
	for _, inFlight := range plan.InFlight {
		rates = append(rates, rate(propose, inFlight))
	}
	must(0, json.NewEncoder(os.Stdout).Encode(rates))
}
