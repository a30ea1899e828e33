import { equal } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import { HistoryError } from '../history.ts';
import type { Dependency, Observed } from './dependency.ts';
import type { Anomaly } from './models.ts';
import { describeMicroOperation, identify, type Transaction, transactionName } from './transaction.ts';
import { findLostUpdates, type Write, Writes } from './writes.ts';

/** A transaction's read of a list, reduced to the elements that other transactions appended (an external read). */
interface Read {
  readonly transaction: number;
  readonly key: string;
  /** The list that was read, without the transaction's own appends. */
  readonly version: readonly unknown[];
}

export interface ObservedLists extends Observed {
  /**
   * For each key, the appends that no read observed, keeping only each transaction's first. They come after all
   * observed appends, but their order among themselves is unknown.
   */
  readonly unordered: readonly { readonly key: string; readonly writes: readonly Write[] }[];
}

/**
 * Infers dependencies and anomalies from a list-append history. A list contains all its earlier versions as prefixes,
 * so the longest read of a key gives the key's version order (Kingsbury and Alvaro, "Elle", 2020).
 */
export function observeListAppend(transactions: readonly Transaction[]): ObservedLists {
  return new ListAppend(transactions).observe();
}

class ListAppend {
  readonly #transactions: readonly Transaction[];
  readonly #writes: Writes;
  readonly #anomalies: Anomaly[] = [];
  readonly #reads: Read[] = [];
  /** For each key, the longest list that was read and the transaction that read it. */
  readonly #longest = new Map<string, { readonly list: readonly unknown[]; readonly transaction: number }>();
  readonly #dependencies: Dependency[] = [];
  /** Transactions known to have taken effect: they committed, or a committed transaction observed their appends. */
  readonly #effective = new Set<number>();

  constructor(transactions: readonly Transaction[]) {
    this.#transactions = transactions;
    this.#writes = new Writes(transactions);
  }

