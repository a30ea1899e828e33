import type { KeyValue } from './key-value.ts';

/** The state of a key as a watch last delivered it: only its mod revision, unless the watch has `previous`. */
export type KnownKey = number | KeyValue;

const VALUES_BYTES_MAX = 8 * 2 ** 20;
/** Approximate heap of a `KeyValue` without its bytes. */
const VALUE_OVERHEAD_BYTES = 400;

/**
 * The keys that a watch has delivered as existing. After a compaction, the watch rereads the range and delivers the
 * differences from these.
 */
export class KnownKeys {
  /** The known keys, indexed by their byte strings. */
  readonly #keys = new Map<string, KnownKey>();
  readonly #keepsValues: boolean;
  #valuesBytes = 0;

  /** @param keepsValues  whether a reread must supply previous values, which the store no longer has by then */
  constructor(keepsValues: boolean) {
    this.#keepsValues = keepsValues;
  }

  get isTooLarge(): boolean {
    return this.#valuesBytes > VALUES_BYTES_MAX;
  }

  /** @param kv  null after a delete */
  record(key: string, kv: KeyValue | null): void {
    if (this.#keepsValues) this.#valuesBytes += sizeOf(kv) - sizeOf(keptValue(this.#keys.get(key)));
    if (kv === null) this.#keys.delete(key);
    else this.#keys.set(key, this.#keepsValues ? kv : kv.modRevision);
  }

  copy(): Map<string, KnownKey> {
    return new Map(this.#keys);
  }
}

export function revisionOf(known: KnownKey | undefined): number | undefined {
  return typeof known === 'object' ? known.modRevision : known;
}

export function keptValue(known: KnownKey | undefined): KeyValue | null {
  return typeof known === 'object' ? known : null;
}

function sizeOf(kv: KeyValue | null): number {
  return kv === null ? 0 : VALUE_OVERHEAD_BYTES + kv.key.length + kv.value.length;
}
