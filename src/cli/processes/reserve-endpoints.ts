import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import type { NodeId } from '../../kernel/address.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';

const HOST = '127.0.0.1';
/**
 * Ports for nodes, below the ephemeral range. The kernel could give an ephemeral port to another socket before the node
 * has started, or while it is down.
 */
const PORTS = { first: 14_000, end: 22_000 };

export interface ReservedEndpoints extends Disposable {
  readonly endpoints: Map<NodeId, Endpoint>;
}

/**
 * Returns a free port on loopback for each node. Until the result is disposed of, this process listens on the port below
 * each of them, which keeps other runs from choosing the same ports.
 */
export async function reserveEndpoints(nodes: readonly NodeId[]): Promise<ReservedEndpoints> {
  const endpoints = new Map<NodeId, Endpoint>();
  const guards: Server[] = [];
  const release = (): void => {
    for (const guard of guards) guard.close();
  };
  for (let port = PORTS.first; port < PORTS.end; port += 2) {
    const node = nodes[endpoints.size];
    if (node === undefined) return { endpoints, [Symbol.dispose]: release };
    const guard = await tryListen(port);
    if (guard === null) continue;
    guards.push(guard);
    const probe = await tryListen(port + 1);
    if (probe === null) continue;
    await probe[Symbol.asyncDispose]();
    endpoints.set(node, { host: HOST, port: port + 1 });
  }
  release();
  throw new Error(`cannot find ${nodes.length} free ports on ${HOST} between ${PORTS.first} and ${PORTS.end}`);
}

/** Listens on a port. Returns null if the port cannot be bound. */
function tryListen(port: number): Promise<Server | null> {
  const server = createServer((socket) => socket.destroy()).unref();
  return once(server.listen({ host: HOST, port, exclusive: true }), 'listening').then(
    () => server,
    () => null,
  );
}
