import { readSize } from '../../../kernel/size.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { machineMemoryBytes } from '../../../runtimes/host/machine-memory.ts';
import { defaultEmbeddedMemory, EMBEDDED_MEMORY_BYTES_MIN } from '../../api/memory-setting.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

/** Validates the `memory` option of `open()`, and returns it in bytes. */
export function toMemoryBytes(given: string | number | undefined): number {
  if (given === undefined) return defaultEmbeddedMemory(machineMemoryBytes());
  if (typeof given !== 'string' && !Number.isSafeInteger(given)) {
    throw new InvalidArgumentError(
      `memory must be a size, such as '256MiB', or a whole number of bytes: got ${describe(given)}`,
    );
  }
  return readSize(String(given), 'memory', { min: EMBEDDED_MEMORY_BYTES_MIN }, InvalidArgumentError);
}
