package main

import (
	"time"

	"lab/coterie"
)

type (
	Get      struct{ Key string }
	Put      struct{ Key, Value string }
	Append   struct{ Key, Value string }
	GetOk    struct{ Value *string }
	PutOk    struct{}
	AppendOk struct{ Value string }

	Call   struct{ packet }
	Result struct{ packet }
)

// packet carries a request or its reply.
type packet struct {
	seq     int64
	payload any
	sum     string
}

func seal(seq int64, payload any) packet {
	return packet{seq, payload, coterie.Checksum(seq, payload)}
}

func (p packet) isIntact() bool {
	return p.sum == coterie.Checksum(p.seq, p.payload)
}

type Client struct {
	seq     int64
	pending any
}

func (c *Client) OnStart(node *coterie.Node, records []any) {}

func (c *Client) OnMessage(node *coterie.Node, src string, message any) {
	switch m := message.(type) {
	case Get, Put, Append:
		c.seq++
		c.pending = m
		c.OnTimer(node, "retry")
	case Result:
		if m.isIntact() && m.seq == c.seq && c.pending != nil {
			c.pending = nil
			node.CancelTimer("retry")
			node.Send("app", m.payload)
		}
	}
}

func (c *Client) OnTimer(node *coterie.Node, name string) {
	config := coterie.Config[struct{ Server string }](node)
	node.Send(config.Server, Call{seal(c.seq, c.pending)})
	node.SetTimer("retry", 100*time.Millisecond)
}

type Server struct {
	values map[string]string
	latest map[string]Result
}

func (s *Server) OnStart(node *coterie.Node, records []any) {
	s.values, s.latest = map[string]string{}, map[string]Result{}
}

func (s *Server) OnMessage(node *coterie.Node, src string, message any) {
	switch m := message.(type) {
	case Call:
		if !m.isIntact() || m.seq < s.latest[src].seq {
			return
		}
		if m.seq > s.latest[src].seq {
			s.latest[src] = Result{seal(m.seq, s.execute(m.payload))}
		}
		node.Send(src, s.latest[src])
	}
}

func (s *Server) OnTimer(node *coterie.Node, name string) {}

func (s *Server) execute(request any) any {
	switch r := request.(type) {
	case Put:
		s.values[r.Key] = r.Value
		return PutOk{}
	case Append:
		s.values[r.Key] += r.Value
		return AppendOk{s.values[r.Key]}
	}
	if value, ok := s.values[request.(Get).Key]; ok {
		return GetOk{&value}
	}
	return GetOk{}
}

func main() {
	coterie.Register(Get{}, Put{}, Append{}, GetOk{}, PutOk{}, AppendOk{}, Call{}, Result{})
	coterie.Serve(coterie.Roles{"client": &Client{}, "server": &Server{}})
}
