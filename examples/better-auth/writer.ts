/**
 * Runs every write in a transaction, under one distributed lock.
 *
 * Coterie runs a transaction's function again after a conflict, but the callback of a Better Auth transaction has side
 * effects: hooks and plugins send mail from it. While all writers take the lock, there are no conflicts.
 *
 * - The commit is fenced with `lock.holds`, so a process that has lost the lock writes nothing.
 * - The lock is not reentrant. So a call from inside the callback joins its transaction, even if it does not use `trx`.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Held, Namespace, Transaction } from 'coterie';

/** Starts all of the adapter's keys. Its transactions run in the store around it, so that the queues there can join them. */
export const PREFIX = 'auth/';
const LOCK = `${PREFIX}locks/write`;
const LOCK_WAIT_MS = 60_000;

/** One run of a transaction's callback, and the adapter's calls that take part in it. */
export class UnitOfWork {
  readonly tx: Transaction;
  /** The names of the tables in which the transaction has inserted or updated rows. */
  readonly writtenTables: Set<string> = new Set();
  /** The rows that the transaction has deleted, each as `TABLE/ID`. */
  readonly deletedRows: Set<string> = new Set();
  /** Tasks to run after the commit, before the lock is released. Their failure does not fail the write. */
  readonly cleanups: (() => Promise<void>)[] = [];
  /** Resolves when the transaction has ended, with whether this run was committed. */
  readonly isCommitted: Promise<boolean>;
  readonly #lock: Held;
  readonly #unfinished = new Set<Promise<unknown>>();
  #lastCall: Promise<unknown> = Promise.resolve();
  #failure: { readonly error: unknown } | null = null;
  #isOpen = true;

  constructor(tx: Transaction, lock: Held, committed: Promise<UnitOfWork | null>) {
    this.tx = tx;
    this.#lock = lock;
    this.isCommitted = committed.then((work) => work === this);
  }

  /** False once the callback has ended. A task that outlives the callback then gets a transaction of its own. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Runs the calls one at a time, so that none comes between the read and the write of another. */
  enqueue<R>(call: () => Promise<R>): Promise<R> {
    const result = this.#lastCall.then(() => {
      this.#lock.signal.throwIfAborted();
      return call();
    });
    this.#lastCall = result.catch(() => {});
    return this.#beforeCommit(result);
  }

  /** Runs several writes. If they fail halfway, the transaction fails, even if the callback catches the error. */
  async allOrNothing<R>(writes: () => Promise<R>): Promise<R> {
    try {
      return await this.#beforeCommit(writes());
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    }
  }

  async run<R>(callback: () => Promise<R>): Promise<R> {
    try {
      const result = await callback();
      while (this.#unfinished.size > 0) await Promise.allSettled(this.#unfinished);
      if (this.#failure !== null) throw this.#failure.error;
      return result;
    } finally {
      this.#isOpen = false;
    }
  }

  /** Makes the commit wait for a call that the callback does not await. */
  #beforeCommit<R>(call: Promise<R>): Promise<R> {
    this.#unfinished.add(call);
    return call.finally(() => this.#unfinished.delete(call));
  }
}

/** The transactions from whose callbacks the current code descends, by their store, the innermost last. */
const enclosing = new AsyncLocalStorage<ReadonlyMap<Namespace, UnitOfWork>>();

export function currentWork(store: Namespace): UnitOfWork | undefined {
  const work = enclosing.getStore()?.get(store);
  return work?.isOpen ? work : undefined;
}

/** Returns the enclosing transactions of all stores, the innermost first. They may have ended. */
export function enclosingWork(): UnitOfWork[] {
  return [...(enclosing.getStore()?.values() ?? [])].reverse();
}

/** Takes the lock, and runs `callback` in a new transaction. */
export function transact<R>(store: Namespace, callback: (work: UnitOfWork) => Promise<R>): Promise<R> {
  return withLock(store, async (lock) => {
    const committed = Promise.withResolvers<UnitOfWork | null>();
    const body = async (tx: Transaction) => {
      const work = new UnitOfWork(tx, lock, committed.promise);
      const others = [...(enclosing.getStore() ?? [])].filter(([other]) => other !== store);
      const context = new Map(others).set(store, work);
      // A hook's own reads of the store must not be checked, or a change to them would make the hook run twice.
      const runCallback = () => store.outsideTransaction(() => enclosing.run(context, callback, work));
      return { work, result: await work.run(runCallback) };
    };
    try {
      const { work, result } = await store.transact(body, { if: lock.holds });
      committed.resolve(work);
      for (const cleanup of work.cleanups) await cleanup().catch(warnOfFailedCleanup);
      return result;
    } finally {
      committed.resolve(null);
    }
  });
}

function warnOfFailedCleanup(error: unknown): void {
  process.emitWarning(`a delete of Better Auth is committed, but some of its index keys are still stored: ${error}`);
}

export async function withLock<R>(store: Namespace, work: (lock: Held) => Promise<R>): Promise<R> {
  const signal = AbortSignal.timeout(LOCK_WAIT_MS);
  const lock = await store.lock(LOCK, { signal }).catch((cause) => {
    if (!signal.aborted) throw cause;
    const problem = `Better Auth's write lock was not free for ${LOCK_WAIT_MS / 1_000} s, so nothing was written`;
    throw new Error(`${problem}: look for a hook that hangs, or that waits for another request`, { cause });
  });
  try {
    return await work(lock);
  } finally {
    await lock.release();
  }
}
