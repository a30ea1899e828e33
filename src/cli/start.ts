import { writeFile } from 'node:fs';
import { isAwsCallPending } from './flags/aws-credentials.ts';
import { run } from './run.ts';
import {
  ignoreHangupWithoutTerminal,
  isOutputChecked,
  OUTPUT_GRACE_MS,
  processInterrupted,
  processTerminal,
} from './terminal.ts';

/**
 * Server commands, whose output is only a log. A stalled log reader must not keep them from exiting. They are listed by
 * name, because their signal handlers must be installed before their code has loaded.
 */
export const SERVERS: readonly string[] = ['serve', 'etcd', 'up'];

/** Runs the command line of this process. This module has no top-level `await`, so that it can be bundled as CommonJS. */
export async function start(): Promise<void> {
  // Silence gRPC's log, which would duplicate our errors. gRPC reads this variable once, when it is loaded.
  const { GRPC_VERBOSITY = 'NONE' } = process.env;
  Object.assign(process.env, { GRPC_VERBOSITY });

  const typed = process.argv.slice(2);
  const isServer = SERVERS.includes(typed[0] ?? '');
  if (isServer) {
    process.on('SIGUSR1', () => {}); // by default, SIGUSR1 opens Node's debugger to every local user
    ignoreHangupWithoutTerminal();
    // Set the process name. Unlike `process.title`, this keeps the arguments visible in `ps`. The file exists only on
    // Linux.
    writeFile('/proc/self/comm', 'coterie', () => {});
  }

  // Ignore the stream's error event: each write reports its own error, which guarded-output.ts handles.
  process.stdout.on('error', () => {});

  // A server must not stop because its log reader has exited, and there is nowhere to report that error.
  process.stderr.on('error', () => {});

  process.exitCode = await run(typed, processTerminal);

  // Force an exit after a grace period, because output blocked on a full pipe would keep this process alive.
  const exitSoon = (): void => void setTimeout(() => process.exit(), OUTPUT_GRACE_MS).unref();
  if (isServer || isOutputChecked() || isAwsCallPending()) exitSoon();
  else void processInterrupted.then(exitSoon);

  // An open IPC channel to the parent would keep this process alive.
  if (process.connected) process.disconnect?.();
}
