/**
 * Fails an `open()` early if the process is nearly out of file descriptors. Later failures can outlast the shortage:
 * a worker thread that cannot start leaks descriptors.
 */

import { devNull } from 'node:os';
import { errorMessage } from '../../kernel/realms.ts';
import { environmentRemedy } from '../../runtimes/host/environment-errors.ts';
import type { GivenPath } from '../../runtimes/host/given-path.ts';
import { requireDescriptors } from '../../runtimes/host/lmdb/shortage.ts';
import { DirectoryError } from '../client/kv/errors.ts';

/** No store opens with fewer. With more, a shortage strikes only at steps that name it. */
const DESCRIPTORS_MIN = 16;

/** @throws DirectoryError */
export function checkDescriptors({ name }: GivenPath): void {
  try {
    requireDescriptors(devNull, DESCRIPTORS_MIN); // the directory may not exist yet
  } catch (cause) {
    const message = `cannot open "${name}": ${errorMessage(cause)}. ${environmentRemedy(cause)}`;
    throw new DirectoryError('directoryUnusable', message, { cause });
  }
}
