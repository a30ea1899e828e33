import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Group } from '../../../test/simulation/group.ts';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { type Address, address, nodeOf } from '../../exports/kernel.ts';
import { Acceptor } from '../acceptor.ts';
import type { Ballot } from '../ballot.ts';
import { Leader, type Term } from '../leader/leader.ts';
import { NO_SLOT } from '../log.ts';
import { hasOnlyEverHad, type MembershipChange, membershipOf } from '../membership/membership.ts';
import type { Heartbeat, Read } from '../messages.ts';
import { DEFAULT_TIMING, LEASE_MS_MAX } from '../options.ts';
import { Reader } from '../reads/reader.ts';
import { Replica } from '../replica.ts';
import { HandGroup, run } from '../verification/by-hand.fixture.ts';
import { Election } from './election.ts';

/** Creates a group whose leader `a` holds a maximum-length lease, granted by `b` just now and by `c` long ago. */
function leased(replica: typeof Replica = Replica): HandGroup {
  const group = new HandGroup('abc', {}, replica);
  group.begin('a');
  for (let late = 0; late < 8; late += 1) {
    group.pass(LEASE_MS_MAX);
    group.heartbeat('a', 'ab');
  }
  assert.ok(group.replica('a').holdsLease(group.nowMs + 900));
  return group;
}

/** Disconnects the other members from `a` without `a` noticing, and elects `c`. */
function failOver(group: HandGroup, keeps?: Parameters<HandGroup['settle']>[1]): void {
  for (const node of 'bc') {
    group.give(node, { type: 'disconnected', node: 'a' });
    group.settle(node === 'c' ? 'bc' : node, keeps);
  }
}

/** Sends a read to a node. Returns the immediate reply, or null if there is none. */
function ask(group: HandGroup, node: string): unknown {
  group.give(node, READ);
  const [answer] = group.take(({ message }) => message.type === 'readReply');
  return answer?.message.type === 'readReply' ? answer.message.reply : null;
}
const READ: Read = { type: 'read', id: 1, query: null, consistency: 'linearizable' };

/** Writes at b or c while a is partitioned, and returns whether any later read misses the write. */
function readsStale(group: HandGroup): boolean {
  group.give('c', run(1, 'new'));
  for (let ms = 0; ms < 2 * LEASE_MS_MAX; ms += 50) {
    const isRevealed = [...'abc'].some((node) => group.journal(node).length > 0);
    const answers = [...'abc'].map((node) => ask(group, node));
    if (isRevealed && answers.some((answer) => Array.isArray(answer) && answer.length === 0)) return true;
    group.settle('bc');
    group.pass(50);
  }
  assert.ok([...'bc'].some((node) => group.journal(node).includes('new')));
  return false;
}

/** Runs `act` with part of a mutant's state temporarily overridden. */
function asIf<T extends object>(state: T | null, change: Partial<T>, act: () => void): void {
  if (state === null) return act();
  const before = Object.entries(state).filter(([field]) => field in change);
  Object.assign(state, change);
  act();
  Object.assign(state, Object.fromEntries(before));
}

/** Returns a faulty leader class that executes before earlier leases have expired, in terms that satisfy `when`. */
function hasty(when: (term: Term) => boolean): typeof Leader {
  return class extends Leader {
    override executeChosen(replica: Replica): void {
      asIf(this.term, this.term !== null && when(this.term) ? { isWaiting: false } : {}, () =>
        super.executeChosen(replica),
      );
    }
  };
}

