/** Writes and deletes data with a marker, and searches files for it. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { op, type Store } from '../../../src/exports/coterie.ts';
import { eventually } from '../../support/until.ts';

const SECRET = /~secret\d+~/g;
const KEYS = 4_000;
const BATCH = 100;
const USERS = 100;
export const PATIENT = { timeoutMs: 60_000 };

/**
 * Returns a string with the secret marker. The marker comes last, so that the index's prefix compression cannot split
 * it.
 */
export function secret(number: number): string {
  return `${hash('md5', String(number)).slice(0, 8)}~secret${number}~`;
}

/** Counts the secrets in each file below a directory, other than those in `allowed`. */
export function findSecrets(directory: string, allowed: readonly string[] = []): Record<string, number> {
  const found = {};
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const matches = readIfPresent(path).match(SECRET) ?? [];
    const { length } = matches.filter((match) => !allowed.some((key) => key.endsWith(match)));
    if (length > 0) found[relative(directory, path)] = length;
  }
  return found;
}

function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    if (error.code === 'ENOENT') return ''; // a temporary file of a running member
    throw error;
  }
}

function usersOf(store: Store) {
  const indexes = { email: { fields: ['email'], unique: true } };
  return store.collection('users/', z.object({ email: z.string() }), { indexes });
}

async function inBatches(store: Store, operationsOf: (number: number) => unknown[]): Promise<void> {
  for (let first = 0; first < KEYS; first += BATCH) {
    const operations = Array.from({ length: BATCH }, (_, at) => operationsOf(first + at)).flat();
    await store
      .txn()
      .then(...operations)
      .commit();
  }
}

/** Every fourth key has no secret in its name, and is kept, so that live and deleted keys are interleaved. */
const isKept = (number: number): boolean => number % 4 === 0;
const keyOf = (number: number): string => `k/${isKept(number) ? secret(number).slice(0, 8) : secret(number)}`;

/** Writes secrets in keys, in small and large values, and in index keys. */
export async function writeSecrets(store: Store): Promise<void> {
  await inBatches(store, (number) => [op.put(keyOf(number), secret(number))]);
  for (let number = 0; number < 20; number += 1) await store.put(`large/${number}`, secret(number).repeat(3_000));
  const users = usersOf(store);
  await Promise.all(Array.from({ length: USERS }, (_, number) => users.put(`${number}`, { email: secret(number) })));
}

/** Deletes or overwrites all secrets, and lets some more expire. Returns the revision of the last delete. */
export async function deleteSecrets(store: Store): Promise<number> {
  for (let number = 0; number < 20; number += 1) {
    // On a busy machine the put succeeds, but too slowly to confirm its TTL.
    await store
      .put(`ttl/${secret(number)}`, secret(number), { ttlMs: 1 })
      .catch((error) => assert.match(error.message, /may expire before its ttlMs/));
  }
  for (let number = 0; number < 20; number += 1) await store.put(`large/${number}`, 'x'.repeat(2_500 + 200 * number));
  const users = usersOf(store);
  await Promise.all(Array.from({ length: USERS - 1 }, (_, number) => users.delete(`${number + 1}`)));
  await users.put('0', { email: 'new@example.com' });
  await eventually(async () => (await store.count({ prefix: 'ttl/' })) === 0);
  await inBatches(store, (number) => {
    if (isKept(number)) return [op.put(keyOf(number), 'kept')];
    return number === 1 ? [] : [op.delete(keyOf(number))];
  });
  return (await store.delete(keyOf(1), { previous: true })).revision;
}

export async function assertRestIsKept(store: Store): Promise<void> {
  const expected = Array.from({ length: KEYS }, (_, number) => number).filter(isKept);
  const found = await Array.fromAsync(store.range({ prefix: 'k/' }), (kv) => `${kv.keyText}=${kv.valueText}`);
  assert.deepEqual(found, expected.map((number) => `${keyOf(number)}=kept`).sort());
  assert.equal((await store.get('large/19'))?.valueText, 'x'.repeat(6_300));
  assert.equal(await usersOf(store).index('email').count(), 1);
}

/** Runs `work` concurrently with a writer, all of whose calls must succeed. */
export async function whileWriting<Result>(store: Store, work: () => Promise<Result>): Promise<Result> {
  let isDone = false;
  const write = async (): Promise<void> => {
    const first = await store.increment('writes');
    for (let count = 1; !isDone; count += 1) assert.equal(await store.increment('writes'), first + count);
  };
  const [result] = await Promise.all([work().finally(() => (isDone = true)), write()]);
  return result;
}
