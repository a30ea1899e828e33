import type { TestContext } from 'node:test';
import type * as protocol from '../protocols/request-reply/protocol.ts';
import type { Endpoint } from '../runtimes/host/net/endpoint.ts';
import { RpcClient, type RpcClientOptions } from './client.ts';
import { RpcServer, type RpcServerOptions } from './server.ts';

export const LOCAL: Endpoint = { host: '127.0.0.1', port: 0 };

export interface PairOptions extends Partial<Omit<RpcServerOptions, 'interceptors'>> {
  readonly at?: Endpoint;
  readonly client?: Partial<RpcClientOptions>;
  readonly serverInterceptors?: RpcServerOptions['interceptors'];
}

/** Opens a server on a free port of this machine and a client of it; both are closed after the test. */
export async function openPair(
  t: TestContext,
  options: PairOptions,
): Promise<{ readonly server: RpcServer; readonly client: RpcClient }> {
  const { at = LOCAL, client: clientOptions, serverInterceptors: interceptors = [], ...rest } = options;
  const server = await RpcServer.open({ listen: { udp: at }, directory: null, services: [], interceptors, ...rest });
  t.after(() => server.close());
  const client = await openClient(t, server, { ...(rest.key && { key: rest.key }), ...clientOptions });
  return { server, client };
}

export async function openClient(
  t: TestContext,
  server: RpcServer,
  options: Partial<RpcClientOptions> = {},
): Promise<RpcClient> {
  const client = await RpcClient.open({ server: server.endpoint('udp'), ...options });
  t.after(() => client.close());
  return client;
}

/** Makes a call that a server in its first life takes at any time, without having been asked for a stamp. */
export function someCall(method: string, changes: Partial<protocol.Request> = {}): protocol.Request {
  return {
    ...{ type: 'request', id: { client: 'c', life: 1, sequence: 1 }, server: 1, semantics: 'atLeastOnce', method },
    ...{ session: 0, acknowledged: 0, body: new Uint8Array(0), metadata: {}, patienceMs: 60_000, spanMs: 0 },
    stamp: { atMs: Number.MAX_SAFE_INTEGER, heldMs: 0 },
    ...changes,
  };
}
