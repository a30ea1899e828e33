import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replayTrace } from '../../src/exports/kernel.ts';
import type { Moment } from '../../src/exports/protocols.ts';
import { nodesInTrace } from '../../src/lab/scenarios/index.ts';
import { FORMAT } from '../../src/runtimes/host/directory/format.ts';
import type { RoutedRequest, SplitCommand } from '../../src/store/sharding/messages.ts';
import { Admission } from '../../src/store/sharding/shard/admission.ts';
import type { GroupMachine } from '../../src/store/sharding/shard/machine.ts';
import { SplitState } from '../../src/store/sharding/split/split-state.ts';
import { DeduplicationTable } from '../../src/store/sharding/txn/deduplication.ts';
import { Participant } from '../../src/store/sharding/txn/participant.ts';
import { InstrumentedGroup } from '../../src/store/verification/scenarios/shards/instrumented.ts';
import { instrumentedNode } from '../../src/store/verification/scenarios/shards/protocol.ts';
import { storeProtocol, storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { scenarioOf, shipped } from './shipped.ts';

/** A search ends long before this seed, however a change has shifted the seeds. */
const SEEDS_MAX = 100;

// One seed runs in each format. `seeds.long.test.ts` runs more of them.
for (const name of ['shards', 'partitions']) {
  test(`a store that grows is strictly serializable and loses nothing, while ${scenarioOf(name).about}`, () => {
    const trial = shipped(name);
    for (const [index, format] of [FORMAT, FORMAT - 1].entries()) {
      const plan = trial.plan(index + 1);
      const { failure, answered } = trial.run({ ...plan, system: { ...plan.system, format } });
      assert.equal(failure, null, `seed ${index + 1} of ${name}, in format ${format}`);
      assert(answered > 0);
    }
  });
}

const SHORT = { ...scenarioOf('shards'), swarm: null, durationMs: 3_000, healsWithinMs: 10_000 };

test('the trace of a store that grows is replayed step by step', () => {
  const trial = storeTrial({ ...SHORT, durationMs: 1_500 });
  const plan = trial.plan(1);
  const { trace, reached } = trial.run(plan, { record: true });
  assert(trace !== null && reached.has('grown'));
  assert.equal(replayTrace(trace, nodesInTrace(storeProtocol(plan.system))).type, 'same');
});

/** Each checker must catch a planted bug by itself. The narrow races are in `store/sharding/rules.test.ts`. */
const MUTANTS = [
  [
    'serializable',
    'a write that heeds no lock',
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
    'a read that waits for no lock',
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
    'a group that keeps no receipts',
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
    'a watermark that passes what is prepared',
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
    'a group that keeps the keys which it has ceded',
    class extends InstrumentedGroup {
      override readonly splitState = new (class extends SplitState {
        override execute(order: SplitCommand) {
          return super.execute({ ...order, kept: { ...order.kept, to: this.shard.to } });
        }
      })(this.shard, 'loading');
    },
  ],
] as const;

for (const [property, name, groupMachine] of MUTANTS) {
  test(`'${property}' catches ${name}`, (t) => {
    const trial = storeTrial(
      { ...SHORT, holds: [property] },
      { node: (options) => instrumentedNode({ ...options, groupMachine }) },
    );
    for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
      const { failure } = trial.run(trial.plan(seed));
      if (failure?.property === property) return t.diagnostic(`seed ${seed}: ${failure.what}`);
    }
    assert.fail(`${SEEDS_MAX} seeds did not catch it`);
  });
}
