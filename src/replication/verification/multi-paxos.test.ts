// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Group, Journal } from '../../../test/simulation/group.ts';
import { address, encode } from '../../exports/kernel.ts';
import { linksBetween, oneWay } from '../../exports/sim.ts';
import { slotAfter } from '../log.ts';
import { membershipOf } from '../membership/membership.ts';
import type { Consequences, Executed, Moment } from '../state-machine.ts';

/** Limits so small that logs are truncated and snapshots are sent after a few commands. */
const SMALL = { flushBytes: 2_000, flushMs: 300, retainedBytes: 1_000, pageBytesMax: 400, batchBytesMax: 300 };

function write(group: Group, node: string, count: number): void {
  for (let index = 0; index < count; index += 1) group.execute(node, `command ${index}`);
}

describe('a Multi-Paxos group', () => {
  test('all replicas execute the commands of all clients in the same order', () => {
    const group = new Group('abc');
    const calls = ['a', 'b', 'c', 'a', 'b', 'c'].map((node, index) => group.command(node, index));
    for (const call of calls) assert.equal(group.outcome(call).type, 'answered');
    group.run(1_000);
    const [first, ...others] = ['a', 'b', 'c'].map((node) => group.journal(node));
    assert.deepEqual([...(first ?? [])].sort(), [0, 1, 2, 3, 4, 5]);
    for (const other of others) assert.deepEqual(other, first);
  });

  // Regression: a watch at a follower saw a single write only at the next heartbeat.
  test('followers execute a command promptly, even if no other write follows', () => {
    const group = new Group('abc', { timing: { heartbeatMs: 400, electionMs: 1_000 } });
    const leader = group.lead();
    for (let count = 1; count <= 5; count += 1) {
      group.execute(leader, count);
      group.run(20);
      for (const follower of group.others(leader)) assert.equal(group.journal(follower).length, count);
    }
  });

  test('a single-node group works without peers', () => {
    const group = new Group('a');
    assert.equal(group.execute('a', 'alone'), 1);
    assert.ok(group.sim.nowMs < 300, `it waited for ${group.sim.nowMs} ms`);
  });

  test('without a quorum, a command that certainly was not executed is reported as not executed', () => {
    const group = new Group('abc');
    group.run(1);
    group.sim.crash('b');
    group.sim.crash('c');
    assert.deepEqual(group.outcome(group.command('a', 1, 2_000)), { type: 'unavailable', id: 1, reason: 'noLeader' });
  });

  test("a command's outcome is unknown if its leader is partitioned after proposing it", () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.execute(leader, 'before');
    group.sim.partition(linksBetween([leader], group.others(leader)));
    const call = group.command(leader, 'lost?', 2_000);
    group.run(10);
    assert.equal(group.outcome(call).type, 'unknownOutcome');
  });

  test('a retried command gets its original reply after the leader that executed it has failed', () => {
    const group = new Group('abc');
    const leader = group.lead();
    const [client = ''] = group.others(leader);
    group.execute(client, 'first');
    // The replies are lost and the leader fails, so the client retries at the next leader.
    const cut = group.sim.partition([[leader, client]]);
    const call = group.command(client, 'second', 20_000);
    group.run(500);
    group.sim.crash(leader);
    group.sim.heal(cut);
    assert.deepEqual(group.outcome(call), { type: 'answered', id: call, reply: 2 });
    group.run(1_000);
    assert.deepEqual(group.journal(client), ['first', 'second']);
  });
});

describe('the replicated clock', () => {
  // Regression: expiry used the leader's own clock, so sessions expired under a new leader whose clock was a minute
  // ahead.
  test('clock skew between leaders does not expire sessions', () => {
    for (let seed = 1; seed <= 6; seed += 1) {
      const group = new Group('abc', { simulation: { seed, clocks: { skewMs: 600_000, driftPpm: 200 } } });
      const calls: number[] = [];
      for (let change = 0; change < 5; change += 1) {
        const leader = group.lead();
        for (const node of 'abcabc') calls.push(group.command(node, change));
        group.run(200);
        for (const node of 'abcabc') calls.push(group.command(node, change));
        group.toReplica(leader, { type: 'abdicate' });
        group.run(200);
      }
      const outcomes = calls.map((call) => group.outcome(call).type);
      assert.equal(outcomes.filter((outcome) => outcome !== 'answered').length, 0, `seed ${seed}`);
    }
  });
});

