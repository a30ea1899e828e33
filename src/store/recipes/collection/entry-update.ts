/** One run of the function of an `update` or `updateMany` on a stored entry, and what that function has changed. */
import { toJson } from '../../client/kv/json-value.ts';
import type { StandardSchema } from '../standard-schema.ts';
import { ElementOrigins } from './element-origins.ts';
import { ExactNumbers } from './exact-numbers.ts';
import { findReplacedParts, type ReplacedParts, withReplacedParts } from './fallbacks.ts';
import { asJson, equalsJson, isFields, ownField } from './json-parts.ts';
import { mergeUpdate } from './merge-update.ts';
import type { MergeHooks } from './three-way-merge.ts';
import { type Parse, tryParse } from './try-parse.ts';

export class EntryUpdate<Output = unknown> {
  /** The JSON from which the update starts. Neither the schema nor the function gets this copy. */
  readonly json: unknown;
  /** The JSON that is stored. It differs from `json` after a repair. */
  readonly stored: unknown;
  /** The function's argument as JSON, before the function could change it. */
  readonly seen: unknown;
  readonly #text: string;
  readonly #value: Output;
  readonly #numbers: ExactNumbers | null;
  #returned: unknown;
  /** The arrays and objects of `json` for which the function has seen a fallback. */
  #replacedParts: ReplacedParts | null = null;
  /** The latest value that the merge has passed through the schema. */
  #latestTrial: { readonly text: string; readonly value: unknown } | null = null;

  /**
   * @param value  the schema's output for `text`
   * @param unrepaired  what is stored, if `text` is the result of a repair
   */
  constructor(text: string, value: Output, unrepaired?: unknown) {
    this.#text = text;
    this.#value = value;
    this.#numbers = ExactNumbers.of(text);
    this.json = this.#numbers?.json ?? JSON.parse(text);
    this.stored = unrepaired === undefined ? this.json : unrepaired;
    this.seen = equalsJson(this.json, value) ? this.json : asJson(value);
  }

  /** Runs the function, and returns what to store. */
  async run(
    change: (value: Output) => unknown,
    schema: StandardSchema<unknown, Output>,
    hooks: MergeHooks,
  ): Promise<unknown> {
    const runChange = async (constants?: ReadonlySet<unknown>): Promise<unknown> => {
      this.#numbers?.follow(this.#value, constants);
      this.#returned = await change(this.#value);
      return this.#returned;
    };
    // The function sees all that is stored, so there is nothing to merge.
    if (equalsJson(this.json, this.seen)) return await runChange();
    // The function may mutate its argument, so parse a second copy.
    const validation = schema['~standard'].validate(JSON.parse(this.#text));
    const second = await validation;
    if (second.issues !== undefined) return await runChange();
    const origins = new ElementOrigins(this.json, this.#value, second.value);

    const parse: Parse = async (json) => schema['~standard'].validate(json);
    // Zod abandons the promise of its synchronous attempt, so an error in an asynchronous step would end the process.
    const parseInvalid = 'then' in validation ? null : parse;
    this.#replacedParts = await findReplacedParts(parseInvalid, this.json, this.#value, origins.constants);
    const mergeSchema = {
      replacedParts: this.#replacedParts,
      parseStored: () => parse(JSON.parse(this.#text)),
      readBack: (value: unknown) => this.#readBack(parse, value),
    };
    return await mergeUpdate(this.json, origins, () => runChange(origins.constants), mergeSchema, hooks);
  }

  /** Returns a value for `JSON.stringify`, with the stored digits of the numbers that the function has kept. */
  withDigits(merged: unknown): unknown {
    try {
      return this.#numbers?.restore(merged, this.#returned) ?? merged;
    } catch (error) {
      // The value may contain itself. Serializing it explains that better than a stack overflow does.
      toJson(merged, 'a value');
      throw error;
    }
  }

  /** Returns `filled`, a copy of the result of `run` with defaults, without those that were taken from a fallback. */
  withoutFallbacks(filled: unknown, merged: unknown): unknown {
    return this.#replacedParts?.size ? withReplacedParts(filled, merged, this.#replacedParts) : filled;
  }

  /** Returns the path of the object around a field that the schema has replaced with a fallback, or else `field`. */
  fallbackAround(field: string): string {
    const names = field.split('.');
    const paths = names.map((_, at) => names.slice(0, at + 1));
    return paths.find((path) => this.#replacedParts?.has(path.reduce(ownField, this.json)))?.join('.') ?? field;
  }

  /** Returns the schema's output for `text`, if the merge has already computed it, or else null. */
  knownOutput(text: string): { readonly value: unknown } | null {
    return this.#latestTrial?.text === text ? this.#latestTrial : null;
  }

  /** Returns the function's result as JSON. */
  returned(): unknown {
    return asJson(this.#returned);
  }

  /** Whether the function has returned its argument, or an equal value. It may leave out fields that are not stored. */
  isUnchanged(): boolean {
    return this.seen !== undefined && isUnchanged(this.json, this.seen, this.returned());
  }

  async #readBack(parse: Parse, value: unknown): Promise<{ readonly value: unknown } | null> {
    let text = '';
    const result = await tryParse(parse, value, () => {
      text = JSON.stringify(this.withDigits(value));
      return text;
    });
    this.#latestTrial = result && { text, value: result.value };
    return result;
  }
}

function isUnchanged(stored: unknown, seen: unknown, returned: unknown): boolean {
  if (stored === undefined && returned === undefined) return true;
  if (!isFields(seen) || !isFields(returned)) return equalsJson(seen, returned);
  return Object.keys({ ...seen, ...returned }).every((name) =>
    isUnchanged(ownField(stored, name), ownField(seen, name), ownField(returned, name)),
  );
}
