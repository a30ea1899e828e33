import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { OverloadedError } from '../../api/calls/errors.ts';
import type { Slices } from '../../machine/mvcc/history-reader.ts';
import { ManualTimers } from '../memory/timers.fixture.ts';
import { realEnvironment } from '../real-environment.ts';
import { TimeSlicer } from './time-slicer.ts';

/** A task with this many slices of ten bytes each. */
function* reading(slices: number, seen: string[] = [], name = ''): Slices<string> {
  for (let slice = 0; slice < slices; slice += 1) {
    seen.push(name);
    yield 10;
  }
  return name;
}

test('tasks share a memory budget, beyond which a caller is refused', async () => {
  const slicer = new TimeSlicer({ bytesMax: 25, memoryTimeoutMs: 20, environment: realEnvironment });
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  assert.equal(await slicer.run(reading(9, [], 'large'), undefined, ended), 'large', 'the oldest may take more');
  await assert.rejects(slicer.run(reading(2)), OverloadedError);
  const waiting = slicer.run(reading(2, [], 'later'));
  end();
  assert.equal(await waiting, 'later', 'memory is released when a result is delivered');
  assert.equal(slicer.bytes, 0);
});

test('each turn of the event loop runs at most one task', async () => {
  const slicer = new TimeSlicer({ environment: realEnvironment });
  const seen: string[] = [];
  const both = [slicer.run(reading(1, seen, 'a')), slicer.run(reading(1, seen, 'b'))];
  for (let before = 0; before < 2; before = seen.length) {
    await setImmediate();
    assert.ok(seen.length <= before + 1);
  }
  assert.deepEqual(await Promise.all(both), ['a', 'b']);
});

test('a task waits for memory beyond the timeout as long as the tasks before it complete', async () => {
  const timers = new ManualTimers();
  const environment = { ...realEnvironment, setTimer: timers.setTimer.bind(timers) };
  const slicer = new TimeSlicer({ bytesMax: 25, memoryTimeoutMs: 100, environment });
  const releases = [await slicer.reserve(1), await slicer.reserve(1), await slicer.reserve(25)];
  const waiting = slicer.reserve(10);
  for (const release of releases) {
    timers.advance(90);
    await setImmediate();
    release();
  }
  await waiting;
  assert.deepEqual([slicer.bytes, timers.pending], [10, 0]);
});
