import { createHmac, randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { startThread } from '../../../../runtimes/host/installation.ts';
import { type AbortSignalLike, onAbort } from '../../../api/calls/abort.ts';
import { OverloadedError } from '../../../api/calls/errors.ts';
import type { BcryptTask } from './bcrypt.thread.ts';

/** scrypt is the stronger scheme. bcrypt is the only one that etcd can verify. */
export type PasswordScheme = 'scrypt' | 'bcrypt';

export const PASSWORD_LENGTH_MAX = 1_024;
/** bcrypt ignores the rest of a longer password. */
const BCRYPT_PASSWORD_BYTES_MAX = 72;
/** etcd's default. */
const BCRYPT_COST = 10;
/** Takes as long to check as a real hash. */
const BCRYPT_DECOY = `$2b$${BCRYPT_COST}$${'.'.repeat(53)}`;
/** Prefix of each stored hash. It names the scrypt parameters, so that they can be changed later. */
const SCHEME = 'scrypt15';
const COST = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };
const KEY_BYTES = 32;
/** A version, a cost from 4 to 31, and the salt and key. */
const BCRYPT_HASH = /^\$2[aby]\$(?:0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{53}$/;
const WAITING_MAX = 4_096;
const WAITING_PER_SOURCE_MAX = 256;
const VERIFIED_MAX = 10_000;

/**
 * Queues of pending hashes, by client address.
 *
 * scrypt runs in Node's thread pool, which also syncs the log, so only one hash runs at a time. The addresses take turns,
 * so a password-guessing client delays other addresses by at most one hash. The running hash is the first of the first queue.
 */
const queues = new Map<string, Set<() => void>>();
let waiting = 0;

/** HMACs of recently verified passwords. They save a scrypt run when all instances of a service log in at once. */
const verified = new Set<string>();
const PROOF_KEY = randomBytes(32);

/**
 * Hashes a password with a random salt. A password that is too long for bcrypt is hashed with scrypt.
 * @param source  the client's address, for fair queueing
 * @param signal  drops the hash from the queue
 * @throws OverloadedError  if too many hashes are queued
 */
export function hashPassword(
  password: string,
  source: string,
  scheme: PasswordScheme = 'scrypt',
  signal?: AbortSignalLike,
): Promise<string> {
  if (scheme === 'bcrypt' && Buffer.byteLength(password) <= BCRYPT_PASSWORD_BYTES_MAX)
    return enqueue(source, signal, async () => String(await runBcrypt({ password, cost: BCRYPT_COST })));
  const salt = randomBytes(16).toString('base64url');
  return enqueue(source, signal, async () =>
    [SCHEME, salt, (await derive(password, salt)).toString('base64url')].join('$'),
  );
}

/**
 * Checks a password against a stored hash.
 * @param hash  empty for an unknown user; the check then takes just as long, so timing does not reveal user names
 * @param usual  the scheme of new hashes, whose time such a check takes
 * @throws OverloadedError  if too many hashes are queued
 */
export async function verifyPassword(
  password: string,
  hash: string,
  source: string,
  usual: PasswordScheme = 'scrypt',
  signal?: AbortSignalLike,
): Promise<boolean> {
  if (password.length > PASSWORD_LENGTH_MAX) return false;
  // Even a password in the `verified` cache goes through the queue. Otherwise a correct guess would be answered at
  // once, and an attacker could take any delay to mean a wrong guess and move on, bypassing the queue's rate limit.
  return enqueue(source, signal, async () => {
    const proof = createHmac('sha256', PROOF_KEY).update(`${hash.length} ${hash}${password}`).digest('base64');
    if (verified.has(proof)) return true;
    const checked = hash === '' && usual === 'bcrypt' ? BCRYPT_DECOY : hash;
    const isMatch = await (isBcryptHash(checked) ? matchesBcrypt : matchesScrypt)(password, checked);
    if (!isMatch || hash === '') return false;
    if (verified.size >= VERIFIED_MAX) verified.clear();
    verified.add(proof);
    return true;
  });
}

/** Returns whether a hash has etcd's format. Such hashes are stored only from `FIRST_FORMAT.bcrypt` on. */
export function isBcryptHash(hash: string): boolean {
  return BCRYPT_HASH.test(hash);
}

async function matchesBcrypt(password: string, hash: string): Promise<boolean> {
  return (await runBcrypt({ password, hash })) === true;
}

async function runBcrypt(workerData: BcryptTask): Promise<unknown> {
  const [result] = await once(startThread('bcrypt', { workerData }), 'message');
  return result;
}

async function matchesScrypt(password: string, hash: string): Promise<boolean> {
  const [, salt = '', key = ''] = hash.split('$');
  const [found, expected] = [await derive(password, salt), Buffer.from(key, 'base64url')];
  return expected.length === KEY_BYTES && timingSafeEqual(found, expected);
}

async function enqueue<T>(source: string, signal: AbortSignalLike | undefined, work: () => Promise<T>): Promise<T> {
  signal?.throwIfAborted();
  const queue = queues.get(source) ?? new Set();
  if (waiting >= WAITING_MAX || queue.size >= WAITING_PER_SOURCE_MAX) {
    throw new OverloadedError(
      `too many password checks are queued (limits: ${WAITING_PER_SOURCE_MAX} per address, ${WAITING_MAX} in total); retry later`,
    );
  }
  const { promise: turn, resolve: start } = Promise.withResolvers<void>();
  queues.set(source, queue.add(start));
  waiting += 1;
  if (waiting === 1) start();
  const stopListening = signal && onAbort(signal, start);
  try {
    await turn;
    signal?.throwIfAborted();
    return await work();
  } finally {
    stopListening?.();
    const hadTurn = firstInLine() === start;
    waiting -= 1;
    queue.delete(start);
    if (hadTurn || queue.size === 0) queues.delete(source);
    if (queue.size > 0) queues.set(source, queue);
    firstInLine()?.();
  }
}

function firstInLine(): (() => void) | undefined {
  const [queue = []] = queues.values();
  const [start] = queue;
  return start;
}

function derive(password: string, salt: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password, salt, KEY_BYTES, COST, (error, key) => (error === null ? resolve(key) : reject(error)));
  });
}
