package main

import "lab/coterie"

// Config has the fields of "config" that README.md lists.
type Config struct {
	Servers     []string
	ViewService string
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

	View struct{}
	// ViewOk has nil for a role that nobody has.
	ViewOk struct {
		Number          int
		Primary, Backup *string
	}
)

// TODO: declare a struct for each of your own messages and records, and register it in main.

// ViewService is the state of the view service.
type ViewService struct {
	View ViewOk
	// TODO: add what the view service must remember.
}

func (v *ViewService) OnStart(node *coterie.Node, records []any) {}

func (v *ViewService) OnMessage(node *coterie.Node, src string, message any) {
	if src == "app" {
		node.Send("app", v.View)
		return
	}
	// TODO: handle heartbeats, and tell servers and clients the view.
}

func (v *ViewService) OnTimer(node *coterie.Node, name string) {
	// TODO: notice servers that have fallen silent.
}

// Server is the state of a server.
type Server struct {
	// Incarnation is 1 at the first boot, and higher after each restart. Persist nothing else.
	Incarnation int
	Values      map[string]string
	// TODO: add what a server must remember.
}

func (s *Server) OnStart(node *coterie.Node, records []any) {
	s.Incarnation = 1
	if len(records) > 0 {
		s.Incarnation += records[0].(int)
	}
	node.Checkpoint(s.Incarnation)
	s.Values = map[string]string{}
	// TODO: start sending heartbeats to config(node).ViewService.
}

func (s *Server) OnMessage(node *coterie.Node, src string, message any) {
	// TODO: follow the view, and act as its primary or its backup.
	// Tell messages apart with: switch m := message.(type) { case Put: ... }
}

func (s *Server) OnTimer(node *coterie.Node, name string) {
	// TODO: handle the timers that you set with node.SetTimer(name, 100*time.Millisecond).
}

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
		// TODO: find the primary, and send it the request.
		return
	}
	// TODO: if this answers the pending request, reply with node.Send("app", PutOk{}), for example.
}

func (c *Client) OnTimer(node *coterie.Node, name string) {
	// TODO: retry. The primary may have changed.
}

func main() {
	coterie.Register(Get{}, Put{}, Append{}, GetOk{}, PutOk{}, AppendOk{})
	coterie.Register(View{}, ViewOk{})
	coterie.Serve(coterie.Roles{"viewService": &ViewService{}, "server": &Server{}, "client": &Client{}})
}
