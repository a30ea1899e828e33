import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { BackedStore } from '../../facade/backed-store.ts';
import { LONG_TIMEOUT, serveMember } from '../../server/served.fixture.ts';
import { connectNatively } from '../connection.ts';
import { WatchPacer } from './watch-pacer.ts';

test('a watch over the concurrency limit waits until another gets a response or stalls, or until it is aborted', async () => {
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

test('watches whose callers pause within the initial keys do not hold up other watches', async () => {
  await using served = await serveMember();
  const backend = connectNatively(served.address, LONG_TIMEOUT);
  const { clock } = backend;
  const withoutStall = { ...clock, after: (delayMs, call) => clock.after(delayMs === 1_000 ? 2 ** 30 : delayMs, call) };
  Object.defineProperty(backend, 'clock', { value: Object.setPrototypeOf(withoutStall, clock) });
  await using store = new BackedStore(backend);
  await store.put('k', 'initial');
  const watches = Array.from({ length: 300 }, () => store.watch('k', { initial: true })[Symbol.asyncIterator]());
  const values = [];
  const readAll = () => watches.map(async (watch) => values.push((await watch.next()).value.kv.valueText));
  await Promise.all(readAll());
  await store.put('k', 'changed');
  await Promise.all(readAll());
  assert.equal(values.lastIndexOf('initial'), 299);
});
