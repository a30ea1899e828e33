package main

import "lab/coterie"

// Config has the fields of "config" that README.md lists.
type Config struct {
	Servers []string
}

func config(node *coterie.Node) Config {
	return coterie.Config[Config](node)
}

// The requests from "app", and their replies.
type (
	// Get is {"type": "get", "key": "x"}. The other types follow the same rule.
	Get    struct{ Key string }
	Put    struct{ Key, Value string }
	Append struct{ Key, Value string }

	// GetOk has the value nil if the key was never written.
	GetOk    struct{ Value *string }
	PutOk    struct{}
	AppendOk struct{ Value string }
)

// TODO: declare a struct for each of your own messages and records, and register it in main.

// Client is the state of a client.
type Client struct {
	// Pending is the request that waits for its reply, or nil.
	Pending any
	// TODO: add what a client must remember.
}

func (c *Client) OnStart(node *coterie.Node, records []any) {}

func (c *Client) OnMessage(node *coterie.Node, src string, message any) {
	if src == "app" {
		c.Pending = message
		// TODO: send the request to one or more of config(node).Servers.
		return
	}
	// TODO: if this answers the pending request, reply with node.Send("app", PutOk{}), for example.
}

func (c *Client) OnTimer(node *coterie.Node, name string) {
	// TODO: retry. The server that you tried may be down.
}

// Server is the state of a server.
type Server struct {
	Values map[string]string
	// TODO: add what a server must remember.
}

func (s *Server) OnStart(node *coterie.Node, records []any) {
	s.Values = map[string]string{}
	// TODO: rebuild the state from what you wrote with node.Persist(record) and node.Checkpoint(records...).
}

func (s *Server) OnMessage(node *coterie.Node, src string, message any) {
	// TODO: agree on the order of requests with the other servers, apply them in that order, and answer the clients.
	// Tell messages apart with: switch m := message.(type) { case Put: ... }
}

func (s *Server) OnTimer(node *coterie.Node, name string) {
	// TODO: handle your timers. node.SetRandomTimer(name, shortest, longest) sets one with a random timeout.
}

func main() {
	coterie.Register(Get{}, Put{}, Append{}, GetOk{}, PutOk{}, AppendOk{})
	coterie.Serve(coterie.Roles{"client": &Client{}, "server": &Server{}})
}
