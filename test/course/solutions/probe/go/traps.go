package main

import (
	"fmt"
	"math"
	"reflect"
	"sync"
	"time"

	"lab/coterie"
)

type idle struct{}

func (*idle) OnStart(*coterie.Node, []any)         {}
func (*idle) OnMessage(*coterie.Node, string, any) {}

type ballot struct {
	round int
	node  string
}

type contents struct {
	ballot
	mutex    sync.Mutex
	extremes [2]int64
	largest  uint64
	ratio    float64
	missing  map[string]int
	Empty    map[string]int `json:",omitempty"`
	slots    map[int]*ballot
	votes    map[ballot]bool
	commands []any
	text     []byte
	binary   []byte
}

func newContents() *contents {
	return &contents{
		ballot:   ballot{3, "s1"},
		extremes: [2]int64{math.MinInt64, math.MaxInt64},
		largest:  math.MaxUint64,
		ratio:    0.1,
		Empty:    map[string]int{},
		slots:    map[int]*ballot{-1: {1, "a"}, 9: nil, 10: {2, "b"}},
		votes:    map[ballot]bool{{1, "a"}: true, {2, "b"}: false},
		commands: []any{Keep{math.MaxInt64 - 1}, Note{"<é>"}, "text", 1 << 60, true, nil},
		text:     []byte("ab"),
		binary:   []byte{0xff, 0},
	}
}

// Rich has a state that encoding/json would not restore.
type Rich struct {
	idle
	node     *coterie.Node
	contents *contents
	whole    coterie.Handlers
}

func (r *Rich) OnStart(node *coterie.Node, records []any) {
	r.node, r.contents, r.whole = node, newContents(), r
}

func (r *Rich) OnTimer(_ *coterie.Node, name string) {
	if r.whole != r || !reflect.DeepEqual(r.contents, newContents()) || !reflect.DeepEqual(coterie.Clone(r.contents), r.contents) {
		panic(fmt.Sprintf("the state came back as %+v", r.contents))
	}
	for peer := range map[string]bool{"a": true, "b": true, "c": true, "d": true, "e": true} {
		r.node.Send(peer, Note{peer})
		r.node.Send("all", Note{peer})
		r.node.SetTimer(peer, time.Second)
	}
}

// Trap makes the mistake that a timer's name selects.
type Trap struct {
	idle
	first, second map[string]int
	anything      any
	callback      *func()
	pointers      map[struct{ to *ballot }]int
	ballots       []ballot
	latest        *ballot
	list          *[]int
	skipped       *struct {
		Count int `json:"-"`
	}
}

var earlier *coterie.Node

func (t *Trap) OnTimer(node *coterie.Node, name string) {
	switch name {
	case "shared":
		t.first = map[string]int{}
		t.second = t.first
	case "pointer to an element":
		t.ballots = make([]ballot, 2)
		t.latest = &t.ballots[1]
	case "pointer to nil":
		t.list = new([]int)
	case "map order":
		for key := range map[string]int{"a": 1, "b": 2, "c": 3, "d": 4, "e": 5, "f": 6, "g": 7, "h": 8} {
			t.anything = key
		}
	case "unregistered":
		t.anything = ballot{}
	case "int64 in an interface":
		t.anything = int64(1)
	case "pointer to a message":
		node.Send("app", &Note{})
	case "function":
		t.callback = new(func())
	case "identity key":
		t.pointers = map[struct{ to *ballot }]int{{&ballot{}}: 1}
	case "left out":
		t.skipped = &struct {
			Count int `json:"-"`
		}{1}
	case "half a character":
		t.anything = "é"[:1]
	case "thread":
		go node.Send("app", Note{})
	case "nanoseconds":
		node.SetTimer("retry", 100)
	case "global node":
		if earlier == nil {
			earlier = node
		}
		earlier.CancelTimer("retry")
	}
}
