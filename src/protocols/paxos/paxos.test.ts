import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore, processModel } from '../../exports/check.ts';
import { protocolOf, protocolTrial, runSeeds } from '../../lab/scenarios/index.ts';
import { finish } from '../../lab/scenarios/trial.ts';
import { showsItself } from '../entry.suite.ts';
import { check, larger, parliament, spec } from './index.ts';
import { LossyProposer } from './lossy-proposer.ts';
import { Acceptor, type Vote } from './paxos.ts';

showsItself('paxos', {
  states: 'many',
  mistake: { violates: 'agreement', steps: 16 },
  breaksUnder: null,
});

test('the default simulation catches a proposer that adopts the oldest vote', () => {
  class AdoptsOldest extends LossyProposer {
    protected override valueFrom(votes: readonly (Vote | null)[]): string {
      const [oldest] = votes.filter((vote) => vote !== null).sort((a, b) => a.ballot - b.ballot);
      return oldest?.value ?? this.value;
    }
  }
  const nodes = parliament(['a', 'b', 'c', 'd', 'e'], ['x', 'y', 'z'], (...given) => new AdoptsOldest(...given));
  const trial = protocolTrial(protocolOf({ ...larger, nodes }, 'paxos'), null);
  const { end } = finish(runSeeds(trial, { first: 1, count: 100 }));
  assert.equal(end.type === 'violated' && end.failing.failure.property, 'latestVoteIsAdopted');
});

for (const [what, field] of [
  ['promise', 'promised'],
  ['vote', 'vote'],
]) {
  test(`the default check catches an acceptor that does not persist its ${what}`, () => {
    class Volatile extends Acceptor {
      protected override persist(record): void {
        if (!(field in record)) super.persist(record);
      }
    }
    const nodes = new Map(Object.entries(parliament(['a', 'b', 'c'], ['x', 'y'], undefined, () => new Volatile())));
    const [violation] = explore(processModel({ ...spec, ...check, nodes })).violations;
    assert.equal(violation?.property, 'acceptorsRemember');
  });
}

test('one, two and four acceptors reach consensus too', () => {
  for (const acceptors of [['a'], ['a', 'b'], ['a', 'b', 'c', 'd']]) {
    const protocol = protocolOf({ ...larger, nodes: parliament(acceptors, ['x', 'y']) }, 'paxos');
    assert.equal(finish(runSeeds(protocolTrial(protocol, null), { first: 1, count: 5 })).end.type, 'holds');
  }
});

test('a parliament needs acceptors and proposers with distinct names', () => {
  assert.throws(() => parliament([], ['x']), RangeError);
  assert.throws(() => parliament(['a'], []), RangeError);
  assert.throws(() => parliament(['a', 'b'], ['a']), RangeError);
});
