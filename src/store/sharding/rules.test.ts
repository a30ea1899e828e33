/**
 * One scenario per safety rule of a sharded store. Messages are delayed by hand, because random seeds rarely produce these
 * races. Each scenario must pass with the real code, and fail when the method that enforces the rule is overridden.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Address, address, processOf } from '../../exports/kernel.ts';
import type { Execute, Moment } from '../../exports/protocols.ts';
import { fromByteString as bytes } from '../api/byte-string.ts';
import type { StoreResponse } from '../api/command_pb.ts';
import { Compare } from '../api/kv_pb.ts';
import { LEASES } from '../api/shard.ts';
import { REPLICA } from '../machine/process-names.ts';
import { compact, increment, put, range, txn } from '../machine/requests.ts';
import { ByHand, keysIn, typeOf } from './by-hand.fixture.ts';
import { CoreMachine } from './core/machine.ts';
import { CoreReplica } from './core/replica.ts';
import { queryV6 } from './formats/requests.ts';
import { DEFAULT_SHARDING_LIMITS } from './limits.ts';
import { CORE, ROUTER } from './map.ts';
import {
  type Attempt,
  decodeEnvelope,
  type InheritedState,
  type PrepareCommand,
  type RevisionsAssigned,
  type RoutedRequest,
} from './messages.ts';
import type { ShardableNodeOptions } from './node.ts';
import { Router, type RouterMessage } from './router/router.ts';
import { type RevisionFetch, SequencerClient } from './router/sequencer-client.ts';
import { Admission } from './shard/admission.ts';
import { GroupMachine } from './shard/machine.ts';
import { GroupReplica } from './shard/replica.ts';
import { DeduplicationTable } from './txn/deduplication.ts';
import { requiredLocks } from './txn/local-evaluation.ts';
import { type LockRequest, Participant } from './txn/participant.ts';
import { decodeRequest } from './txn/request-cache.ts';

type Mutant = Partial<ShardableNodeOptions>;
type Run = (store: ByHand) => boolean;
type Asked = Parameters<GroupReplica['isComplete']>[0];

const [LOW, HIGH] = [2, 3];
const set = (key: string, lease = 0n) => put(bytes(key), bytes(''), { lease });
const get = (key: string) => range(bytes(key));
const exists = (key: string) => Compare.of({ key: bytes(key), target: 'version', relation: 'greater' });
const BOTH = txn([], [set('b'), set('x')]);
const GRANT = { type: 'leaseGrant', id: 1n, ttlSeconds: 60 } as const;
const REVOKE = { type: 'leaseRevoke', id: 1n, grantedAt: 0 } as const;

/** A long leader lease, so that a successor is elected while the deposed leader still holds it. */
const timing = { leaseMs: 1_000 };

/**
 * A router that sends commands without first probing their groups, and recovers transactions whose coordinators are
 * alive. No safety rule may depend on failure detection.
 */
class EagerRouter extends Router {
  override awaitLeaders() {
    return [];
  }

  override onMessage(from: Address, message: RouterMessage) {
    if (message.type !== 'coordinating') super.onMessage(from, message);
  }
}

function rule(name: string, run: Run, mutant: Mutant, options: Mutant = {}): void {
  test(name, () => {
    assert.equal(run(new ByHand({ timing, router: EagerRouter, ...options })), true, 'the store breaks the rule');
    assert.equal(
      run(new ByHand({ timing, router: EagerRouter, ...options, ...mutant })),
      false,
      'the run does not need the rule',
    );
  });
}

function revisionOf(response: StoreResponse): number {
  assert(response.type !== 'refused');
  return response.revision;
}

function withParts({
  admission: Checks = Admission,
  participant: Locks = Participant,
  receipts: Accounts = DeduplicationTable,
}): Mutant {
  return {
    groupMachine: class extends GroupMachine {
      override readonly admission = new Checks();
      override readonly participant = new Locks();
      override readonly deduplication = new Accounts();
    },
  };
}

function locking(
  locks: (claim: LockRequest, intent: RoutedRequest, machine: GroupMachine) => LockRequest['locks'],
): Mutant {
  return withParts({
    admission: class extends Admission {
      protected override buildLockRequest(group: GroupMachine, intent: RoutedRequest, at: Moment) {
        const claim = super.buildLockRequest(group, intent, at);
        return { ...claim, locks: locks(claim, intent, group) };
      }
    },
  });
}

