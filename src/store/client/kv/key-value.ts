import type * as api from '../../api/kv_pb.ts';
import { bytesToJson, toText } from './bytes.ts';

/** A key with its value and metadata, as of one revision. */
export class KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Revision at which the key was created. */
  readonly createRevision: number;
  /** Revision at which the key was last written. */
  readonly modRevision: number;
  /** Number of writes since the key was created, starting at 1. */
  readonly version: number;
  /** Id of the key's lease, or of its deadline if it has a TTL. 0n if the key does not expire. */
  readonly lease: bigint;

  constructor(from: api.KeyValue) {
    // Copy the bytes: the source may be a view that retains a whole response, or the embedded store's own memory.
    this.key = new Uint8Array(from.key);
    this.value = new Uint8Array(from.value);
    this.createRevision = from.createRevision;
    this.modRevision = from.modRevision;
    this.version = from.version;
    this.lease = from.lease;
  }

  /** The key decoded as UTF-8. */
  get keyText(): string {
    return toText(this.key);
  }

  /** The value decoded as UTF-8. */
  get valueText(): string {
    return toText(this.value);
  }

  /**
   * Parses the value as JSON. A leading byte order mark is skipped. `T` is not checked: to validate values, use a
   * `collection`.
   */
  json<T = unknown>(): T {
    return parseJson(this.value);
  }

  /**
   * Returns the form used by `JSON.stringify`. `keyBase64` and `valueBase64` are always present; `key` and `value` only
   * if they are valid UTF-8. `lease` is a string, because a 64-bit id does not fit in a number.
   */
  toJSON(): Record<string, string | number> {
    const { key, value, createRevision, modRevision, version, lease } = this;
    const numbers = { createRevision, modRevision, version, lease: String(lease) };
    return { ...bytesToJson('key', key), ...bytesToJson('value', value), ...numbers };
  }
}

const BYTE_ORDER_MARK = 0xfeff;

/** Skips a leading byte order mark. */
export function parseJson<T = unknown>(bytes: Uint8Array): T {
  const text = toText(bytes);
  return JSON.parse(text.charCodeAt(0) === BYTE_ORDER_MARK ? text.slice(1) : text);
}
