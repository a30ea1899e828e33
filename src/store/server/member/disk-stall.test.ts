import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../../replication/membership/membership.ts';
import { NODE_TICK_MS } from '../../../runtimes/host/tick.ts';
import { DiskStall } from './disk-stall.ts';

const HEALTHY = { logMs: 0, flushMs: 0 };

function replicaOf(voters: string) {
  const learner = {
    ...{ membership: membershipOf([...voters]), lowWater: 0, bytesSinceBase: 0, chosen: 0, commandsExecuted: null },
    ...{ flushing: false, isBehind: false, holdsBackCommands: () => learner.isBehind },
  };
  return { learner };
}

/** The member `a`, with a replica of each group. */
function member({ groups = ['abc'], timing = {} } = {}) {
  const node = {
    logPositions: { written: 0, durable: 0 },
    isCutOff: false,
    dropHeld: () => {},
    probeLog: () => self.write(),
  };
  const reports = new Map([...'bcde'].map((peer) => [peer, HEALTHY]));
  const down = new Set<string>();
  const peers = {
    reachabilityOf: (peer) => (down.has(peer) ? 'unreachable' : 'reachable'),
    reportedDiskOf: (peer) => reports.get(peer),
    isQuarantined: () => false,
  };
  const stall = new DiskStall(node, peers, { name: 'a', timing });
  const replicas = groups.map(replicaOf);
  const self = {
    ...{ stall, reports, down, learner: replicas[0].learner, isReclaiming: false },
    /** Lets time pass, and returns whether the member is then cut off. */
    after(ms: number): boolean {
      for (let leftMs = ms; leftMs > 0; leftMs -= NODE_TICK_MS) stall.onTick(replicas, self.isReclaiming);
      return node.isCutOff;
    },
    write: () => {
      node.logPositions.written += 1;
    },
    sync: (count = Number.POSITIVE_INFINITY) => {
      node.logPositions.durable = Math.min(node.logPositions.written, node.logPositions.durable + count);
    },
    /** Hangs the log for `ms`, and returns whether the member is then cut off. */
    hang(ms = 5_000): boolean {
      self.write();
      return self.after(ms);
    },
  };
  return self;
}

test('a member isolates itself after a 4 s disk stall, and rejoins once the disk catches up', () => {
  const a = member();
  assert.equal(a.hang(4_000), false);
  assert.equal(a.after(NODE_TICK_MS), true);
  assert.deepEqual(a.stall.status, { member: 'a', stalledMs: 4_000, isCutOff: true });
  a.sync();
  assert.equal(a.after(NODE_TICK_MS), false);
  assert.deepEqual([a.stall.status, a.stall.needsTicks, a.stall.heldUpMs], [null, false, 0]);
});

test('the stall threshold grows with the election timeout', () => {
  const a = member({ timing: { toleratedStallMs: 5_000 } });
  assert.equal(a.hang(10_000), false);
  assert.equal(a.after(NODE_TICK_MS), true);
});

test('a log that makes progress but keeps falling behind counts as stalled', () => {
  const a = member();
  for (let tick = 0; tick < 40 && !a.hang(NODE_TICK_MS); tick += 1) a.sync(tick % 2);
  assert.equal(a.after(NODE_TICK_MS), true);
  a.sync(5);
  assert.equal(a.after(NODE_TICK_MS), true, 'it has not caught up yet');
});

test('each repeated stall within 30 s doubles the isolation, up to a minute, and a later stall resets it', () => {
  const a = member();
  const absenceAfterStall = (): number => {
    assert(a.hang());
    a.sync();
    let ms = 0;
    while (a.after(NODE_TICK_MS)) ms += NODE_TICK_MS;
    return ms / 1_000;
  };
  assert.deepEqual(Array.from({ length: 6 }, absenceAfterStall), [0, 10, 20, 40, 60, 60]);
  a.after(30_000);
  assert.equal(absenceAfterStall(), 0);
});

