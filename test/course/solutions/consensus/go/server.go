package main

import "lab/coterie"

// Server puts every request, also a get, through the log. The leader answers the client.
type Server struct {
	raft *Raft[Response]
}

func (s *Server) OnStart(node *coterie.Node, records []any) {
	s.raft = StartRaft(node, servers(node), NewStore(), records)
}

func (s *Server) OnMessage(node *coterie.Node, src string, message any) {
	switch m := message.(type) {
	case Request:
		s.raft.Propose(m)
	case RaftMessage:
		for _, response := range s.raft.OnMessage(src, m) {
			node.Send(response.Client, response)
		}
	}
}

func (s *Server) OnTimer(_ *coterie.Node, name string) {
	s.raft.OnTimer(name)
}
