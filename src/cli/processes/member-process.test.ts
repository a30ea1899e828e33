import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closeInTime } from './member-process.ts';

for (const ownsProcess of [true, false]) {
  test(`a stop that takes too long is logged, and ${ownsProcess ? 'ends the process' : 'goes on in a shared process'}`, async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const processExit = t.mock.method(process, 'exit', () => {});
    const events = [];
    const closed = Promise.withResolvers();
    const terminal = ownsProcess ? { exit: (code) => events.push(code) } : {};
    const close = () => closed.promise;
    const closing = closeInTime({ close, member: { close } }, terminal, (line) => events.push(line));
    t.mock.timers.tick(11_500);
    assert.deepEqual(events, ['has not stopped within 11.5 s'], 'an exit would hang with the disk');
    closed.resolve();
    await closing;
    assert.deepEqual(events, ['has not stopped within 11.5 s', ...(ownsProcess ? [1] : [])]);
    assert.equal(processExit.mock.callCount(), 0);
  });
}
