import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { eventually } from '../../../../test/support/until.ts';
import { bytes } from '../../../../test/support/values.ts';
import { encode } from '../../../kernel/data/encode.ts';
import { setDiskWaitDetector } from '../../../kernel/disk-waits.ts';
import { maintenanceService } from '../../api/maintenance_pb.ts';
import { PAGE_BYTES, PAGE_ROWS } from '../../machine/portable-state.ts';
import { put } from '../../machine/requests.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { ETCD_API_VERSION } from './maintenance.ts';
import { startServices } from './services.fixture.ts';

test('Hash does not depend on page boundaries caused by disk waits', async (t) => {
  const { member, client } = await startServices(t);
  const sizes = [...Array(PAGE_ROWS + 10).fill(1), ...Array(5).fill(PAGE_BYTES / 2)];
  await Promise.all(sizes.map((size, index) => member.call(put(bytes(`key ${index}`), new Uint8Array(size)))));
  await member.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 3_600 });
  const { hash } = maintenanceService;

  // Members of 0.9 hash whole pages, and a mixed cluster must agree.
  let expected = 0;
  const runSlice = t.mock.method(member.environment, 'runSlice', (work: () => unknown) => work());
  using state = await member.pin();
  for await (const page of state.pages) expected = crc32(encode(page), expected);
  assert.equal((await client.request(hash, hash.request.of()).read())?.hash, expected);

  runSlice.mock.mockImplementation((work: () => unknown) => {
    setDiskWaitDetector((check) => check === 7);
    try {
      return work();
    } finally {
      setDiskWaitDetector(undefined);
    }
  });
  assert.equal((await client.request(hash, hash.request.of()).read())?.hash, expected);
});

test("during history sampling, Status responds within its deadline, and at once to etcd's tools", async (t) => {
  const { member, methods, client } = await startServices(t);
  const sample = t.mock.method(member, 'estimateHistory', () => new Promise<void>(() => {})).mock;
  const { status } = maintenanceService;
  assert.equal((await client.request(status, status.request.of()).read())?.version, ETCD_API_VERSION);
  assert.equal(sample.callCount(), 0);

  const timers = t.mock.method(member.environment, 'setTimer').mock;
  const own = new MemoryClient(methods, { 'user-agent': 'coterie/0.9.0', 'grpc-timeout': '600S' });
  const response = own.request(status, status.request.of()).read();
  const isWaitForSample = ({ arguments: [ms] }) => ms > 300_000 && ms < 500_000;
  await eventually(() => timers.calls.some(isWaitForSample));
  timers.calls.find(isWaitForSample).arguments[1]();
  assert.equal((await response)?.version, ETCD_API_VERSION);
  assert.equal(sample.callCount(), 1);
});
