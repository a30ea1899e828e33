import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hosts, newAddresses } from './hosts.ts';

test('copies of all disks refuse to start while the live cluster runs, which can still replace a host', async (t) => {
  const service = await hosts(t);
  const [live, other] = [await newAddresses(), await newAddresses()];
  await service.start(live, 'a', 'b', 'c');
  await service.write('a', 'before');
  // The cluster is idle, so these copies are up to date, and no peer can detect them as stale.
  for (const disk of 'abc') await service.copy(disk);
  for (const [disk, address] of Object.entries(live)) {
    await assert.rejects(service.start(other, `${disk}-copy`), {
      name: 'MemberError',
      code: 'duplicateMember',
      message: new RegExp(`"${disk}" is already running at ${address}.*restore a backup`),
    });
    await service.write(disk, disk);
    assert.deepEqual(await service.members(disk), live);
  }

  await service.stop('c');
  await service.start({ ...live, c: other.c }, 'c-new');
  assert.deepEqual(await service.members('c-new'), { a: live.a, b: live.b, 'c.2': other.c });
  await service.stop('b');
  await service.write('c-new', 'later');
  assert.deepEqual(await service.keys('c-new'), ['a', 'b', 'before', 'c', 'later']);
});
