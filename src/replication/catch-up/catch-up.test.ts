// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Group, type GroupOptions, Journal } from '../../../test/simulation/group.ts';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { DamagedRowError, decode, encode, type NodeId, type View } from '../../exports/kernel.ts';
import { linksBetween } from '../../exports/sim.ts';
import type { ReplicaTimer, SnapshotRows } from '../messages.ts';
import type { Replica } from '../replica.ts';
import type { Executed, Moment } from '../state-machine.ts';
import { CatchUp } from './catch-up.ts';

/** Limits so small that a lagging member needs a snapshot after a few commands. */
const SMALL = { flushBytes: 4_000, flushMs: 300, retainedBytes: 2_000, pageBytesMax: 1_000, batchBytesMax: 300 };
const VALUE = 'v'.repeat(100);
/** Checks invariants only every 30 steps, because comparing all members' rows dominates the run time. */
const SPARING = { checkEverySteps: 30 };

/** A state machine in which a command that names a row deletes it. Any other command writes a row. */
class Forgetful extends Journal {
  override apply(command: Uint8Array, at: Moment): Executed | null {
    const entry = decode(command);
    if (typeof entry !== 'object' || entry === null || !('forget' in entry)) return super.apply(command, at);
    this.storage.delete(String(entry.forget));
    if (this.removedBelow(this.storage) <= String(entry.forget)) this.storage.set('m', encode(`${entry.forget}\0`));
    return { outcome: [], messages: [] };
  }

  override removedBelow(storage: View): string {
    const row = storage.get('m');
    return row === undefined ? '' : String(decode(row));
  }
}

/** A state machine with one damaged row, which cannot be read until it is overwritten. */
class Rotting extends Journal {
  rotten: string | null = null;

  override apply(command: Uint8Array, at: Moment): Executed | null {
    if (this.rotten !== null) throw new DamagedRowError(this.rotten, 'damaged');
    return super.apply(command, at);
  }

  override reload(): boolean {
    this.rotten = null;
    return super.reload();
  }
}

const PARTS = 100;

/** A state machine that reloads its storage in several steps of 10 ms each. */
class Thorough extends Journal {
  parts = 0;

  override reload(): boolean {
    this.parts = (this.parts + 1) % PARTS;
    return this.parts === 0;
  }
}

/** Returns a subclass of `Base` that records the keys of the snapshot rows that members receive. */
function noting(
  received: string[],
  Base: typeof CatchUp = CatchUp,
): Pick<GroupOptions, 'replica' | 'limits' | 'simulation'> {
  class Noting extends Base {
    override onSnapshotRows(message: SnapshotRows, source: NodeId, replica: Replica): void {
      if (message.entries.every(([key]) => key.startsWith('j'))) received.push(...message.entries.map(([key]) => key));
      super.onSnapshotRows(message, source, replica);
    }
  }
  return {
    replica: replicaWith({ catchUp: Noting }),
    limits: SMALL,
    simulation: { ...SPARING, network: { fifo: true } },
  };
}

function write(group: Group, node: NodeId, count: number): void {
  for (let index = 0; index < count; index += 1) group.execute(node, VALUE);
}

/** Takes one member down while the others write. Returns the leader and that member. */
function leaveOneBehind(group: Group, before: number, meanwhile: number): readonly [leader: NodeId, away: NodeId] {
  const leader = group.lead();
  const [away = ''] = group.others(leader);
  write(group, leader, before);
  group.run(1_000);
  group.sim.crash(away);
  write(group, leader, meanwhile);
  return [leader, away];
}

