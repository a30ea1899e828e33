import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address } from './address.ts';
import { type Event, Process, step } from './process.ts';
import { describeFrame, framesOf } from './thrown.ts';

class Careless extends Process<{ readonly type: 'go' }, 'soon'> {
  override onStart(): void {
    this.setTimer('soon', -1);
  }

  override onMessage(): void {
    this.helper();
  }

  private helper(): void {
    throw new Error('this was not to happen');
  }
}

const context = { self: address('a'), now: 0, choose: () => 0 };

function thrownBy(run: () => void): unknown {
  try {
    run();
  } catch (error) {
    return error;
  }
  throw new Error('nothing was thrown');
}

test('the first frame is in the file of the process, also where the kernel throws; those of runtimes are left out', () => {
  const message = { type: 'message', from: address('b'), message: { type: 'go' } } as const;
  const functions = (event: Event): string[] =>
    framesOf(thrownBy(() => step(new Careless(), event, context))).map((frame) => frame.function);
  assert.deepEqual(functions(message), ['Careless.helper', 'Careless.onMessage']);
  assert.deepEqual(functions({ type: 'start' }), ['Careless.onStart']);
  const [first] = framesOf(thrownBy(() => step(new Careless(), message, context)));
  assert.match(first === undefined ? '' : describeFrame(first), /^at Careless\.helper \(.*thrown\.test\.ts:\d+:\d+\)$/);
});

test('a stack is parsed into frames, which are formatted with shortened file names', () => {
  const error = new Error('x');
  error.stack = `Error: x at y (z)
    at Server.onMessage (file:///home/ann/lock.ts:12:5)
    at /home/ann/top.ts:3:1
    at Array.map (<anonymous>)
    at step (${import.meta.url.replace('thrown.test.ts', 'process.ts')}:1:1)
    at run (/home/ann/cli.ts:1:1)`;
  const frames = framesOf(error);
  assert.deepEqual(
    frames.map((frame) => describeFrame(frame, (file) => file.replace('/home/ann/', ''))),
    ['at Server.onMessage (lock.ts:12:5)', 'at top.ts:3:1'],
  );
  assert.deepEqual(framesOf('no error'), []);
});

test('a frame from Windows has a path of that system', () => {
  const error = new Error('x');
  error.stack = String.raw`Error: x
    at a (file:///C:/my%20app/a.mjs:1:1)
    at b (C:\app\b.cjs:1:1)
    at c (file://server/share/c.mjs:1:1)
    at d (\\server\share\d.cjs:1:1)`;
  assert.deepEqual(
    framesOf(error).map(({ file }) => file),
    ['C:\\my app\\a.mjs', 'C:\\app\\b.cjs', '\\\\server\\share\\c.mjs', '\\\\server\\share\\d.cjs'],
  );
});