/** For each failover rule in docs/internals/replication.md: a replica that breaks it, and a run that exposes the bug. */
const RULES: Readonly<Record<string, readonly [Parameters<typeof replicaWith>[0], (group: HandGroup) => void]>> = {
  '1: a lease is counted from the receipt of its report': [
    {
      election: class extends Election {
        stoodAtMs = 0;
        override campaign(released: Ballot | null, replica: Replica): void {
          this.stoodAtMs = this.now();
          super.campaign(released, replica);
        }
        protected override noteLease(leftMs: number): void {
          super.noteLease(leftMs - (this.now() - this.stoodAtMs));
        }
      },
    },
    (group) => {
      failOver(group, ({ message }) => message.type === 'prepare');
      group.pass(400);
      group.settle('bc');
    },
  ],
  '1: a new leader waits for the longest reported lease': [
    {
      election: class extends Election {
        protected override noteLease(leftMs: number): void {
          this.leasedUntilMs = this.now() + leftMs;
        }
      },
    },
    failOver,
  ],
  '2: nothing is executed during the wait': [{ leader: hasty(() => true) }, failOver],
  '2: recovered values are not executed during the wait either': [
    { leader: hasty(({ recovered }) => recovered.size > 0) },
    (group) => {
      group.give('a', run(1, 'new'));
      group.settle('ab', ({ message, from }) => message.type === 'accepted' && nodeOf(from) === 'b');
      failOver(group);
    },
  ],
  '3: a heartbeat below the promise is refused': [
    {
      acceptor: class extends Acceptor {
        override onHeartbeat(from: Address, heartbeat: Heartbeat): boolean {
          return heartbeat.ballot.round < this.promised.round || super.onHeartbeat(from, heartbeat);
        }
      },
    },
    (group) => {
      failOver(group);
      group.pass(400);
      group.heartbeat('a', 'ab');
    },
  ],
  '4: a restarted acceptor reports the longest lease': [
    {
      acceptor: class extends Acceptor {
        override recoverGrant(): void {
          this.grant = { ballot: this.promised, untilMs: this.now() + DEFAULT_TIMING.leaseMs };
        }
      },
    },
    (group) => {
      group.crash('b');
      group.boot('b');
      failOver(group);
    },
  ],
  '5: a grant is never replaced by a shorter one': [
    {
      acceptor: class extends Acceptor {
        override onHeartbeat(from: Address, heartbeat: Heartbeat): boolean {
          this.grant = null;
          return super.onHeartbeat(from, heartbeat);
        }
      },
    },
    (group) => {
      failOver(group);
      depose(group);
      group.give('b', { type: 'disconnected', node: 'c' });
      group.settle('bc');
    },
  ],
  '6: a lease is also reported to its own holder': [
    {
      election: class extends Election {
        override campaign(_released: Ballot | null, replica: Replica): void {
          const { promised } = replica.acceptor;
          this.leasedUntilMs = this.now();
          super.campaign(promised.node === replica.node ? promised : null, replica);
        }
      },
    },
    (group) => {
      failOver(group);
      depose(group);
      group.suspect('c');
      group.settle('bc');
    },
  ],
  '7: leadership is transferred only after the wait': [
    {
      leader: class extends Leader {
        override continueTransfer(replica: Replica): void {
          asIf(this.term, { isWaiting: false }, () => super.continueTransfer(replica));
        }
      },
    },
    (group) => {
      failOver(group);
      group.give('c', { type: 'abdicate', heir: 'b' });
      group.settle('bc');
    },
  ],
  '8: a read waits until recovered values are executed': [
    {
      reader: class extends Reader {
        override onRead(client: Address, read: Read, replica: Replica): void {
          asIf(replica.leader.term, { recoveredThrough: NO_SLOT }, () => super.onRead(client, read, replica));
        }
      },
    },
    (group) => {
      group.give('a', run(1, 'new'));
      group.settle('ab');
      group.pass(LEASE_MS_MAX);
      failOver(group, ({ message }) => message.type === 'accepted');
    },
  ],
  '8: a read needs a lease': [
    {
      leader: class extends Leader {
        override holdsLease(nowMs: number, replica: Replica): boolean {
          return this.term?.leaseMs === LEASE_MS_MAX || super.holdsLease(nowMs, replica);
        }
      },
    },
    failOver,
  ],
};

/** Makes `c` step down by reporting a higher ballot to it. */
function depose(group: HandGroup): void {
  group.give('c', { type: 'rejected', promised: { round: 9, node: 'a' } });
}

describe('a stale read occurs only when this failover rule is broken:', () => {
  for (const [rule, [roles, prepare]] of Object.entries(RULES)) {
    test(rule, () => {
      const groups = [leased(replicaWith(roles)), leased()];
      for (const group of groups) prepare(group);
      assert.deepEqual(groups.map(readsStale), [true, false]);
    });
  }
});

