/** Follows "Restore volume snapshots" in docs/operations/restore.md. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { sample } from '../../support/seeds.ts';
import { KINDS, type Machine, threeMachines, untilOnlyVoters } from '../../support/servers/machines.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const clientOf = ({ client }: Machine) => connect(client, { discover: false, timeoutMs: PATIENCE_MS });

async function coterie(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runRecorded(words);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/**
 * Snapshots the machines in turn, each after a write. So c's snapshot is the newest, and records more progress of a and
 * b than their own snapshots contain.
 */
async function takeSnapshots(cluster: Machine[]): Promise<void> {
  const newest = cluster[2];
  for (const machine of cluster) {
    await using store = clientOf(machine);
    await store.put(machine.name, 'x'.repeat(500_000)); // enough for a flush, so that joiners need a snapshot
    // A clean close reports c's progress to every peer at once, whichever member leads, and saves c's record of their
    // progress.
    if (machine === newest) await machine.stop();
    await machine.pause();
    execFileSync('cp', ['-a', machine.directory, `${machine.directory}-snapshot`]);
    machine.resume();
    if (machine === newest) return;
    await machine.stop();
    await machine.start(cluster);
  }
}

async function forceNewestMember(cluster: Machine[]): Promise<void> {
  await Promise.all(cluster.map((machine) => machine.kill()));
  const revisions: number[] = [];
  for (const { directory } of cluster)
    revisions.push(JSON.parse(await coterie('member', 'salvage', directory, `${directory}-keys`, '--json')).revision);
  const newest = cluster[revisions.indexOf(Math.max(...revisions))];
  assert.equal(newest.name, 'c');
  await coterie('member', 'force-new-cluster', newest.directory);
  await newest.start(cluster);
}

for (const isSharded of sample([false, true], (each) => !each)) {
  for (const kind of KINDS) {
    test(`${kind}${isSharded ? ' with shards' : ''} are restored from volume snapshots of different moments`, async (t) => {
      const { cluster } = await threeMachines(t, kind);
      const [a, b, c] = cluster;
      if (isSharded) await coterie('shards', 'grow', '--at', 'b', '--endpoints', a.client);
      await takeSnapshots(cluster);
      await Promise.all(cluster.map((machine) => machine.kill()));
      for (const machine of cluster) machine.directory += '-snapshot';

      const started = Promise.allSettled([c.start(cluster)]); // an instance waits for a quorum
      await c.status();
      await Promise.allSettled([a.start(cluster), b.start(cluster)]);
      for (const machine of [a, b]) {
        await machine.ended;
        assert.match(machine.complaints, isSharded ? /snapshots.* recover'/ : /snapshots.*member force-new-cluster/);
      }

      if (isSharded)
        await coterie('recover', '--lost', 'a,b', '--lease-ttl', '10s', '--confirm', '--endpoints', c.client);
      else await forceNewestMember(cluster);
      await started;
      for (const machine of [a, b]) {
        machine.directory += '-empty';
        machine.joinFlags = ['--join', c.client];
      }
      await Promise.all([a.start(cluster), b.start(cluster)]);
      await untilOnlyVoters(cluster);

      await using store = clientOf(a);
      await store.put('d', '');
      const keys = await Array.fromAsync(store.range({ prefix: '' }), ({ keyText }) => keyText);
      assert.deepEqual(keys, ['a', 'b', 'c', 'd']);
    });
  }
}
