import assert from 'node:assert/strict';
import { test } from 'node:test';
import { justAfter } from '../../api/span.ts';
import { Participant } from '../txn/participant.ts';
import { RetryQueue } from './retry-queue.ts';

const LIMITS = { recoveryTimeoutMs: 1_000, preparedBytesMax: 1_000_000 };
const lockOn = (key) => ({ span: { single: true, from: key, to: justAfter(key) }, isExclusive: true });

test('a transaction waiting for an uncontended key is woken within a few steps, although 100 others wait ahead for hot keys', () => {
  const queue = new RetryQueue();
  queue.setLeading(true);
  const hotLocks = Array.from({ length: 100 }, (_, at) => lockOn(`hot/${at}`));
  for (let age = 0; age <= 100; age += 1) {
    const holder = String(age);
    queue.onRefused({ holder, age, locks: age < 100 ? hotLocks : [lockOn('cold')], sinceMs: 0 });
    queue.onQuery(holder, 'finished', 0);
  }
  const step = () => {
    queue.advance(new Participant(), LIMITS, 0);
    return [...queue.woken.keys()];
  };
  assert.deepEqual([step(), step(), step()], [['0'], ['0'], ['0', '100']]);
});
