package main

import (
	"fmt"

	"lab/coterie"
)

// TODO: declare a struct for each request and reply in README.md, and register it in main.

// Server is the state of a node with the role "server".
type Server struct{}

// OnStart runs when the node boots.
func (s *Server) OnStart(node *coterie.Node, records []any) {}

// OnMessage handles a message.
func (s *Server) OnMessage(node *coterie.Node, src string, message any) {
	// TODO: handle the requests in README.md.
	fmt.Printf("%s ignores %T from %s\n", node.ID, message, src)
}

// OnTimer handles a timer.
func (s *Server) OnTimer(node *coterie.Node, name string) {}

func main() {
	coterie.Register()
	// Add a struct for each role that README.md names.
	coterie.Serve(coterie.Roles{"server": &Server{}})
}