  observe(): ObservedLists {
    this.#transactions.forEach((transaction, index) => {
      if (transaction.outcome !== 'committed') return;
      this.#effective.add(index);
      this.#readAll(transaction, index);
    });
    for (const key of this.#writes.keys()) this.#order(key);
    for (const read of this.#reads) this.#addReadDependencies(read);
    const replacing = this.#reads.filter(({ transaction, key }) => this.#writesTo(transaction, key));
    this.#anomalies.push(...findLostUpdates(replacing));
    const unordered = Array.from(this.#writes.keys(), (key) => ({ key, writes: this.#unobservedAppends(key) }));
    return {
      dependencies: this.#dependencies,
      anomalies: this.#anomalies,
      unordered: unordered.filter(({ writes }) => writes.length > 1),
    };
  }

  #writesTo(transaction: number, key: string): boolean {
    return this.#transactions[transaction]?.operations.some((o) => o.type !== 'read' && o.key === key) === true;
  }

  #readAll({ operations }: Transaction, transaction: number): void {
    const bases = new Map<string, readonly unknown[]>();
    const own = new Map<string, unknown[]>();
    for (const operation of operations) {
      const { type, key, value } = operation;
      if (type === 'write') {
        throw new HistoryError(
          'unsupported',
          `${transactionName(transaction)} writes a register in a history with appends: use only appends or only writes`,
        );
      }
      const appended = own.get(key) ?? [];
      own.set(key, appended);
      if (type === 'append') appended.push(value);
      else if (value !== undefined) {
        const list = requireList(value, transaction, key);
        const version = withoutTail(list, appended);
        const base = bases.get(key);
        // Reading the same version again adds no dependency.
        if (base === undefined || !equal(base, version)) this.#reads.push({ transaction, key, version });
        if (base === undefined) bases.set(key, version);
        const longest = this.#longest.get(key)?.list.length ?? 0;
        if (version.length > longest) this.#longest.set(key, { list: version, transaction });
        const expected = [...(base ?? version), ...appended];
        if (!equal(expected, [...list])) {
          const story = [`${transactionName(transaction)} ${describeMicroOperation(operation)}`];
          story.push(`its own earlier reads and appends imply ${print(expected)}`);
          this.#anomalies.push({ name: 'internal', transactions: [transaction], story });
        }
        this.#checkElements(list, transaction, key);
      }
    }
  }

  /** Reports the anomalies that a single read reveals: duplicate elements, garbage reads and aborted reads (G1a). */
  #checkElements(list: readonly unknown[], transaction: number, key: string): void {
    if (new Set(list.map(identify)).size < list.length) {
      const story = [
        `${transactionName(transaction)} read ${key} -> ${print(list)}, which contains a duplicate element`,
      ];
      this.#anomalies.push({ name: 'duplicate-elements', transactions: [transaction], story });
    }
    for (const value of list) {
      const write = this.#writes.of(key, value);
      if (write === undefined) {
        const story = [`${transactionName(transaction)} read ${print(value)} in ${key}, which no transaction appended`];
        this.#anomalies.push({ name: 'garbage-read', transactions: [transaction], story });
      } else if (write.outcome === 'aborted') {
        const story = [
          `${transactionName(write.transaction)} appended ${print(value)} to ${key} and aborted`,
          `${transactionName(transaction)} read ${key} -> ${print(list)}`,
        ];
        this.#anomalies.push({ name: 'G1a', transactions: [write.transaction, transaction], story });
      } else this.#effective.add(write.transaction);
    }
  }

  /**
   * Adds `ww` edges between consecutive versions of a key, and from the last observed append to each unobserved append.
   */
  #order(key: string): void {
    const longest = this.#longest.get(key)?.list ?? [];
    let last: Write | null = null;
    let aborted: Write | null = null;
    for (const value of longest) {
      const write = this.#writes.of(key, value);
      if (write === undefined) continue;
      if (write.outcome === 'aborted') {
        aborted = write;
        continue;
      }
      if (aborted !== null) this.#reportDirtyUpdate(key, aborted, write);
      aborted = null;
      if (last !== null) this.#addWriteDependency({ type: 'ww', from: last, to: write, key });
      last = write;
    }
    for (const write of this.#unobservedAppends(key)) {
      if (last !== null) this.#addWriteDependency({ type: 'ww', from: last, to: write, key });
    }
  }

  /**
   * Returns each transaction's first append to the key that is known to have taken effect but that no read observed.
   */
  #unobservedAppends(key: string): Write[] {
    const seen = new Set((this.#longest.get(key)?.list ?? []).map(identify));
    const first = new Map<number, Write>();
    for (const write of this.#writes.to(key)) {
      if (!this.#effective.has(write.transaction) || seen.has(identify(write.value))) continue;
      if (!first.has(write.transaction)) first.set(write.transaction, write);
    }
    return [...first.values()];
  }

  #addWriteDependency(edge: { type: 'ww'; from: Write; to: Write; key: string }): void {
    const { type, from, to, key } = edge;
    if (from.transaction === to.transaction) return;
    const ends = { from: from.transaction, to: to.transaction };
    this.#dependencies.push({ type, ...ends, key, version: from.value, next: to.value });
  }

  #reportDirtyUpdate(key: string, aborted: Write, write: Write): void {
    const story = [
      `${transactionName(aborted.transaction)} appended ${print(aborted.value)} to ${key} and aborted`,
      `${transactionName(write.transaction)} appended ${print(write.value)} after the aborted element and committed`,
    ];
    const transactions = [aborted.transaction, write.transaction];
    this.#anomalies.push({ name: 'dirty-update', transactions, story });
  }

  #addReadDependencies({ transaction, key, version }: Read): void {
    const longest = this.#longest.get(key);
    if (longest !== undefined && !equal([...version], longest.list.slice(0, version.length))) {
      const transactions = [transaction, longest.transaction];
      const story = [
        `${transactionName(transaction)} read ${key} -> ${print(version)}`,
        `${transactionName(longest.transaction)} read ${key} -> ${print(longest.list)}, and neither list is a prefix of the other`,
      ];
      this.#anomalies.push({ name: 'incompatible-order', transactions, story });
      return;
    }
    this.#readFrom({ transaction, key, version });
    this.#replacedBy({ transaction, key, version }, longest?.list ?? []);
  }

  #readFrom({ transaction, key, version }: Read): void {
    const value = version.at(-1);
    const write = version.length === 0 ? undefined : this.#writes.of(key, value);
    if (write === undefined || write.outcome === 'aborted') return;
    if (write.transaction === transaction) {
      const story = [`${transactionName(transaction)} read ${print(value)} in ${key} before appending it`];
      this.#anomalies.push({ name: 'garbage-read', transactions: [transaction], story });
      return;
    }
    const ends = { from: write.transaction, to: transaction };
    this.#dependencies.push({ type: 'wr', ...ends, key, version: value, next: undefined });
    if (write.isFinal) return;
    const story = [
      `${transactionName(transaction)} read ${key} -> ${print(version)}`,
      `${transactionName(write.transaction)} appended to ${key} again after ${print(value)}, so this is an intermediate read`,
    ];
    this.#anomalies.push({ name: 'G1b', transactions: [write.transaction, transaction], story });
  }

  #replacedBy({ transaction, key, version }: Read, longest: readonly unknown[]): void {
    const read = version.length === 0 ? null : version.at(-1);
    const add = ({ transaction: to, value }: Write): void => {
      if (to === transaction) return;
      this.#dependencies.push({ type: 'rw', from: transaction, to, key, version: read, next: value });
    };
    for (const value of longest.slice(version.length)) {
      const write = this.#writes.of(key, value);
      if (write === undefined || write.outcome === 'aborted') continue;
      add(write);
      return;
    }
    for (const write of this.#unobservedAppends(key)) add(write);
  }
}

/** Returns the list without the trailing elements that the reading transaction appended itself. */
function withoutTail(list: readonly unknown[], appended: readonly unknown[]): readonly unknown[] {
  const own = new Set(appended.map(identify));
  let end = list.length;
  while (end > 0 && own.has(identify(list[end - 1]))) end -= 1;
  return list.slice(0, end);
}

function requireList(value: unknown, transaction: number, key: string): readonly unknown[] {
  if (value === null) return [];
  if (Array.isArray(value)) return value;
  const what = `${transactionName(transaction)} read ${key} -> ${print(value)}`;
  throw new HistoryError('unsupported', `${what}: in a list-append history, a read must return a list or nil`);
}
