package main

import (
	"time"

	"lab/coterie"
)

const (
	retryTimer    = "retry"
	retryInterval = 200 * time.Millisecond
)

// Client sends each operation to the server that answered last, and retries with all servers.
type Client struct {
	seq     int
	pending any
	leader  string
}

func (c *Client) OnStart(*coterie.Node, []any) {}

func (c *Client) OnMessage(node *coterie.Node, src string, message any) {
	if src == "app" {
		c.seq++
		c.pending = message
		c.send(node)
		return
	}
	if response, ok := message.(Response); ok && c.pending != nil && response.Seq == c.seq {
		c.pending, c.leader = nil, src
		node.CancelTimer(retryTimer)
		node.Send("app", response.Result)
	}
}

func (c *Client) OnTimer(node *coterie.Node, _ string) {
	c.leader = ""
	c.send(node)
}

func (c *Client) send(node *coterie.Node) {
	targets := []string{c.leader}
	if c.leader == "" {
		targets = servers(node)
	}
	for _, server := range targets {
		node.Send(server, Request{Client: node.ID, Seq: c.seq, Op: c.pending})
	}
	node.SetTimer(retryTimer, retryInterval)
}
