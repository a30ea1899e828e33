/**
 * Keeps a thread from deadlocking if Node terminates it inside a write transaction.
 *
 * lmdb-js locks a mutex of its own for the length of a transaction, and locks it again when the thread ends
 * (`EnvWrap::cleanupStrayTxns` in 3.5.12). So a thread that is terminated in between waits for itself, and its process can
 * never exit. The exit gates avoid that, except in a worker thread of the application.
 *
 * Only there, the mutex is never locked. It serves lmdb-js's asynchronous writes, which we do not use, and LMDB's own
 * lock still excludes other writers. To release it just after the begin is not enough, since the thread may end between
 * the two calls.
 *
 * The binding has no option for this. But `EnvWrap::beginTxn` skips the mutex if it has a record of an outer transaction,
 * and begins an ordinary transaction if that record is empty. So an empty record is put there before each begin, which
 * replaces it. The commit then unlocks a free mutex, which glibc and musl allow. Other systems may not, and rely on the
 * gates alone.
 *
 * That is a write into the binding's memory. So it is made only on the version of lmdb-js whose source was read for it,
 * and only where the runtime lets JavaScript see that memory. Anywhere else, only the gates remain.
 *
 * Three rare cases remain, which only a change to the binding could prevent. None loses a committed write.
 * - A termination during one of the binding's short calls aborts the process, because the binding fails to throw an error.
 * - On musl, a thread that is the environment's last user may crash the process: it unmaps LMDB's lock while it holds it.
 * - If the engine's thread is terminated while it opens a database, it keeps LMDB's lock until the writer thread has
 *   ended. So both hang if a flush waits for that lock. A store opens its databases before its first flush.
 */
import { isUint8Array } from 'node:util/types';
import { isLmdbVersion, loadLmdb } from '../installation.ts';
import { IS_IN_APPLICATION_WORKER } from '../thread.ts';

/** lmdb-js's binding of an environment in one thread: the class `EnvWrap`. */
interface NativeEnvironment {
  readonly address: number;
  beginTxn(flags: number): void;
}

interface NativeAddon {
  readonly Env: { readonly prototype: NativeEnvironment };
  createBufferForAddress(address: number, bytes: number): Buffer;
  getBufferAddress(buffer: Buffer): number;
}

/**
 * The lmdb-js version for which this workaround was reviewed. Before you raise it, read the new source: `EnvWrap` and
 * `TxnTracked` in src/lmdb-js.h, `beginTxn`, `commitTxn`, `abortTxn` and `cleanupStrayTxns` in src/env.cpp, and where
 * open.js assigns `path`.
 */
export const REVIEWED_LMDB_VERSION = '3.5.12';

const CAN_AVOID_MUTEX = process.platform === 'linux' && process.arch.includes('64');

/** Which pointers of a new `EnvWrap` are non-null, from `env` to `jsThreadWrite`. The third one is `writeTxn`. */
const NEW_POINTERS = [true, false, false, true, true, true];
const POINTERS_OFFSET_BYTES = 80;
const WRITE_TXN = 2;
/** A `TxnTracked` without a transaction. The binding only reads it. */
const EMPTY_RECORD = Buffer.alloc(24);

/** Runs `open`, which opens an environment. Its transactions then do not lock the binding's mutex. */
export function avoidingBindingMutex<Root>(open: () => Root): Root {
  if (!IS_IN_APPLICATION_WORKER || !CAN_AVOID_MUTEX || forbidsExternalBuffers()) return open();
  const addon: NativeAddon = Reflect.get(loadLmdb(), 'nativeAddon');
  if (!isLmdbVersion(REVIEWED_LMDB_VERSION, addon)) return open();
  // Hook the assignment of `path`, which precedes the first transaction that lmdb-js runs before it returns the
  // binding.
  Object.defineProperty(addon.Env.prototype, 'path', {
    configurable: true,
    set(this: NativeEnvironment, path: string) {
      Object.defineProperty(this, 'path', { value: path });
      replaceBegin(this, addon);
    },
  });
  try {
    return open();
  } finally {
    Reflect.deleteProperty(addon.Env.prototype, 'path'); // the application may use lmdb-js too
  }
}

/**
 * Returns whether V8's sandbox is on, as in Electron and NW.js, which forbids buffers over external memory. This cannot
 * be probed: `createBufferForAddress` ignores the refusal and returns an uninitialized handle, which can crash the
 * process.
 */
function forbidsExternalBuffers(): boolean {
  const hasSandbox = Boolean(Reflect.get(process.config?.variables ?? {}, 'v8_enable_sandbox'));
  return hasSandbox || 'electron' in process.versions || 'nw' in process.versions;
}

function replaceBegin(binding: NativeEnvironment, addon: NativeAddon): void {
  const bytes = NEW_POINTERS.length * BigUint64Array.BYTES_PER_ELEMENT;
  const memory = addon.createBufferForAddress(binding.address + POINTERS_OFFSET_BYTES, bytes);
  if (!isUint8Array(memory)) return;
  const pointers = new BigUint64Array(memory.buffer);
  // If the pointers differ, the binding's memory layout is not the expected one, so leave it unpatched.
  if (!NEW_POINTERS.every((isSet, index) => isSet === (pointers[index] !== 0n))) return;

  const emptyRecord = BigInt(addon.getBufferAddress(EMPTY_RECORD));
  const begin = binding.beginTxn.bind(binding);
  Object.defineProperty(binding, 'beginTxn', {
    value(flags: number): void {
      if (pointers[WRITE_TXN] === 0n) pointers[WRITE_TXN] = emptyRecord;
      begin(flags);
    },
  });
}
