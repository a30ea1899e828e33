package main

import "lab/coterie"

// Config has the fields of "config" that README.md lists.
type Config struct {
	Servers, Controllers []string
	Group                string
	Groups               map[string][]string
	Initial              Configuration
}

func config(node *coterie.Node) Config {
	return coterie.Config[Config](node)
}

// Configuration says which group owns each shard.
type Configuration struct {
	Number          int
	Members, Owners []string
}

func shardOf(key string) int {
	return int(key[len(key)-1] - '0')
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

	Transaction   struct{ Operations []any }
	TransactionOk struct{ Results []any }

	Join  struct{ Group string }
	Leave struct{ Group string }
	Move  struct {
		Shard int
		Group string
	}
	Query struct{}

	JoinOk  struct{ Configuration }
	LeaveOk struct{ Configuration }
	MoveOk  struct{ Configuration }
	QueryOk struct{ Configuration }
	Refused struct{}
)

// TODO: declare a struct for each of your own messages and records, and register it in main.

// Client is the state of a client.
type Client struct {
	// Pending is the request that waits for its reply, or nil.
	Pending       any
	Configuration Configuration
	// TODO: add what a client must remember.
}

func (c *Client) OnStart(node *coterie.Node, records []any) {
	c.Configuration = config(node).Initial
}

func (c *Client) OnMessage(node *coterie.Node, src string, message any) {
	if src == "app" {
		c.Pending = message
		// TODO: send the request to the controller, or to the group that owns a key's shard.
		return
	}
	// TODO: reply to "app" if this answers the pending request, or adopt a newer configuration.
}

func (c *Client) OnTimer(node *coterie.Node, name string) {
	// TODO: retry, and ask whether the configuration has changed.
}

// Controller is the state of a node of the controller.
type Controller struct {
	Configurations []Configuration
	// TODO: add your replicated log from lab 3.
}

func (c *Controller) OnStart(node *coterie.Node, records []any) {
	c.Configurations = []Configuration{config(node).Initial}
	// TODO: recover from the records.
}

func (c *Controller) OnMessage(node *coterie.Node, src string, message any) {
	// TODO: execute joins, leaves, moves and queries through the log.
}

func (c *Controller) OnTimer(node *coterie.Node, name string) {
	// TODO: handle the timers of the log.
}

// Server is the state of a server of a group.
type Server struct {
	Configuration Configuration
	// TODO: add your replicated log from lab 3.
}

func (s *Server) OnStart(node *coterie.Node, records []any) {
	s.Configuration = config(node).Initial
	// TODO: recover from the records.
}

func (s *Server) OnMessage(node *coterie.Node, src string, message any) {
	// TODO: execute requests, configurations, transfers and the steps of transactions through the log.
}

func (s *Server) OnTimer(node *coterie.Node, name string) {
	// TODO: poll the controller, and send again what other groups have not answered.
}

func main() {
	coterie.Register(Get{}, Put{}, Append{}, GetOk{}, PutOk{}, AppendOk{})
	coterie.Register(Transaction{}, TransactionOk{}, Join{}, Leave{}, Move{}, Query{})
	coterie.Register(JoinOk{}, LeaveOk{}, MoveOk{}, QueryOk{}, Refused{})
	coterie.Serve(coterie.Roles{"client": &Client{}, "controller": &Controller{}, "server": &Server{}})
}
