package main

import (
	"io"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// The library runs with its write-ahead log, a cache before it, and its largest batches.
func leadHashicorp() func([]byte) {
	address := plan.Addresses[plan.ID-1]
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = raft.ServerID(address), io.Discard
	config.BatchApplyCh, config.MaxAppendEntries = true, 1024
	log := must(wal.Open(plan.Directory))
	snapshots := must(raft.NewFileSnapshotStore(plan.Directory, 1, io.Discard))
	transport := must(raft.NewTCPTransport(address, nil, 3, 10*time.Second, io.Discard))
	node := must(raft.NewRaft(config, newMachine(), must(raft.NewLogCache(4096, log)), log, snapshots, transport))
	must(0, node.BootstrapCluster(founders()).Error())
	<-node.LeaderCh()
	return func(command []byte) { must(0, node.Apply(command, 0).Error()) }
}

func founders() (all raft.Configuration) {
	for _, address := range plan.Addresses {
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)})
	}
	return all
}
