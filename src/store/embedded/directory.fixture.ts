import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../test/support/ports.ts';
import { open } from './open.ts';
import type { OpenOptions } from './options/open-options.ts';

/** The first line of a program that runs in a process of its own. */
export const IMPORT_OPEN = `import { open } from ${JSON.stringify(new URL('./open.ts', import.meta.url))};`;

/** The options of each kind of store that has a data directory. */
export const MODES: Readonly<Record<string, () => Promise<OpenOptions>>> = {
  plain: async () => ({}),
  shared: async () => ({ shared: true }),
  cluster: async () => ({ name: 'a', cluster: { a: `127.0.0.1:${(await freePorts(1))[0]}` } }),
};

/** Lists every entry below a directory, and the hash of each file. */
export function listing(directory: string): string[] {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  return entries
    .map((entry) => {
      const path = join(entry.parentPath, entry.name);
      return entry.isFile() ? `${path} ${hash('sha1', readFileSync(path))}` : path;
    })
    .sort();
}

/** Creates or opens a store, puts the key `seed`, and closes the store. */
export async function seed(directory: string, value: string): Promise<void> {
  await using store = await open(directory);
  await store.put('seed', value);
}
