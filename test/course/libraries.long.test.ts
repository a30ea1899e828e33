import assert from 'node:assert/strict';
import { describe } from 'node:test';
import { message, start, testLibrary, timer } from './libraries.suite.ts';

/** What the role `trap` does for each timer, and the error that must name it. */
const COMMON_TRAPS = {
  shared: /second in the state (?:is the same object as|shares its memory with) another part of the state/,
  function: /(?:callback|anything) in the state (?:has the type func|is a lambda)/,
  'identity key': /a pointer in a key|Identity has an identity hash code/,
  'left out': /count would be forgotten/i,
  'half a character': /anything in the state .* between characters/,
  thread: /goroutine running|must not start threads/,
};

const typedTests = (traps) => async (t, run) => {
  await t.test('restores every field, with its type, and replies alike whatever the order of a hash table', () => {
    const [{ state }] = run('rich', start());
    const replies = [1, 2, 3].flatMap(() => [...run('rich', timer('check', state), timer('check', state))]);
    assert.deepEqual(replies[0].state, state, replies[0].error);
    assert.equal(replies[0].send.filter(({ body }) => body.type === 'note').length, 10);
    assert.equal(replies[0].timers.length, 5);
    assert.equal(new Set(replies.map((reply) => JSON.stringify(reply))).size, 1);
  });

  await t.test('names what it cannot save or run', () => {
    const expected = Object.entries({ ...COMMON_TRAPS, ...traps });
    const replies = run('trap', ...expected.map(([name]) => timer(name)));
    for (const [index, [name, error]] of expected.entries())
      assert.match(replies[index].error ?? JSON.stringify(replies[index].send), error, name);
    const [, later] = run('trap', timer('global node'), timer('global node'));
    assert.match(later.error, /an event that is over|a later event/);
  });

  await t.test('refuses a request that fits no type, and drops such a message from another node', () => {
    const bodies = [{ type: 'shout' }, { type: 'keep', number: 1.5 }, { type: 'keep', count: 1 }];
    const errors = run('probe', ...bodies.map((body) => message(body))).map(({ error }) => error);
    assert.match(errors.join('\n'), /the type 'shout'.*contains 1\.5.*has the field 'count'/s);
    const state = { notes: [], number: 7 };
    const replies = run('probe', ...bodies.map((body) => message(body, state, 'n2')));
    assert.deepEqual([...replies], [{ state }, { state }, { state }]);
    assert.match(replies.stderr, /n1 drops a corrupted message from n2/);
  });
};

describe('the compiled languages', () => {
  testLibrary(
    'go',
    typedTests({
      'pointer to an element': /latest in the state shares its memory/,
      'pointer to nil': /list in the state points to nil/,
      'map order': /two different results.*the order of a map/s,
      unregistered: /main\.ballot, which is not registered/,
      'int64 in an interface': /is a int64 in an interface/,
      'pointer to a message': /remove the &/,
      nanoseconds: /multiply it by time\.Millisecond/,
    }),
  );
  testLibrary(
    'java',
    typedTests({
      'timer thread': /must not start threads/,
      'virtual thread': /must not start threads/,
      future: /must not start threads/,
      'common pool': /must not start threads/,
      'delayed task': /must not start threads/,
      'shared by records': /identity in the state is the same object/,
      view: /first in the state is a .*Unmodifiable/,
      'access order': /ordered by access/,
      assertion: /planted/,
      'views in a message': /"list":\[2\].*\["a"\]/,
      comparator: /has a comparator/,
    }),
  );
});