describe('a state machine', () => {
  /**
   * A state machine that records its wake-up times. It asks for five: the first at 500 ms, and then one every 100 ms.
   */
  class Sleeper extends Journal {
    override wakeAtMs(): number {
      const wakes = this.read().length;
      return wakes < 5 ? 500 + 100 * wakes : Number.POSITIVE_INFINITY;
    }

    override wake(at: Moment): Consequences {
      this.apply(encode(at.timeMs), at);
      return { messages: [{ to: address('outside'), message: { type: 'woken' } }] };
    }
  }

  test('a state machine is woken at its requested times without client writes, and the log then stays idle', () => {
    const group = new Group('abc', { machine: Sleeper });
    group.run(20_000, () => group.journal(group.lead()).length === 5);
    const leader = group.lead();
    group.run(1_000);
    const wakes = group.journal(leader) as number[];
    for (const [index, atMs] of wakes.entries()) {
      assert.ok(atMs >= 500 + 100 * index && atMs < 510 + 100 * index, `${atMs}`);
    }
    for (const node of group.others(leader)) assert.deepEqual(group.journal(node), wakes);
    const { chosen } = group.replica(leader).learner;
    group.run(60_000);
    assert.equal(group.replica(leader).learner.chosen, chosen);
  });

  test('a state machine receives the principal of each command', () => {
    const asked: string[] = [];
    class Doorman extends Journal {
      override apply(command: Uint8Array, at: Moment): Executed | null {
        asked.push(at.principal);
        return super.apply(command, at);
      }
    }
    const group = new Group('a', { machine: Doorman });
    group.run(1_000);
    group.sim.deliver('a', 'client', { type: 'call', id: 1, principal: 'ann', body: encode('x'), timeoutMs: 1_000 });
    group.outcome(1);
    assert.deepEqual(asked, ['ann']);
  });
});

