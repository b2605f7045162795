// etcd's library brings no log and no transport. These are the least that will do: one synced write a Ready into a
// file that is never read, and frames over TCP. There are no checksums and no snapshots.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"log"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

type replica struct {
	raft.Node
	memory  *raft.MemoryStorage
	file    *os.File
	links   []chan raftpb.Message
	waiting sync.Map
	numbers atomic.Uint64
}

func leadEtcdRaft() func([]byte) {
	r := &replica{memory: raft.NewMemoryStorage()}
	r.file = must(os.OpenFile(plan.Directory+"/log", os.O_CREATE|os.O_WRONLY|syscall.O_DSYNC, 0o600))
	must(r.file.WriteAt(make([]byte, 64<<20), 0))
	r.Node = raft.RestartNode(r.found())
	go r.listen()
	go r.run()
	for r.Status().RaftState != raft.StateLeader {
		time.Sleep(100 * time.Millisecond)
	}
	return r.propose
}

func (r *replica) found() *raft.Config {
	first := raftpb.SnapshotMetadata{Index: 1, Term: 1}
	for i, address := range plan.Addresses {
		first.ConfState.Voters = append(first.ConfState.Voters, uint64(i+1))
		r.links = append(r.links, make(chan raftpb.Message, 4096))
		go sendTo(address, r.links[i])
	}
	must(0, r.memory.ApplySnapshot(raftpb.Snapshot{Metadata: first}))
	must(0, r.memory.SetHardState(raftpb.HardState{Term: 1, Commit: 1}))
	return &raft.Config{
		ID: uint64(plan.ID), ElectionTick: 10, HeartbeatTick: 1, Storage: r.memory, PreVote: true,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}
}

func (r *replica) propose(command []byte) {
	number, done := r.numbers.Add(1), make(chan struct{})
	binary.BigEndian.PutUint64(command, number)
	r.waiting.Store(number, done)
	must(0, r.Propose(context.Background(), command))
	<-done
}

func (r *replica) run() {
	for ticks := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-ticks:
			r.Tick()
		case ready := <-r.Ready():
			r.send(ready.Messages, true)
			r.apply(ready.CommittedEntries)
			r.persist(ready)
			r.send(ready.Messages, false)
			r.Advance()
		}
	}
}

// Appends leave before the leader's own write, all other messages after it.
func (r *replica) send(messages []raftpb.Message, appends bool) {
	for _, message := range messages {
		if (message.Type == raftpb.MsgApp) == appends {
			r.links[message.To-1] <- message
		}
	}
}

func (r *replica) persist(ready raft.Ready) {
	if ready.MustSync {
		batch := raftpb.Message{Term: ready.Term, Vote: ready.Vote, Entries: ready.Entries}
		must(r.file.Write(must(batch.Marshal())))
		must(0, r.memory.Append(ready.Entries))
	}
}

func (r *replica) apply(entries []raftpb.Entry) {
	for _, entry := range entries {
		if len(entry.Data) == 0 {
			continue
		}
		if done, ok := r.waiting.LoadAndDelete(binary.BigEndian.Uint64(entry.Data)); ok {
			close(done.(chan struct{}))
		}
	}
}

func sendTo(address string, messages chan raftpb.Message) {
	connection, err := net.Dial("tcp", address)
	for ; err != nil; connection, err = net.Dial("tcp", address) {
		time.Sleep(20 * time.Millisecond)
	}
	writer := bufio.NewWriterSize(connection, 64<<10)
	for message := range messages {
		writer.Write(binary.AppendUvarint(nil, uint64(message.Size())))
		writer.Write(must(message.Marshal()))
		if len(messages) == 0 {
			writer.Flush()
		}
	}
}

func (r *replica) listen() {
	for listener := must(net.Listen("tcp", plan.Addresses[plan.ID-1])); ; {
		go r.receive(bufio.NewReaderSize(must(listener.Accept()), 64<<10))
	}
}

func (r *replica) receive(reader *bufio.Reader) {
	for size, err := binary.ReadUvarint(reader); err == nil; size, err = binary.ReadUvarint(reader) {
		var message raftpb.Message
		frame := make([]byte, size)
		if _, err := io.ReadFull(reader, frame); err == nil && message.Unmarshal(frame) == nil {
			r.Step(context.Background(), message)
		}
	}
}
