import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { DEFAULT_LIMITS } from '../../../exports/protocols.ts';
import { DEFAULT_STORE_LIMITS } from '../../machine/limits.ts';
import { put, range } from '../../machine/requests.ts';
import { LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { planMemory } from './plan.ts';

const MIB = 2 ** 20;

test('the default memory setting gives a replica its default limits, except for smaller flushes', () => {
  const defaults = { ...DEFAULT_LIMITS, ...DEFAULT_STORE_LIMITS };
  assert.deepEqual({ ...defaults, ...planMemory().core }, { ...defaults, flushBytes: 8 * MIB });
});

test('the memory setting bounds the in-memory log, and trimming it loses no write', async () => {
  await using served = await serveMember({ memoryBytes: 64 * MIB });
  const { member } = served;
  const value = new Uint8Array(MIB / 4).fill(7);
  for (let key = 1; key <= 40; key += 1) await member.call(put(Uint8Array.of(key), value), LONG_TIMEOUT);
  const shrinksTo = (bytes: number) =>
    until(
      () => member.logBytes <= bytes || undefined,
      () => `a log of at most ${bytes} bytes, not ${member.logBytes}`,
    );
  await shrinksTo(3 * MIB);
  await member.trim();
  await shrinksTo(MIB);
  const response = await member.call(range(Uint8Array.of(1), { end: Uint8Array.of(99) }), LONG_TIMEOUT);
  assert.equal(response.type === 'range' && response.kvs.length, 40);
});