/**
 * Races a put of `a` against a transaction that compares `a`, whose prepare for group `late` is delayed. The
 * transaction must see `a` if and only if its revision is the later one.
 */
function race(late: number, { holdsNumbers = false } = {}): Run {
  return (store) => {
    const prepare = store.hold(late, 'prepare');
    const transaction = store.ask(txn([exists('a')], [set('x')], [set('x')]));
    store.call(set('y'));
    const numbers = holdsNumbers ? store.hold(LOW, 'numbered') : null;
    const write = store.ask(set('a'));
    prepare.release();
    const response = transaction();
    store.wait(50);
    numbers?.release();
    return response.type === 'txn' && response.succeeded === response.revision > revisionOf(write());
  };
}

describe('safety rules for revisions', () => {
  rule(
    'a new leader fetches no revision while the old leader may hold its lease',
    (store) => {
      store.call(set('b'));
      const old = store.leaderOf(LOW);
      const cut = store.isolate(LOW, old);
      const orders = store.hold(LOW, 'write');
      const write = store.ask(set('a'), old);
      const next = store.leaderOf(LOW, old);
      orders.lose();
      const repeats = store.hold(LOW, 'write', old);
      for (const { to, message } of orders.held) store.simulation.deliver(next, processOf(to), message);
      store.wait(50);
      const read = store.call(get('a'), old);
      store.wait(timing.leaseMs);
      for (const hold of [cut, repeats]) hold.lose();
      return (keysIn(read) === 'a') === revisionOf(write()) <= revisionOf(read);
    },
    {
      groupReplica: class extends GroupReplica {
        protected override get mayFetch() {
          return true;
        }
      },
    },
  );

  rule(
    'a command never gets a revision that was fetched before the command arrived',
    (store) => {
      const numbers = store.hold(LOW, 'numbered');
      store.ask(set('a'));
      const earlier = store.call(set('x'));
      const later = store.ask(set('b'));
      numbers.release();
      return revisionOf(earlier) < revisionOf(later());
    },
    {
      groupReplica: class extends GroupReplica {
        protected override onRevisionsAssigned(numbered: RevisionsAssigned) {
          const { leaderState } = this;
          if (leaderState?.fetch?.id === numbered.id) {
            leaderState.unstamped.push(...leaderState.fetch.commands);
            leaderState.fetch = {
              ...leaderState.fetch,
              commands: leaderState.unstamped.splice(0, leaderState.fetch.commands.length),
            };
          }
          super.onRevisionsAssigned(numbered);
        }
      },
    },
  );

  rule(
    'a read never uses a revision that was requested before the read arrived',
    (store) => {
      const writer = store.leaderOf(LOW);
      const reader = writer === 'a' ? 'b' : 'a';
      const positions = store.holdAll(
        ({ from, to, message }) =>
          processOf(from) === REPLICA && to === address(reader, ROUTER) && message.type === 'readReply',
      );
      store.ask(get('a'), reader);
      store.call(set('a'), writer);
      const read = store.ask(get('a'), reader);
      positions.release();
      return keysIn(read()) === 'a';
    },
    {
      router: class extends Router {
        override readonly sequencer = new (class extends SequencerClient {
          override fetch(fetch: RevisionFetch) {
            if (this.inFlight === null || fetch.count > 0) return super.fetch(fetch);
            this.inFlight = { ...this.inFlight, fetches: [...this.inFlight.fetches, fetch] };
          }
        })();
      },
    },
  );

  rule('a commit gets its own revision, so it cannot overtake an earlier write', race(HIGH, { holdsNumbers: true }), {
    groupReplica: class extends GroupReplica {
      protected override onCommand(command: Execute, leaderState: NonNullable<GroupReplica['leaderState']>) {
        const { fetch, lastAssignedRevision: position } = leaderState;
        if (typeOf({ type: 'request', command }) !== 'commit') return super.onCommand(command, leaderState);
        leaderState.fetch = { id: 0, commands: [command] };
        this.onRevisionsAssigned({
          type: 'numbered',
          id: 0,
          numbers: { position, edition: this.machine.state.authRevision, compacted: this.machine.state.compacted },
        });
        leaderState.fetch = fetch;
      }
    },
  });

  rule(
    'a participant that only compares gets a revision too',
    race(LOW),
    withParts({
      admission: class extends Admission {
        protected override vote(group: GroupMachine, prepare: PrepareCommand, number: number) {
          const writes = requiredLocks(decodeRequest(prepare.body), group).some(({ isExclusive }) => isExclusive);
          return super.vote(group, prepare, writes ? number : 0);
        }
      },
    }),
  );

  rule(
    'a new sequencer starts above the revision limit that the old one logged',
    (store) => {
      store.call(set('a'));
      const old = store.leaderOf(CORE);
      store.isolate(CORE, old);
      return keysIn(store.call(get('a'), store.leaderOf(CORE, old))) === 'a';
    },
    {
      machine: class extends CoreMachine {
        override lead() {
          super.lead(0);
          this.sequencer.position = 0;
        }
      },
    },
  );

  rule(
    'a sequencer assigns no revision without holding the leader lease',
    (store) => {
      const old = store.leaderOf(CORE);
      const cut = store.isolate(CORE, old);
      const earlier = store.reply<{ position: number }>(store.begin({ type: 'position' }, store.leaderOf(CORE, old)));
      const later = store.ask(get('a'), old);
      cut.lose();
      return earlier.position <= revisionOf(later());
    },
    {
      replica: class extends CoreReplica {
        override holdsLease() {
          return this.leader.term?.isWaiting === false;
        }
      },
    },
  );

  rule(
    "a deposed leader's command is skipped if the next leader missed it and a later one recovers it",
    (store) => {
      store.call(set('c'));
      const first = store.leaderOf(LOW);
      const cut = store.isolate(LOW, first);
      const second = store.leaderOf(LOW, first);
      store.call(get('b'), second);
      for (const key of 'ab') store.ask(set(key), first);
      const read = store.call(get('b'), second);
      store.isolate(LOW, second);
      cut.lose();
      store.call(set('d'), first);
      return keysIn(read) === keysIn(store.call({ ...get('b'), revision: revisionOf(read) }, first));
    },
    {
      groupMachine: class extends GroupMachine {
        protected override isSuperseded(number: number) {
          return number <= this.state.revision;
        }
      },
    },
  );
});

