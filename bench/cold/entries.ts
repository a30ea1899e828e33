/** The keys and values of the benchmark, and how they are written. */
import { hash, randomBytes, randomInt } from 'node:crypto';
import type { Store } from '../../src/exports/coterie.ts';

export const VALUE_BYTES = 3_000;
export const RANDOM_PREFIX = 'k/';
export const ASCENDING_PREFIX = 's/';

const KEYS_PER_HOT_KEY = 10;
const LOAD_BATCH_KEYS = 100;
const LOAD_CALLERS = 8;
const OVERWRITE_CALLERS = 64;

/** Consecutive numbers give scattered keys, so the order of the keys differs from that of their rows in the file. */
export function randomKey(number: number): string {
  return RANDOM_PREFIX + hash('md5', String(number)).slice(0, 16);
}

export function anyKey(keys: number): string {
  return randomKey(randomInt(keys));
}

/** Returns one of the hot keys with the probability `hotShare`, and otherwise any key. */
export function skewedKey(keys: number, hotShare: number): string {
  if (Math.random() >= hotShare) return anyKey(keys);
  return randomKey(KEYS_PER_HOT_KEY * randomInt(Math.ceil(keys / KEYS_PER_HOT_KEY)));
}

export function ascendingKey(number: number): string {
  return ASCENDING_PREFIX + String(number).padStart(16, '0');
}

export function newValue(): Uint8Array {
  return randomBytes(VALUE_BYTES);
}

export function load(store: Store, count: number, keyOf: (number: number) => string): Promise<void> {
  return repeat(Math.ceil(count / LOAD_BATCH_KEYS), LOAD_CALLERS, (batch) =>
    store.transact((tx) => {
      const end = Math.min(count, (batch + 1) * LOAD_BATCH_KEYS);
      for (let number = batch * LOAD_BATCH_KEYS; number < end; number += 1) tx.put(keyOf(number), newValue());
    }),
  );
}

export function overwrite(store: Store, keys: number, count: number): Promise<void> {
  return repeat(count, OVERWRITE_CALLERS, () => store.put(anyKey(keys), newValue()));
}

/** Makes `count` calls, of which `callers` are in flight. */
export async function repeat(count: number, callers: number, call: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: callers }, caller));
}
