/**
 * Code shared by the child processes of `coterie run` and `coterie lab run`. Each child runs one node, controlled by
 * its parent.
 */
import { flushCompileCache } from 'node:module';
import { Host } from '../../runtimes/host/host.ts';
import type { HostOptions } from '../../runtimes/host/host-options.ts';

/** How long to wait for peers before starting. Protocols that never retransmit need their peers to be connected. */
const CONNECT_MS_MAX = 5_000;

export function openNodeHost(options: HostOptions): Promise<Host> {
  return Host.open({ ...options, connectMsMax: CONNECT_MS_MAX });
}

/** Reports `ready` to the parent, and handles its commands. This process ends with its parent. */
export function serveParent<Command>(onCommand: (command: Command) => void): void {
  process.on('message', (command) => onCommand(command as Command));
  process.on('disconnect', () => process.exit());
  flushCompileCache(); // Node would flush the cache at exit, but nodes are usually killed
  toParent({ type: 'ready' });
}

/** Sends a report to the parent process, or drops it if the parent has exited. */
export function toParent<Report extends object>(report: Report): void {
  process.send?.(report, undefined, undefined, () => {});
}
