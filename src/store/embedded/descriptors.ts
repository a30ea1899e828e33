/**
 * Fails an `open()` early if the process is nearly out of file descriptors. A later failure could do lasting harm,
 * because a worker thread that cannot start leaks descriptors.
 */

import { devNull } from 'node:os';
import { errorMessage } from '../../kernel/realms.ts';
import { environmentRemedy } from '../../runtimes/host/environment-errors.ts';
import type { GivenPath } from '../../runtimes/host/given-path.ts';
import { requireDescriptors } from '../../runtimes/host/lmdb/shortage.ts';
import { DirectoryError } from '../client/kv/errors.ts';

/**
 * Minimum number of free file descriptors. No store opens with fewer. With more, a shortage hits only steps whose
 * errors report it.
 */
const DESCRIPTORS_MIN = 16;

/**
 * Checks that enough file descriptors are free.
 * @throws DirectoryError
 */
export function checkDescriptors({ name }: GivenPath): void {
  try {
    requireDescriptors(devNull, DESCRIPTORS_MIN); // tests with /dev/null, because the directory may not exist yet
  } catch (cause) {
    const message = `cannot open "${name}": ${errorMessage(cause)}. ${environmentRemedy(cause)}`;
    throw new DirectoryError('directoryUnusable', message, { cause });
  }
}
