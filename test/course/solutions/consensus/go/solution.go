// The solution is a key-value store that is replicated with Raft.
package main

import "lab/coterie"

// Config has the fields of "config" that README.md lists.
type Config struct {
	Servers []string
}

func servers(node *coterie.Node) []string {
	return coterie.Config[Config](node).Servers
}

func main() {
	coterie.Register(Get{}, Put{}, Append{}, GetOk{}, PutOk{}, AppendOk{})
	coterie.Register(Request{}, Response{}, &Store{})
	registerRaft()
	coterie.Serve(coterie.Roles{"client": &Client{}, "server": &Server{}})
}
