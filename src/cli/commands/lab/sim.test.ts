// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from '../../arguments.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';
import { studio } from './studio.ts';

const sim = async (...typed) => (await runRecorded(['sim', ...typed])).stdout;

test('the report uses a singular noun for a count of one', async () => {
  let printed = '';
  for (let seed = 1; seed <= 10; seed += 1) printed += await sim('paxos', '--seed', `${seed}`);
  assert.match(printed, /^ {2}1 crash\b/m);
  assert.doesNotMatch(printed, /(?<![\d,.]|seed )1 (?:lost |duplicated |reordered )?(?!ms\b)[a-z]+s\b/);
});

test("the store's goals are printed in current terms, without seed counts for a single seed", async () => {
  const printed = await sim('partitions', '--seed', '1');
  assert.match(printed, /^ {2}goals reached: store sharded, /m);
  assert.doesNotMatch(printed, /grown| in [01]\b[^.]/);
});

test('a passing run prints a command that the studio accepts', async () => {
  const printed = await sim('bully', '--nodes', '3', '--seeds', '2', '--without', 'pauses', '--all');
  const [, typed] = /\nto view: coterie studio (.*)\n$/.exec(printed);
  assert.equal(typed, 'bully --nodes 3 --without pauses --seed 2');
  parse(studio, typed.split(' '));
});
