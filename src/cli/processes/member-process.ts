/** Startup and shutdown code shared by the commands that run a member in this process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import type { Log } from '../../runtimes/host/log.ts';
import { DrainedError } from '../../store/server/membership/admission/errors.ts';
import { MemoryGovernor } from '../../store/server/memory/governor.ts';
import { HAS_HEAP_FLAGS, NodeProcessMemory, shrinkHeapAtStart } from '../../store/server/memory/process-memory.ts';
import { realEnvironment } from '../../store/server/real-environment.ts';
import type { Server } from '../../store/server/start.ts';
import { EXIT } from '../command.ts';
import { OUTPUT_GRACE_MS, type Terminal } from '../terminal.ts';

/** Shutdown timeout, after which the process waits only for its disk: 1.5 s to transfer leadership, and 10 s to drain and flush. */
const CLOSE_MS_MAX = 11_500;
/** How long a member waits for a hung disk after a stop signal, before it kills the process with that signal. */
const STOP_MS_MAX = 30_000;

/** Logged when a sharded store removes this node after all of its replicas have moved. */
const DRAINED =
  'is drained: its replicas have moved to other nodes, and it was removed from its cluster. Move its data directory aside';

/**
 * Large values live in buffers outside V8's heap. By default, V8 runs a full garbage collection for every 64 MB of such
 * external memory. The flag avoids that by counting external memory towards V8's overall memory limit instead.
 * Call this after the imports: once a flag has changed, V8 rejects the code that other processes have put into the
 * compile cache.
 */
export function tuneGarbageCollector(): void {
  if (HAS_HEAP_FLAGS) setFlagsFromString('--external-memory-accounted-in-global-limit');
  // Detach a buffer now. V8 deoptimizes all code that uses buffers at the first detach, which would otherwise happen in
  // the first flush.
  new ArrayBuffer(0).transfer();
  shrinkHeapAtStart();
}

/**
 * Waits for `stopped`, logs its cause, and closes the server.
 * @param stopped  resolves with the member's failure, or with anything else on a request to stop
 * @returns the failure to report, or null after a normal stop
 */
export async function runUntilStopped(
  server: Server,
  stopped: Promise<unknown>,
  terminal: Terminal,
  onLog: Log,
): Promise<Error | null> {
  const stopGovernor = governMemory(server, onLog);
  const cause = await stopped;
  stopGovernor();
  const isDrained = cause instanceof DrainedError;
  if (isDrained) onLog(DRAINED, { level: 'info', event: 'drained' });
  else if (cause instanceof Error) onLog(cause.message, { level: 'error', event: 'failed' });
  else onLog('shutting down on request', { level: 'info', event: 'stopping' });
  await closeInTime(server, terminal, onLog);
  onLog('has stopped', { level: 'info', event: 'stopped' });
  return cause instanceof Error && !isDrained ? cause : null;
}

class StartInterruptedError extends Error {}

/**
 * Returns the abort signal for `startServer`, so that a stop request does not wait for the integrity check of a large
 * data file.
 */
export function startSignal(interrupted: Promise<void>): AbortSignal {
  const start = new AbortController();
  void interrupted.then(() => start.abort(new StartInterruptedError('has stopped on request, before it served')));
  return start.signal;
}

/**
 * Returns a handler for an error of `startServer`, which throws the error with its remedy. For a member that is drained
 * or was asked to stop, and so has not failed, the handler returns null.
 */
export function onStartError(onLog: Log, withRemedy: (error: Error) => Error): (error: Error) => null {
  return (error) => {
    if (error instanceof DrainedError) onLog(DRAINED, { level: 'info', event: 'drained' });
    else if (error instanceof StartInterruptedError) onLog(error.message, { level: 'info', event: 'stopped' });
    else throw withRemedy(error);
    return null;
  };
}

/** Applies the member's memory setting to the whole process. Returns a function that stops doing so. */
function governMemory({ member }: Server, onLog: Log): () => void {
  const limitBytes = member.memoryBytes;
  const memory = new NodeProcessMemory(limitBytes);
  const governor = new MemoryGovernor({ limitBytes, member, memory, environment: realEnvironment, onLog });
  const stopObserving = memory.observe(() => governor.onActivity());
  return () => {
    stopObserving();
    governor.close();
  };
}

/** Waits for in-flight calls to finish. After `CLOSE_MS_MAX`, closes only the member, and then exits the process. */
export async function closeInTime(server: Server, terminal: Terminal, onLog: Log): Promise<void> {
  const exit = (): void => terminal.exit?.(EXIT.failed);
  const late = setTimeout(() => {
    onLog(`has not stopped within ${CLOSE_MS_MAX / 1000} s`, { level: 'error', event: 'failed' });
    // Close the member before exiting: `exit` would block on a thread whose disk hangs, and no timer or signal handler
    // could then end the process.
    server.member.close().then(exit, exit);
  }, CLOSE_MS_MAX);
  await server.close().finally(() => clearTimeout(late));
}

/**
 * Kills the process with the stop signal if it is still running `STOP_MS_MAX` after that signal. This is safe while the
 * member starts or stops: as in any crash, no data is lost.
 */
export async function endIfDiskHangs(
  interrupted: Promise<void>,
  directory: string,
  terminal: Terminal,
  onLog: Log,
): Promise<void> {
  if (terminal.endBySignal === undefined) return;
  await interrupted;
  await sleep(STOP_MS_MAX, undefined, { ref: false });
  // For PID 1 of a container, the kernel ignores signals that have no handler.
  const ending = process.pid === 1 ? 'needs SIGKILL, because it runs as PID 1' : 'ends by the signal';
  const line = `has waited ${STOP_MS_MAX / 1000} s for the disk of "${directory}" since it was asked to stop, and ${ending}: check the device`;
  onLog(line, { level: 'error', event: 'diskStalled', ms: STOP_MS_MAX });
  await sleep(OUTPUT_GRACE_MS, undefined, { ref: false });
  terminal.endBySignal();
}
