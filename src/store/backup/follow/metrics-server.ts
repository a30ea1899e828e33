/** The metrics port of an uploader that runs as a command. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { ListenError } from '../../../runtimes/host/net/listen-error.ts';
import type { ContinuousBackupStatus } from '../../api/member-status.ts';
import { renderBackupMetrics } from '../metrics.ts';

const HEADERS = { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' };
/** Probe paths. They always succeed, because neither a restart nor hiding the metrics would repair a backup. */
const PROBES = ['/livez', '/readyz'];

/** @throws ListenError */
export async function serveBackupMetrics(
  at: Endpoint,
  status: () => ContinuousBackupStatus | null,
): Promise<AsyncDisposable> {
  const server = createServer(({ url = '' }, response) => {
    const [path = ''] = url.split('?');
    const current = status();
    if (path === '/metrics') response.writeHead(200, HEADERS).end(current ? renderBackupMetrics(current) : '');
    else if (PROBES.includes(path)) response.writeHead(200, HEADERS).end('ok\n');
    else response.writeHead(404, HEADERS).end('not found: this port serves /metrics\n');
  });
  await once(server.listen({ ...at, exclusive: true }), 'listening').catch((error) => {
    throw new ListenError(`for metrics on ${formatEndpoint(at)}`, error);
  });
  return {
    [Symbol.asyncDispose]: async () => {
      server.close().closeAllConnections();
    },
  };
}