describe('a new leader that waits for earlier leader leases to expire', () => {
  test('a waiting leader replicates, but neither renews nor expires client leases', (t) => {
    const group = leased();
    const { machine } = group.replica('c').learner;
    const asked = [t.mock.method(machine, 'due'), t.mock.method(machine, 'consult', () => null)];
    const wereAsked = () => asked.map(({ mock }) => mock.callCount() > 0);
    failOver(group);
    group.give('c', run(1, 'new'));
    group.give('c', { type: 'consult', client: address('client'), id: 1, question: new Uint8Array() });
    for (let beat = 0; beat < 9; beat += 1) group.heartbeat('c', 'bc');
    assert.equal(group.replica('b').acceptor.log.last, group.replica('c').learner.chosen + 1);
    assert.deepEqual(wereAsked(), [false, false]);
    group.heartbeat('c', 'bc');
    assert.deepEqual(wereAsked(), [true, true]);
  });

  test('a waiting leader defers a leadership transfer, so the transferee need not wait', () => {
    const group = leased();
    failOver(group);
    group.give('c', { type: 'abdicate', heir: 'b' });
    for (let beat = 0; beat < 10; beat += 1) group.heartbeat('c', 'bc');
    assert.ok(group.replica('b').holdsLease(group.nowMs));
  });
});

test("a restarted acceptor assumes it granted a maximum-length lease, until a later leader's heartbeat rules that out", () => {
  const group = leased();
  const leftMs = (node: string) => (group.replica(node).acceptor.grant?.untilMs ?? 0) - group.nowMs;
  group.elect('c', 'bc');
  for (const node of 'ab') {
    group.crash(node);
    group.boot(node);
  }
  group.heartbeat('c', 'abc');
  assert.deepEqual([leftMs('a'), leftMs('b')], [250, 900]); // b may have granted a long lease to c itself
});

describe('a restarted sole voter', () => {
  function waitsAfterRestart(group: HandGroup): boolean {
    group.crash('a');
    group.boot('a');
    group.settle('a');
    return group.replica('a').leader.term.isWaiting;
  }

  function change(group: HandGroup, leader: string, change: MembershipChange): void {
    group.give(leader, { type: 'changeMembership', client: address('client'), id: 1, change });
  }

  test('a member that has always been alone serves at once, including a write not recorded as chosen', () => {
    const group = new HandGroup('a');
    group.begin('a');
    group.give('a', run(1, 'last'));
    group.settle('a');
    for (let start = 0; start < 3; start += 1) {
      assert.equal(waitsAfterRestart(group), false);
      assert.deepEqual(ask(group, 'a'), ['last']);
      if (start === 1) group.flush('a');
    }
  });

  test('a restarted sole voter waits for leases if it voted for an unexecuted member addition', () => {
    const group = new HandGroup('a');
    group.begin('a');
    change(group, 'a', { type: 'addLearner', node: 'b' });
    group.settle('a', ({ message }) => message.type === 'accepted');
    assert.ok(waitsAfterRestart(group));
    assert.deepEqual(group.replica('a').learner.membership.learners, []);
  });

  for (const type of ['remove', 'demote'] as const) {
    test(`a sole voter waits at every restart for the lease of a former leader that applied '${type}' to itself`, () => {
      const group = new HandGroup('ab');
      group.begin('b');
      change(group, 'b', { type, node: 'b' });
      group.settle('ab', ({ to }) => nodeOf(to) === 'b' && group.replica('a').isAlone);
      group.flush('a');
      for (let start = 0; start < 3; start += 1) assert.ok(waitsAfterRestart(group));
      assert.ok(group.replica('b').holdsLease(group.nowMs));
    });
  }

  test('the sole voter of a shard that was ever moved is not assumed to have always been alone', () => {
    assert.equal(hasOnlyEverHad({ ...membershipOf(['a']), plan: 1 }, 'a'), false);
  });
});

describe('a leader that waives its lease', () => {
  const waiving = (names: string) =>
    class extends Replica {
      constructor(options) {
        super({ ...options, waivesLease: names.includes(options.node) });
      }
    };

  test('a leader that waives its lease still expires client leases, and is replaced without a wait', (t) => {
    const group = new HandGroup('abc', {}, waiving('a'));
    group.begin('a');
    const due = t.mock.method(group.replica('a').learner.machine, 'due');
    group.heartbeat('a', 'abc');
    assert.equal(due.mock.callCount(), 1);
    assert.equal(group.replica('a').holdsLease(group.nowMs), false);
    failOver(group);
    assert.equal(group.replica('c').leader.term.isWaiting, false);
    assert.equal(readsStale(group), false);
  });

  test("a leader that waives its lease still waits for an earlier leader's lease to expire, as does the next leader", () => {
    const group = leased(waiving('bc'));
    failOver(group);
    assert.ok(group.replica('c').leader.term.isWaiting);
    depose(group);
    group.give('b', { type: 'disconnected', node: 'c' });
    group.settle('bc');
    assert.ok(group.replica('b').leader.term.isWaiting);
    assert.equal(readsStale(group), false);
  });

  test('a leader that waives its lease is not deposed by a rejoining member', () => {
    const group = new HandGroup('abc', {}, waiving('abc'));
    group.begin('a');
    group.crash('c');
    group.boot('c');
    group.suspect('c');
    group.settle('abc');
    assert.ok(group.replica('a').isLeader);
  });
});

