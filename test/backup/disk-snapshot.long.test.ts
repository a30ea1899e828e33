// Needs its own process: it listens to the warnings of the whole process.
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../src/exports/coterie.ts';
import { unpackRelease } from '../releases/archives.ts';
import { freePorts } from '../support/ports.ts';
import { pathsIn, temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually } from '../support/until.ts';

const OLD_REFUSALS = 'coterie-backup-differing.json';
const newPath = pathsIn(temporaryDirectory());
process.removeAllListeners('warning');

/**
 * Opens a store, waits until its backup has started or is refused, and then writes and compacts. Returns the refusal,
 * or null.
 */
async function run(
  directory: string,
  options: object,
  to: string,
  key: string,
  openStore = open,
): Promise<string | null> {
  await using store = await openStore(directory, { ...options, backup: { to } });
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

/**
 * Returns a disk snapshot that lacks the key `newer`, whose backup was refused, and whose history is compacted so that
 * it no longer reveals the rollback.
 */
async function rollBack(options: object, openStore = open) {
  const [original, snapshot, to] = [newPath(), newPath(), newPath()];
  await run(original, options, to, 'a', openStore);
  cpSync(original, snapshot, { recursive: true });
  await run(original, options, to, 'newer', openStore);
  assert.match(
    await run(snapshot, options, to, 'x', openStore),
    /older state.* first restore it into another directory.*--take-over/,
  );
  await run(snapshot, options, to, 'x', openStore);
  return { snapshot, to };
}

for (const [kind, optionsOf] of Object.entries({
  plain: async () => ({}),
  shared: async () => ({ shared: true }),
  cluster: async () => ({ name: 'a', cluster: { a: `127.0.0.1:${await freePorts(1)}` } }),
})) {
  test(`the backup of a rolled-back ${kind} store stays refused after a compaction and a restart`, async () => {
    const options = await optionsOf();
    const { snapshot, to } = await rollBack(options);
    assert.match(await run(snapshot, options, to, 'x'), /older state/);
    assert.deepEqual(
      readdirSync(to).filter((name) => name.startsWith('chain')),
      ['chain-000001'],
    );
    assert.equal(await restoredKeys(to), 'a,newer');
    assert(!existsSync(join(snapshot, OLD_REFUSALS)));
  });

  test(`a ${kind} store uploads a refusal that 0.10 recorded locally, and leaves that file unchanged`, async () => {
    const options = await optionsOf();
    const { snapshot, to } = await rollBack(options, (await unpackRelease('822f9756')).open);
    const file = join(snapshot, OLD_REFUSALS);
    const before = readFileSync(file, 'utf8');
    assert.match(await run(snapshot, options, to, 'x'), /older state/);
    assert.equal(readFileSync(file, 'utf8'), before);
    rmSync(file);
    assert.match(await run(snapshot, options, to, 'x'), /older state/);
    assert.equal(await restoredKeys(to), 'a,newer');
  });
}

test('backup --follow uploads the refusal that 0.10 left in a shared directory, and a takeover ends it', async () => {
  const options = { shared: true };
  const { snapshot, to } = await rollBack(options, (await unpackRelease('822f9756')).open);
  {
    await using _owner = await open(snapshot, options);
    const { code, stderr } = await runRecorded(['backup', to, '--follow', '--data', snapshot], {
      interrupted: () => new Promise(() => {}),
    });
    assert.equal(code, 1);
    assert.match(stderr, /older state/);
  }
  assert.equal(readdirSync(join(to, 'chain-000001', 'refusals')).length, 1);
  assert.equal((await runRecorded(['backup', to, '--take-over', '--data', snapshot])).code, 0);
  assert.equal(await run(snapshot, options, to, 'z'), null);
});

test('a rollback refusal also applies to a copy, but not at another destination or after a takeover', async () => {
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

test('a damaged record of refusals from 0.10 stops neither a store nor its backup', async () => {
  const [directory, to] = [newPath(), newPath()];
  await run(directory, {}, to, 'a');
  writeFileSync(join(directory, OLD_REFUSALS), '{"chains":');
  assert.equal(await run(directory, {}, to, 'b'), null);
  assert.equal(await restoredKeys(to), 'a,b');
});
