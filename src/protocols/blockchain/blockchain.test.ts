import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadCheckable } from '../../cli/modules/checkable.ts';
import { explore, processModel } from '../../exports/check.ts';
import { address, step } from '../../exports/kernel.ts';
import { showsItself } from '../entry.suite.ts';
import { peers } from '../entry.ts';
import { Miner } from './blockchain.ts';
import { type Block, idOf, meetsTarget, pay, solve, withNonce } from './ledger.ts';

showsItself('blockchain', {
  states: 'many',
  mistake: { violates: 'longestChainIsPreferred', steps: 7 },
  breaksUnder: null,
});

test('the checker catches a miner that prefers the shorter chain', async () => {
  class Shorter extends Miner {
    protected override isBetter({ height, name }: Block): boolean {
      return height < this.head.height || (height === this.head.height && name < this.head.name);
    }
  }
  const checkable = await loadCheckable('blockchain');
  assert.ok(checkable.type === 'processes');
  const nodes = new Map(Object.entries(peers(['a', 'b'], (others) => new Shorter(others, 2, 2))));
  const [violation] = explore(processModel({ ...checkable.options, nodes })).violations;
  assert.equal(violation?.type === 'invariant' && violation.property, 'longestChainIsPreferred');
});

test('a miner accepts a block only with a proof of work and valid transactions', () => {
  const toBob = pay('ann', 'genesis', 'bob');
  const contents = { parent: 'genesis', height: 1, miner: 'b', transactions: [toBob, pay('bob', idOf(toBob), 'cid')] };
  const invalid = {
    'no work': [0, 1, 2, 3].map((nonce) => withNonce(contents, nonce)).find((block) => !meetsTarget(block)),
    'changed contents': { ...solve(contents), miner: 'eve' },
    'no block': undefined,
    'no transactions': solve({ parent: 'genesis', height: 1, miner: 'b' }),
    'a wrong height': solve({ ...contents, height: 2 }),
    'a double spend': solve({ ...contents, transactions: [toBob, pay('ann', 'genesis', 'cid')] }),
    'a wrong signature': solve({ ...contents, transactions: [pay('eve', 'genesis', 'eve')] }),
  };
  const miner = new Miner([], 0, 1);
  const receive = (block: Block | undefined): number => {
    const event = { type: 'message', from: address('b'), message: { type: 'block', block } } as const;
    step(miner, event, { self: address('a'), now: 0, choose: () => 0 });
    return miner.head.height;
  };
  for (const [flaw, block] of Object.entries(invalid)) assert.equal(receive(block), 0, flaw);
  assert.equal(receive(solve(contents)), 1);
});

test('a difficulty below 1 is refused', () => {
  assert.throws(() => new Miner([], 1, 0), RangeError);
});
