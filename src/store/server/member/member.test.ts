import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { StoreMachine } from '../../machine/machine.ts';
import { put, range } from '../../machine/requests.ts';
import { startMember } from './start-member.ts';

test('status touches the disk only when the storage size is read', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-member-'));
  const member = await startMember({ name: 'a', directory, cluster: null });
  t.after(async () => {
    await member.close();
    await rm(directory, { recursive: true });
  });
  const before = member.status().storageBytes;
  assert(before > 0);
  const status = member.status();
  await writeFile(join(directory, 'storage', 'added'), Buffer.alloc(10_000_000));
  assert(status.storageBytes >= before + 10_000_000);
});

test('a member closed after many writes does not replay them at its next start', async (t) => {
  const directory = temporaryDirectory(t);
  const first = await startMember({ name: 'a', directory, cluster: null });
  await first.applyRetention(); // otherwise a timer logs the new store's retention setting at an unpredictable time
  const key = new Uint8Array([1]);
  for (let written = 0; written < 10; written += 1) await first.call(put(key, new Uint8Array(100_000)));
  await first.close();
  const applied = t.mock.method(StoreMachine.prototype, 'apply');
  const again = await startMember({ name: 'a', directory, cluster: null });
  const found = await again.call(range(key)).finally(() => again.close());
  assert.deepEqual([found.type === 'range' && found.kvs[0]?.version, applied.mock.callCount()], [10, 0]);
});

test('a member that restarts repeatedly replays a small log only once', async (t) => {
  const directory = temporaryDirectory(t);
  const applied = t.mock.method(StoreMachine.prototype, 'apply');
  const key = new Uint8Array([1]);
  /** Returns the number of commands that a run executes, besides its own puts. */
  const replayedByRun = async (puts: number, valueBytes: number): Promise<number> => {
    applied.mock.resetCalls();
    const member = await startMember({ name: 'a', directory, cluster: null });
    await member.applyRetention(); // otherwise a timer logs the new store's retention setting at an unpredictable time
    await member.call(range(key));
    for (let written = 0; written < puts; written += 1) await member.call(put(key, new Uint8Array(valueBytes)));
    await member.close();
    return applied.mock.callCount() - puts;
  };
  // The periodic flush can only lower these counts.
  await replayedByRun(10, 4_000);
  await replayedByRun(0, 0);
  assert.equal(await replayedByRun(0, 0), 0);
  const counts: number[] = [];
  for (let run = 0; run < 6; run += 1) counts.push(await replayedByRun(1, 10_000));
  assert(Math.max(...counts) <= 2, `the runs replayed ${counts} commands`);
});

test('a member of a cluster listens at its stored peer address when it is started without one', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-member-'));
  const [one = 0, other = 0] = await freePorts(2);
  const cluster = new Map(
    Object.entries({ a: one, b: other }).map(([name, port]) => [name, { host: '127.0.0.1', port }]),
  );
  const start = (name: string, of: typeof cluster | null) =>
    startMember({ name, directory: join(directory, name), cluster: of });
  const members = await Promise.all([start('a', cluster), start('b', cluster)]);
  t.after(async () => {
    await Promise.all(members.map((member) => member.close()));
    await rm(directory, { recursive: true });
  });
  const key = new Uint8Array([1]);
  await members[1].call(put(key, key));
  await members[1].call(range(key)); // returns once this member knows that the cluster has formed
  await members[1].close();
  members[1] = await start('b', null);
  const socket = connect(other, '127.0.0.1');
  await once(socket, 'connect');
  assert.equal(socket.remotePort, other);
  socket.destroy();
});
