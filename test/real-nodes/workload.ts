/** Clients that use the store while faults occur, and record what they observe. */
import { setTimeout } from 'node:timers/promises';
import { type Change, connect, type KeyValue, op, type Store } from '../../src/exports/coterie.ts';
import type { Random } from '../../src/exports/kernel.ts';
import type { MicroOperation, Transaction } from '../../src/lab/histories/index.ts';
import { connectBackend } from '../../src/store/client/connection.ts';
import { BackedStore } from '../../src/store/facade/backed-store.ts';
import { until } from '../support/until.ts';
import { FENCE, type Observations } from './verdict.ts';

/** Every transaction's keys start with these prefixes, of which each shard has two at first. */
export const PREFIXES: readonly string[] = ['b', 'e', 'h', 'k', 'p', 's', 'v', 'y'];
const LOG = 'q/';
const LOG_VALUE = 'x'.repeat(1_000);
/** The log is deleted, and the history compacted, whenever it has this many entries. */
const LOG_ENTRIES_MAX = 150;
const APPENDS_PER_KEY = 40;
const TRANSACTION_CLIENTS = 6;
const THINK_MS = 60;
/** Errors that say that the request had no effect. */
const DEFINITE_FAILURES: ReadonlySet<unknown> = new Set(['unavailable', 'noSpace', 'corrupt']);

export class Workload {
  readonly transactions: Transaction[] = [];
  readonly changes: Change[] = [];
  readonly #endpoints: () => string[];
  readonly #stop = new AbortController();
  readonly #stopWatching = new AbortController();
  readonly #clients: Promise<unknown>;
  readonly #watcher: Promise<void>;
  /** Number of values handed out for appending, by prefix. */
  readonly #appendCounts = new Map<string, number>();
  readonly #listKeys = new Set<string>();
  #logLength = 0;
  /** The first error that no fault explains. */
  #failure: unknown = null;

