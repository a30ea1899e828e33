import { type ChildProcess, fork } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stream } from 'node:stream';
import type { NodeId } from '../../kernel/address.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { freePorts } from '../../store/admin/ports.ts';

/** Returns a free port on loopback for each node. */
export async function loopbackEndpoints(nodes: readonly NodeId[]): Promise<Map<NodeId, Endpoint>> {
  const ports = await freePorts(nodes.length);
  return new Map(nodes.map((node, index) => [node, { host: '127.0.0.1', port: ports[index] ?? 0 }]));
}

interface ForkOptions {
  /** Default: the environment of this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** Whether the child has a process group of its own, and so does not get the terminal's Ctrl-C. Default: false. */
  readonly detached?: boolean;
  readonly stdin?: Stream | null;
}

/** Forks a module that runs one node with `node-host.ts`. */
export function forkNode(
  module: string,
  { env = process.env, detached = false, stdin }: ForkOptions = {},
): ChildProcess {
  return fork(module, {
    serialization: 'advanced',
    stdio: [stdin ?? 'ignore', 'ignore', 'inherit', 'ipc'],
    detached,
    // Share a compile cache, because all nodes load the same sources.
    env: { NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'), ...env },
  });
}
