/** `backup --follow` keeps no state between runs, so a refusal must be recorded at the destination. */
import assert from 'node:assert/strict';
import { cpSync, globSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { open } from '../../src/exports/coterie.ts';
import { call, write } from '../../src/store/backup/uploader/uploader.fixture.ts';
import { compact } from '../../src/store/machine/requests.ts';
import { type Served, serveMember } from '../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../releases/archives.ts';
import { execute } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { BUCKET, S3Server, skipWithoutS3 } from '../support/servers/s3-server.ts';
import { Subprocess } from '../support/subprocess.ts';
import { pathsIn, temporaryDirectory } from '../support/temporary-directory.ts';

const ORDERS = 20;
const newPath = pathsIn(temporaryDirectory());

function commandsFor(main: string, to: string, env: Record<string, string> = {}) {
  const run = (command: string, ...flags: string[]) =>
    execute(process.execPath, [main, command, to, ...flags], { env });
  return {
    run,
    /**
     * Runs `backup --follow`. Returns its error if it exits by itself. Otherwise stops it after `meanwhile`, and
     * returns null.
     */
    async follow({ address }: Served, meanwhile = async () => {}): Promise<string | null> {
      await using uploader = new Subprocess('the uploader');
      const words = [main, 'backup', to, '--follow', '--endpoints', address];
      uploader.spawn(process.execPath, words, { env: { ...process.env, ...env } });
      if ((await uploader.line(/^following/).catch(() => null)) === null) {
        assert.equal(await uploader.ended, 1);
        return uploader.complaints;
      }
      await meanwhile();
      assert.equal(await uploader.stop(), 0, uploader.complaints);
      return null;
    },
    async restoredOrders(): Promise<number> {
      const directory = newPath();
      assert.partialDeepStrictEqual(await run('restore', '--data', directory), { code: 0, stderr: '' });
      await using store = await open(directory);
      return (await Array.fromAsync(store.range({ prefix: 'order/' }))).length;
    },
  };
}

type Commands = ReturnType<typeof commandsFor>;

async function serve(t: TestContext, directory: string): Promise<Served> {
  const served = await serveMember({ directory });
  t.after(() => served[Symbol.asyncDispose]());
  return served;
}

/**
 * Returns a server whose orders are backed up, and a second server started from a disk snapshot taken before those
 * orders.
 */
async function serveOriginalAndSnapshot(t: TestContext, { follow }: Commands): Promise<[Served, Served]> {
  const [directory, snapshot] = [newPath(), newPath()];
  {
    await using first = await serveMember({ directory });
    await write(first.member, 'stock');
  }
  cpSync(directory, snapshot, { recursive: true });
  const original = await serve(t, directory);
  const placeOrders = async (): Promise<void> => {
    for (let order = 0; order < ORDERS; order += 1) await write(original.member, `order/${order}`);
  };
  assert.equal(await follow(original, placeOrders), null);
  return [original, await serve(t, snapshot)];
}

/** Compacts the history beyond the end of the backup. */
async function outrunBackup({ member }: Served): Promise<void> {
  for (let visit = 0; visit < 2 * ORDERS; visit += 1) await write(member, 'visits');
  await call(member, compact(await write(member, 'visits')));
}

async function assertRefusedUntilTakeover(t: TestContext, commands: Commands): Promise<void> {
  const { run, follow, restoredOrders } = commands;
  const [, rolledBack] = await serveOriginalAndSnapshot(t, commands);
  assert.match((await follow(rolledBack)) ?? 'accepted', /older state/);
  await outrunBackup(rolledBack);
  const restarts = [await follow(rolledBack), await follow(rolledBack)];
  assert.equal(await restoredOrders(), ORDERS);
  for (const error of restarts) assert.match(error ?? 'accepted', /older state.*--take-over/);
  assert.partialDeepStrictEqual(await run('restore', '--check'), { code: 0, stderr: '' });
  assert.match((await run('restore', '--max-age', '1ms')).stderr, /The backup has stopped/);

  assert.match((await run('backup', '--take-over', '--endpoints', rolledBack.address)).stdout, /now belongs/);
  assert.equal(await follow(rolledBack), null);
  assert.equal(await restoredOrders(), 0);
}

test('a directory destination keeps refusing a rolled-back server after a compaction, until a takeover', async (t) => {
  await assertRefusedUntilTakeover(t, commandsFor(MAIN, newPath()));
});

test('a bucket destination also keeps refusing a rolled-back server', { skip: skipWithoutS3() }, async (t) => {
  await using server = await S3Server.start();
  await assertRefusedUntilTakeover(t, commandsFor(MAIN, `s3://${BUCKET}/shop`, server.env));
});

test('0.10 can check, restore and continue a backup with a refusal record, and continuing clears the refusal', async (t) => {
  const to = newPath();
  const [current, released] = [commandsFor(MAIN, to), commandsFor((await unpackRelease('822f9756')).main, to)];
  const [original, staging] = await serveOriginalAndSnapshot(t, current);
  assert.match((await current.follow(staging)) ?? 'accepted', /older state/);
  assert.equal(globSync(join(to, 'chain-*/refusals/*')).length, 1);
  for (const flags of [['--check'], ['--max-age', '1h']])
    assert.partialDeepStrictEqual(await released.run('restore', ...flags), { code: 0, stderr: '' });
  assert.equal(await released.restoredOrders(), ORDERS);

  await write(original.member, 'order/next');
  assert.equal(await released.follow(original), null);
  await outrunBackup(original);
  assert.equal(await current.follow(original), null);
  assert.equal(await current.restoredOrders(), ORDERS + 1);
});
