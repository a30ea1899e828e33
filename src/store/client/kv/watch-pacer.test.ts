import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { WatchPacer } from './watch-pacer.ts';

test('a watch waits until another has a response or has stalled, or until it is aborted', async () => {
  let onTimer = null;
  const after = (_, call) => {
    onTimer = call;
    return () => {
      onTimer = null;
    };
  };
  const pacer = new WatchPacer({ after });
  const stops = Array.from({ length: 254 }, () => new AbortController());
  const outcomes = [];
  for (const [at, stop] of stops.entries())
    pacer.enter(stop, stop.signal)?.then(
      () => outcomes.push(at),
      (reason) => outcomes.push(reason),
    );
  stops[250].abort('aborted');
  await setImmediate();
  pacer.leave(stops[250]);
  pacer.leave(stops[0]);
  await setImmediate();
  assert.deepEqual(outcomes, ['aborted', 251]);
  onTimer();
  await setImmediate();
  assert.deepEqual(outcomes, ['aborted', 251, 252, 253]);
});
