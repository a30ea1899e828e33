import { machineMemoryBytes } from '../../runtimes/host/machine-memory.ts';
import { defaultServerMemory, SERVER_MEMORY_BYTES_MIN } from '../../store/api/memory-setting.ts';
import type { Flag } from '../command.ts';
import type { Terminal } from '../terminal.ts';
import { parseSize } from '../values/size.ts';

export const MEMORY_FLAG: Readonly<Record<string, Flag>> = {
  memory: {
    value: 'SIZE',
    help: "Memory for heap and buffers, at least 256MiB (default: 2GiB, or 3/4 of the container's limit if less)",
  },
};

/**
 * Returns the memory setting of a server in bytes, and warns if the container or machine has less.
 * @param what  names the flag or variable in messages
 */
export function parseMemory(
  given: string | undefined,
  what: string,
  { warn }: Pick<Terminal, 'warn'>,
  availableBytes: number = machineMemoryBytes(),
): number {
  const bytes =
    given === undefined
      ? defaultServerMemory(availableBytes)
      : parseSize(given, what, { min: SERVER_MEMORY_BYTES_MIN });
  if (bytes > availableBytes) {
    const [needed, available] = [bytes, availableBytes].map((each) => `${Math.floor(each / 2 ** 20)}MiB`);
    const remedy = bytes > SERVER_MEMORY_BYTES_MIN ? `lower ${what}` : 'give it more memory';
    warn(
      `coterie: warning: the member may use ${needed} of memory, but its container or machine has ${available}, so it may be killed under load: ${remedy}`,
    );
  }
  return bytes;
}
