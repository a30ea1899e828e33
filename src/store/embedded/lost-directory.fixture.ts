/** Ways in which a running store loses its directory, and checks of what follows. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { eventually } from '../../../test/support/until.ts';
import { seed } from './directory.fixture.ts';
import { open } from './open.ts';

export const POSIX = { skip: skipWithoutPosix() };
export const SHARED = { shared: true };
/** Longer than the interval at which a busy node checks its directory. */
export const CHECKED_MS = 20;

/**
 * Removes a path, with retries: if the running store creates or renames a file meanwhile, `rmSync` fails or leaves
 * files behind.
 */
export function remove(path) {
  while (existsSync(path)) rmSync(path, { recursive: true, force: true, maxRetries: 10 });
}

const empty = (directory) => readdirSync(directory).map((name) => remove(join(directory, name)));
/** Unlike `fs.cp`, this also copies sockets. */
const copy = (from, to) => execFileSync('cp', ['-a', `${from}/.`, to]);

/** Ways to replace a running store's directory with another store or a copy. */
export const REPLACEMENTS = {
  'rm -rf DIR': async (directory) => {
    remove(directory);
    await seed(directory, 'new');
  },
  'rm -rf DIR/*': async (directory) => {
    empty(directory);
    await seed(directory, 'new');
  },
  'mv DIR': async (directory) => {
    renameSync(directory, `${directory}.old`);
    await seed(directory, 'new');
  },
  'a copy of DIR': (directory) => {
    copy(directory, `${directory}.copy`);
    remove(directory);
    renameSync(`${directory}.copy`, directory);
  },
  'a copy of DIR/*': (directory) => {
    copy(directory, `${directory}.copy`);
    empty(directory);
    copy(`${directory}.copy`, directory);
  },
};

export function isLoss({ message }) {
  assert.match(message, /was deleted, moved or replaced/);
  assert.doesNotMatch(message, /restore|repair|backup/i);
  return true;
}

export async function assertSeed(directory, replacement, options = {}) {
  await using store = await open(directory, options);
  assert.equal((await store.get('seed')).valueText, replacement.includes('copy') ? 'old' : 'new');
  assert.equal(await store.get('late'), null);
}

/**
 * Reads the key `seed` with retries, because a call in flight fails when the client finds that the store was replaced.
 */
export async function readSeed(store) {
  return (await eventually(() => store.get('seed').catch(() => null))).valueText;
}
