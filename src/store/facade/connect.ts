import { formatEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { CALL_TIMEOUT_MS } from '../client/backends/native.ts';
import {
  type ConnectOptions,
  checkConnectOptions,
  connectNatively,
  parseUser,
  toEndpoints,
} from '../client/connection.ts';
import { BackedStore } from './backed-store.ts';
import { simulatedConnect } from './simulated-connect.ts';
import type { Store } from './store.ts';

/**
 * Returns a client for a Coterie or etcd cluster, given the client addresses of its members. One address of a Coterie
 * cluster is enough, because the other members are discovered. With Coterie, the client uses the native protocol, which
 * retries a write across a failover and applies it only once. With etcd, it uses gRPC.
 *
 * The client connects on first use, so an unreachable cluster makes the first call reject with `unavailable`. It keeps
 * the process alive only while a call is in flight.
 *
 * @throws InvalidArgumentError if an option is unknown, or if the options and endpoints disagree about TLS
 * @throws CertificateError if `ca`, `cert`, `key` or `crl` is invalid
 *
 * @example
 * ```ts
 * import { connect } from 'coterie';
 *
 * await using store = connect(['127.0.0.1:2379', '127.0.0.1:12379', '127.0.0.1:22379']);
 * await store.put('greeting', 'hello');
 * ```
 */
export function connect(endpoints: string | readonly string[], options: ConnectOptions = {}): Store {
  checkConnectOptions('connect()', endpoints, options);
  const connectInSimulation = simulatedConnect();
  if (connectInSimulation === undefined) return new BackedStore(connectNatively(endpoints, options));
  return connectInSimulation({
    addresses: toEndpoints(endpoints).map(formatEndpoint),
    discover: options.discover ?? true,
    timeoutMs: options.timeoutMs ?? CALL_TIMEOUT_MS,
    user: parseUser(options),
  });
}
