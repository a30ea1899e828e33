import { run } from './run.ts';
import { processTerminal } from './terminal.ts';

/** Runs the command line of this process. This module has no top-level `await`, so that it can be bundled as CommonJS. */
export async function start(): Promise<void> {
  // Silence gRPC's log, which would duplicate our errors. gRPC reads this variable once, when it is loaded.
  const { GRPC_VERBOSITY = 'NONE' } = process.env;
  Object.assign(process.env, { GRPC_VERBOSITY });

  // The reader of a pipe may close it early, as `head` does.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit(0);
  });

  // A server must not stop because the reader of its log has gone, and there is nowhere to report that.
  process.stderr.on('error', () => {});

  process.exitCode = await run(process.argv.slice(2), processTerminal);

  // An open IPC channel to the parent would keep this process alive.
  if (process.connected) process.disconnect();
}
