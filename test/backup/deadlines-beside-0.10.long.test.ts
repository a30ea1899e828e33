/** Release 0.10 would mistake a key's deadline for an expired lease, and delete the key after a minute. */
import assert from 'node:assert/strict';
import { existsSync, globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isReservedId } from '../../src/store/api/deadline.ts';
import { enableSharding, serveMember } from '../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../releases/archives.ts';
import { execute } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { Subprocess } from '../support/subprocess.ts';
import { eventually } from '../support/until.ts';
import {
  assertConverted,
  assertLeft,
  backUp,
  coterie,
  leasesOf,
  newPath,
  send,
  serveAtDay,
  serveRestored,
  set,
  TTL_SECONDS,
  writeKeys,
} from './deadlines.ts';

const { main: released } = await unpackRelease('822f9756');
const old = (...words) => execute(process.execPath, [released, ...words]);
const LATER_VERSION = /a later version of coterie wrote/;

/** Runs `backup --follow` while `write` runs. */
async function follow(main, { address }, destination, write) {
  await using uploader = new Subprocess('uploader');
  await uploader
    .spawn(process.execPath, [main, 'backup', destination, '--follow', `--endpoints=${address}`])
    .line(/^following/);
  await eventually(() => globSync(join(destination, 'chain-*/full/*')).length > 0, 'a full backup');
  await write();
  assert.equal(await uploader.stop(), 0, uploader.complaints);
}

test('0.10 restores a backup whose key deadlines were converted to leases, and the keys keep their TTLs', async () => {
  await using source = await serveAtDay(10);
  await writeKeys(source);
  const [snapshot, directory] = [newPath(), newPath()];
  await coterie('snapshot', 'convert', await backUp(source), snapshot);
  assert.partialDeepStrictEqual(await old('restore', snapshot, '--data', directory, '--name', 'a'), { code: 0 });
  await using restored = await serveMember({ directory });
  await assertConverted(restored);
});

test('0.10 restores backups made before any key had a deadline, and refuses later ones without writing', async () => {
  await using source = await serveAtDay(10);
  const [destination, later] = [newPath(), newPath()];
  await follow(MAIN, source, destination, () => send(source, set('first', 0n)));
  for (const backup of [await backUp(source), destination])
    assert.partialDeepStrictEqual(await old('restore', backup, '--data', newPath()), { code: 0 });

  await follow(MAIN, source, destination, () => writeKeys(source));
  await follow(MAIN, source, later, async () => {});
  await using sharded = await serveAtDay(0);
  await enableSharding([sharded], ['m']);
  const [file, path] = [await backUp(source), newPath()];
  for (const words of [
    ...[file, destination, later].flatMap((backup) => [
      ['restore', backup, '--data', path],
      ['restore', backup, '--at', '3', '--data', path],
      ['restore', backup, '--into', sharded.address],
      ['restore', backup, '--check'],
    ]),
    ['snapshot', 'restore', file, '--data-dir', path],
    ['snapshot', 'convert', file, path],
    ['backup', path, '--endpoints', source.address],
  ]) {
    const { code, stderr } = await old(...words);
    assert.match(stderr, LATER_VERSION, words.join(' '));
    assert.deepEqual([code, existsSync(path)], [1, false], words.join(' '));
  }
  assert.deepEqual(await leasesOf(sharded), {});

  for (const to of [destination, newPath()]) {
    await using uploader = new Subprocess('uploader of 0.10');
    uploader.spawn(process.execPath, [released, 'backup', to, '--follow', `--endpoints=${source.address}`]);
    await eventually(() => LATER_VERSION.test(uploader.complaints), 'a refusal');
  }
});

test('a 0.10 uploader that is running when the first key deadline is set records it as a lease', async () => {
  await using source = await serveAtDay(10);
  const destination = newPath();
  await follow(released, source, destination, () => writeKeys(source));
  await using restored = await serveRestored(destination);
  await assertConverted(restored);

  const directory = newPath();
  assert.partialDeepStrictEqual(await old('restore', destination, '--data', directory, '--name', 'a'), { code: 0 });
  await using restoredByOld = await serveMember({ directory });
  const leases = await leasesOf(restoredByOld);
  for (const [key, seconds] of Object.entries(TTL_SECONDS)) assertLeft(leases[key], seconds);
});

test('the copy command of 0.10 creates leases with reserved ids, which this version renumbers', async () => {
  await using source = await serveAtDay(10);
  await writeKeys(source);
  await using target = await serveAtDay(0);
  assert.match((await old('copy', source.address, target.address)).stderr, /reserved for the deadlines/);

  const directory = newPath();
  assert.partialDeepStrictEqual(await old('copy', source.address, directory), { code: 0 });
  await using copied = await serveMember({ directory });
  const leases = await leasesOf(copied);
  for (const [key, seconds] of Object.entries(TTL_SECONDS)) assertLeft(leases[key], seconds);
  assert(isReservedId(leases.month.id));
  await coterie('copy', copied.address, target.address, '--accept-lower-tokens');
  await assertConverted(target);
});
