/**
 * Runs the fault-injection test of real nodes in namespaces of its own. It needs no privileges, cannot reach the
 * machine's network, and leaves no process, mount or interface behind: the kernel removes them all when the test ends.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
const UNSHARE_FLAGS = ['--map-root-user', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** `ip` is in `sbin`, which only root has on its path. */
const ENV = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };

export interface RunOptions {
  /** Chooses the faults and the requests. Timing is real, so a seed does not repeat a run exactly. */
  readonly seed: number;
  /** Faults continue for this long, and until each kind has occurred once. */
  readonly durationMs: number;
  /** Receives the nodes' logs and the history, and after a failure their data. */
  readonly directory: string;
  /** Starts the nodes on the previous release, and upgrades one in each round. Each kind of fault also occurs afterwards. */
  readonly upgrade?: boolean;
}

/** Returns why this machine cannot run the test, or null if it can. */
export function whyUnsupported(): string | null {
  const { status, stderr, error } = spawnSync('unshare', [...UNSHARE_FLAGS, 'ip', 'link', 'add', 'type', 'veth'], {
    env: ENV,
    encoding: 'utf8',
  });
  if (status === 0) return null;
  return `real nodes need Linux with user namespaces, 'unshare' and 'ip' (iproute2): ${error?.message ?? stderr.trim()}`;
}

/** Runs the test, which prints its progress and verdict. Resolves with whether it passed. */
export async function runRealNodes(options: RunOptions): Promise<boolean> {
  const command = [...UNSHARE_FLAGS, process.execPath, MAIN, JSON.stringify(options)];
  const child = spawn('unshare', command, { env: ENV, stdio: ['ignore', 'inherit', 'inherit'] });
  const kill = () => child.kill('SIGKILL');
  process.once('exit', kill);
  const [code] = await once(child, 'exit');
  process.off('exit', kill);
  return code === 0;
}
