/** A transaction's buffered writes, which its own reads see and its commit sends. */
import { SortedMap } from '../../../../kernel/data/sorted-map.ts';
import { compareBytes } from '../../../api/byte-string.ts';
import type { DeleteRequest, Operation, PutRequest } from '../../../api/kv_pb.ts';
import type { Span } from '../../../api/span.ts';
import { NO_BYTES } from '../../../api/wire.ts';
import { toDecimal } from '../../../machine/txn/decimal.ts';
import { KeyValue } from '../key-value.ts';
import { compare, op } from '../operations.ts';
import { type Addition, evaluate, toPut } from './addition.ts';

/** Deletes the key if it has one of the values. */
interface ConditionalDelete {
  readonly type: 'deleteIf';
  readonly key: Uint8Array;
  readonly values: readonly Uint8Array[];
}

export type BufferedWrite = PutRequest | DeleteRequest | ConditionalDelete | Addition;

/** The writes that a read sees, by `toByteString(key)`. */
export interface VisibleWrites {
  get(name: string): BufferedWrite | undefined;
  within(span: Span): [name: string, BufferedWrite][];
}

/** An overwritten entry of the write set, as seen by the snapshot views up to number `lastView`. */
interface ReplacedWrite {
  readonly lastView: number;
  readonly write: BufferedWrite | undefined;
}

/**
 * The latest buffered write to each key. A transaction may run a query before each of its thousands of writes, so
 * neither a view nor a range read may take time linear in the number of writes.
 */
export class WriteSet implements VisibleWrites {
  readonly #latest = new Map<string, BufferedWrite>();
  /** For each key that has changed since the first view, its earlier states, oldest first. */
  readonly #replaced = new Map<string, ReplacedWrite[]>();
  /** The sorted keys of `#latest` and `#replaced`. Null until the first range is read. */
  #sortedNames: SortedMap<null> | null = null;
  #lastView = 0;

  get latest(): ReadonlyMap<string, BufferedWrite> {
    return this.#latest;
  }

  get(name: string): BufferedWrite | undefined {
    return this.#latest.get(name);
  }

  within(span: Span): [string, BufferedWrite][] {
    return this.#within(span, this);
  }

  set(name: string, write: BufferedWrite): void {
    this.#keepForViews(name);
    this.#latest.set(name, write);
    this.#sortedNames?.set(name, null);
  }

  delete(name: string): void {
    if (!this.#latest.has(name)) return;
    this.#keepForViews(name);
    this.#latest.delete(name);
  }

  /** Returns the writes as they are now. Later changes do not affect the result. */
  view(): VisibleWrites {
    this.#lastView += 1;
    const number = this.#lastView;
    const view: VisibleWrites = {
      get: (name) => this.#getInView(name, number),
      within: (span) => this.#within(span, view),
    };
    return view;
  }

  #keepForViews(name: string): void {
    if (this.#lastView === 0) return;
    const replaced = this.#replaced.get(name) ?? [];
    if (replaced.at(-1)?.lastView === this.#lastView) return;
    replaced.push({ lastView: this.#lastView, write: this.#latest.get(name) });
    this.#replaced.set(name, replaced);
  }

  #getInView(name: string, view: number): BufferedWrite | undefined {
    const replaced = this.#replaced.get(name) ?? [];
    const next = replaced[replaced.findLastIndex(({ lastView }) => lastView < view) + 1];
    return next === undefined ? this.#latest.get(name) : next.write;
  }

  #within({ from, to }: Span, visible: VisibleWrites): [string, BufferedWrite][] {
    if (this.#sortedNames === null) {
      this.#sortedNames = new SortedMap();
      for (const name of [...this.#latest.keys(), ...this.#replaced.keys()]) this.#sortedNames.set(name, null);
    }
    const found: [string, BufferedWrite][] = [];
    for (const [name] of this.#sortedNames.entries(from, to)) {
      const write = visible.get(name);
      if (write !== undefined) found.push([name, write]);
    }
    return found;
  }
}

export function toOperation(write: BufferedWrite): Operation {
  if (write.type === 'add') return toPut(write);
  if (write.type !== 'deleteIf') return write;
  const compares = write.values.map((value) => compare.value(write.key).notEquals(value));
  return op.txn({ compares, failure: [op.delete(write.key)] });
}

/** Returns the key as it will be after the write, or null if it will not exist. */
export function afterWrite(before: KeyValue | null, write: BufferedWrite, keysOnly = false): KeyValue | null {
  const { createRevision = 0, version = 0, lease: storedLease = 0n } = before ?? {};
  const written = (value: Uint8Array, lease: bigint): KeyValue =>
    new KeyValue({
      key: write.key,
      value: keysOnly ? NO_BYTES : value,
      createRevision,
      version: version + 1,
      modRevision: 0,
      lease,
    });
  switch (write.type) {
    case 'delete':
      return null;
    case 'deleteIf':
      return before !== null && write.values.some((value) => compareBytes(value, before.value) === 0) ? null : before;
    case 'put':
      return written(write.value, write.ignoreLease ? storedLease : write.lease);
    case 'add': {
      // A keys-only read has no stored value to add to.
      const { sum } = evaluate(write, keysOnly ? undefined : before?.value);
      return sum === null ? before : written(toDecimal(sum), storedLease);
    }
    default:
      return write satisfies never;
  }
}
