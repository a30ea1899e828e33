/** Follows the page on a lost majority, for a store with a continuous backup. Only paths and addresses are replaced. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../src/exports/coterie.ts';
import { patternOf } from '../support/page.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { TestNode } from '../support/servers/cluster.ts';
import { Subprocess } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../support/until.ts';
import { stepsOf } from './pages.ts';

const [FORCE, LIST, MOVE_ASIDE, RESTORE, TAKE_OVER, CHECK] = stepsOf('docs/operations/lost-quorum.md');

async function succeed(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Only `c` will survive. `TestCluster` does not suit, because its members' peer addresses accept connections for ever. */
async function backedUpCluster(t) {
  const killAll = () => Promise.all(nodes.map((node) => node.kill()));
  t.after(killAll);
  const root = temporaryDirectory(t);
  const addresses = (await freePorts(6)).map((port) => `127.0.0.1:${port}`);
  const cluster = [...'abc'].map((name, index) => `${name}=${addresses[3 + index]}`).join();
  const nodes = [...'abc'].map(
    (name, index) =>
      new TestNode({ name, client: addresses[index], calls: 0 }, join(root, name), ['--cluster', cluster]),
  );
  await Promise.all(nodes.map((node) => node.start()));
  const [[lost, , survivor], destination] = [nodes, join(root, 'bucket')];
  const replace = (text) =>
    text
      .replaceAll('s3://bucket/shop', destination)
      .replace('./coterie-data/c', survivor.directory)
      .replace('./survivor', join(root, 'survivor'))
      .replace('10.0.0.3:2379', survivor.client);
  const follow = async ({ words: [program, ...words], shown }) => {
    if (program === 'mv') return renameSync(...words.map(replace));
    const stdout = await succeed(...words.map(replace));
    assert.match(`\n${stdout}`, patternOf(`\n${replace(shown)}`));
    return stdout;
  };
  /** Writes a key, and runs the uploader until the backup has it. */
  const putAndBackUp = async ({ client }, key) => {
    await using store = connect(client, { timeoutMs: PATIENCE_MS, discover: false });
    const { revision } = await store.put(key, '');
    await using uploader = new Subprocess('uploader');
    await eventually(async () => {
      if (!uploader.isRunning) uploader.fork(MAIN, ['backup', destination, '--follow', '--endpoints', client]);
      const { stdout } = await runRecorded(['restore', destination, '--max-age', '1h', '--json']);
      return stdout !== '' && JSON.parse(stdout).latest.revision >= revision;
    }, `the upload of ${key}`);
  };
  const keysInBackup = async (name) => {
    await succeed('restore', destination, '--data', join(root, name));
    await using store = await open(join(root, name));
    return await Array.fromAsync(store.range({ prefix: '' }), ({ keyText }) => keyText);
  };
  return { killAll, lost, root, survivor, follow, putAndBackUp, keysInBackup };
}

for (const isAhead of [true, false]) {
  test(`no write of ${isAhead ? 'the backup' : 'the survivor'} is lost if it is ahead, and the backup goes on`, async (t) => {
    const { killAll, lost, root, survivor, follow, putAndBackUp, keysInBackup } = await backedUpCluster(t);
    await putAndBackUp(survivor, 'a-everywhere');
    if (isAhead) {
      await survivor.kill();
      await putAndBackUp(lost, 'b-last');
    } else {
      await using store = connect(survivor.client, { timeoutMs: PATIENCE_MS, discover: false });
      await store.put('b-last', '');
      await store.get('b-last');
      await survivor.stop();
    }
    await killAll();

    const forced = await follow(FORCE);
    assert.match(forced, /restore DESTINATION --list\n.*backup DESTINATION --take-over/s);
    const [, own] = /at revision (\d+)/.exec(forced);
    const [, backedUp] = [...(await follow(LIST)).matchAll(/To: .*revision (\d+)/g)].at(-1);
    assert.equal(Number(backedUp) > Number(own), isAhead);
    if (isAhead) for (const step of [MOVE_ASIDE, RESTORE]) await follow(step);
    await survivor.start();
    if (!isAhead) await follow(TAKE_OVER);

    const [client, peer] = await freePorts(2);
    const flags = ['--peer', `127.0.0.1:${peer}`, '--join', survivor.client];
    await using joiner = new TestNode({ name: 'd', client: `127.0.0.1:${client}`, calls: 0 }, join(root, 'd'), flags);
    await joiner.start();
    await putAndBackUp(joiner, 'c-after');
    await follow(CHECK);
    assert.deepEqual(await keysInBackup('copy'), ['a-everywhere', 'b-last', 'c-after']);
  });
}

test('the backup of a sharded store has what a recovery loses, and goes on after it', async (t) => {
  const { killAll, lost, survivor, putAndBackUp, keysInBackup } = await backedUpCluster(t);
  await succeed('shards', 'grow', '--partitions', '2', '--endpoints', survivor.client);
  await putAndBackUp(survivor, 'a-everywhere');
  await survivor.kill();
  await putAndBackUp(lost, 'b-lost');
  await killAll();
  await survivor.start();
  assert.match((await runRecorded(['recover', '--endpoints', survivor.client])).stdout, /A continuous backup may hold/);
  assert.deepEqual(await keysInBackup('old'), ['a-everywhere', 'b-lost']);
  await succeed('recover', '--lost', 'a,b', '--lease-ttl', '10s', '--confirm', '--endpoints', survivor.client);
  await putAndBackUp(survivor, 'c-after');
  assert((await keysInBackup('new')).includes('c-after'));
});
