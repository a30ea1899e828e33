import { Shards } from '../../store/admin/shards.ts';
import { RejectedError } from '../../store/client/backends/remote.ts';
import type { Arguments } from '../arguments.ts';
import { CommandFailure } from '../command.ts';
import { diagnose } from '../output/diagnosis.ts';
import { ProgressLine } from '../output/progress-line.ts';
import type { Terminal } from '../terminal.ts';
import { parseConnectOptions, parseEndpoints } from './store-access.ts';

/** Connects to the sharding API of the store that the flags select, and shows the progress of changes on the terminal. */
export async function withShards<T>(
  given: Arguments,
  terminal: Terminal,
  use: (shards: Shards) => Promise<T>,
): Promise<T> {
  const [endpoints, options] = [parseEndpoints(given, terminal.env), parseConnectOptions(given, terminal.env)];
  const line = new ProgressLine(terminal, given.has('json'));
  await using shards = new Shards(endpoints, options, {
    onProgress: (progress) => (progress === null ? terminal.progress(null) : line.update(() => progress)),
    onObstacle: (obstacle) => {
      terminal.progress(null);
      terminal.warn(`waiting: ${obstacle}`);
    },
  });
  try {
    return await use(shards);
  } catch (error) {
    throw error instanceof RejectedError
      ? new CommandFailure(error.message)
      : await diagnose(error, endpoints, options);
  } finally {
    terminal.progress(null);
  }
}
