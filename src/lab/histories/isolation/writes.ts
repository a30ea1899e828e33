import { print } from '../../../kernel/data/print.ts';
import { HistoryError } from '../history.ts';
import type { Anomaly } from './models.ts';
import { identify, type Transaction, transactionName } from './transaction.ts';

export interface Write {
  readonly transaction: number;
  readonly value: unknown;
  /** Whether this is the transaction's last write to the key. */
  readonly isFinal: boolean;
  readonly outcome: Transaction['outcome'];
}

/** An index of all writes, by key and value. Throws `HistoryError` if a value is null or is written to a key twice. */
export class Writes {
  readonly #byKey = new Map<string, Map<string, Write>>();

  constructor(transactions: readonly Transaction[]) {
    transactions.forEach(({ operations, outcome }, transaction) => {
      const last = new Map<string, number>();
      operations.forEach(({ type, key }, index) => {
        if (type !== 'read') last.set(key, index);
      });
      operations.forEach(({ type, key, value }, index) => {
        if (type !== 'read') this.#add(key, { transaction, value, isFinal: last.get(key) === index, outcome });
      });
    });
  }

  of(key: string, value: unknown): Write | undefined {
    return this.#byKey.get(key)?.get(identify(value));
  }

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  to(key: string): Iterable<Write> {
    return this.#byKey.get(key)?.values() ?? [];
  }

  #add(key: string, write: Write): void {
    const ofKey = this.#byKey.get(key) ?? new Map<string, Write>();
    this.#byKey.set(key, ofKey);
    const id = identify(write.value);
    const other = ofKey.get(id);
    if (write.value === null || write.value === undefined) {
      const what = `${transactionName(write.transaction)} writes null to ${key}, but null denotes the initial state: write a non-null value`;
      throw new HistoryError('ambiguous', what);
    }
    if (other !== undefined) {
      const who = `${transactionName(other.transaction)} and ${transactionName(write.transaction)}`;
      const what = `${who} both write ${print(write.value)} to ${key}, so a read cannot be matched to its write`;
      throw new HistoryError('ambiguous', `${what}: write a unique value each time`);
    }
    ofKey.set(id, write);
  }
}

/**
 * Finds lost updates: two or more transactions read the same version of a key, and each then wrote that key. The caller
 * must pass only reads whose transactions went on to write the key.
 */
export function findLostUpdates(
  reads: readonly { readonly transaction: number; readonly key: string; readonly version: unknown }[],
): Anomaly[] {
  const anomalies: Anomaly[] = [];
  for (const same of Map.groupBy(reads, ({ key, version }) => `${key} ${identify(version)}`).values()) {
    const [first] = same;
    if (first === undefined || same.length < 2) continue;
    const transactions = same.map(({ transaction }) => transaction);
    const names = transactions.slice(0, 5).map(transactionName).join(' and ');
    const who = same.length === 2 ? 'both' : 'all';
    const story = [`${names} ${who} read ${first.key} -> ${print(first.version)} and then ${who} updated ${first.key}`];
    anomalies.push({ name: 'lost-update', transactions, story });
  }
  return anomalies;
}
