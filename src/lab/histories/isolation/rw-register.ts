import { equal } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import { HistoryError } from '../history.ts';
import type { Dependency, Observed } from './dependency.ts';
import type { Anomaly } from './models.ts';
import { describeMicroOperation, identify, type Transaction, transactionName } from './transaction.ts';
import { findLostUpdates, type Write, Writes } from './writes.ts';

/** An external read: a transaction's read of a key that it has not written yet. */
export interface RegisterRead {
  readonly transaction: number;
  readonly key: string;
  /** The value read. Null for the initial state. */
  readonly version: unknown;
}

export interface ObservedRegisters extends Observed {
  readonly reads: readonly RegisterRead[];
  readonly writes: Writes;
}

/**
 * Infers dependencies and anomalies from a read-write register history. A read identifies the writer of its value, but
 * only two facts about the version order are known: the initial state precedes every write, and a transaction that
 * reads a key and then writes it overwrites the version that it read.
 */
export function observeRegisters(transactions: readonly Transaction[]): ObservedRegisters {
  return new Registers(transactions).observe();
}

class Registers {
  readonly #transactions: readonly Transaction[];
  readonly #writes: Writes;
  readonly #anomalies: Anomaly[] = [];
  readonly #reads: RegisterRead[] = [];
  readonly #dependencies: Dependency[] = [];

  constructor(transactions: readonly Transaction[]) {
    this.#transactions = transactions;
    this.#writes = new Writes(transactions);
  }

  observe(): ObservedRegisters {
    this.#transactions.forEach((transaction, index) => {
      if (transaction.outcome === 'committed') this.#readAll(transaction, index);
    });
    for (const read of this.#reads) this.#readFrom(read);
    for (const key of this.#writes.keys()) this.#order(key);
    this.#anomalies.push(...findLostUpdates(this.#reads.filter((read) => this.#replacement(read) !== null)));
    const { dependencies, anomalies } = { dependencies: this.#dependencies, anomalies: this.#anomalies };
    return { dependencies, anomalies, reads: this.#reads, writes: this.#writes };
  }

  #readAll({ operations }: Transaction, transaction: number): void {
    const held = new Map<string, unknown>();
    for (const operation of operations) {
      const { type, key, value } = operation;
      if (type === 'append') {
        throw new HistoryError(
          'unsupported',
          `${transactionName(transaction)} appends in a history of register writes: use only appends or only writes`,
        );
      }
      if (type === 'write') held.set(key, value);
      else if (value !== undefined && !held.has(key)) {
        held.set(key, value);
        this.#reads.push({ transaction, key, version: value });
      } else if (value !== undefined && !equal(held.get(key), value)) {
        const story = [
          `${transactionName(transaction)} ${describeMicroOperation(operation)}`,
          `its own earlier reads and writes imply ${key} = ${print(held.get(key))}`,
        ];
        this.#anomalies.push({ name: 'internal', transactions: [transaction], story });
        this.#reads.push({ transaction, key, version: value });
      }
    }
  }

  #readFrom({ transaction, key, version }: RegisterRead): void {
    if (version === null) return;
    const write = this.#writes.of(key, version);
    const read = `${transactionName(transaction)} read ${key} -> ${print(version)}`;
    if (write === undefined) {
      this.#anomalies.push({
        name: 'garbage-read',
        transactions: [transaction],
        story: [`${read}, which no transaction wrote`],
      });
      return;
    }
    const transactions = [write.transaction, transaction];
    const wrote = `${transactionName(write.transaction)} wrote ${key} = ${print(version)}`;
    if (write.outcome === 'aborted') {
      this.#anomalies.push({ name: 'G1a', transactions, story: [`${wrote} and aborted`, read] });
      return;
    }
    if (write.transaction === transaction) {
      const story = [`${read} before writing that value`];
      this.#anomalies.push({ name: 'garbage-read', transactions: [transaction], story });
      return;
    }
    const ends = { from: write.transaction, to: transaction };
    this.#dependencies.push({ type: 'wr', ...ends, key, version, next: undefined });
    if (write.isFinal) return;
    this.#anomalies.push({
      name: 'G1b',
      transactions,
      story: [`${wrote}, an intermediate value that it then overwrote`, read],
    });
  }

  /** Returns the reading transaction's final write to the same key, or null if it did not write that key. */
  #replacement({ transaction, key }: RegisterRead): unknown {
    const { operations } = this.#transactions[transaction] as Transaction;
    return operations.findLast((operation) => operation.type === 'write' && operation.key === key)?.value ?? null;
  }

  /** Infers the known part of a key's version order, and adds the resulting `ww` and `rw` edges. */
  #order(key: string): void {
    const reads = this.#reads.filter((read) => read.key === key);
    const next = new Map<string, Write[]>();
    const replaced = new Set<string>();
    for (const read of reads) {
      const value = this.#replacement(read);
      const write = value === null ? undefined : this.#writes.of(key, value);
      if (write === undefined || read.version === null) continue;
      replaced.add(identify(value));
      const id = identify(read.version);
      next.set(id, [...(next.get(id) ?? []), write]);
    }
    // A write with no known predecessor still follows the initial state, though not necessarily directly.
    const isFirst = ({ value, outcome, isFinal }: Write): boolean =>
      outcome !== 'aborted' && isFinal && !replaced.has(identify(value));
    next.set(
      identify(null),
      [...this.#writes.to(key)].filter((write) => isFirst(write) && this.#tookEffect(write, reads)),
    );
    this.#addOverwriteDependencies(key, reads, next);
  }

  /** Returns whether a write is known to have taken effect: its transaction committed, or a read observed it. */
  #tookEffect({ outcome, value }: Write, reads: readonly RegisterRead[]): boolean {
    return outcome === 'committed' || reads.some(({ version }) => equal(version, value));
  }

  #addOverwriteDependencies(
    key: string,
    reads: readonly RegisterRead[],
    next: ReadonlyMap<string, readonly Write[]>,
  ): void {
    for (const { transaction: from, version } of reads) {
      for (const { transaction: to, value } of next.get(identify(version)) ?? []) {
        if (from !== to) this.#dependencies.push({ type: 'rw', from, to, key, version, next: value });
      }
    }
    for (const write of this.#writes.to(key)) {
      if (write.outcome === 'aborted') continue;
      for (const { transaction: to, value } of next.get(identify(write.value)) ?? []) {
        const from = write.transaction;
        if (from !== to) this.#dependencies.push({ type: 'ww', from, to, key, version: write.value, next: value });
      }
    }
  }
}
