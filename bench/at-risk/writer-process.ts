/** The application of `at-risk.ts`: it writes to a store with a continuous backup, and watches what the backup lacks. */
import { pbkdf2, randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { OpenOptions, Store } from '../../src/exports/coterie.ts';
import { eventually } from '../../test/support/until.ts';
import { serveParent } from '../child.ts';

export type Load = 'steady' | 'import' | 'busyPool';

export interface WriterCalls {
  /** Resolves once the backup can be restored. */
  open(entryPoint: string, directory: string, options: OpenOptions): Promise<void>;
  /** Returns the longest time for which an acknowledged write was not in the backup, in milliseconds. */
  write(load: Load, durationMs: number): Promise<number>;
}

const POLL_MS = 50;
const IMPORTERS = 256;
const IMPORTED_VALUE_BYTES = 1_000;
/** Password hashes that are running or waiting, as in a burst of logins. */
const HASHES = 64;
const HASH_ITERATIONS = 600_000;

let store: Store;

serveParent<WriterCalls>({
  async open(entryPoint, directory, options) {
    const coterie: typeof import('../../src/exports/coterie.ts') = await import(entryPoint);
    store = await coterie.open(directory, options);
    await eventually(uploadedRevision);
  },

  async write(load, durationMs) {
    const endMs = performance.now() + durationMs;
    const isRunning = (): boolean => performance.now() < endMs;
    if (load === 'busyPool') for (let count = 0; count < HASHES; count += 1) hashWhile(isRunning);
    const importers = Array.from({ length: load === 'import' ? IMPORTERS : 0 }, () => importWhile(isRunning));
    const [longestMs] = await Promise.all([measureWhile(isRunning), ...importers]);
    return longestMs;
  },
});

async function uploadedRevision(): Promise<number> {
  return (await store.status()).backup?.revision ?? 0;
}

/** Makes a write at each poll, and times it from its acknowledgement until the backup has its revision. */
async function measureWhile(isRunning: () => boolean): Promise<number> {
  let waiting: { readonly revision: number; readonly atMs: number }[] = [];
  let longestMs = 0;
  do {
    if (isRunning()) waiting.push({ revision: (await store.put('marker', '')).revision, atMs: performance.now() });
    await setTimeout(POLL_MS);
    const uploaded = await uploadedRevision();
    if (waiting[0] !== undefined) longestMs = Math.max(longestMs, performance.now() - waiting[0].atMs);
    waiting = waiting.filter(({ revision }) => revision > uploaded);
  } while (isRunning() || waiting.length > 0);
  return longestMs;
}

async function importWhile(isRunning: () => boolean): Promise<void> {
  while (isRunning()) {
    const value = randomBytes(IMPORTED_VALUE_BYTES / 2).toString('hex');
    await store.put(`imported/${value.slice(0, 16)}`, value);
  }
}

function hashWhile(isRunning: () => boolean): void {
  if (isRunning()) pbkdf2('password', 'salt', HASH_ITERATIONS, 32, 'sha256', () => hashWhile(isRunning));
}
