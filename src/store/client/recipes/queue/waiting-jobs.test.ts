import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { StateKey } from './job-keys.ts';
import { WaitingJobs } from './waiting-jobs.ts';

const WORKERS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j'];
const SOON_MS = 1_000;

describe('waiting jobs', () => {
  const stateKeys = Array.from({ length: 100 }, (_, n): StateKey => {
    const id = `job ${n}`;
    return {
      key: `waiting/now/${id}`,
      state: 'waiting',
      ownerOrTime: 'now',
      id,
      progress: { attempts: 0 },
      revision: n + 1,
    };
  });

  function seenBy(name: string, workers: readonly string[] = WORKERS): WaitingJobs {
    const waiting = new WaitingJobs(name);
    waiting.replace(
      workers,
      stateKeys.map((stateKey) => [stateKey, 0]),
    );
    return waiting;
  }

  it('each have exactly one preferred worker, which may claim them at once', () => {
    const takers = WORKERS.flatMap((name) => seenBy(name).ready(0, stateKeys.length));
    assert.deepEqual(takers.map(({ id }) => id).toSorted(), stateKeys.map(({ id }) => id).toSorted());
  });

  it('are everybody’s a little later, one’s own first', () => {
    const waiting = seenBy('a');
    const own = waiting.ready(0, stateKeys.length);
    assert.deepEqual(waiting.ready(SOON_MS, stateKeys.length), own);
    for (const { key } of own) waiting.delete(key);
    assert.equal(waiting.hasPreferred(SOON_MS), false);
    assert.deepEqual(waiting.ready(0, stateKeys.length), []);
    assert.equal(waiting.ready(SOON_MS, stateKeys.length).length, stateKeys.length - own.length);
    assert.ok(waiting.nextMs > 0 && waiting.nextMs <= SOON_MS);
  });

  it('come in their order to a worker that is alone, and at their time', () => {
    const waiting = seenBy('a', ['a']);
    assert.deepEqual(waiting.ready(0, 3), stateKeys.slice(0, 3));
    const [first] = stateKeys;
    assert.ok(first !== undefined);
    waiting.replace(['a'], [[first, SOON_MS]]);
    assert.deepEqual(waiting.ready(0, 1), [first], 'it was there before');
    waiting.replace(['a'], [[{ ...first, revision: 200 }, SOON_MS]]);
    assert.deepEqual(waiting.ready(SOON_MS - 1, 1), []);
    assert.equal(waiting.ready(SOON_MS, 1).length, 1);
  });
});
