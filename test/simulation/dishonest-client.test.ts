import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sessions } from '../../src/replication/sessions/sessions.ts';
import { StoreMachine } from '../../src/store/machine/machine.ts';
import { prepareMembers, replace, simulateDishonestClient } from './dishonest-client.ts';

const STORES = { 'a single group': null, 'range shards': ['K', 'b'], 'hash partitions': 'hashed' } as const;
/** Each seed takes about a second. Raise this for a while after a change to sessions or deduplication. */
const SEEDS = 1;
const MUTANT_SEEDS_MAX = 10;

for (const [name, bounds] of Object.entries(STORES)) {
  test(`a dishonest client cannot harm other clients or make replicas diverge, in ${name}`, async (t) => {
    prepareMembers(t);
    for (let seed = 1; seed <= SEEDS; seed += 1) await simulateDishonestClient(seed, bounds);
  });
}

test('the dishonest-client simulation catches replicas that recheck the session when a command resumes', async (t) => {
  prepareMembers(t);
  const { resume } = Sessions.prototype;
  const begun = new WeakSet<Sessions>();
  replace(t, Sessions.prototype, 'resume', function (this: Sessions, command, run) {
    if (begun.delete(this) && command.acknowledged >= command.sequence)
      return { type: 'refused', reason: 'acknowledged' };
    const execution = resume.call(this, command, run);
    if (execution.type === 'unfinished') begun.add(this);
    return execution;
  });
  // otherwise the replica's own assertion would fail first
  t.mock.getter(StoreMachine.prototype, 'isMidCommand', () => undefined);
  await assert.rejects(async () => {
    for (let seed = 1; seed <= MUTANT_SEEDS_MAX; seed += 1) await simulateDishonestClient(seed, null);
  }, /must be linearizable|replicas of .* differ/);
});
