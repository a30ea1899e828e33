import { join } from 'node:path';
import { freePorts } from '../../../test/support/ports.ts';
import { until } from '../../../test/support/until.ts';
import { memberConsole } from '../console/member.ts';
import { range } from '../machine/requests.ts';
import { CORE } from '../sharding/map.ts';
import { serveEtcd } from './etcd.ts';
import { type Listener, type ServerOptions, type ServerParts, startServer } from './start.ts';

/** A real in-memory member in the test's process, serving clients on a loopback port. */
export interface Served extends ServerParts, AsyncDisposable {
  readonly address: string;
  readonly port: number;
}

const host = '127.0.0.1';
export const LONG_TIMEOUT: { readonly timeoutMs: number } = { timeoutMs: 60_000 };

/** The code that runs a member, which a test can take from another release. */
interface Release {
  readonly startServer: typeof startServer;
  readonly serveEtcd: typeof serveEtcd;
}

const THIS_RELEASE: Release = { startServer, serveEtcd };

export async function serveMember(
  options: Partial<ServerOptions> = {},
  at = 0,
  release: Release = THIS_RELEASE,
): Promise<Served> {
  let listening = { address: '', port: 0 };
  const listen = async (parts: ServerParts): Promise<Listener> => {
    const listener = await release.serveEtcd({
      ...parts,
      host,
      port: at,
      tls: options.tls,
      console: memberConsole('write'),
    });
    listening = { address: listener.address, port: listener.port };
    return listener;
  };
  const { close, ...parts } = await release.startServer({
    name: 'a',
    directory: null,
    cluster: null,
    ...options,
    listeners: [listen],
  });
  return { ...parts, ...listening, [Symbol.asyncDispose]: close };
}

/** @param parent  the directory that holds the members' data directories. Default: they have none */
export async function serveMembers(
  names: readonly string[],
  options: Partial<ServerOptions> = {},
  parent?: string,
  release: Release = THIS_RELEASE,
): Promise<Served[]> {
  const ports = await freePorts(2 * names.length);
  const cluster = new Map(names.map((name) => [name, { host, port: ports.pop() ?? 0 }]));
  return Promise.all(
    names.map((name, at) =>
      serveMember(
        {
          ...options,
          ...(parent && { directory: join(parent, name) }),
          name,
          cluster,
          clientAddress: `${host}:${ports[at]}`,
        },
        ports[at],
        release,
      ),
    ),
  );
}

/**
 * Shards the store, at these split keys or into this many hash partitions, and waits until every member serves
 * requests.
 */
export async function enableSharding(
  served: readonly Pick<Served, 'member'>[],
  into: readonly string[] | number,
): Promise<void> {
  const [bounds, shards] = typeof into === 'number' ? (['hashed', into] as const) : [into, into.length + 1];
  const replicas = Array.from({ length: shards + 1 }, () => served.map(({ member }) => member.name));
  await served[0]?.member.run(
    { type: 'order', group: CORE, command: { type: 'grow', bounds, replicas } },
    LONG_TIMEOUT,
  );
  for (const { member } of served) {
    await until(
      () => member.isSharded || undefined,
      () => 'the store to become sharded',
    );
    await member.call(range(Uint8Array.of(0)), LONG_TIMEOUT);
  }
}