  /** @param firstRevision  where the watch starts; the store must be empty before it */
  constructor(endpoints: () => string[], firstRevision: number, random: Random) {
    this.#endpoints = endpoints;
    const fail = (error: unknown) => {
      this.#failure ??= error;
    };
    this.#watcher = this.#watch(firstRevision).catch(fail);
    this.#clients = Promise.all([
      ...Array.from({ length: TRANSACTION_CLIENTS }, (_, index) => {
        const [name, own] = [`client${index}`, random.fork(`client${index}`)];
        return this.#repeat(index % 2 === 0 ? 'native' : 'grpc', (store) => this.#transact(store, name, own));
      }),
      ...(['native', 'grpc'] as const).map((protocol) => {
        const name = `${protocol} reader`;
        const own = random.fork(name);
        return this.#repeat(protocol, (store) => this.#readNeighbours(store, name, own));
      }),
      this.#repeat('native', (store) => this.#appendToLog(store)),
      this.#repeat('native', (store) => this.#holdLock(store)),
      this.#repeat('grpc', (store) => this.#holdLock(store)),
    ]).catch(fail);
  }

  throwIfFailed(): void {
    if (this.#failure !== null) throw new Error('a client got an unexpected error', { cause: this.#failure });
  }

  /** Stops the clients, reads the final state, and waits for the watch to reach it. The store must be healthy. */
  async finish(): Promise<Observations> {
    this.#stop.abort();
    await this.#clients;
    await using store = connect(this.#endpoints(), { timeoutMs: 60_000 });
    for (const key of this.#listKeys) {
      const invokeAt = performance.now();
      const operations = [{ type: 'read', key, value: parseList((await store.get(key))?.valueText) } as const];
      const completeAt = performance.now();
      this.transactions.push({ client: 'final', invokeAt, completeAt, outcome: 'committed', operations });
    }
    const { revision } = await store.put('end', '');
    const keys: KeyValue[] = [];
    for await (const kv of store.range({ prefix: '' }, { revision })) keys.push(kv);
    await until(
      () => {
        this.throwIfFailed();
        return this.changes.find((change) => change.revision === revision);
      },
      () => `the watch is at revision ${this.changes.at(-1)?.revision}, and did not reach ${revision}`,
    );
    this.#stopWatching.abort();
    await this.#watcher;
    const changes = this.changes.filter((change) => change.revision <= revision);
    return { transactions: this.transactions, changes, keys };
  }

  /** Repeats a step until the workload stops. Reconnects whenever the membership changes. */
  async #repeat(protocol: 'native' | 'grpc', step: (store: Store) => Promise<void>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const endpoints = this.#endpoints();
      const shuffled = endpoints.toSorted(() => Math.random() - 0.5);
      await using store = protocol === 'native' ? connect(shuffled) : new BackedStore(connectBackend(shuffled, {}));
      while (!this.#stop.signal.aborted && String(endpoints) === String(this.#endpoints())) {
        await step(store).catch((error: unknown) => {
          if (codeOf(error) !== 'unknownOutcome' && !DEFINITE_FAILURES.has(codeOf(error))) throw error;
        });
        await setTimeout(THINK_MS);
      }
    }
  }

  /** Reads up to three lists, and appends a unique value to some of them. */
  async #transact(store: Store, client: string, random: Random): Promise<void> {
    const prefixes = random.shuffle([...PREFIXES]).slice(0, 1 + random.integer(3));
    const steps = prefixes.map((prefix) => this.#nextStep(prefix, random.chance(0.6)));
    let operations: MicroOperation[] = [];
    const invokeAt = performance.now();
    try {
      await store.transact(async (transaction) => {
        operations = [];
        for (const { key, value } of steps) {
          const list = parseList((await transaction.get(key))?.valueText);
          operations.push({ type: 'read', key, value: list });
          if (value === null) continue;
          transaction.put(key, JSON.stringify([...list, value]));
          operations.push({ type: 'append', key, value });
        }
      });
      this.transactions.push({ client, invokeAt, completeAt: performance.now(), outcome: 'committed', operations });
    } catch (error) {
      const appends = operations.filter(({ type }) => type === 'append');
      const [outcome, completeAt] = DEFINITE_FAILURES.has(codeOf(error))
        ? (['aborted', performance.now()] as const)
        : (['unknown', null] as const);
      // A transaction that may still be running must not be ordered before the client's next one.
      this.transactions.push({ client: `${client}@${invokeAt}`, invokeAt, completeAt, outcome, operations: appends });
      throw error;
    }
  }

  /** Reads the current lists of two neighbouring prefixes in one request. They share a shard unless a split parts them. */
  async #readNeighbours(store: Store, client: string, random: Random): Promise<void> {
    const first = 2 * random.integer(PREFIXES.length / 2);
    const keys = PREFIXES.slice(first, first + 2).map((prefix) => this.#nextStep(prefix, false).key);
    const invokeAt = performance.now();
    const found = await store.getMany(keys);
    const operations = keys.map(
      (key, index): MicroOperation => ({ type: 'read', key, value: parseList(found[index]?.valueText) }),
    );
    this.transactions.push({ client, invokeAt, completeAt: performance.now(), outcome: 'committed', operations });
  }

  #nextStep(prefix: string, isAppend: boolean): { readonly key: string; readonly value: number | null } {
    const count = (this.#appendCounts.get(prefix) ?? 0) + Number(isAppend);
    this.#appendCounts.set(prefix, count);
    const key = `${prefix}/list/${Math.floor(count / APPENDS_PER_KEY)}`;
    this.#listKeys.add(key);
    return { key, value: isAppend ? count : null };
  }

  /** Writes ascending keys and deletes them again, so that ranges split and merge automatically. */
  async #appendToLog(store: Store): Promise<void> {
    this.#logLength += 1;
    await store.put(`${LOG}${String(this.#logLength).padStart(9, '0')}`, LOG_VALUE);
    if (this.#logLength % LOG_ENTRIES_MAX !== 0) return;
    await store.delete({ prefix: LOG });
    const watched = this.changes.at(-1);
    if (watched === undefined) return;
    await store.compact(watched.revision).catch((error: unknown) => {
      if (codeOf(error) !== 'compacted') throw error;
    });
  }

  /** Writes the fencing token while holding a lock. */
  async #holdLock(store: Store): Promise<void> {
    try {
      await store.lock('lock', { ttlSeconds: 3, signal: this.#stop.signal }, async ({ holds, token }) => {
        await store.commit({ compares: [holds], success: [op.put(FENCE, String(token))] });
      });
    } catch (error) {
      const isLost = codeOf(error) === 'leaseLost' || codeOf(error) === 'leaseNotFound';
      if (!this.#stop.signal.aborted && !isLost) throw error;
    }
  }

  async #watch(revision: number): Promise<void> {
    const { signal } = this.#stopWatching;
    await using store = connect(this.#endpoints());
    try {
      for await (const change of store.watch({ prefix: '' }, { revision, signal })) this.changes.push(change);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }
}

function parseList(text = '[]'): number[] {
  return JSON.parse(text);
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : null;
}