/** A transaction takes its failure branch and is acknowledged, and its write is read before the commit arrives. */
const readBeforeCommit: Run = (store) => {
  const commit = store.hold(LOW, 'commit');
  store.call(txn([exists('x')], [], [set('a')]));
  const read = store.ask(get('a'));
  commit.release();
  return keysIn(read()) === 'a';
};

describe('safety rules for locks', () => {
  rule(
    'a prepare locks the keys that it compares',
    race(HIGH),
    locking(({ locks }) => locks.filter(({ isExclusive }) => isExclusive)),
  );

  rule(
    'a prepare locks the keys of both branches',
    readBeforeCommit,
    locking(({ locks }, { body }, machine) => {
      const request = decodeRequest(body);
      return request.type === 'txn' ? requiredLocks({ ...request, failure: [] }, machine) : locks;
    }),
  );

  rule(
    'a single-shard write waits for conflicting locks',
    race(HIGH),
    locking(({ locks }, intent) => ('attempt' in intent ? locks : [])),
  );

  rule(
    'wait-die aborts the younger of two deadlocked transactions, without a recovery',
    (store) => {
      const prepares = [store.hold(HIGH, 'prepare', 'a'), store.hold(LOW, 'prepare', 'b')];
      const inquiries = store.hold(LOW, 'inquire');
      for (const node of 'ab') store.ask(BOTH, node);
      for (const prepare of prepares) prepare.release();
      store.wait(2 * DEFAULT_SHARDING_LIMITS.recoveryTimeoutMs);
      return inquiries.held.length === 0 && store.keys() === 'bx';
    },
    withParts({
      participant: class extends Participant {
        override findConflicts(claim: LockRequest) {
          return super
            .findConflicts(claim, DEFAULT_SHARDING_LIMITS)
            .map((rival) => ({ ...rival, age: Number.POSITIVE_INFINITY }));
        }
      },
    }),
  );
});