describe('snapshot catch-up', () => {
  // Regression: the transfer restarted each time that the other members truncated their logs.
  test('a lagging member catches up over a slow link while writes continue', () => {
    const group = new Group('abc', { limits: SMALL, simulation: SPARING });
    const [leader, away] = leaveOneBehind(group, 0, 300);
    group.sim.degrade(linksBetween([away], group.others(away)), { loss: 0, extraMs: 0, bytesPerSecond: 50_000 });
    group.sim.restart(away);
    const isLevel = () => group.replica(away).learner.chosen >= group.replica(leader).learner.chosen - 1;
    for (let written = 0; written < 600 && !isLevel(); written += 1) {
      group.execute(leader, VALUE);
      group.run(20);
    }
    assert.ok(isLevel(), `it is at ${group.replica(away).learner.chosen} of ${group.replica(leader).learner.chosen}`);
  });

  for (const [link, degradation, withinMs] of [
    ['that loses 19% of the messages', { loss: 0.19, extraMs: 0 }, 12_000],
    ['of 200 kB/s, without fetching pages twice', { loss: 0, extraMs: 0, bytesPerSecond: 200_000 }, 400],
  ] as const) {
    test(`a lagging member catches up within ${withinMs} ms over a link ${link}`, () => {
      const limits = { ...SMALL, flushMs: 10_000, pageBytesMax: degradation.loss > 0 ? 200 : 2_000 };
      const group = new Group('abc', { limits, simulation: SPARING });
      const [leader, away] = leaveOneBehind(group, 0, 300);
      group.sim.degrade(linksBetween([away], group.others(away)), degradation);
      group.sim.restart(away);
      const startMs = group.sim.nowMs;
      group.run(60_000, () => group.replica(away).learner.chosen >= group.replica(leader).learner.chosen);
      assert.ok(group.sim.nowMs - startMs < withinMs, `took ${group.sim.nowMs - startMs} ms`);
    });
  }

  test('a snapshot completes although each flush takes longer than the flush interval', () => {
    const lasting = (ms: number) => ({ minMs: ms, meanMs: ms, maxMs: ms });
    const simulation = { ...SPARING, network: { latency: lasting(30) }, disk: { flush: lasting(590) } };
    const group = new Group('abc', { limits: { ...SMALL, flushMs: 100 }, simulation });
    const [leader, away] = leaveOneBehind(group, 0, 60);
    group.run(2_000);
    group.sim.restart(away);
    const { catchUp } = group.replica(away);
    group.run(5_000, () => catchUp.receiving !== null);
    assert.notEqual(catchUp.receiving, null);
    group.run(20_000, () => catchUp.receiving === null);
    assert.equal(catchUp.receiving, null);
    assert.deepEqual(group.journal(away), group.journal(leader));
  });

  test('the fetch backoff is reset once snapshot rows arrive again', () => {
    const timeouts = new Set<number>();
    class Losing extends CatchUp {
      override onSnapshotRows(...[message, source, replica]: Parameters<CatchUp['onSnapshotRows']>): void {
        if (timeouts.size === 0 && this.timeout.backoff < 1.5) return;
        super.onSnapshotRows(message, source, replica);
        if (this.position !== null) timeouts.add(this.timeout.backoff);
      }
    }
    const limits = { ...SMALL, flushMs: 10_000 };
    const group = new Group('abc', { limits, replica: replicaWith({ catchUp: Losing }), simulation: SPARING });
    const [leader, away] = leaveOneBehind(group, 0, 300);
    group.sim.restart(away);
    group.run(60_000, () => group.replica(away).learner.chosen >= group.replica(leader).learner.chosen);
    assert.deepEqual(
      [...timeouts].map((backoff) => backoff > 1),
      [true, false],
    );
  });

  test('a lagging member receives only the rows that it lacks', () => {
    const received: string[] = [];
    const group = new Group('abc', noting(received));
    const [leader, away] = leaveOneBehind(group, 200, 100);
    group.sim.restart(away);
    group.run(5_000);
    assert.deepEqual(group.journal(away), group.journal(leader));
    assert.ok(received.length > 0 && received.length <= 100, `${received.length} rows`);
  });

  test('a snapshot transfer resumes after a crash, and no reads are served until it completes', () => {
    const received: string[] = [];
    const group = new Group('abc', { ...noting(received), limits: { ...SMALL, flushBytes: 1_000, pageBytesMax: 200 } });
    const [leader, away] = leaveOneBehind(group, 0, 300);
    for (let crash = 1; crash <= 3; crash += 1) {
      group.sim.restart(away);
      group.run(10_000, () => received.length > 90 * crash);
      const { catchUp } = group.replica(away);
      assert.ok(catchUp.receiving !== null, `it was to crash in the middle, and has received ${received.length} rows`);
      const query = group.query(away, 'stale', 10);
      group.run(5);
      assert.equal(group.outcomes.get(query), undefined);
      group.sim.crash(away);
    }
    group.sim.restart(away);
    group.run(10_000);
    assert.deepEqual(group.journal(away), group.journal(leader));
    assert.ok(received.length < 500, `${received.length} rows for 300`);
  });

  test('while it loads a received snapshot, a member still votes but serves no reads, and it recovers from a crash', () => {
    class Slow extends CatchUp {
      protected override setTimer(timer: ReplicaTimer, minMs: number, maxMs?: number): void {
        super.setTimer(timer, timer === 'execute' ? 10 : minMs, maxMs);
      }
    }
    const replica = replicaWith({ catchUp: Slow });
    const group = new Group('abc', { limits: SMALL, machine: Thorough, simulation: SPARING, replica });
    const [leader, away] = leaveOneBehind(group, 0, 300);
    const partOf = (node: NodeId) => (group.replica(node).learner.machine as Thorough).parts;
    for (const crashes of [true, false]) {
      group.sim.restart(away);
      group.run(10_000, () => partOf(away) > PARTS / 2);
      assert.notEqual(group.replica(away).catchUp.receiving, null);
      group.sim.crash(group.others(leader, away)[0] ?? '');
      write(group, leader, 1);
      const query = group.query(away, 'stale', 10);
      assert.ok(partOf(away) > 0, 'it is not done');
      assert.equal(group.outcomes.get(query), undefined);
      group.sim.restart(group.others(leader, away)[0] ?? '');
      if (crashes) group.sim.crash(away);
    }
    group.run(10_000);
    assert.deepEqual(group.journal(away), group.journal(leader));
  });

  for (const who of ['follower', 'leader']) {
    test(`a ${who} with a damaged row fetches only that row`, () => {
      const received: string[] = [];
      const group = new Group('abc', { ...noting(received), machine: Rotting });
      const leader = group.lead();
      write(group, leader, 100);
      group.run(2_000);
      const damaged = who === 'leader' ? leader : (group.others(leader)[0] ?? '');
      const { machine } = group.replica(damaged).learner;
      assert.ok(machine instanceof Rotting);
      machine.rotten = 'j000050';
      const [other = ''] = group.others(damaged);
      group.execute(other, VALUE);
      group.run(10_000);
      assert.equal(group.replica(damaged).catchUp.receiving, null);
      assert.equal(group.journal(other).length, 101);
      assert.deepEqual(group.journal(damaged), group.journal(other));
      assert.ok(received.includes('j000050') && received.length < 5, `${received}`);
    });
  }

  test("a row found damaged during another row's repair is also repaired, in any key order", () => {
    for (const second of ['j000002', 'j000040', 'j000100']) {
      const group = new Group('abc', { limits: { ...SMALL, comparedRowsMax: 10 }, simulation: SPARING });
      const leader = group.lead();
      write(group, leader, 100);
      group.run(2_000);
      const [damaged = ''] = group.others(leader);
      const { catchUp } = group.replica(damaged);
      group.toReplica(damaged, { type: 'damaged', row: 'j000050' });
      group.run(2_000, () => (catchUp.position?.next ?? '') > 'j000030');
      group.toReplica(damaged, { type: 'damaged', row: second });
      group.run(10_000);
      assert.equal(catchUp.receiving, null);
      assert.equal(group.journal(damaged).length, 100, second);
    }
  });

  /** Deletes rows that the lagging member holds, including some that it received during the catch-up. */
  function forgetMeanwhile(catchUp: typeof CatchUp): readonly [string[], unknown[], unknown[]] {
    const received: string[] = [];
    const group = new Group('abc', { ...noting(received, catchUp), machine: Forgetful });
    const [leader, away] = leaveOneBehind(group, 100, 0);
    for (let row = 10; row <= 60; row += 5) group.execute(leader, { forget: `j0000${row}` });
    write(group, leader, 60);
    group.sim.restart(away);
    group.run(10_000);
    return [received, group.journal(away), group.journal(leader)];
  }

  test('catch-up deletes local rows that are no longer in the snapshot', () => {
    const [received, journal, expected] = forgetMeanwhile(CatchUp);
    assert.equal(expected.length, 149);
    assert.deepEqual(journal, expected);
    assert.ok(received.length <= 60, `${received.length} rows`);
  });

  test('the specification catches a catch-up that fetches only newer rows and keeps deleted ones', () => {
    class OnlyNewer extends CatchUp {
      protected override firstMissing(...[next, , learner]: Parameters<CatchUp['firstMissing']>): string {
        return super.firstMissing(next, '', learner);
      }
    }
    assert.throws(() => forgetMeanwhile(OnlyNewer), { invariant: 'sameRows' });
  });
});
