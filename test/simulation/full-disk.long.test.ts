import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Attempt } from '../../src/store/verification/scenarios/clients.ts';
import { storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { storeScenario } from './shipped.ts';

const [FULL_MS, ROOM_MS] = [3_000, 7_000];
/** Time within which all members learn of a change in free space, and requests in flight complete. */
const HEARD_MS = 500;

test('full disks refuse writes but allow reads and deletes, and everything works once space is freed', () => {
  const scenario = {
    system: 'store',
    nodes: 3,
    randomize: false, // randomized limits, such as tiny queues and session tables, would also refuse writes
    faults: [{ type: 'fillDisk', atMs: FULL_MS, forMs: ROOM_MS - FULL_MS, nodes: ['*'] }],
    workload: { clients: 4, keys: 3, thinkMs: 20, mix: { get: 1, put: 1, delete: 1 } },
    durationMs: 10_000,
  };
  const trial = storeTrial(storeScenario(JSON.stringify(scenario), 'full-disk'));
  const { failure, outputs } = trial.run(trial.plan(1));
  assert.equal(failure, null);
  const attempts = outputs.map(({ output }) => output as Attempt);
  const answered = (type: string, fromMs: number, toMs: number): number[] => {
    const asked = attempts.filter(
      ({ input, invokeAt }) => input?.type === type && invokeAt > fromMs && invokeAt < toMs,
    );
    assert.ok(asked.length > 10, `${asked.length} of ${type}`);
    return [asked.filter(({ isAnswered }) => isAnswered).length, asked.length];
  };
  for (const type of ['get', 'delete', 'put']) {
    for (const [fromMs, toMs, isFull] of [
      [500, FULL_MS, false],
      [FULL_MS + HEARD_MS, ROOM_MS, true],
      [ROOM_MS + HEARD_MS, 10_000, false],
    ] as const) {
      const [count = 0, all] = answered(type, fromMs, toMs);
      assert.equal(count, isFull && type === 'put' ? 0 : all, `${type} from ${fromMs} ms on`);
    }
  }
});
