import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partsOf } from './node-names.ts';

const NODES = ['a', 'b', 'n1', 'ann', 'first', 'second', 'left', 'coordinator', 'files'];

/** Each text has its names in brackets. */
const TEXTS = [
  'What does [a] do when a duplicate reaches it? [a] has already voted.',
  "[b] asks [a] for a vote, and [a]'s answer reaches [n1], [ann] and [a].",
  '[a] sends a message to a process, which is a status of a series.',
  '[a] also holds a second copy, and [a] still waits for a while.',
  'The coordinator counts a yes from [a], and a no from [b], so [a] no longer waits.',
  'A token is a still picture, a first step, or a no-op.',
  '[a] voted for [b], a crashed server, with a seed for a delayed and repeated test.',
  'The first message reaches [second] before the second does. What does [second] do?',
  '[left] has left the group, and one letter is in the coordinator.',
  '[coordinator] has committed, but the correct coordinator would not.',
  'As usual, files are cut into chunks.',
  `[b] stores "a" and 'a b', not b.phase or b-tree, at [ann/clock].`,
];

for (const marked of TEXTS) {
  test(`the names are found in: ${marked}`, () => {
    const parts = partsOf(marked.replace(/[[\]]/g, ''), NODES);
    assert.equal(parts.map(({ type, text }) => (type === 'node' ? `[${text}]` : text)).join(''), marked);
  });
}

test('backticks mark a name that its neighbours do not reveal, and otherwise code', () => {
  assert.deepEqual(partsOf('lets `a` enter `a + b`', NODES), [
    { type: 'text', text: 'lets ' },
    { type: 'node', text: 'a' },
    { type: 'text', text: ' enter ' },
    { type: 'code', text: 'a + b' },
  ]);
});

test('a word is a name only if the run has such a node', () => {
  assert.deepEqual(partsOf('what does a do', ['b']), [{ type: 'text', text: 'what does a do' }]);
});
