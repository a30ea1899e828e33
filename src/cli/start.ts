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
 * The commands whose output is only a log. Its reader must not keep them from exiting. They are listed by name, because
 * their signal handlers must be installed before their code has loaded.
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
    process.on('SIGUSR1', () => {}); // Node would open its debugger to every local user
    ignoreHangupWithoutTerminal();
    // Unlike `process.title`, this leaves the arguments in `ps`. Only Linux has the file.
    writeFile('/proc/self/comm', 'coterie', () => {});
  }

  // Each write gets its own error, which guarded-output.ts handles.
  process.stdout.on('error', () => {});

  // A server must not stop because the reader of its log has gone, and there is nowhere to report that.
  process.stderr.on('error', () => {});

  process.exitCode = await run(typed, processTerminal);

  // Output that waits for a full pipe would keep this process alive.
  const exitSoon = (): void => void setTimeout(() => process.exit(), OUTPUT_GRACE_MS).unref();
  if (isServer || isOutputChecked() || isAwsCallPending()) exitSoon();
  else void processInterrupted.then(exitSoon);

  // An open IPC channel to the parent would keep this process alive.
  if (process.connected) process.disconnect?.();
}