describe('a leader', () => {
  test('a leader serves reads without messages only while it holds the lease', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.execute(leader, 'before');
    group.run(200);
    group.sim.partition(linksBetween([leader], group.others(leader)));
    const within = group.query(leader);
    group.run(5);
    assert.equal(group.outcomes.get(within)?.type, 'answered');
    group.run(1_500);
    assert.equal(group.outcome(group.query(leader, 'linearizable', 1_000)).type, 'unavailable');
  });

  test('without leases, a leader serves a read after a quorum acknowledges a heartbeat', () => {
    const group = new Group('abc', { timing: { leaseMs: 0 } });
    const leader = group.lead();
    group.execute(leader, 'before');
    assert.deepEqual(group.outcome(group.query(leader)), { type: 'answered', id: 2, reply: ['before'] });
    group.sim.partition(linksBetween([leader], group.others(leader)));
    assert.equal(group.outcome(group.query(leader, 'linearizable', 1_000)).type, 'unavailable');
  });

  test('a stopping leader transfers leadership at once', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.run(500);
    group.toReplica(leader, { type: 'abdicate' });
    group.run(100);
    const [transferee = ''] = group.leaders();
    assert.notEqual(transferee, leader);
    assert.ok(group.replica(transferee).holdsLease(group.sim.clockMs(transferee)));
  });

  // Regression: heartbeat acknowledgements queued behind votes, so under load a slow disk cost the leader its
  // leadership.
  test('a leader keeps leading while every disk is slow to persist votes', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.execute(leader, 'first');
    group.run(500);
    const { promised } = group.replica(leader).acceptor;
    for (const node of group.sim.nodes) group.sim.stallDisk(node, 5_000);
    const call = group.command(leader, 'second');
    for (let second = 0; second < 4; second += 1) {
      group.run(1_000);
      assert.ok(group.replica(leader).holdsLease(group.sim.clockMs(leader)));
    }
    assert.equal(group.outcome(call).type, 'answered');
    assert.deepEqual(group.replica(leader).acceptor.promised, promised);
  });

  test('a leader keeps proposing after learning from a peer that its proposals are chosen', () => {
    const group = new Group('abc', { limits: { pipelineSlotsMax: 1 } });
    const leader = group.lead();
    const [other = ''] = group.others(leader);
    group.execute(leader, 'first');
    const deaf = group.sim.partition(oneWay({ from: group.others(leader), to: [leader] }));
    const call = group.command(leader, 'second');
    group.run(20);
    const vote = group.replica(other).acceptor.log.get(slotAfter(group.replica(leader).learner.chosen));
    assert.ok(vote !== undefined);
    const { ballot, slot, value } = vote;
    group.toReplica(leader, { type: 'learn', ballot, from: slot, values: [value], chosen: slot });
    group.run(5);
    group.sim.heal(deaf);
    assert.deepEqual(group.outcome(call), { type: 'answered', id: call, reply: 2 });
    assert.equal(group.execute(leader, 'third'), 3);
    assert.equal(group.replica(leader).acceptor.promised.round, ballot.round);
  });

  test('a leader that can send but not receive steps down, so that another is elected', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.execute(leader, 'before');
    group.sim.partition(group.others(leader).map((other) => [other, leader] as const));
    group.run(5_000);
    const next = group.lead();
    assert.notEqual(next, leader);
    assert.equal(group.execute(next, 'after'), 2);
  });

  test("commands beyond the leader's queue limit are refused and not executed", () => {
    const group = new Group('abc', { limits: { queueBytesMax: 1_000, pipelineSlotsMax: 1 } });
    const leader = group.lead();
    group.execute(leader, 'open the session');
    group.sim.partition(linksBetween([leader], group.others(leader)));
    const calls = Array.from({ length: 50 }, (_, index) => group.command(leader, index, 500));
    group.run(50);
    group.sim.heal();
    const outcomes = calls.map((call) => group.outcome(call));
    const refused = outcomes.filter((outcome) => outcome.type === 'unavailable' && outcome.reason === 'overloaded');
    assert.ok(refused.length > 20, `${refused.length} were refused`);
    group.run(2_000);
    assert.ok(group.journal(leader).length <= 1 + calls.length - refused.length);
  });
});

