// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { seedCount } from '../../../test/support/seeds.ts';
import { clone, MemoryStorage, print } from '../../exports/kernel.ts';
import type { StoreRequest } from '../api/command_pb.ts';
import { execute } from '../machine/execute.fixture.ts';
import { StoreMachine } from '../machine/machine.ts';
import { someRequest } from '../machine/some-request.fixture.ts';
import { SimulatedCluster } from './cluster.fixture.ts';

const SEEDS = seedCount(1, 3);
const FUTURE = 2 ** 40;

/** Maps the revisions in a request onto revisions that exist, because a sharded store leaves gaps. */
function among<Request extends StoreRequest>(seen: readonly number[], request: Request): Request {
  if (request.type === 'txn') {
    const [success, failure] = [request.success, request.failure].map((list) => list.map((one) => among(seen, one)));
    return { ...request, success, failure };
  }
  if (!('revision' in request) || request.revision === 0) return request;
  return { ...request, revision: request.revision > 38 ? FUTURE : (seen.at(-request.revision) ?? 1) };
}

async function compareWithOneGroup(
  seed: number,
  changes: Readonly<Record<number, (cluster: SimulatedCluster) => void>>,
): Promise<void> {
  const cluster = new SimulatedCluster({ seed, network: { loss: 0.002, duplication: 0.05 }, paranoid: seed === 1 });
  const one = new StoreMachine(new MemoryStorage());
  const seen: number[] = [];
  const requests = await fc.sample(someRequest(), { seed, numRuns: 300 });
  for (const [at, drawn] of requests.entries()) {
    changes[at]?.(cluster);
    const request = among(seen, drawn);
    const response = cluster.call(request, 'abc'[at % 3]);
    if (response.type !== 'refused') {
      const trial = clone(one);
      execute(trial, request);
      const step = trial.versions.revision - one.versions.revision;
      assert(
        response.revision >= one.versions.revision + step,
        `seed ${seed}: ${print(response)} follows ${seen.at(-1)}`,
      );
      one.versions.revision = response.revision - step;
      seen.push(response.revision);
    }
    assert.deepEqual([seed, print(request), response], [seed, print(request), execute(one, request)]);
  }
}

test('a range-sharded store gives the same responses as a single group at the same revisions, across splits', async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    await compareWithOneGroup(seed, {
      40: (cluster) => cluster.grow(['b']),
      120: (cluster) => cluster.split('a\0'),
      170: (cluster) => cluster.split('\xff\x01'),
      220: (cluster) => cluster.split('c'),
    });
  }
});

test('a hash-partitioned store gives the same responses as a single group at the same revisions', async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) await compareWithOneGroup(seed, { 40: (cluster) => cluster.grow(3) });
});
