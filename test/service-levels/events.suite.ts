import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { BUDGETS } from './budgets.ts';
import { TOPOLOGIES } from './deployment.ts';
import type { EventName } from './events.ts';
import { type Control, runControl, runEvent } from './judge.ts';
import { MIXED } from './operations.ts';

/** @param bursts  see `runEvent` */
export function describeEvents(seed: number, events: readonly EventName[], bursts: readonly number[]): void {
  for (const topology of TOPOLOGIES) {
    describe(`${topology}, seed ${seed}`, () => {
      let control: Control;
      before(async () => {
        control = await runControl(topology, seed, MIXED);
      });

      test('without an event, nothing fails or is slow, and no safeguard fires', () => {
        assert.deepEqual(control.violations, []);
        assert.deepEqual(new Set(control.slowestMs.keys()), new Set([...Object.keys(MIXED.operations), 'watch']));
      });

      for (const [event, where, budget] of BUDGETS) {
        if (!events.includes(event) || (where !== 'both' && where !== topology)) continue;
        test(`the errors, delays and costs caused by "${event}" stay within its budget`, async () => {
          assert.deepEqual(await runEvent(control, event, budget, bursts), []);
        });
      }
    });
  }
}
