import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replayTrace } from '../../src/exports/kernel.ts';
import type { Moment } from '../../src/exports/protocols.ts';
import { nodesInTrace } from '../../src/lab/scenarios/index.ts';
import { type Lock, readWriteSetOf } from '../../src/store/api/read-write-set.ts';
import type { GroupQuery, RequestId, RoutedRequest, SplitCommand } from '../../src/store/sharding/messages.ts';
import type { ShardableNodeOptions } from '../../src/store/sharding/node.ts';
import { Admission } from '../../src/store/sharding/shard/admission.ts';
import type { GroupMachine } from '../../src/store/sharding/shard/machine.ts';
import { GroupReplica } from '../../src/store/sharding/shard/replica.ts';
import { SplitState } from '../../src/store/sharding/split/split-state.ts';
import { DeduplicationTable } from '../../src/store/sharding/txn/deduplication.ts';
import { Participant } from '../../src/store/sharding/txn/participant.ts';
import { decodeRequest } from '../../src/store/sharding/txn/request-cache.ts';
import { InstrumentedGroup } from '../../src/store/verification/scenarios/shards/instrumented.ts';
import { instrumentedNode } from '../../src/store/verification/scenarios/shards/protocol.ts';
import { storeProtocol, storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { scenarioOf, shipped } from './shipped.ts';

/** Upper bound of the seed search, with a wide margin for code changes that alter what each seed does. */
const SEEDS_MAX = 100;

// `seeds.long.test.ts` runs more seeds.
for (const name of ['shards', 'partitions']) {
  test(`a store that becomes sharded is strictly serializable and loses nothing, while ${scenarioOf(name).about}`, () => {
    const trial = shipped(name);
    for (const seed of [1, 2]) {
      const { failure, answered } = trial.run(trial.plan(seed));
      assert.equal(failure, null, `seed ${seed} of ${name}`);
      assert(answered > 0);
    }
  });
}

const SHORT = { ...scenarioOf('shards'), swarm: null, durationMs: 3_000, healsWithinMs: 10_000 };

test('the trace of a store that becomes sharded replays step by step', () => {
  const trial = storeTrial({ ...SHORT, durationMs: 1_500 });
  const plan = trial.plan(1);
  const { trace, reached } = trial.run(plan, { record: true });
  assert(trace !== null && reached.has('grown'));
  assert.equal(replayTrace(trace, nodesInTrace(storeProtocol(plan.system))).type, 'same');
});

/**
 * Injected bugs, each of which one checker must catch on its own. Narrow races are tested in
 * `store/sharding/rules.test.ts`.
 */
const MUTANTS = [
  [
    'serializable',
    'a write that ignores locks',
    class extends InstrumentedGroup {
      override readonly admission = new (class extends Admission {
        protected override buildLockRequest(group: GroupMachine, intent: RoutedRequest, at: Moment) {
          return { ...super.buildLockRequest(group, intent, at), ...('attempt' in intent ? {} : { locks: [] }) };
        }
      })();
    },
  ],
  [
    'serializable',
    'a read that does not wait for locks',
    class extends InstrumentedGroup {
      override readonly participant = new (class extends Participant {
        override mayChange() {
          return false;
        }
      })();
    },
  ],
  [
    'serializable',
    'a group that keeps no deduplication records',
    class extends InstrumentedGroup {
      override readonly deduplication = new (class extends DeduplicationTable {
        override find() {
          return null;
        }
      })();
    },
  ],
  [
    'revisions',
    'a watermark that passes a prepared transaction',
    class extends InstrumentedGroup {
      override get watermark() {
        return this.state.revision;
      }
    },
  ],
  [
    'leases',
    "a put with a lease in which the lease's group has no part",
    class extends InstrumentedGroup {
      override readonly admission = new (class extends Admission {
        protected override hasKeyWithLease() {
          return true;
        }
      })();
    },
  ],
  [
    'oneOwner',
    'a group that keeps the keys which it has handed off',
    class extends InstrumentedGroup {
      override readonly splitState = new (class extends SplitState {
        override execute(order: SplitCommand) {
          return super.execute({ ...order, kept: { ...order.kept, to: this.shard.to } });
        }
      })(this.shard, 'loading');
    },
  ],
] as const;

const READ_MUTANTS = {
  'a whole read that does not wait for a prepared write of its last key': class extends GroupReplica {
    protected override isBlocked(query: GroupQuery) {
      const keys = query.type === 'read' ? readWriteSetOf(decodeRequest(query.body)).keys : [];
      if (keys.length < 2) return super.isBlocked(query);
      return this.machine.participant.mayChange(keys.slice(0, -1), query.revision);
    }
  },
  'a whole read that is answered in any epoch': class extends GroupReplica {
    protected override isBlocked(query: GroupQuery) {
      if (query.type === 'read') Object.assign(query, { epoch: this.machine.shard.epoch });
      return super.isBlocked(query);
    }
  },
  'a batch of gets that is answered in any epoch': class extends GroupReplica {
    protected override isBlocked(query: GroupQuery) {
      if (query.type === 'gets') Object.assign(query, { epoch: this.machine.shard.epoch });
      return super.isBlocked(query);
    }
  },
};

const GETS_IGNORE_LOCKS = {
  groupReplica: class extends GroupReplica {
    protected override isBlocked(query: GroupQuery) {
      Object.assign(this.machine.participant, { ignoresLocks: query.type === 'gets' });
      return super.isBlocked(query);
    }
  },
  groupMachine: class extends InstrumentedGroup {
    override readonly participant = new (class extends Participant {
      ignoresLocks = false;
      override mayChange(locks: readonly Lock[], revision: number) {
        return !this.ignoresLocks && super.mayChange(locks, revision);
      }
    })();
  },
};

/** A scenario in which lost messages delay commits and shard maps, so that reads overtake them. */
const RACING = {
  ...SHORT,
  healsWithinMs: 60_000,
  randomize: false,
  membership: null,
  liveness: null,
  network: { loss: 0.02 },
  shards: { ...SHORT.shards, clients: [12], thinkMs: [150], wishGapMs: 200, watches: [0], authChance: 0 },
};

function testCatches(property: string, name: string, mutant: Partial<ShardableNodeOptions>, scenario = SHORT): void {
  test(`the '${property}' property catches ${name}`, (t) => {
    // The run must settle, because a history that ends in the middle of a commit fails without any bug.
    const checked = { ...scenario, holds: [property, 'answersWhenHealed'] };
    const trial = storeTrial(checked, { node: (options) => instrumentedNode({ ...options, ...mutant }) });
    for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
      const { failure } = trial.run(trial.plan(seed));
      if (failure?.property === property) return t.diagnostic(`seed ${seed}: ${failure.what}`);
    }
    assert.fail(`${SEEDS_MAX} seeds did not catch it`);
  });
}

