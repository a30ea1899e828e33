// Command load sends one load of `npm run bench -- etcd` through etcd's official Go client.
// Like etcd's own tools/benchmark, it gives each connection one endpoint, and sends a fixed number of requests.
//
// Its argument is a plan in JSON. It prints "started" before the first measured request, and then a timing in JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

const timeLimit = 10 * time.Minute

type plan struct {
	// Connections go to the endpoints in turn.
	Endpoints   []string
	Connections int
	Clients     int
	Total       int
	// KeySpace sets this load's keys apart from those of other loads.
	KeySpace byte
	Request  request
}

type timing struct {
	PerSecond          float64 `json:"perSecond"`
	P50Ms              float64 `json:"p50Ms"`
	P99Ms              float64 `json:"p99Ms"`
	GeneratorCPUMicros float64 `json:"generatorCpuMicros"`
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("expected one argument, a plan in JSON; run this program with 'npm run bench -- etcd'")
	}
	var p plan
	if err := json.Unmarshal([]byte(os.Args[1]), &p); err != nil {
		log.Fatalf("the plan must be JSON: %v", err)
	}
	// A context with a deadline would add a header to each request, which etcd's benchmark does not send.
	time.AfterFunc(timeLimit, func() { log.Fatalf("the load did not end within %v", timeLimit) })
	if err := run(context.Background(), p); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, p plan) error {
	connections, err := connect(ctx, p)
	if err != nil {
		return err
	}
	send, err := prepare(ctx, p, connections[0])
	if err != nil {
		return err
	}
	fmt.Println("started")
	result, err := measure(ctx, p, connections, send)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(result)
}

func connect(ctx context.Context, p plan) ([]*clientv3.Client, error) {
	connections := make([]*clientv3.Client, p.Connections)
	for i := range connections {
		connection, err := clientv3.NewFromURL(p.Endpoints[i%len(p.Endpoints)])
		if err != nil {
			return nil, err
		}
		// The client connects on first use.
		if _, err := connection.Get(ctx, "connected", clientv3.WithSerializable()); err != nil {
			return nil, err
		}
		connections[i] = connection
	}
	return connections, nil
}

// measure keeps one request of each client in flight.
func measure(ctx context.Context, p plan, connections []*clientv3.Client, send operation) (timing, error) {
	latenciesMs := make([]float64, p.Total)
	var taken atomic.Int64
	takeIndex := func() int { return int(taken.Add(1)) - 1 }
	var clients errgroup.Group
	cpuBefore, start := cpuTime(), time.Now()
	for client := range p.Clients {
		clients.Go(func() error {
			for index := takeIndex(); index < p.Total; index = takeIndex() {
				connection := connections[client%p.Connections]
				if p.Connections > p.Clients {
					connection = connections[index%p.Connections]
				}
				sent := time.Now()
				if err := send(ctx, connection, index, client); err != nil {
					return err
				}
				latenciesMs[index] = 1000 * time.Since(sent).Seconds()
			}
			return nil
		})
	}
	err := clients.Wait()
	elapsed, cpu := time.Since(start), cpuTime()-cpuBefore
	slices.Sort(latenciesMs)
	return timing{
		PerSecond:          float64(p.Total) / elapsed.Seconds(),
		P50Ms:              latenciesMs[p.Total/2],
		P99Ms:              latenciesMs[p.Total*99/100],
		GeneratorCPUMicros: float64(cpu.Microseconds()) / float64(p.Total),
	}, err
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatalf("cannot read the CPU time: %v", err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