describe('a follower', () => {
  test('a follower answers a linearizable read locally once it has executed the read index', () => {
    const group = new Group('abc');
    const leader = group.lead();
    const [follower = ''] = group.others(leader);
    group.execute(leader, 'first');
    assert.deepEqual(group.outcome(group.query(follower)), { type: 'answered', id: 2, reply: ['first'] });
  });

  test('a follower answers a stale read without contacting any peer', () => {
    const group = new Group('abc');
    const leader = group.lead();
    const [follower = '', other = ''] = group.others(leader);
    group.execute(leader, 'first');
    group.run(500);
    group.sim.crash(leader);
    group.sim.crash(other);
    assert.deepEqual(group.outcome(group.query(follower, 'stale')), { type: 'answered', id: 2, reply: ['first'] });
  });

  test('a follower stops if a different value is proposed for an executed slot', () => {
    const group = new Group('abc');
    const leader = group.lead();
    const [follower = ''] = group.others(leader);
    group.execute(leader, 'acknowledged');
    group.run(1_000);
    const { acceptor, learner } = group.replica(follower);
    const { chosen } = learner;
    const { value } = acceptor.log.get(chosen) ?? {};
    const propose = (proposed: unknown, round: number): void => {
      const ballot = { round, node: leader };
      const accept = { type: 'accept', ballot, slot: chosen, value: proposed, chosen };
      group.sim.deliver(follower, 'replica', accept, address(leader, 'replica'));
      group.run(10);
    };
    propose(value, 98); // as a new leader would, which does not know that the slot is chosen
    assert.throws(() => propose({ type: 'noop' }, 99), /a member has lost acknowledged data/);
  });

  test('a follower that returns from a partition does not depose the leader (pre-vote)', () => {
    const group = new Group('abc');
    const leader = group.lead();
    const [follower = ''] = group.others(leader);
    const { promised } = group.replica(leader).acceptor;
    const cut = group.sim.partition(linksBetween([follower], group.others(follower)));
    group.run(20_000);
    group.sim.heal(cut);
    group.run(5_000);
    assert.deepEqual(group.leaders(), [leader]);
    assert.deepEqual(group.replica(follower).acceptor.promised, promised);
  });

  test('a slightly lagging follower catches up from the log', () => {
    const group = new Group('abc');
    const leader = group.lead();
    const [follower = ''] = group.others(leader);
    group.sim.crash(follower);
    write(group, leader, 20);
    group.sim.restart(follower);
    group.run(3_000);
    assert.equal(group.journal(follower).length, 20);
    assert.equal(group.replica(leader).catchUp.offer, null);
  });

  test('a follower behind the truncated log receives a snapshot in chunks, even if most are lost', () => {
    const group = new Group('abc', { limits: SMALL });
    const leader = group.lead();
    const [follower = ''] = group.others(leader);
    group.sim.crash(follower);
    write(group, leader, 60);
    assert.ok(group.replica(leader).acceptor.log.base > 0);
    group.sim.restart(follower);
    group.sim.degrade([[leader, follower]], { loss: 0.6, extraMs: 0 });
    let isOffered = false;
    group.run(120_000, () => {
      isOffered ||= group.others(follower).some((node) => group.replica(node).catchUp.offer !== null);
      return group.journal(follower).length === 60;
    });
    assert.deepEqual(group.journal(follower), group.journal(leader));
    assert.ok(isOffered);
  });

  test('a received snapshot survives a crash at any time', () => {
    for (let afterMs = 0; afterMs < 60; afterMs += 4) {
      const group = new Group('abc', { limits: SMALL });
      const leader = group.lead();
      const [follower = ''] = group.others(leader);
      group.sim.crash(follower);
      write(group, leader, 40);
      group.sim.restart(follower);
      group.run(3_000, () => group.replica(follower).learner.adopting);
      group.run(afterMs);
      group.sim.crash(follower);
      write(group, leader, 5);
      group.sim.restart(follower);
      group.run(5_000, () => group.journal(follower).length === 45);
      assert.deepEqual(group.journal(follower), group.journal(leader));
    }
  });
});

