import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MergeTask } from '../../src/store/sharding/merge/merge.ts';
import { ReadPagesTask } from '../../src/store/sharding/split/copy.ts';
import { TransferTask } from '../../src/store/sharding/split/transfer.ts';
import { storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { scenarioOf } from './shipped.ts';

const SEEDS_MAX = 200;
const shards = scenarioOf('shards');
const FREQUENT_MERGES = {
  ...shards,
  shards: { ...shards.shards, wishGapMs: 100 },
  swarm: null,
  durationMs: 3_000,
};

const { onRows } = ReadPagesTask.prototype;
const { onInheritedStates, onHandedOff } = TransferTask.prototype;

/** Injected bugs that affect only merges. Narrow races are tested in `store/sharding/merge/merge.test.ts`. */
const BUGS: Readonly<Record<string, (mock: TestContext['mock']) => unknown>> = {
  'copies the rows of one source only': (mock) =>
    mock.method(ReadPagesTask.prototype, 'onRows', function (context, pages) {
      return onRows.call(this, context, pages.slice(0, 1));
    }),
  'opens the new group without the writes that followed the last copy pass': (mock) =>
    mock.method(TransferTask.prototype, 'onHandedOff', function (context, results) {
      if (!(this instanceof MergeTask)) return onHandedOff.call(this, context, results);
      const state = { through: this.through, compacted: -1, reprieves: [], receipts: new Map(), leases: [] };
      return this.onInheritedStates(context, [state]);
    }),
  'loses the deduplication records': (mock) =>
    mock.method(TransferTask.prototype, 'onInheritedStates', function (context, states) {
      const forgetful = states.map((state) => ({ ...state, receipts: new Map() }));
      return onInheritedStates.call(this, context, this instanceof MergeTask ? forgetful : states);
    }),
};

/** The seed that last caught each bug. The search for that bug starts there. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'copies the rows of one source only': 3,
  'opens the new group without the writes that followed the last copy pass': 21,
  'loses the deduplication records': 266,
};

for (const [name, inject] of Object.entries(BUGS)) {
  test(`simulation catches a merge that ${name}`, (t) => {
    const trial = storeTrial(FREQUENT_MERGES);
    inject(t.mock);
    const first = FIRST_SEEDS[name] ?? 1;
    for (let seed = first; seed < first + SEEDS_MAX; seed += 1) {
      const { failure } = trial.run(trial.plan(seed));
      if (failure === null) continue;
      t.mock.restoreAll();
      assert.equal(trial.run(trial.plan(seed)).failure, null, `seed ${seed} fails without the bug`);
      return t.diagnostic(`seed ${seed}: '${failure.property}'`);
    }
    assert.fail(`${SEEDS_MAX} seeds did not catch it`);
  });
}
