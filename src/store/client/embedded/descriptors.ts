/**
 * Fails an `open()` early if the process is nearly out of file descriptors. Later failures can outlast the shortage: Node 22
 * remembers a failed `import()`, and a worker thread that cannot start leaks descriptors.
 */

import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { errorMessage } from '../../../kernel/realms.ts';
import { isOutOfDescriptors } from '../../../runtimes/host/disk.ts';
import { environmentRemedy } from '../../../runtimes/host/environment-errors.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import { DirectoryError } from '../kv/errors.ts';

/** Enough for the threads of a store to start. The store needs a few more, and reports their lack by itself. */
const DESCRIPTORS_MIN = 16;

/** @throws DirectoryError */
export function checkDescriptors({ name }: GivenPath): void {
  const opened: number[] = [];
  try {
    while (opened.length < DESCRIPTORS_MIN) opened.push(openSync(/* turbopackIgnore: true */ devNull, 'r'));
  } catch (cause) {
    if (!isOutOfDescriptors(cause)) return; // a sandbox may hide the device
    const message = `cannot open "${name}": ${errorMessage(cause)}. ${environmentRemedy(cause)}`;
    throw new DirectoryError('directoryUnusable', message, { cause });
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}
