import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextState, RUNNING } from './attempt-state.ts';

/** Applies the events, and returns the resulting state's name and the event that fenced the handler. */
function after(...types) {
  const { name, fence } = types.reduce((state, type) => nextState(state, { type, reason: type }), RUNNING);
  return [name, fence];
}

test("losing the worker's lease does not block the handler's writes, and a stored outcome still ends the attempt", () => {
  assert.deepEqual(after('loseLease'), ['leaseLost', null]);
  assert.deepEqual(after('loseLease', 'stored'), ['ended', null]);
});

test('an attempt that both times out and is abandoned keeps the state of the earlier event, even if its lease is lost', () => {
  assert.deepEqual(after('timeOut', 'abandon', 'loseLease'), ['timedOut', 'timeOut']);
  assert.deepEqual(after('loseLease', 'abandon', 'timeOut'), ['abandoned', 'abandon']);
});

test('a cancellation overrides any other interruption', () => {
  for (const type of ['loseLease', 'timeOut', 'abandon'])
    assert.deepEqual(after(type, 'cancel', type), ['cancelled', 'cancel']);
});

test('a handler that has timed out stays fenced after its failure is stored', () => {
  assert.deepEqual(after('timeOut', 'stored', 'abandon'), ['ended', 'timeOut']);
});

test('an attempt can end only once', () => {
  assert.throws(() => after('stored', 'stored'), /ended cannot have the event stored/);
  assert.throws(() => after('cancel', 'stored'), /cancelled cannot have the event stored/);
});
