// The commands and the state machine for hashicorp/raft. That library has no sessions or maps, so these are the least that
// its user would write: a binary header before the JSON, and no expiry.
package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// The first byte of a command.
const (
	plainObject = '{'
	inSession   = 1
	mapWrite    = 2
)

const sessionWindow = 8

type transfer struct {
	Type   string `json:"type"`
	ID     int64  `json:"id"`
	From   string `json:"from"`
	To     string `json:"to"`
	Amount int    `json:"amount"`
}

var transfers atomic.Int64
var sequences [1024]atomic.Uint32

// Returns the source of one proposer's commands.
func commandsOf(load load, proposer int) func() []byte {
	account := fmt.Sprint("accounts/", proposer)
	object := func() []byte {
		return must(json.Marshal(transfer{"transfer", transfers.Add(1), account, "accounts/savings", 3}))
	}
	switch load.Kind {
	case "objects":
		return object
	case "sessions":
		session := proposer / load.PerSession
		return func() []byte {
			header := binary.BigEndian.AppendUint32([]byte{inSession}, uint32(session))
			return append(binary.BigEndian.AppendUint32(header, sequences[session].Add(1)), object()...)
		}
	case "maps":
		return func() []byte { return append(append([]byte{mapWrite, byte(len(account))}, account...), object()...) }
	}
	return func() []byte { return make([]byte, plan.CommandBytes) }
}

type reply struct {
	Sequence uint32
	Result   int
}

type machine struct {
	Total    int
	Sessions map[uint32]*[sessionWindow]reply
	Entries  map[string]string
}

func newMachine() *machine {
	return &machine{Sessions: map[uint32]*[sessionWindow]reply{}, Entries: map[string]string{}}
}

func (m *machine) Apply(entry *raft.Log) any {
	switch data := entry.Data; data[0] {
	case plainObject:
		return m.transfer(data)
	case inSession:
		return m.transferOnce(binary.BigEndian.Uint32(data[1:]), binary.BigEndian.Uint32(data[5:]), data[9:])
	case mapWrite:
		m.Entries[string(data[2:2+data[1]])] = string(data[2+data[1]:])
		return true
	}
	m.Total++
	return m.Total
}

func (m *machine) transfer(data []byte) int {
	var command transfer
	must(0, json.Unmarshal(data, &command))
	m.Total += command.Amount
	return m.Total
}

func (m *machine) transferOnce(session, sequence uint32, data []byte) int {
	if m.Sessions[session] == nil {
		m.Sessions[session] = new([sessionWindow]reply)
	}
	slot := &m.Sessions[session][sequence%sessionWindow]
	if slot.Sequence != sequence {
		*slot = reply{sequence, m.transfer(data)}
	}
	return slot.Result
}

type image []byte

func (m *machine) Snapshot() (raft.FSMSnapshot, error) { return image(must(json.Marshal(m))), nil }
func (m *machine) Restore(from io.ReadCloser) error    { return json.NewDecoder(from).Decode(m) }
func (i image) Persist(to raft.SnapshotSink) error     { must(to.Write(i)); return to.Close() }
func (i image) Release()                               {}