describe('membership changes', () => {
  test('a new member catches up as a learner before it becomes a voter', () => {
    const group = new Group('abc', { limits: SMALL });
    const leader = group.lead();
    write(group, leader, 40);
    group.join('d');
    assert.equal(group.change(leader, { type: 'addLearner', node: 'd' }), null);
    assert.match(String(group.change(leader, { type: 'promote', node: 'd' })), /behind|is not responding/);
    group.run(5_000, () => group.journal('d').length === 40);
    group.run(300);
    assert.equal(group.change(leader, { type: 'promote', node: 'd' }), null);
    group.run(200);
    assert.deepEqual(group.replica('d').learner.membership.voters, ['a', 'b', 'c', 'd']);
    // A quorum of four voters is three, so the group tolerates one failure but not two.
    const [first = '', second = ''] = group.others(leader, 'd');
    group.sim.crash(first);
    assert.equal(group.execute(leader, 'with three'), 41);
    group.sim.crash(second);
    assert.notEqual(group.outcome(group.command(leader, 'with two', 1_000)).type, 'answered');
  });

  test('a joining member is promoted once caught up, and the voter that it replaces is removed', () => {
    const group = new Group('abc', { limits: SMALL });
    const leader = group.lead();
    write(group, leader, 40);
    const [dead = '', alive = ''] = group.others(leader);
    group.sim.crash(dead);
    const to = { peer: { host: 'there', port: 1 }, client: '' };
    assert.equal(group.change(alive, { type: 'join', node: 'd', to, replaces: dead }), null);
    group.run(5_000);
    const { membership } = group.replica(leader).learner;
    assert.deepEqual([membership.voters, membership.learners], [['a', 'b', 'c'], ['d']], 'it has not started yet');
    group.join('d');
    const seen = new Set<string>();
    group.run(10_000, () => seen.add(group.replica(leader).learner.membership.voters.join('')).size === 3);
    assert.deepEqual([...seen], ['abc', 'abcd', [leader, alive, 'd'].sort().join('')], 'the new one is in before');
    assert.equal(group.execute('d', 'after'), 41);
    assert.deepEqual(group.replica(leader).learner.membership.removed, [dead]);
    assert.equal(group.replica(leader).learner.membership.joining.size, 0);
  });

  test('a removal that would leave no live quorum is refused, and the error names the unreachable member', () => {
    const group = new Group('abc');
    const leader = group.lead();
    const [dead = '', alive = ''] = group.others(leader);
    group.sim.crash(dead);
    group.run(5_000);
    assert.equal(
      group.change(leader, { type: 'remove', node: alive }),
      `without ${alive}, only 1 of 2 voters would be reachable, and a quorum needs 2: start ${dead}, or replace it first`,
    );
    assert.equal(group.change(leader, { type: 'remove', node: dead }), null);
  });

  test('the first chosen value sets the cluster id, which all members keep and new members learn', () => {
    const group = new Group('abc', { limits: SMALL });
    const idOf = (node: string): string => group.replica(node).learner.membership.cluster;
    group.run(1);
    assert.equal(idOf('a'), '');
    write(group, group.lead(), 30);
    const id = idOf(group.lead());
    assert.match(id, /^[1-9a-f]{15}$/);
    group.join('d');
    assert.equal(group.change(group.lead(), { type: 'addLearner', node: 'd' }), null);
    for (const node of 'abc') group.sim.crash(node);
    for (const node of 'abc') group.sim.restart(node);
    group.run(10_000, () => group.journal('d').length === 30);
    assert.deepEqual([...'abcd'].map(idOf), [id, id, id, id]);
    const other = new Group('abc', { simulation: { seed: 2 } });
    other.execute(other.lead(), 'begin');
    assert.notEqual(other.replica(other.lead()).learner.membership.cluster, id);
  });

  test('node addresses are recorded, and unchanged addresses cause no write', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.run(200);
    const to = { peer: { host: 'there', port: 1 }, client: 'there:2' };
    assert.equal(group.change('b', { type: 'move', node: 'c', to }), null);
    const { learner } = group.replica(leader);
    assert.deepEqual(learner.membership.addresses, new Map([['c', to]]));
    const { chosen } = learner;
    assert.equal(group.change('b', { type: 'move', node: 'c', to: { ...to } }), null);
    assert.equal(learner.chosen, chosen);
    assert.match(String(group.change('a', { type: 'move', node: 'x', to })), /x is not a member/);
  });

  test('only one membership change runs at a time', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.execute(leader, 'first');
    group.sim.partition(linksBetween([leader], group.others(leader)));
    group.toReplica(leader, {
      type: 'changeMembership',
      client: address(leader, 'nobody'),
      id: 1,
      change: { type: 'addLearner', node: 'd' },
    });
    group.run(10);
    assert.match(
      String(group.change(leader, { type: 'addLearner', node: 'e' })),
      /another membership change is in progress/,
    );
  });

  test('removing the leader elects another at once', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.execute(leader, 'first');
    group.run(200);
    const beforeMs = group.sim.nowMs;
    const [other = ''] = group.others(leader);
    assert.equal(group.change(other, { type: 'remove', node: leader }), null);
    group.run(5_000, () => group.leaders().length === 1 && !group.leaders().includes(leader));
    assert.ok(group.sim.nowMs - beforeMs < 500, `it took ${group.sim.nowMs - beforeMs} ms`);
    assert.equal(group.execute(other, 'second'), 2);
    group.run(10_000);
    assert.ok(!group.replica(leader).isLeader);
    assert.ok(!group.replica(other).learner.membership.voters.includes(leader));
  });

  test('the group keeps working if a member is shut down as soon as its removal is acknowledged', () => {
    const group = new Group('ab');
    const leader = group.lead();
    const [other = ''] = group.others(leader);
    group.run(200);
    assert.equal(group.change(other, { type: 'remove', node: leader }), null);
    group.sim.crash(leader);
    assert.equal(group.execute(other, 'alone'), 1);
  });

  test('a voter that missed the removal of its only peer learns of it from that peer', () => {
    const group = new Group('ab', { limits: SMALL });
    const leader = group.lead();
    const [other = ''] = group.others(leader);
    // The announcement that the change is chosen is lost, and the leader then loses its leadership in a crash.
    group.toReplica(leader, {
      type: 'changeMembership',
      client: address(leader, 'nobody'),
      id: 1,
      change: { type: 'remove', node: leader },
    });
    group.run(5_000, () => !group.replica(leader).learner.membership.voters.includes(leader));
    group.sim.crash(leader);
    group.sim.restart(leader);
    assert.equal(group.execute(other, 'alone'), 1);
  });

  test('an invalid membership change is refused with the reason', () => {
    const group = new Group('a');
    const leader = group.lead();
    assert.match(String(group.change(leader, { type: 'remove', node: 'a' })), /last voter/);
    assert.match(String(group.change(leader, { type: 'promote', node: 'x' })), /not a learner/);
    assert.match(String(group.change(leader, { type: 'addLearner', node: 'a' })), /already a member/);
  });

  test('the membership survives flushes and a restart of every node', () => {
    const group = new Group('abc', { limits: SMALL });
    const leader = group.lead();
    const [first = '', second = ''] = group.others(leader);
    group.run(200);
    assert.equal(group.change(leader, { type: 'remove', node: first }), null);
    write(group, leader, 30);
    for (const node of ['a', 'b', 'c']) group.sim.crash(node);
    for (const node of [leader, second]) group.sim.restart(node);
    assert.equal(group.execute(second, 'after'), 31);
    assert.deepEqual(
      group.replica(second).learner.membership.voters,
      ['a', 'b', 'c'].filter((node) => node !== first),
    );
  });

  test('flexible quorums write with a small quorum, and elect with a large one', () => {
    const group = new Group('abcde', { initial: membershipOf([...'abcde'], { prepare: 4, accept: 2 }) });
    const leader = group.lead();
    group.execute(leader, 'first');
    const [first = '', second = '', third = ''] = group.others(leader);
    for (const node of [first, second, third]) group.sim.crash(node);
    assert.equal(group.execute(leader, 'with two of five'), 2);
    group.sim.crash(leader);
    group.sim.restart(first);
    group.run(10_000);
    assert.deepEqual(group.leaders(), []);
    group.sim.restart(second);
    group.sim.restart(third);
    group.run(10_000);
    assert.equal(group.leaders().length, 1);
    assert.equal(group.journal(first).length, 2);
  });

  test('quorum sizes that need not intersect are refused', () => {
    assert.throws(() => {
      const group = new Group('abcde', { initial: membershipOf([...'abcde'], { prepare: 3, accept: 2 }) });
      group.run(1);
    }, /quorum/);
  });
});

describe('a follower that is partitioned only from its leader', () => {
  test('a follower cut off from the leader gets no pre-vote from a node that still reaches it', () => {
    const group = new Group('abc');
    const leader = group.lead();
    group.execute(leader, 'first');
    const [deaf = ''] = group.others(leader);
    group.sim.partition(linksBetween([leader], [deaf]));
    group.run(10_000);
    assert.deepEqual(group.leaders(), [leader]);
  });
});