for (const [property, name, groupMachine] of MUTANTS) testCatches(property, name, { groupMachine });
for (const [name, groupReplica] of Object.entries(READ_MUTANTS))
  testCatches('serializable', name, { groupReplica }, RACING);
testCatches('serializable', 'a batch of gets that ignores locks', GETS_IGNORE_LOCKS, RACING);

/** A scenario in which deduplication records expire before a lost message is resent. */
const FORGETFUL = {
  ...RACING,
  workload: { ...RACING.workload, through: 'gateways' },
  limits: { deduplicationTtlMs: 20 },
};

class WithoutHorizon extends InstrumentedGroup {
  override readonly deduplication = new (class extends DeduplicationTable {
    override find(requestId: RequestId) {
      const found = super.find(requestId);
      return found === 'belowHorizon' ? null : found;
    }
  })();
}

test("the 'serializable' property catches a group that executes retries older than its deduplication horizon", () => {
  const checked = { ...FORGETFUL, holds: ['serializable', 'answersWhenHealed'] };
  const sound = storeTrial(checked);
  const broken = storeTrial(checked, {
    node: (options) => instrumentedNode({ ...options, groupMachine: WithoutHorizon }),
  });
  for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
    const plan = sound.plan(seed);
    if (!plan.system.clients.usesStamps) continue;
    assert.equal(sound.run(plan).failure, null, `seed ${seed}`);
    if (broken.run(plan).failure?.property === 'serializable') return;
  }
  assert.fail(`${SEEDS_MAX} seeds did not catch it`);
});
