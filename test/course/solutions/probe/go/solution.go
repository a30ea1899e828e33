// Uses every call of the library, for libraries.suite.ts.
package main

import (
	"fmt"
	"time"

	"lab/coterie"
)

type (
	Note  struct{ Text string }
	Noted struct {
		By    string
		Notes []string
		Sum   string
	}
	Compact  struct{}
	Schedule struct{}
	Keep     struct{ Number int64 }
	Crash    struct{}
)

type Probe struct {
	Notes  []string
	Number int64
}

func (p *Probe) OnStart(node *coterie.Node, records []any) {
	p.Notes = []string{}
	for _, record := range records {
		p.Notes = append(p.Notes, record.(Note).Text)
	}
}

func (p *Probe) OnMessage(node *coterie.Node, src string, message any) {
	switch m := message.(type) {
	case Note:
		fmt.Println(m.Text)
		node.Persist(m)
		node.Send(src, Noted{node.ID, p.Notes, coterie.Checksum(m.Text)})
		p.Notes = append(p.Notes, m.Text)
	case Compact:
		node.Persist(Note{"before"})
		if len(p.Notes) == 0 {
			node.Checkpoint()
		} else {
			node.Checkpoint(Note{p.Notes[0]})
		}
		node.Persist(Note{"after"})
	case Schedule:
		node.SetTimer("a", coterie.Config[struct{ DelayMs time.Duration }](node).DelayMs*time.Millisecond)
		node.SetRandomTimer("b", 0, 30*time.Millisecond)
		node.CancelTimer("c")
	case Keep:
		p.Number = m.Number
	default:
		node.Send(src, m)
		panic("planted")
	}
}

func (p *Probe) OnTimer(node *coterie.Node, name string) {
	p.Notes = append(p.Notes, name)
}

func main() {
	fmt.Println("starting")
	coterie.Register(Note{}, Noted{}, Compact{}, Schedule{}, Keep{}, Crash{})
	coterie.Serve(coterie.Roles{"probe": &Probe{}, "rich": &Rich{}, "trap": &Trap{}})
}
