// Needs its own process: it listens to the warnings of the whole process.
import assert from 'node:assert/strict';
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../src/exports/coterie.ts';
import { freePorts } from '../support/ports.ts';
import { pathsIn, temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually } from '../support/until.ts';

const newPath = pathsIn(temporaryDirectory());
process.removeAllListeners('warning');

/** Writes and compacts, once the backup has started or is refused. Returns the refusal, or null. */
async function run(directory: string, options: object, to: string, key: string): Promise<string | null> {
  await using store = await open(directory, { ...options, backup: { to } });
  const { error } = await eventually(async () => {
    const { backup } = await store.status();
    return (backup?.revision || backup?.error) && backup;
  });
  await store.put(key, '');
  const { revision } = await store.put(key, '');
  if (error !== null) await store.compact(revision);
  return error;
}

async function restoredKeys(to: string): Promise<string> {
  const directory = newPath();
  assert.equal((await runRecorded(['restore', to, '--data', directory])).code, 0);
  await using store = await open(directory);
  return (await Array.fromAsync(store.range({ prefix: '' }), ({ keyText }) => keyText)).join();
}

/** Returns a snapshot that lacks the key `newer`, has been refused, and has compacted the history that showed it. */
async function rollBack(options: object) {
  const [original, snapshot, to] = [newPath(), newPath(), newPath()];
  await run(original, options, to, 'a');
  cpSync(original, snapshot, { recursive: true });
  await run(original, options, to, 'newer');
  assert.match(
    await run(snapshot, options, to, 'x'),
    /older state.* first restore it into another directory.*--take-over/,
  );
  await run(snapshot, options, to, 'x');
  return { snapshot, to };
}

for (const [kind, optionsOf] of Object.entries({
  plain: async () => ({}),
  shared: async () => ({ shared: true }),
  cluster: async () => ({ name: 'a', cluster: { a: `127.0.0.1:${await freePorts(1)}` } }),
})) {
  test(`a ${kind} store that was rolled back stays refused after a compaction and a restart`, async () => {
    const options = await optionsOf();
    const { snapshot, to } = await rollBack(options);
    assert.match(await run(snapshot, options, to, 'x'), /older state/);
    assert.deepEqual(
      readdirSync(to).filter((name) => name.startsWith('chain')),
      ['chain-000001'],
    );
    assert.equal(await restoredKeys(to), 'a,newer');
  });
}

test('the refusal holds for a copy too, but neither at another destination nor after a takeover', async () => {
  const { snapshot, to } = await rollBack({});
  const [copy, other] = [newPath(), newPath()];
  cpSync(snapshot, copy, { recursive: true });
  assert.equal(await run(copy, {}, other, 'y'), null);
  assert.equal(await restoredKeys(other), 'a,x,y');
  assert.match(await run(copy, {}, to, 'y'), /older state/);

  assert.equal((await runRecorded(['backup', to, '--take-over', '--data', snapshot])).code, 0);
  assert.equal(await run(snapshot, {}, to, 'z'), null);
  assert.equal(await restoredKeys(to), 'a,x,z');
});

test('a damaged record of refusals stops neither a store nor its backup', async () => {
  const [directory, to] = [newPath(), newPath()];
  await run(directory, {}, to, 'a');
  assert(!readdirSync(directory).includes('coterie-backup-differing.json'));
  writeFileSync(join(directory, 'coterie-backup-differing.json'), '{"chains":');
  assert.equal(await run(directory, {}, to, 'b'), null);
  assert.equal(await restoredKeys(to), 'a,b');
});
