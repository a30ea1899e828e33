import type { Operation } from '../../../../api/kv_pb.ts';
import { toKey } from '../../../../client/kv/bytes.ts';
import { op } from '../../../../client/kv/operations.ts';
import type { JobKeys } from '../../records/job-keys.ts';

export interface ReceiptKey {
  readonly key: Uint8Array;
  /** Reads of the receipt key and then of the worker's key. */
  readonly reads: readonly Operation[];
  /** Revision of the latest response to a request that used this key. At least the key's mod revision. */
  revision: number;
}

/**
 * A pool of receipt keys, in which a worker records that a request committed. Each key belongs to at most one request
 * that can still commit.
 */
export class ReceiptKeys {
  readonly #keys: JobKeys;
  readonly #worker: string;
  readonly #free: ReceiptKey[] = [];
  #keyCount = 0;
  #receiptCount = 0;

  constructor(keys: JobKeys, worker: string) {
    this.#keys = keys;
    this.#worker = worker;
  }

  take(): ReceiptKey {
    return this.#free.pop() ?? this.#newKey();
  }

  /** Returns a unique value for a receipt, because receipt keys are reused. */
  nextSerial(): string {
    this.#receiptCount += 1;
    return String(this.#receiptCount);
  }

  /** Returns a key to the pool. Call it only once no in-flight duplicate of the request can write the key. */
  release(receiptKey: ReceiptKey): void {
    this.#free.push(receiptKey);
  }

  #newKey(): ReceiptKey {
    const key = toKey(this.#keys.receipt(this.#worker, this.#keyCount));
    this.#keyCount += 1;
    return { key, reads: [op.get(key), op.get(this.#keys.worker(this.#worker))], revision: 0 };
  }
}
