import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../../test/support/until.ts';
import { PutRequest } from '../../api/kv_pb.ts';
import { startMember } from '../../server/index.ts';
import { listChains } from '../continuous/layout.ts';
import { MemoryDestination } from '../destinations/memory.fixture.ts';
import { HostedUploader } from './hosted-uploader.ts';
import { createProgressMemory } from './shared-progress.ts';

async function startUploader(t: TestContext) {
  const member = await startMember({ name: 'a', directory: null, cluster: null });
  const destination = new MemoryDestination();
  const uploader = new HostedUploader(member, {
    destination,
    destinationId: 1,
    progress: createProgressMemory(),
    intervalMs: 3_600_000,
    onWarning: assert.fail,
  });
  t.after(() => uploader.close().finally(() => member.close()));
  uploader.uploadWhileLeading();
  await eventually(() => member.status().backup?.revision);
  const put = async () => (await member.call(PutRequest.of({ key: Uint8Array.of(1) }))).revision;
  const uploaded = async () => {
    const [folder] = await listChains(destination, t.signal);
    return (await (await folder.open()).readLastSegment()).position.revision;
  };
  return { uploader, destination, put, uploaded };
}

test('a second close uploads the writes made during the first close', async (t) => {
  const { uploader, put, uploaded } = await startUploader(t);
  const before = await put();
  await uploader.close();
  const during = await put();
  assert.equal(await uploaded(), before);
  await uploader.closeAgain();
  assert.equal(await uploaded(), during);
});

test('a second close makes no request if nothing was written', async (t) => {
  const { uploader, destination, put } = await startUploader(t);
  await put();
  await uploader.close();
  const requests: string[] = [];
  destination.before = (method) => void requests.push(method);
  await uploader.closeAgain();
  assert.deepEqual(requests, []);
});
