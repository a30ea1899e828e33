import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Setup } from './setup.ts';

/** Returns a directory of prepared data, after filling it unless an earlier run has. `fill` runs without limits. */
export async function prepared(
  setup: Setup,
  name: string,
  fill: (directory: string) => Promise<void>,
): Promise<string> {
  const directory = join(setup.data, name);
  if (existsSync(directory)) return directory;
  console.error(`preparing ${name} ...`);
  const incomplete = `${directory}.part`;
  await rm(incomplete, { recursive: true, force: true });
  await mkdir(incomplete);
  await fill(incomplete);
  await rename(incomplete, directory);
  return directory;
}
