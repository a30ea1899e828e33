import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ask } from '../../../examples/questions/index.ts';
import { candidatesOf, mark, rightAnswer } from './prediction.ts';

const read = (name) => JSON.parse(readFileSync(new URL(`../../../questions/${name}.json`, import.meta.url), 'utf8'));

for (const name of ['1-both-succeed', '7-may-a-tester-complain', '8-two-generals', '9-crash', '11-two-reads']) {
  test(`in question ${name}, one choice more or less makes the right answer wrong`, () => {
    const result = ask(read(name), { states: 200_000 });
    const [candidates, right] = [candidatesOf(read(name), result), rightAnswer(result)];
    assert.ok(right.length > 0 && candidates.length > right.length);
    assert.deepEqual(candidatesOf(read(name), { ...result, data: {} }), candidates, 'the list gives nothing away');
    assert.equal(mark(right, result).verdict, 'right');
    for (const each of candidates) {
      const chosen = [...new Set(right).symmetricDifference(new Set([each]))];
      assert.equal(mark(chosen, result).verdict, 'wrong', each);
    }
  });
}

test('a search that stopped at its limit rules no outcome out', () => {
  const result = { ...ask(read('1-both-succeed'), { states: 200_000 }), complete: false };
  assert.deepEqual([mark(['1', '100'], result).verdict, mark(['100'], result).verdict], ['undecided', 'wrong']);
});
