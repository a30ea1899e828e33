/** Opens the port for the `metrics` option of `open()`. It is imported lazily, because it loads the HTTP server. */
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import { serveMetrics } from '../../server/etcd.ts';
import type { Listener, ServerParts } from '../../server/index.ts';

/** Like the store, the port does not keep the process alive. */
export function metricsListener(at: Endpoint): (parts: ServerParts) => Promise<Listener> {
  return ({ member, monitor }) => serveMetrics(member, at, monitor, { keepProcess: false });
}
