import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { keepProcess } from '../../../../runtimes/host/time.ts';
import { takeOver } from '../../continuous/ownership.ts';
import { MemoryDestination } from '../../destinations/memory.fixture.ts';
import { prune } from '../../uploader/prune.ts';
import { ChainWriter, START_MS } from './chain.fixture.ts';
import { findLatestMoment } from './latest-moment.ts';

const { signal } = new AbortController();
const find = (destination, chain = undefined) => findLatestMoment(destination, { chain, signal, timeoutMs: 600_000 });

/** Writes a chain with two full backups. The second has two parts, and starts at segment 5 of 8. */
async function twoBackups() {
  const destination = new MemoryDestination();
  const writer = await ChainWriter.start(destination);
  const first = await writer.backUp();
  await writer.follow({ a: '' }, { b: '' }, { c: '' });
  const second = await writer.backUp();
  await writer.follow({ d: '' }, { e: '' }, { f: '' });
  return { destination, writer, first, second, folder: writer.chain.folder };
}

test("the check reads only the chain's start object, manifests and last segment, however long the chain is", async () => {
  const { destination, writer, first, second, folder } = await twoBackups();
  const record = async () => {
    const requests = [];
    destination.before = (method, path) => void requests.push({ method, path });
    await find(destination);
    destination.before = () => {};
    return requests;
  };
  const short = await record();
  await writer.follow(...Array(100).fill({ n: '' }));
  const long = await record();
  assert.equal(long.length, short.length);
  assert.deepEqual(
    long.filter(({ method }) => method !== 'list').map(({ path }) => path),
    [folder.startPath, folder.manifestPath(first.backup), folder.manifestPath(second.backup), folder.segmentPath(108)],
  );
});

test('the reported time is the latest restorable time, not the time of the last upload', async () => {
  const { destination, writer } = await twoBackups();
  writer.nowMs += 3_600_000;
  writer.commit({ late: '' });
  await writer.upload({ completeAtMs: START_MS + 7_000 });
  assert.deepEqual((await find(destination)).moment, { chain: 1, revision: 8, timeMs: START_MS + 7_000 });
});

test('the check names each missing object that the latest restore point needs, and ignores others', async () => {
  const { destination, second, folder } = await twoBackups();
  const parts = [1, 2].map((number) => folder.partPath(second.backup, number));
  const needed = [folder.startPath, ...parts, ...[5, 6, 7].map((number) => folder.segmentPath(number))];
  for (const [path, object] of [...destination.objects]) {
    destination.objects.delete(path);
    if (needed.includes(path)) await assert.rejects(find(destination), new RegExp(`${path} in memory is missing`));
    else assert.equal((await find(destination)).moment.revision, path === folder.segmentPath(8) ? 6 : 7);
    destination.objects.set(path, object);
  }
});

test('the check detects damage in the start object, the newest manifest and the last segment', async () => {
  const { destination, second, folder } = await twoBackups();
  for (const path of [folder.startPath, folder.manifestPath(second.backup), folder.segmentPath(8)]) {
    const object = destination.objects.get(path);
    destination.objects.set(path, object.subarray(1));
    await assert.rejects(find(destination), new RegExp(`${path} in memory is damaged`));
    destination.objects.set(path, object);
  }
});

test('lost trailing segments are detected if a full backup is newer than the remaining segments', async () => {
  const { destination, writer, folder } = await twoBackups();
  writer.commit({ g: '' });
  const upload = writer.upload.bind(writer);
  writer.upload = () => upload({ revision: writer.revision - 1 });
  await writer.backUp();
  await assert.rejects(find(destination), new RegExp(`${folder.segmentPath(10)} in memory is missing`));
});

test('a store that takes over the backup but uploads nothing leaves the latest restore point unchanged, with a warning', async () => {
  const { destination } = await twoBackups();
  const before = await find(destination);
  await takeOver(destination, 'b2', signal, { revision: 99, completeAtMs: Date.now(), fingerprints: [] });
  const { moment, warnings } = await find(destination);
  assert.deepEqual(moment, before.moment);
  assert.match(warnings.join(), /store b2 .* has uploaded nothing yet/);
});

test('finding the latest restore point fails if the newest chain has no full backup, or after a fork if no chain is named', async () => {
  const { destination, writer } = await twoBackups();
  const fork = await ChainWriter.start(destination, { cause: 'fork', startedAtMs: writer.nowMs });
  await fork.follow({ other: '' });
  await assert.rejects(find(destination), /chain 2, the newest, has no complete full backup/);
  await fork.backUp();
  await assert.rejects(find(destination), /several chains have the latest moment/);
  assert.equal((await find(destination, 1)).moment.revision, 7);
});

test('objects pruned during the check are not reported as missing', async () => {
  const { destination, writer } = await twoBackups();
  destination.before = async (_, path) => {
    if (!path.includes('/parts/')) return;
    destination.before = () => {};
    await writer.follow({ g: '' });
    await writer.backUp();
    await prune(writer.chain, writer.nowMs + 2, 1);
  };
  assert.equal((await find(destination)).moment.revision, 8);
});

test('a destination that never responds fails the check', async (t) => {
  t.after(keepProcess());
  const list = (_, signal) => once(signal, 'abort').then(() => signal.throwIfAborted());
  await assert.rejects(
    findLatestMoment({ name: 'silent', list }, { signal, timeoutMs: 1 }),
    /cannot read silent: a request got no result/,
  );
});
