import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Address, address, Process } from '../../../exports/kernel.ts';
import { explore } from '../explore.ts';
import type { ProcessModelOptions } from './options.ts';
import { processModel } from './process-model.ts';

interface Ball {
  readonly type: 'ball';
  readonly hopsLeft: number;
}

class Player extends Process<Ball> {
  hits = 0;

  override onMessage(_from: Address, { hopsLeft }: Ball): void {
    if (hopsLeft === Number.POSITIVE_INFINITY) this.hits += 1;
    if (hopsLeft > 0) this.send(address(this.self === 'a' ? 'b' : 'a'), { type: 'ball', hopsLeft: hopsLeft - 1 });
  }
}

function violationsOf(hopsLeft: number, options: Partial<ProcessModelOptions<null>> = {}) {
  const ball: Ball = { type: 'ball', hopsLeft };
  const nodes = new Map(['a', 'b'].map((name) => [name, () => new Player()]));
  const inputs = [{ to: address('a'), message: ball }];
  return explore(processModel({ nodes, inputs, quiescent: true, ...options })).violations;
}

test('a message that circulates forever is reported with a short counterexample', () => {
  const [violation] = violationsOf(Number.POSITIVE_INFINITY);
  assert.ok(violation?.type === 'invariant');
  assert.deepEqual([violation.property, violation.run.steps.length], ['messagesDieOut', 101]);
});

test('a long run that ends is not reported', () => {
  assert.deepEqual(violationsOf(2_000), []);
});

test('a run ends where it is pruned', () => {
  const violations = violationsOf(Number.POSITIVE_INFINITY, {
    prune: (world) => world.all(Player).some(([, { hits }]) => hits > 2),
  });
  assert.deepEqual(violations, []);
});

test('a network that keeps delivered messages does not make them circulate', () => {
  assert.deepEqual(violationsOf(2, { network: 'set' }), []);
});
