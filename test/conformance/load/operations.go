package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	keyBytes           = 8
	keysPerTransaction = 50
)

// request mirrors LoadRequest in bench/etcd/standard-loads.ts.
type request struct {
	Type       string
	ValueBytes int
	Puts       int
	KeysMax    int
	TTLSeconds int64
}

// An operation sends the request with this index, and checks its response.
type operation func(ctx context.Context, connection *clientv3.Client, index, client int) error

// prepare writes what a load needs, and returns its operation.
func prepare(ctx context.Context, p plan, connection *clientv3.Client) (operation, error) {
	value := make([]byte, p.Request.ValueBytes)
	rand.Read(value)
	switch p.Request.Type {
	case "put":
		return puts(p.KeySpace, string(value)), nil
	case "txn":
		return transactions(p.KeySpace, string(value), p.Request.Puts), nil
	case "get":
		return prepareGets(ctx, p, connection, string(value))
	case "keepAlive":
		return prepareKeepAlives(ctx, p, connection)
	default:
		return nil, fmt.Errorf("the request type must be put, txn, get or keepAlive (got %q)", p.Request.Type)
	}
}

// keyOf puts the low byte of the index first, so that consecutive keys are scattered.
func keyOf(space byte, index int) string {
	key := bytes.Repeat([]byte{space}, keyBytes)
	binary.LittleEndian.PutUint32(key[1:], uint32(index))
	return string(key)
}

func puts(space byte, value string) operation {
	return func(ctx context.Context, connection *clientv3.Client, index, _ int) error {
		_, err := connection.Put(ctx, keyOf(space, index), value)
		return err
	}
}

func transactions(space byte, value string, size int) operation {
	return func(ctx context.Context, connection *clientv3.Client, index, _ int) error {
		ops := make([]clientv3.Op, size)
		for at := range ops {
			ops[at] = clientv3.OpPut(keyOf(space, index*size+at), value)
		}
		response, err := connection.Txn(ctx).Then(ops...).Commit()
		if err == nil && len(response.Responses) != size {
			return fmt.Errorf("a transaction must answer each of its %d puts (got %d)", size, len(response.Responses))
		}
		return err
	}
}

func prepareGets(ctx context.Context, p plan, writer *clientv3.Client, value string) (operation, error) {
	keys := min(p.Total, p.Request.KeysMax)
	write := transactions(p.KeySpace, value, keysPerTransaction)
	for index := 0; index*keysPerTransaction < keys; index++ {
		if err := write(ctx, writer, index, 0); err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, connection *clientv3.Client, index, _ int) error {
		response, err := connection.Get(ctx, keyOf(p.KeySpace, index%keys))
		if err == nil && (len(response.Kvs) != 1 || string(response.Kvs[0].Value) != value) {
			return fmt.Errorf("a get must return the value that was put (got %v)", response.Kvs)
		}
		return err
	}, nil
}

func prepareKeepAlives(ctx context.Context, p plan, granter *clientv3.Client) (operation, error) {
	leases := make([]clientv3.LeaseID, p.Clients)
	for client := range leases {
		lease, err := granter.Grant(ctx, p.Request.TTLSeconds)
		if err != nil {
			return nil, err
		}
		leases[client] = lease.ID
	}
	return func(ctx context.Context, connection *clientv3.Client, _, client int) error {
		_, err := connection.KeepAliveOnce(ctx, leases[client])
		return err
	}, nil
}
