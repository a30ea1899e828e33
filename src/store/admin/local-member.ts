import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { isRecord } from '../../kernel/is-object.ts';
import { AdminError } from './errors.ts';

/** One member of a local cluster. */
export interface LocalNode {
  readonly name: string;
  readonly client: string;
  readonly peer: string;
  /** Address of the member's listener for the UDP request-reply protocol, or null if that listener is disabled. */
  readonly requestReply: string | null;
  /** Arguments for `coterie serve` that start this member. */
  readonly serveFlags: readonly string[];
  /** Further settings, by flag name. They go in the environment, because other users can read a process's arguments. */
  readonly secrets: ReadonlyMap<string, string>;
}

export const LOCAL_HOST = '127.0.0.1';
export const PORT_STEP = 10_000;
const STOP_MS_MAX = 11_000;

export interface LocalServing {
  /** The first member's port for the UDP request-reply protocol, or null if that protocol is disabled. */
  readonly requestReplyPort: number | null;
  readonly flags: readonly string[];
  readonly secrets: LocalNode['secrets'];
}

/** Plans a local cluster: names the members a, b, c, …, and assigns their ports and data directories. */
export function localNodes(
  count: number,
  clientPort: number,
  directory: string,
  { requestReplyPort, flags, secrets }: LocalServing = { requestReplyPort: null, flags: [], secrets: new Map() },
): LocalNode[] {
  const members = Array.from({ length: count }, (_, index) => ({
    name: String.fromCharCode('a'.charCodeAt(0) + index),
    client: `${LOCAL_HOST}:${clientPort + PORT_STEP * index}`,
    peer: `${LOCAL_HOST}:${clientPort + 1 + PORT_STEP * index}`,
    calls: requestReplyPort === null ? null : requestReplyPort + PORT_STEP * index,
  }));
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(',');
  return members.map(({ name, client, peer, calls }) => ({
    name,
    client,
    peer,
    requestReply: calls === null ? null : `${LOCAL_HOST}:${calls}`,
    serveFlags: [
      ...['--name', name, '--data', join(directory, name), '--client', client, '--peer', peer],
      ...(count === 1 ? [] : ['--cluster', cluster]),
      ...(calls === null ? [] : ['--request-reply', `${calls}`]),
      ...flags,
    ],
    secrets,
  }));
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Runs a member in a child process, which exits when this process does, even after SIGKILL. */
export class LocalNodeProcess {
  readonly node: LocalNode;
  readonly pid: number;
  /** Resolves when the member serves clients. Rejects if it exits first. */
  readonly serving: Promise<void>;
  readonly exited: Promise<Exit>;
  readonly #child: ChildProcess;

  /**
   * @param main  path of the program's entry point
   * @param onLine  receives each line that the member writes to stderr after it has started serving
   */
  constructor(main: string, node: LocalNode, onLine: (line: string) => void) {
    // The member detects this process's exit through the IPC channel, which the OS closes even after SIGKILL. COTERIE_*
    // variables are removed: the parent has applied them, and a value such as COTERIE_DATA is wrong for a single
    // member.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('COTERIE_')));
    for (const [flag, value] of node.secrets) env[`COTERIE_${flag.toUpperCase().replaceAll('-', '_')}`] = value;
    const child = fork(main, ['serve', ...node.serveFlags], { env, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    this.node = node;
    this.pid = child.pid ?? 0;
    this.#child = child;
    let lastLine = '';
    let isServing = false;
    if (child.stderr !== null) {
      createInterface({ input: child.stderr }).on('line', (line) => {
        lastLine = line;
        if (isServing) onLine(line);
      });
    }
    this.exited = new Promise((resolve) => child.once('close', (code, signal) => resolve({ code, signal })));
    this.serving = new Promise((resolve, reject) => {
      child.on('message', (message) => {
        // Under `node --watch`, Node reports the child's modules on the same channel.
        if (!isRecord(message) || message['event'] !== 'serving') return;
        isServing = true;
        resolve();
      });
      child.once('error', reject);
      void this.exited.then(() => {
        reject(new AdminError(`member ${node.name} did not start: ${lastLine.replace(/^coterie: /, '')}`));
      });
    });
    this.serving.catch(() => {}); // the member may exit before anything awaits this promise
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    const late = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX);
    await this.exited;
    clearTimeout(late);
  }
}
