/** Random workloads with history checks, while leaders are cut off and their clocks stop or crawl. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReadMode } from '../../src/replication/options.ts';
import { storeNode } from '../../src/store/machine/node.ts';
import { instrumentedNode } from '../../src/store/verification/scenarios/shards/protocol.ts';
import { storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { seedCount } from '../support/seeds.ts';
import { storeScenario } from './shipped.ts';

const SEEDS_MAX = 20;
const cutAt = (atMs: number) => ({ type: 'partition', atMs, forMs: 2_000, links: ['leader -> *', '* -> leader'] });
const COMMON = { system: 'store', nodes: 3, randomize: false, durationMs: 8_000, healsWithinMs: 60_000 };

const SCENARIOS = {
  'a single group whose leaders have stopped clocks': {
    ...COMMON,
    faults: [2_000, 5_000].flatMap((atMs) => [
      { type: 'jumpClock', atMs, nodes: ['leader'], byMs: -2_000 },
      cutAt(atMs),
    ]),
    workload: { clients: 6, keys: 2, thinkMs: 30, timeoutMs: 500 },
    holds: ['linearizable', 'balances', 'revisions', 'agreement', 'answersWhenHealed'],
  },
  // The clock is slowed and not stopped, because routers need their timers to fire.
  'a sharded store whose sequencer has a clock at a tenth of the speed': {
    ...COMMON,
    faults: [
      { type: 'driftClock', atMs: 4_000, nodes: ['leader'], driftPpm: -900_000 },
      cutAt(4_000),
      { type: 'driftClock', atMs: 6_000, nodes: ['*'], driftPpm: 0 },
    ],
    shards: { clients: [4], thinkMs: [100], watches: [0], authChance: 0 },
    workload: { clients: 6, keys: 2, thinkMs: 50, timeoutMs: 500 },
    holds: ['linearizable', 'balances', 'revisions', 'agreement', 'serializable', 'answersWhenHealed'],
  },
};

for (const [name, scenario] of Object.entries(SCENARIOS)) {
  const failureOf = (reads: ReadMode, seed: number) => {
    const trial = storeTrial(storeScenario(JSON.stringify(scenario), name), {
      node: (options) => ('shards' in scenario ? instrumentedNode : storeNode)({ ...options, reads }),
    });
    return trial.run(trial.plan(seed)).failure;
  };

  test(`the checker finds stale lease reads in ${name}, but no stale quorum reads`, (t) => {
    let seed = 1;
    let failure = failureOf('lease', seed);
    while (failure === null && seed < SEEDS_MAX) failure = failureOf('lease', ++seed);
    assert.match(failure?.property ?? 'none', /^(linearizable|revisions|serializable)$/, failure?.what);
    t.diagnostic(`seed ${seed}: ${failure?.property}: ${failure?.what.split('\n')[0]}`);
    for (let count = 0; count < seedCount(1, 50); count += 1)
      assert.equal(failureOf('quorum', seed + count), null, `seed ${seed + count}`);
  });
}
