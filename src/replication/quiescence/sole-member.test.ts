import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group, Journal } from '../../../test/simulation/group.ts';
import { address, encode } from '../../exports/kernel.ts';

const HOUR_MS = 3_600_000;

/** Issues one command of its own at `dueAtMs`. */
class Reminder extends Journal {
  dueAtMs = Number.POSITIVE_INFINITY;

  nextDueMs(): number {
    return this.dueAtMs;
  }

  override due(nowMs = 0): Uint8Array[] {
    if (nowMs < this.dueAtMs) return [];
    this.dueAtMs = Number.POSITIVE_INFINITY;
    return [encode('reminder')];
  }
}

function idleGroup(): Group {
  const group = new Group('a', { machine: Reminder });
  group.lead();
  group.execute('a', 'first');
  assert.equal(group.sim.run({ steps: 10_000 }), 'idle');
  return group;
}

test('an idle sole member flushes, stops all timers, and does so again after more work', () => {
  const group = idleGroup();
  const { learner } = group.replica('a');
  assert.equal(learner.lowWater, learner.chosen);
  assert.deepEqual(group.outcome(group.query('a')).reply, ['first']);
  group.execute('a', 'second');
  assert.equal(group.sim.run({ steps: 10_000 }), 'idle');
  assert.equal(learner.lowWater, learner.chosen);
  assert.deepEqual(group.leaders(), ['a']);
});

test("a sole member wakes in time for its state machine's own command, and sends few heartbeats meanwhile", () => {
  const group = idleGroup();
  const { leader, learner, timing } = group.replica('a');
  const dueAtMs = group.sim.clockMs('a') + HOUR_MS;
  learner.machine.dueAtMs = dueAtMs;
  group.execute('a', 'second');
  const { beat } = leader.term;
  group.run(2 * HOUR_MS, () => group.journal('a').includes('reminder'));
  const lateMs = group.sim.clockMs('a') - dueAtMs;
  assert.ok(lateMs >= 0 && lateMs <= 2 * timing.heartbeatMs, `${lateMs} ms late`);
  assert.ok(leader.term.beat - beat < 10, `${leader.term.beat - beat} heartbeats`);
});

test('an idle sole member resumes its heartbeats when the group grows', () => {
  const group = idleGroup();
  group.join('b');
  assert.equal(group.change('a', { type: 'addLearner', node: 'b' }), null);
  group.run(30_000);
  assert.equal(group.change('a', { type: 'promote', node: 'b' }), null);
  const { promised } = group.replica('b').acceptor;
  group.run(30_000);
  assert.deepEqual(group.replica('b').acceptor.promised, promised);
  assert.deepEqual(group.journal('b'), ['first']);
});

test('a member skips the lease wait at restart only if it never had a peer, so leases never overlap', () => {
  for (let delayMs = 0; delayMs < 12; delayMs += 0.5) {
    const group = idleGroup();
    const restart = (): void => {
      group.sim.crash('a');
      group.sim.restart('a');
      group.run(50);
    };
    restart();
    assert.ok(group.replica('a').holdsLease(group.sim.clockMs('a')));
    group.join('b');
    for (const type of ['addLearner', 'promote'] as const) {
      assert.equal(group.change('a', { type, node: 'b' }), null);
      group.run(200);
    }
    group.toReplica('a', { type: 'abdicate', heir: 'b' });
    group.run(200);
    const change = { type: 'remove', node: 'b' } as const;
    group.toReplica('b', { type: 'changeMembership', client: address('b', 'asker'), id: 1, change });
    group.run(delayMs);
    group.sim.pause('b', 200);
    for (let start = 0; start < 3; start += 1) restart(); // the simulation checks the lease after every step
    group.execute('a', 'second');
    assert.deepEqual(group.journal('a'), ['first', 'second']);
  }
});
