import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../../replication/membership/membership.ts';
import { serveMember } from '../served.fixture.ts';
import { upgradeClusterWhenReady } from './upgrade.ts';

/** The leader `a`, whose peers announce these formats. 0 stands for a peer that is not connected. */
function leaderOf({ format, peers = {}, isSharded = false, isLeader = true, kind }) {
  const timers = new Set<() => void>();
  const membership = { ...membershipOf(['a', ...Object.keys(peers)]), cluster: '1', format };
  const core = {
    node: 'a',
    isLeader,
    leader: { term: null },
    learner: { membership, chosen: 0 },
    machine: { isSharded },
  };
  const lifecycle = { isClosing: false };
  const context = {
    core,
    lifecycle,
    node: { formatOf: (peer) => peers[peer], deliver: (_, { change }) => (membership.format = change.format) },
    environment: {
      repeat: (_, callback) => {
        timers.add(callback);
        return () => timers.delete(callback);
      },
    },
  };
  const observer = upgradeClusterWhenReady(context, kind);
  /** Lets two intervals pass: one to raise the format, and one to notice it. */
  const settle = () => {
    for (const _ of [1, 2]) for (const callback of [...timers]) callback();
    return { format: membership.format, timers: timers.size };
  };
  return { core, membership, lifecycle, observer, timers, settle };
}

test('every store is raised to format 11 without waiting for absent members, and is never lowered', () => {
  for (const format of [4, 9, 10, 11, 12]) {
    const { settle } = leaderOf({ format, peers: { b: 12, c: 0 } });
    assert.deepEqual(settle(), { format: Math.max(format, 11), timers: 0 });
  }
});

test('only a leader raises the format, and it does so as soon as it is elected', () => {
  const { core, membership, observer, settle } = leaderOf({ format: 9, isLeader: false });
  assert.equal(settle().format, 9);
  core.isLeader = true;
  observer.onCoreEvent({ type: 'leading' });
  assert.equal(membership.format, 11);
});

test('a store that has the format it needs sets no upgrade timer, whatever its members support', () => {
  for (const b of [0, 11, 12]) {
    const { membership, observer, timers } = leaderOf({ format: 11, peers: { b } });
    observer.onCoreEvent({ type: 'caughtUp' });
    assert.deepEqual([membership.format, timers.size], [11, 0]);
  }
});

test('a store that needs a newer format gets it once all members are connected and support it', () => {
  const peers = { b: 12, c: 0 };
  const { settle } = leaderOf({ format: 9, peers, isSharded: true });
  assert.deepEqual(settle(), { format: 11, timers: 1 });
  peers.c = 11;
  assert.deepEqual(settle(), { format: 11, timers: 1 });
  peers.c = 12;
  assert.deepEqual(settle(), { format: 12, timers: 0 });
});

test("open() raises a sharded store to format 12, but a CLI command or a shared directory's takeover stops at 11", () => {
  for (const [kind, format] of [
    [{ type: 'offline' }, 11],
    [{ type: 'shared', occasion: 'command' }, 11],
    [{ type: 'shared', occasion: 'takeover' }, 11],
    [{ type: 'shared', occasion: 'open' }, 12],
    [{ type: 'embedded' }, 12],
  ]) {
    const { settle } = leaderOf({ format: 9, isSharded: true, kind });
    assert.deepEqual(settle(), { format, timers: 0 }, JSON.stringify(kind));
  }
});

test('if a store needs a newer format later, the current or a later leader raises it', () => {
  for (const event of ['onTransferEvent', 'onCoreEvent']) {
    const { core, observer, settle } = leaderOf({ format: 11 });
    core.machine.isSharded = true;
    observer[event]();
    observer[event]();
    assert.deepEqual(settle(), { format: 12, timers: 0 });
  }
});

test('a new leader raises the format to 12 if the log entries that it recovers shard the store, and then stops polling', () => {
  for (const isSharded of [true, false]) {
    const { core, observer, settle } = leaderOf({ format: 11 });
    core.leader.term = { recoveredThrough: 5 };
    observer.onCoreEvent({ type: 'leading' });
    assert.equal(settle().format, 11);
    core.learner.chosen = 5;
    core.machine.isSharded = isSharded;
    assert.deepEqual(settle(), { format: isSharded ? 12 : 11, timers: 0 });
  }
});

test('a closing member does not raise the format', () => {
  const { core, lifecycle, observer, settle } = leaderOf({ format: 9, isLeader: false });
  core.isLeader = true;
  lifecycle.isClosing = true;
  observer.onClose();
  observer.onCoreEvent({ type: 'leaderless', why: 'handedOver', before: 'a' });
  assert.deepEqual(settle(), { format: 9, timers: 0 });
});

test('a new store has format 12', async () => {
  await using served = await serveMember();
  await served.member.catchUp();
  assert.equal(served.member.clusterFormat, 12);
});