describe('safety rules for commit and recovery', () => {
  const coordinatorDies: Run = (store) => {
    store.hold(HIGH, 'commit', 'c');
    const revision = revisionOf(store.ask(BOTH, 'c')());
    store.simulation.crash('c');
    return store.keys(revision) === 'bx';
  };

  rule(
    'a participant that is asked again returns the same vote',
    coordinatorDies,
    withParts({
      admission: class extends Admission {
        override onAttempt(group: GroupMachine, order: PrepareCommand, number: number, at: Moment) {
          const verdict = super.onAttempt(group, order, number, at);
          return verdict?.type === 'prepared' ? { ...verdict, vote: { ...verdict.vote, number } } : verdict;
        }
      },
    }),
  );

  rule(
    'a vote is kept until all participants have committed',
    coordinatorDies,
    withParts({
      participant: class extends Participant {
        override findVote(id: string) {
          return this.prepared.get(id)?.vote;
        }
      },
    }),
  );

  const latePrepare =
    (isDue: (participant: Participant) => boolean): Run =>
    (store) => {
      const prepare = store.hold(HIGH, 'prepare');
      const transaction = store.ask(BOTH);
      store.until(() =>
        store.simulation
          .all(GroupReplica)
          .every(([, { machine }]) => machine.shard.group === LEASES.group || isDue(machine.participant)),
      );
      store.wait(50);
      prepare.release();
      return store.keys(revisionOf(transaction())) === 'bx';
    };

  rule(
    'a refusal to vote is logged, so that a late prepare fails',
    latePrepare(({ refused }) => refused.size > 0),
    withParts({
      participant: class extends Participant {
        override isRefused({ startRevision }: Attempt) {
          return startRevision < this.horizon;
        }
      },
    }),
  );

  rule(
    'a late prepare is still refused after its refusal record has expired',
    latePrepare(({ horizon }) => horizon > 0),
    withParts({
      participant: class extends Participant {
        override isRefused({ id }: Attempt) {
          return this.refused.has(id);
        }
      },
    }),
  );
});

describe('safety rules for reads', () => {
  rule(
    'a read waits for prepared transactions that write its keys',
    readBeforeCommit,
    withParts({
      participant: class extends Participant {
        override mayChange() {
          return false;
        }
      },
    }),
  );

  rule(
    'a read waits for writes whose revisions are still being fetched',
    (store) => {
      const numbers = store.hold(LOW, 'numbered');
      const [write, read] = [store.ask(set('a')), store.ask(get('a'))];
      numbers.release();
      return (keysIn(read()) === 'a') === revisionOf(write()) <= revisionOf(read());
    },
    {
      groupReplica: class extends GroupReplica {
        protected override isComplete(asked: Asked) {
          return this.holdsLease(this.now()) || super.isComplete(asked);
        }
      },
    },
  );

  rule(
    'a leader confirms its leadership before it declares a read revision complete',
    (store) => {
      store.call(set('b'));
      const old = store.leaderOf(LOW);
      const cut = store.isolate(LOW, old);
      store.call(set('a'), store.leaderOf(LOW, old));
      const read = store.ask(get('a'), old);
      cut.lose();
      return keysIn(read()) === 'a';
    },
    {
      groupReplica: class extends GroupReplica {
        protected override isComplete(asked: Asked) {
          return super.isComplete({ ...asked, sequence: 0 });
        }
      },
    },
  );

  rule(
    'the watermark stays below prepared transactions, so a slow commit is not compacted before it can be read',
    (store) => {
      store.hold(LOW, 'commit');
      const revision = revisionOf(store.call(BOTH));
      store.ask(compact(revisionOf(store.call(set('y')))));
      store.wait(5_000);
      return store.simulation
        .all(GroupReplica)
        .every(([, { machine }]) => machine.shard.group !== LOW || machine.compaction.revision < revision);
    },
    {
      groupMachine: class extends GroupMachine {
        override get watermark() {
          return this.state.revision;
        }
      },
    },
    { limits: { recoveryTimeoutMs: 10_000 } }, // a group compacts past a transaction that is overdue
  );
});

