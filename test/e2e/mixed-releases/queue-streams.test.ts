/** A member of 0.10 closes the connection of a client that sends it a message for a dispatcher. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { Channel } from '../../../src/runtimes/host/net/channel.ts';
import { connectTo, runJob } from '../../../src/store/server/queues/queue-host.fixture.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';

test('a worker runs its own dispatcher when connected to a member of 0.10', async (t) => {
  const { checkout } = await unpackRelease('822f9756');
  const inRelease = (path: string) => import(pathToFileURL(join(checkout, 'src/store/server', path)).href);
  const release = { ...(await inRelease('start.ts')), ...(await inRelease('etcd.ts')) };
  await using served = await serveMember({}, 0, release);
  const sent = t.mock.method(Channel.prototype, 'send').mock;
  const store = connectTo(t, served);
  await using _worker = store.queue('mail').work(({ value }) => value);
  await runJob(store);
  const types = new Set(sent.calls.map(({ arguments: [[type]] }) => type));
  assert.deepEqual([types.has('execute'), types.has('openQueue')], [true, false]);
});
