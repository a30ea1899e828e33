import { formatEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { CALL_TIMEOUT_MS } from '../client/backends/native.ts';
import { type ConnectOptions, connectNatively, parseUser, toEndpoints } from '../client/connection.ts';
import { positive } from '../client/kv/operations.ts';
import { type OptionNames, warnOfUnknownOptions } from '../client/kv/options/unknown-options.ts';
import { BackedStore } from './backed-store.ts';
import { simulatedConnect } from './simulated-connect.ts';
import type { Store } from './store.ts';

const CONNECT_OPTIONS: OptionNames<ConnectOptions> = {
  tls: true,
  ca: true,
  cert: true,
  key: true,
  crl: true,
  timeoutMs: true,
  discover: true,
  user: true,
  password: true,
};

/**
 * Returns a client for a Coterie or etcd cluster, given the client addresses of its members. One address of a Coterie
 * cluster is enough, because the other members are discovered. With Coterie, the client uses the native protocol, which
 * retries a write across a failover and applies it only once. With etcd, it uses gRPC.
 *
 * The client connects on first use, so an unreachable cluster makes the first call reject with `unavailable`. It keeps
 * the process alive only while a call is in flight.
 *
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
  warnOfUnknownOptions('connect', options, CONNECT_OPTIONS);
  return connectStore(endpoints, options);
}

/** Like `connect`, for options whose names have been checked. */
export function connectStore(endpoints: string | readonly string[], options: ConnectOptions): Store {
  const connectInSimulation = simulatedConnect();
  if (connectInSimulation === undefined) return new BackedStore(connectNatively(endpoints, options));
  return connectInSimulation({
    addresses: toEndpoints(endpoints).map(formatEndpoint),
    discover: options.discover ?? true,
    timeoutMs: positive(options.timeoutMs ?? CALL_TIMEOUT_MS, 'timeoutMs'),
    user: parseUser(options),
  });
}
