// Package coterie connects your handlers to Coterie. You do not need to change it.
// PROTOCOL.md describes what it does.
package coterie

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"time"
)

// Handlers is a pointer to the struct of one role. The struct's fields are the node's state:
// they are saved after each event, and restored before the next one.
type Handlers interface {
	// OnStart runs when the node boots. After a crash, records has what it persisted, oldest first.
	OnStart(node *Node, records []any)
	// OnMessage handles a message, which is a value of a registered type.
	OnMessage(node *Node, src string, message any)
	// OnTimer handles a timer that the node has set.
	OnTimer(node *Node, name string)
}

// Node collects what a handler requests. All of it happens after the handler returns.
type Node struct {
	// ID is the node's name.
	ID string

	config  any
	effects *reply
	// hasGoroutine is true if the handler left a goroutine running.
	hasGoroutine bool
}

// Config returns the node's configuration as a struct, which may leave out fields.
func Config[T any](node *Node) T {
	var config T
	decoder{ignoresUnknownFields: true}.decodeInto(&config, node.config, "the configuration")
	return config
}

// Send sends a copy of a registered struct. The network may lose, delay, duplicate or reorder it.
func (n *Node) Send(dest string, message any) {
	body := encode(&message, "the message")
	if body[0] != '{' {
		fail("a message must be a struct, but is %T", message)
	}
	effects := n.pending()
	effects.Send = append(effects.Send, send{n.ID, dest, body})
}

// SetTimer calls OnTimer once, after a delay in virtual time. It restarts a pending timer of that name.
func (n *Node) SetTimer(name string, delay time.Duration) {
	n.SetRandomTimer(name, delay, delay)
}

// SetRandomTimer is like SetTimer, with a random delay in a range.
func (n *Node) SetRandomTimer(name string, shortest, longest time.Duration) {
	if shortest > 0 && shortest < 100*time.Microsecond {
		fail("the timer '%s' has a delay of %v: multiply it by time.Millisecond", name, shortest)
	}
	ms, maxMs := float64(shortest)/1e6, float64(longest)/1e6
	effects := n.pending()
	effects.Timers = append(effects.Timers, timer{Name: name, Ms: &ms, MaxMs: &maxMs})
}

// CancelTimer cancels the timer of that name, if it is pending.
func (n *Node) CancelTimer(name string) {
	effects := n.pending()
	effects.Timers = append(effects.Timers, timer{Name: name, Cancel: true})
}

// Persist appends a copy of a record to the node's disk. It is durable before any message of this handler leaves.
func (n *Node) Persist(record any) {
	effects := n.pending()
	effects.Persist = append(effects.Persist, encode(&record, "the record"))
}

// Checkpoint replaces all records on the node's disk, atomically.
func (n *Node) Checkpoint(records ...any) {
	encoded := json.RawMessage("[]")
	if records != nil {
		encoded = encode(&records, "the checkpoint")
	}
	effects := n.pending()
	effects.Checkpoint, effects.Persist = encoded, nil
}

func (n *Node) pending() *reply {
	if n.hasGoroutine {
		// The error has been reported. A panic would end the program during another node's event.
		runtime.Goexit()
	}
	if n.effects == nil {
		fail("this *Node is from an event that is over: keep it out of goroutines and global variables")
	}
	return n.effects
}

// Checksum returns a short hash. Values that are equal have the same checksum.
func Checksum(values ...any) string {
	hash := sha256.New()
	for _, value := range values {
		// The name is included, so that a corrupted "type" changes the checksum.
		fmt.Fprintf(hash, "%s%s,", namesByType[reflect.TypeOf(value)], encode(value, "the checksum's argument"))
	}
	return hex.EncodeToString(hash.Sum(nil)[:6])
}

// Clone returns a deep copy, such as a snapshot of a struct with maps.
func Clone[T any](value T) T {
	var clone T
	decoder{}.decodeInto(&clone, parse(encode(&value, "the value")), "the value")
	return clone
}