test('a stall without isolation does not trigger backoff for the next stall', () => {
  const a = member();
  a.down.add('b');
  a.hang();
  a.sync();
  a.after(NODE_TICK_MS);
  a.down.clear();
  assert.equal(a.hang(), true);
  a.sync();
  assert.equal(a.after(NODE_TICK_MS), false);
});

test('an idle member makes a test write to its log while a peer reports a much slower disk', () => {
  const a = member();
  a.after(5_000);
  assert.equal(a.stall.peaks.logMs, 0);
  a.reports.set('b', { logMs: 1_000, flushMs: 0, heldUpMs: 1_000 });
  a.after(1_250);
  assert.equal(a.stall.peaks.logMs, 1_000);
  a.sync();
  a.after(2_000);
  assert.equal(a.stall.waits.logMs, 0, 'equally slow disks would keep each other busy');
});

test('a peer counts as healthy only if it is reachable, responds, is not stalled and is much faster', () => {
  const unfit = [undefined, { logMs: 2_000, flushMs: 0 }, { ...HEALTHY, stall: { stalledMs: 4_000, isCutOff: true } }];
  for (const report of unfit) {
    const a = member();
    a.reports.set('b', report);
    assert.equal(a.hang(), false);
    assert.equal(a.stall.status.isCutOff, false);
  }
  const a = member();
  a.reports.set('b', {}).set('c', { logMs: 0, flushMs: 9_000 });
  assert.equal(a.hang(), true, 'an older release reports no waits, and a long flush is no stalled log');
  a.down.add('b');
  assert.equal(a.after(NODE_TICK_MS), false);
});

test('isolation needs a healthy quorum in every group, even where the member does not vote', () => {
  assert.equal(member({ groups: ['a'] }).hang(), false);
  assert.equal(member({ groups: ['abc', 'ab'] }).hang(), false);
  assert.equal(member({ groups: [''] }).hang(), false);
  assert.equal(member({ groups: ['abc', ''] }).hang(), true);
  const learner = member({ groups: ['bcd'] });
  for (const voter of 'bc') learner.reports.set(voter, { logMs: 5_000, flushMs: 0 });
  assert.equal(learner.hang(), false);
});

test('a slow flush counts as a stall only if it blocks writes and the peers flush faster', () => {
  const a = member();
  a.learner.flushing = true;
  assert.equal(a.after(20_000), false);
  a.reports.set('b', { logMs: 0, flushMs: 15_000 });
  a.learner.isBehind = true;
  assert.equal(a.after(NODE_TICK_MS), false);
  a.reports.set('b', HEALTHY);
  assert.equal(a.after(NODE_TICK_MS), true);
});

test('back-to-back flushes, and flushes waiting for a defragmentation, do not count as a stall', () => {
  const a = member();
  Object.assign(a.learner, { flushing: true, isBehind: true });
  for (let flush = 0; flush < 5; flush += 1) {
    assert.equal(a.after(3_000), false);
    a.learner.lowWater += 1;
  }
  a.isReclaiming = true;
  assert.equal(a.after(60_000), false);
  assert.equal(a.hang(), true, 'the log still counts');
});

test('a disk counts as unhealthy for 15 s after it recovers', () => {
  const a = member();
  a.hang(3_250);
  a.sync();
  a.after(14_750);
  assert.deepEqual(a.stall.peaks, { logMs: 3_000, flushMs: 0 });
  a.after(NODE_TICK_MS);
  assert.deepEqual(a.stall.peaks, HEALTHY);
});

test('the time that the current command has been executing restarts from zero with each new command', () => {
  const a = member();
  a.learner.commandsExecuted = 0;
  a.after(12_250);
  assert.equal(a.stall.waits.commandMs, 12_000);
  a.learner.commandsExecuted = 1;
  a.after(NODE_TICK_MS);
  assert.equal(a.stall.waits.commandMs, 0);
});
