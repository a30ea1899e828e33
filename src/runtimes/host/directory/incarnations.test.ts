import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  continuesFrom,
  EMPTY_HISTORY,
  type IncarnationHistory,
  incarnationHistoryV4,
  type LastSeen,
  withNewIncarnation,
} from './incarnations.ts';

function after(starts: number, from: IncarnationHistory = EMPTY_HISTORY, logged = 0): IncarnationHistory {
  let history = from;
  for (let start = 0; start < starts; start += 1) history = withNewIncarnation(history, logged);
  return history;
}

function lastSeenAt({ starts, incarnations }: IncarnationHistory, logged = 0): LastSeen {
  return { starts, incarnation: incarnations.at(-1)?.name ?? '', walBatches: logged };
}

test('an incarnation history continues each of its earlier states, after any number of restarts', () => {
  const met = after(3);
  for (const starts of [0, 1, 63, 64, 65, 500])
    assert.ok(continuesFrom(after(starts, met), lastSeenAt(met)), `${starts}`);
});

test('wiped or rolled-back data does not continue the incarnation that peers last saw', () => {
  const copy = after(3);
  const met = after(1, copy);
  for (const starts of [1, 2, 60]) {
    assert.ok(!continuesFrom(after(starts), lastSeenAt(met)), `wiped, ${starts}`);
    assert.ok(!continuesFrom(after(starts, copy), lastSeenAt(met)), `put back, ${starts}`);
  }
});

test('data rolled back within one incarnation is detected, however far it has advanced since', () => {
  const incarnation = after(3);
  assert.ok(continuesFrom(incarnation, lastSeenAt(incarnation, 100)), 'the same incarnation');
  for (const logged of [100, 101])
    assert.ok(continuesFrom(after(1, incarnation, logged), lastSeenAt(incarnation, 100)), `${logged}`);
  const putBack = after(1, incarnation, 99);
  assert.ok(!continuesFrom(putBack, lastSeenAt(incarnation, 100)));
  assert.ok(!continuesFrom(after(1, putBack, 500), lastSeenAt(incarnation, 100)));
});

test('the schema refuses a malformed history', () => {
  assert.equal(incarnationHistoryV4.check(incarnationHistoryV4.save(after(2)), 'refuse'), null);
  for (const other of [
    null,
    1,
    {},
    { starts: 1 },
    { starts: 1.5, lives: [] },
    { starts: 1, lives: [1] },
    { starts: 1, lives: [{ name: 'a' }] },
  ]) {
    assert.notEqual(incarnationHistoryV4.check(other, 'refuse'), null);
  }
});
