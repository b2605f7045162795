// One node of bench/embedded.ts on a Go library. The node that is elected runs the loads and prints the count and duration of each.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

type load struct {
	Kind                 string
	InFlight, PerSession int
}

var plan struct {
	Library, Directory string
	ID, CommandBytes   int
	Addresses          []string
	Loads              []load
	Seconds            float64
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func run(propose func([]byte), load load) {
	start := time.Now()
	var count atomic.Int64
	var isOver atomic.Bool
	var group sync.WaitGroup
	time.AfterFunc(time.Duration(plan.Seconds*float64(time.Second)), func() { isOver.Store(true) })
	for proposer := range load.InFlight {
		group.Go(func() {
			for next := commandsOf(load, proposer); !isOver.Load(); count.Add(1) {
				propose(next())
			}
		})
	}
	group.Wait()
	fmt.Printf("[%d,%f]\n", count.Load(), time.Since(start).Seconds())
}

func main() {
	must(0, json.Unmarshal([]byte(os.Args[1]), &plan))
	must(0, os.MkdirAll(plan.Directory, 0o700))
	go func() {
		// Each returns once this node leads.
		lead := map[string]func() func([]byte){"hashicorp": leadHashicorp, "etcd-raft": leadEtcdRaft}
		propose := lead[plan.Library]()
		fmt.Println("elected")
		for _, load := range plan.Loads {
			run(propose, load)
		}
	}()
	// The node ends with the benchmark's process.
	must(io.Copy(io.Discard, os.Stdin))
}
