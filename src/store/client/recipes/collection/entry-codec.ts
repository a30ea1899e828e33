/** Converts between a collection's values and its stored keys, and validates in both directions. */
import { isDeepStrictEqual } from 'node:util';
import { isWaiter } from '../../../api/lock-keys.ts';
import { describe } from '../../kv/bytes.ts';
import { InvalidArgumentError, InvalidValueError } from '../../kv/errors.ts';
import { toJson, toLossyJson } from '../../kv/json-value.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import { warnOnce } from '../../kv/warnings.ts';
import type { StandardSchema } from '../standard-schema.ts';
import { type MergeHooks, mergeUpdate } from './merge-update.ts';

/** A value in a collection. `key` does not include the collection's prefix. */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /** Revision at which the entry was last written. */
  readonly revision: number;
}

export interface InvalidEntryOptions {
  /**
   * Called, and awaited, for each entry that fails the schema, which is then skipped. The entry's value is the parsed
   * JSON, or the text if that is not JSON. Default: the iteration rejects with the error.
   */
  readonly onInvalid?: (error: InvalidValueError, entry: Entry<unknown>) => unknown;
}

type OnInvalid = InvalidEntryOptions['onInvalid'];

export class EntryCodec<Input, Output> {
  readonly prefix: string;
  readonly #schema: StandardSchema<Input, Output>;

  constructor(prefix: string, schema: StandardSchema<Input, Output>) {
    if (typeof prefix !== 'string')
      throw new InvalidArgumentError(`a collection's prefix must be a string: got ${describe(prefix)}`);
    if (typeof schema?.['~standard']?.validate !== 'function') {
      throw new InvalidArgumentError(
        `schema must be a Standard Schema, such as one from Zod, Valibot or ArkType: got ${describe(schema)}`,
      );
    }
    this.prefix = prefix;
    this.#schema = schema;
  }

  /** Returns the text to store for a value. */
  async encode(key: string, value: unknown): Promise<string> {
    const { text, damage } = toLossyJson(value, 'a value');
    const asRead = await this.#check(this.prefix + key, JSON.parse(text));
    if (damage !== null) {
      // Serializing to JSON would alter part of the value, such as a Map. Allow that only if the schema produces the
      // same result from the JSON round trip as from the original value.
      const asGiven = await this.#schema['~standard'].validate(value);
      if (asGiven.issues !== undefined || !isDeepStrictEqual(asGiven.value, asRead)) throw damage;
    }
    return text;
  }

  async read(kv: KeyValue): Promise<Entry<Output>> {
    let value: unknown;
    try {
      value = kv.json();
    } catch (cause) {
      throw new InvalidValueError(kv.keyText, [{ message: `not valid JSON: ${(cause as Error).message}` }]);
    }
    return this.#entry(kv, await this.#check(kv.keyText, value));
  }

  /**
   * Parses an entry, or returns null if it was passed to `onInvalid` or the key belongs to a lock under the same prefix.
   * A lock's key ends in its lease id, but so may a real entry's, as in a service registry. So such a key counts as a
   * lock only if its value also fails validation.
   */
  async readListed(kv: KeyValue, onInvalid: OnInvalid): Promise<Entry<Output> | null> {
    try {
      return await this.read(kv);
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      if (isWaiter(kv)) return null;
      if (onInvalid === undefined) throw error;
      await onInvalid(error, this.#entry(kv, jsonOrText(kv)));
      return null;
    }
  }

  /** @param limit  maximum number of entries, or 0 for all */
  async *entries(
    kvs: AsyncIterable<KeyValue> | KeyValue[],
    limit: number,
    onInvalid: OnInvalid,
  ): AsyncGenerator<Entry<Output>> {
    let count = 0;
    for await (const kv of kvs) {
      const entry = await this.readListed(kv, onInvalid);
      if (entry === null) continue;
      yield entry;
      count += 1;
      if (count === limit) return;
    }
  }

  /** Runs the function of an `update` on the stored key, and returns the text to store. */
  async updated(
    key: string,
    kv: KeyValue | null,
    change: (value: Output | null) => Input | Promise<Input>,
    repair: ((stored: unknown) => unknown) | undefined,
  ): Promise<string> {
    if (kv === null) return this.encode(key, await change(null));
    let stored = (): unknown => kv.json();
    let value: Output;
    try {
      ({ value } = await this.read(kv));
    } catch (error) {
      if (!(error instanceof InvalidValueError) || repair === undefined) throw error;
      const text = toJson(await repair(jsonOrText(kv)), 'a repaired value');
      stored = () => JSON.parse(text);
      value = await this.#check(kv.keyText, stored());
    }
    const parse = async (json: unknown) => this.#schema['~standard'].validate(json);
    return this.encode(key, await mergeUpdate(stored, value, (old) => change(old ?? null), parse, this.#warnings()));
  }

  #warnings(): MergeHooks {
    const warn = (mistake: string, message: string) => () =>
      warnOnce('lossyUpdate', `${mistake} ${this.prefix}`, `update() of the collection '${this.prefix}' ${message}`);
    return {
      onRepeatedTransform: warn(
        'transform',
        "has a schema that transforms its own output again. Unchanged parts keep their stored form, but return each changed part as the schema's input, or move the transform out of the schema",
      ),
      onUnmatchedElement: warn(
        'element',
        'replaced an array element that had fields unknown to the schema, and dropped them: to keep them, copy the element with { ...element }',
      ),
    };
  }

  async #check(key: string, value: unknown): Promise<Output> {
    const result = await this.#schema['~standard'].validate(value);
    if (result.issues === undefined) return result.value;
    throw new InvalidValueError(key, result.issues);
  }

  #entry<T>(kv: KeyValue, value: T): Entry<T> {
    return { key: kv.keyText.slice(this.prefix.length), value, revision: kv.modRevision };
  }
}

function jsonOrText(kv: KeyValue): unknown {
  try {
    return kv.json();
  } catch {
    return kv.valueText;
  }
}