test("an older version's heartbeat, which names no lease length, blocks promises to other candidates for one second", () => {
  const group = new HandGroup('abc');
  const ballot = { round: 1, node: 'a' };
  group.give('b', { type: 'heartbeat', ballot, beat: 1, sentAtMs: 0, chosen: 0, isFull: false });
  const promises = [999, 1].map((ms) => {
    group.pass(ms);
    group.give('b', { type: 'prepare', ballot: { round: 2, node: 'c' }, from: 1, released: null });
    return group.take(({ message }) => message.type === 'promised').length;
  });
  assert.deepEqual(promises, [0, 1]);
});

describe('failover in virtual time', () => {
  /** Pauses the leader, and returns the time until another node holds the leader lease. */
  function failoverMs(group: Group): number {
    const { sim } = group;
    const [leader, fromMs] = [group.lead(), sim.nowMs];
    sim.pause(leader);
    group.run(60_000, () => group.others(leader).some((node) => group.replica(node).holdsLease(sim.clockMs(node))));
    sim.resume(leader);
    return sim.nowMs - fromMs;
  }

  function settled(): { readonly group: Group; readonly leader: string; readonly isKept: () => boolean } {
    const group = new Group('abc', { simulation: { paranoid: false } });
    group.run(1_000);
    const leader = group.lead();
    const { term } = group.replica(leader).leader;
    return { group, leader, isKept: () => group.replica(leader).leader.term === term };
  }

  test('successive frozen leaders are each replaced within half a second', () => {
    const { group } = settled();
    for (let round = 0; round < 10; round += 1) {
      assert.ok(failoverMs(group) < 500, `round ${round}`);
      group.run(500);
    }
  });

  test('one closed connection does not depose a leader that another follower still reaches', () => {
    const group = leased();
    group.give('c', { type: 'disconnected', node: 'a' });
    group.settle('abc');
    assert.equal(group.replica('c').election.candidacy?.type, 'preCandidate');
    assert.ok(group.replica('a').isLeader);
  });

  test("election timeouts grow while the leader's stalls lengthen, and shrink afterwards", () => {
    const { group, leader, isKept } = settled();
    for (const ms of [180, 300, 500, 900, 900]) {
      group.sim.pause(leader, ms);
      group.run(ms + 500);
    }
    assert.ok(isKept());
    group.run(25_000);
    assert.ok(failoverMs(group) < 500);
  });

  test('followers that stall together for seconds keep their leader', () => {
    const { group, leader, isKept } = settled();
    for (const node of group.others(leader)) group.sim.pause(node, 3_000);
    group.run(4_000);
    assert.ok(isKept());
  });

  test('pausing all members at once does not change the leader', () => {
    const { group, isKept } = settled();
    for (const node of 'abc') group.sim.pause(node, 5_000);
    group.run(6_000);
    assert.ok(isKept());
  });

  const about = (ms: number) => ({ minMs: 0.9 * ms, meanMs: ms, maxMs: 1.2 * ms });
  const SLOW = { links: { network: { latency: about(350) } }, disks: { disk: { sync: about(700) } } };
  for (const [name, simulation] of Object.entries(SLOW)) {
    test(`a leader is elected and holds a lease although ${name} are slower than the election timeout`, () => {
      const group = new Group('abcde', { simulation: { ...simulation, paranoid: false } });
      const hasChosen = () => group.leaders().some((node) => group.replica(node).learner.chosen > 0);
      group.run(20_000, hasChosen);
      assert.ok(hasChosen());
      assert.ok(failoverMs(group) < 20_000);
    });
  }
});