describe('safety rules for leases', () => {
  const tieDuringRevocation: Run = (store) => {
    store.call(GRANT);
    const prepare = store.hold(LEASES.group, 'prepare', 'c');
    const revocation = store.ask(REVOKE, 'c');
    store.ask(set('a', GRANT.id));
    prepare.release();
    return revocation().type === 'leaseRevoke' && store.keys() === '';
  };

  rule(
    "a shard's first put with a lease makes the lease group a participant",
    tieDuringRevocation,
    withParts({
      admission: class extends Admission {
        protected override hasKeyWithLease() {
          return true;
        }
      },
    }),
  );

  rule(
    'a revocation restarts if another shard has attached a key to the lease meanwhile',
    tieDuringRevocation,
    withParts({
      admission: class extends Admission {
        protected override hasStaleLeaseReferences() {
          return false;
        }
      },
    }),
  );

  test('a transaction is not refused for a missing lease that is granted while one of its prepares is delayed', () => {
    const store = new ByHand({ router: EagerRouter });
    const prepare = store.hold(LOW, 'prepare');
    const transaction = store.ask(txn([exists('a')], [set('x', GRANT.id)]));
    store.call(GRANT);
    store.call(set('a'));
    prepare.release();
    assert.equal(transaction().type, 'txn');
  });

  const RENEW = { type: 'leaseKeepAlive', id: GRANT.id } as const;
  const isRenewed = (response: StoreResponse) => response.type === 'leaseKeepAlive' && response.ttlSeconds > 0;

  test('leases do not expire while a new leader cannot renew them because it has no revision yet', () => {
    const store = new ByHand({});
    store.call({ ...GRANT, ttlSeconds: 2 });
    const numbers = store.hold(LEASES.group, 'numbered');
    const old = store.leaderOf(LEASES.group);
    store.isolate(LEASES.group, old);
    const renewal = store.ask(RENEW, store.leaderOf(LEASES.group, old));
    store.wait(3_000);
    numbers.release();
    assert(isRenewed(renewal()));
  });

  for (const late of [LEASES.group, HIGH]) {
    test(`lease renewals succeed although enabling sharding is delayed by the opening of group ${late}`, () => {
      const store = new ByHand({}, { isGrown: false });
      store.call({ ...GRANT, ttlSeconds: 2 });
      const opening = store.hold(late, 'open');
      store.grow(['m']);
      store.until(() => opening.held.length > 0);
      const renewals = Array.from({ length: 40 }, () => store.ask(RENEW));
      opening.release();
      assert(renewals.every((renewal) => isRenewed(renewal())));
    });
  }

  for (const group of [CORE, LEASES.group]) {
    test(`a deposed leader cannot expire a lease that the new leader has renewed, in group ${group}`, () => {
      const store = new ByHand({ timing }, { isGrown: group !== CORE });
      const first = store.leaderOf(group);
      store.call({ ...GRANT, ttlSeconds: 10 });
      store.wait(9_700);
      const cut = store.isolate(group, first);
      store.ask({ ...GRANT, id: 2n }, first); // this grant takes the log slot that the new leader will use
      const second = store.leaderOf(group, first);
      assert(isRenewed(store.call(RENEW, second)));
      store.isolate(group, second);
      cut.lose();
      assert(isRenewed(store.call(RENEW, first)));
    });
  }
});

describe('safety rules for splits', () => {
  rule(
    'a group rejects a write that was routed with an earlier epoch',
    (store) => {
      const order = store.hold(LOW, 'write');
      const write = store.ask(set('b'));
      store.split('b');
      store.settle();
      order.release();
      return store.keys(revisionOf(write())) === 'b';
    },
    withParts({
      admission: class extends Admission {
        protected override checkPreconditions(
          group: GroupMachine,
          intent: RoutedRequest,
          _epoch: number,
          number: number,
        ) {
          return super.checkPreconditions(group, intent, group.shard.epoch, number);
        }
      },
    }),
  );

  rule(
    'deduplication records move with the keys',
    (store) => {
      const count = () => store.ask(increment(bytes('b'), 1n), 'a', { client: 'one', sequence: 1, acknowledged: 0 })();
      const first = count();
      store.split('b');
      store.settle();
      return revisionOf(count()) === revisionOf(first);
    },
    withParts({
      receipts: class extends DeduplicationTable {
        override inherit() {}
      },
    }),
  );

  rule(
    'a transaction prepared before the handoff is copied, although it commits at a later revision',
    (store) => {
      const prepare = store.hold(HIGH, 'prepare');
      store.hold(HIGH, 'inquire');
      const cession = store.hold(LOW, 'cede');
      store.split('b');
      store.until(() => cession.held.length > 0);
      const transaction = store.ask(BOTH);
      cession.release();
      store.until(() =>
        store.simulation.all(GroupReplica).some(([, { machine }]) => machine.splitState.phase === 'ceded'),
      );
      prepare.release();
      return store.keys(revisionOf(transaction())) === 'bx';
    },
    {
      router: class extends Router {
        override onMessage(from: Address, message: RouterMessage) {
          if (message.type !== 'readReply') return super.onMessage(from, message);
          const asked = this.links.calls.get(message.id)?.message;
          const question = asked?.type === 'consult' ? decodeEnvelope(queryV6, asked.question) : null;
          const reply =
            question?.type === 'bequest'
              ? { ...(message.reply as InheritedState), through: question.revision }
              : message.reply;
          super.onMessage(from, { ...message, reply });
        }
      },
    },
  );
});
