/**
 * The loads of etcd's `benchmark` program (tools/benchmark): `put`, `txn-put`, `range` and `lease-keepalive`, with its
 * 8-byte keys and random values. Like that program, each sends a fixed number of requests and has no warm-up.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { kvService } from '../../src/store/api/kv_pb.ts';
import { LeaseGrantRequest, LeaseKeepAliveRequest, leaseService } from '../../src/store/api/lease_pb.ts';
import { put, range, txn } from '../../src/store/machine/requests.ts';
import { Clients, type Operation, type Timing } from './clients.ts';
import type { Cluster } from './cluster.ts';
import type { Connection } from './connection.ts';

const VALUE = randomBytes(256);

/** What each request of a load does. Both load generators implement it. */
type LoadRequest =
  | { readonly type: 'put'; readonly valueBytes: number }
  | { readonly type: 'txn'; readonly valueBytes: number; readonly puts: number }
  | { readonly type: 'get'; readonly valueBytes: number; readonly keysMax: number }
  | { readonly type: 'keepAlive'; readonly ttlSeconds: number };

export interface Load {
  readonly name: string;
  readonly title: string;
  readonly clients: number;
  readonly connections: number;
  readonly total: number;
  readonly request: LoadRequest;
}

const ONE = { clients: 1, connections: 1 };
const HUNDRED = { clients: 100, connections: 10 };
const THOUSAND = { clients: 1_000, connections: 100 };

const PUT: LoadRequest = { type: 'put', valueBytes: VALUE.length };
const LARGE_PUT: LoadRequest = { type: 'put', valueBytes: 10_000 };
const TXN: LoadRequest = { type: 'txn', valueBytes: VALUE.length, puts: 10 };
const GET: LoadRequest = { type: 'get', valueBytes: VALUE.length, keysMax: 5_000 };
const KEEP_ALIVE: LoadRequest = { type: 'keepAlive', ttlSeconds: 100 };

export const LOADS: readonly Load[] = [
  { name: 'put-1', title: 'Put, 1 client', ...ONE, total: 3_000, request: PUT },
  { name: 'put-1000', title: 'Put, 1,000 clients', ...THOUSAND, total: 100_000, request: PUT },
  { name: 'put-10kb', title: 'Put of 10 kB, 100 clients', ...HUNDRED, total: 10_000, request: LARGE_PUT },
  { name: 'txn', title: 'Transaction of 10 puts, 100 clients', ...HUNDRED, total: 10_000, request: TXN },
  { name: 'get-1', title: 'Get, 1 client over all members', clients: 1, connections: 3, total: 5_000, request: GET },
  { name: 'get-1000', title: 'Get, 1,000 clients', ...THOUSAND, total: 100_000, request: GET },
  { name: 'keep-alive', title: 'Lease keep-alive, 100 clients', ...HUNDRED, total: 30_000, request: KEEP_ALIVE },
];

/** Sends a load through the client in connection.ts. `space` sets its keys apart from those of other loads. */
export async function runWithMinimalClient(cluster: Cluster, load: Load, space: number): Promise<Timing> {
  using clients = await Clients.connect(cluster, load.clients, load.connections);
  return await clients.run(load.total, await prepare(clients, load, space));
}

/** Writes what a load needs, and returns its operation. */
function prepare(clients: Clients, { request, total }: Load, space: number): Operation | Promise<Operation> {
  switch (request.type) {
    case 'put':
      return puts(space, randomBytes(request.valueBytes));
    case 'txn':
      return transactionOfPuts(space, request.puts, randomBytes(request.valueBytes));
    case 'get':
      return gets(clients, space, Math.min(total, request.keysMax), randomBytes(request.valueBytes));
    case 'keepAlive':
      return keepAlives(clients, request.ttlSeconds);
  }
}

/** The low byte of the number comes first, so that consecutive keys are not appended to an index. */
export function keyOf(space: number, index: number): Uint8Array {
  const key = Buffer.allocUnsafe(8).fill(space);
  key.writeUInt32LE(index, 1);
  return key;
}

export function transactionOfPuts(space: number, size: number, value: Buffer = VALUE): Operation {
  return async (connection, index) => {
    const operations = Array.from({ length: size }, (_, at) => put(keyOf(space, index * size + at), value));
    const { responses } = await connection.call(kvService.txn, txn([], operations));
    assert.equal(responses.length, size, 'a transaction must answer each of its puts');
  };
}

export async function checkedGet(connection: Connection, key: Uint8Array, value: Buffer = VALUE): Promise<void> {
  const { kvs } = await connection.call(kvService.range, range(key));
  assert(kvs[0] !== undefined && value.equals(kvs[0].value), 'a get must return the value that was put');
}

function puts(space: number, value: Buffer): Operation {
  return (connection, index) => connection.call(kvService.put, put(keyOf(space, index), value));
}

async function gets(clients: Clients, space: number, keys: number, value: Buffer): Promise<Operation> {
  const keysPerTransaction = 50;
  await clients.run(Math.ceil(keys / keysPerTransaction), transactionOfPuts(space, keysPerTransaction, value));
  return (connection, index) => checkedGet(connection, keyOf(space, index % keys), value);
}

/** Each client has a lease. As in Go's `KeepAliveOnce`, each renewal opens a stream and cancels it after the response. */
async function keepAlives({ connections }: Clients, grantedSeconds: number): Promise<Operation> {
  const grant = LeaseGrantRequest.of({ ttlSeconds: grantedSeconds });
  const leases = await Promise.all(connections.map((connection) => connection.call(leaseService.leaseGrant, grant)));
  const requests = leases.map(({ id }) => LeaseKeepAliveRequest.of({ id }));
  return (connection, _, client) =>
    new Promise<void>((resolve, reject) => {
      const request = requests[client];
      assert(request !== undefined);
      const onResponse = ({ ttlSeconds }: { readonly ttlSeconds: number }): void => {
        cancel();
        if (ttlSeconds > 0) resolve();
        else reject(new Error(`lease ${request.id} expired although it was renewed`));
      };
      const cancel = connection.stream(leaseService.leaseKeepAlive, request, onResponse, reject);
    });
}
