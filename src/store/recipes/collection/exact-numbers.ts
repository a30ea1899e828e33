/**
 * Keeps the digits of stored numbers that JavaScript rounds, such as 64-bit ids from an import or another language.
 *
 * The schema and the function of an update see the rounded number. Where the result still has it in the same field, the
 * stored text is written again. Neighbouring ids round to the same number, so an object or an array element is followed
 * to its new position: by identity, by a mark that spreading copies, or else by its contents.
 */
import { isStackOverflow } from '../../../kernel/data/nesting.ts';
import { LOSSLESS_JSON } from '../../client/kv/json-value.ts';
import { sourcesOf } from './element-matching.ts';
import { contains, equalsJson, isFields } from './json-parts.ts';

/** A number with fewer digits and a shorter exponent keeps its value. This also matches some text in strings. */
const LONG_NUMBER = /(?:^|[:,[\s])(-?\d(?:[\d.]{15}|[\d.]*e[+-]?\d{3})[\d.e+-]*)/gi;
/** Marks an array element with the stored element from which it comes. */
const STORED = Symbol('stored');

/** Like `JSON.stringify`, for a changed copy of what was parsed from `earlierText`. */
export function stringifyWithDigits(json: unknown, earlierText: string): string {
  return JSON.stringify(ExactNumbers.of(earlierText)?.restore(json) ?? json);
}

/**
 * Whether two texts are the same JSON value, whatever their spacing and the order of their fields. Numbers that JavaScript
 * rounds are compared by their digits. A text that is not JSON, or is too deep to compare, equals no other text.
 */
export function isSameJsonValue(a: string, b: string): boolean {
  try {
    return a === b || equalsJson(parseWithDigits(a), parseWithDigits(b));
  } catch (error) {
    if (error instanceof SyntaxError || isStackOverflow(error)) return false;
    throw error;
  }
}

function parseWithDigits(given: string): unknown {
  const text = given.replace(/^\ufeff/, '');
  if (!hasRoundedNumber(text)) return JSON.parse(text);
  return LOSSLESS_JSON.parse(text, (_, part, { source }) =>
    typeof part === 'number' && hasRoundedNumber(source) ? LOSSLESS_JSON.rawJSON(source) : part,
  );
}

export class ExactNumbers {
  /** Holds the stored JSON, so that a value which is only a number has a parent too. */
  readonly #root: readonly [unknown];
  /** The text of the rounded numbers, by parent and name. It has every stored object and array with one at any depth. */
  readonly #texts = new Map<unknown, Map<string, string>>();
  readonly #rounded = new Set<unknown>();
  /** The stored part from which each object and array of the schema's output comes. */
  readonly #origins = new Map<unknown, unknown>();

  /** Returns null if the text is not JSON, or JavaScript keeps the values of its numbers. */
  static of(text: string): ExactNumbers | null {
    if (!hasRoundedNumber(text)) return null;
    try {
      return new ExactNumbers(text.trim());
    } catch (error) {
      if (error instanceof SyntaxError) return null;
      throw error;
    }
  }

  private constructor(text: string) {
    const [texts, rounded] = [this.#texts, this.#rounded];
    this.#root = LOSSLESS_JSON.parse(`[${text}]`, function (name, part, { source }) {
      const isRounded = typeof part === 'number' && hasRoundedNumber(source);
      if ((isRounded || texts.has(part)) && !texts.has(this)) texts.set(this, new Map());
      if (isRounded) {
        texts.get(this)?.set(name, source);
        rounded.add(part);
      }
      return part;
    }) as [unknown];
  }

  /** The stored JSON. `restore` recognizes its parts, so it must not be changed. */
  get json(): unknown {
    return this.#root[0];
  }

  /** Call this with the schema's output, before a function may rearrange it. The schema's `constants` get no mark. */
  follow(output: unknown, constants?: ReadonlySet<unknown>): void {
    this.#follow(output, this.json, constants);
  }

  #follow(output: unknown, stored: unknown, constants: ReadonlySet<unknown> | undefined): void {
    if (!isContainer(output) || constants?.has(output) || this.#signatureOf(stored) === '') return;
    this.#origins.set(output, stored);
    if (isFields(output) && isFields(stored)) {
      for (const [name, part] of Object.entries(stored)) this.#follow(output[name], part, constants);
    } else if (Array.isArray(output) && Array.isArray(stored)) {
      for (const [at, source] of sourcesOf(stored, output).entries()) {
        const element: unknown = output[at];
        this.#follow(element, source, constants);
        if (isFields(element) && this.#origins.has(element)) Reflect.set(element, STORED, source);
      }
    }
  }

  /**
   * Returns a copy of `value` that `JSON.stringify` writes with the stored digits.
   * @param returned  the function's result, if `value` is a merged copy of that
   */
  restore(value: unknown, returned: unknown = value): unknown {
    return this.#restore(this.#root, '0', value, returned);
  }

  #restore(parent: unknown, name: string, value: unknown, returned: unknown): unknown {
    const storedHere: unknown = Object(parent)[name];
    const text = this.#texts.get(parent)?.get(name);
    if (text !== undefined && value === storedHere) return LOSSLESS_JSON.rawJSON(text);
    if (!isContainer(value)) return value;
    const isStoredPart = this.#texts.has(value);
    const stored = isStoredPart ? value : (this.#originOf(returned) ?? storedHere);
    const parts = Object(isStoredPart ? value : returned);
    if (!Array.isArray(value)) {
      const fields = Object.entries(value);
      return Object.fromEntries(
        fields.map(([field, part]) => [field, this.#restore(stored, field, part, parts[field])]),
      );
    }
    const origins = Array.from(value, (_, at) => this.#originOf(parts[at]));
    const positions = this.#match(Array.isArray(stored) ? stored : [], value, origins);
    return value.map((element, at) => this.#restore(stored, String(positions[at]), element, parts[at]));
  }

  #originOf(part: unknown): unknown {
    return this.#origins.get(part) ?? Object(part)[STORED];
  }

  /** Returns the stored position of each element whose origin is unknown, or -1 if it has none. */
  #match(stored: readonly unknown[], elements: readonly unknown[], origins: readonly unknown[]): number[] {
    const taken = new Set(origins);
    const free = new Set(stored.keys().filter((at) => !taken.has(stored[at])));
    const unknown = elements.keys().filter((at) => origins[at] === undefined);
    const candidates = Map.groupBy(free, (at) => this.#signatureOf(stored[at]));
    const positions = new Map<number, number>();
    for (const [signature, group] of Map.groupBy(unknown, (at) => this.#signatureOf(elements[at]))) {
      if (signature === '') continue;
      const isEqual = (at: number, position: number): boolean => contains(elements[at], stored[position]);
      for (const [at, position] of pairUp(group, candidates.get(signature) ?? [], isEqual)) {
        positions.set(at, position);
        free.delete(position);
      }
    }
    return Array.from(elements, (_, at) => positions.get(at) ?? (free.has(at) ? at : -1));
  }

  /** Lists the rounded numbers in a part. */
  #signatureOf(part: unknown): string {
    const numbersIn = (each: unknown): unknown[] =>
      isContainer(each) ? Object.values(each).flatMap(numbersIn) : [each].filter((leaf) => this.#rounded.has(leaf));
    return numbersIn(part).sort().join();
  }
}

/** Pairs the positions of elements with those of stored ones: equal elements first, and the others in their order. */
function pairUp(
  elements: readonly number[],
  stored: readonly number[],
  isEqual: (element: number, stored: number) => boolean,
): Map<number, number> {
  const free = new Set(stored);
  const pairs = new Map<number, number>();
  for (const fits of [isEqual, () => true]) {
    for (const element of elements.filter((each) => !pairs.has(each))) {
      const found = free.values().find((each) => fits(element, each));
      if (found === undefined) {
        // Elements that were changed in place may equal their neighbours by chance.
        if (elements.length === stored.length) return pairUp(elements, stored, () => true);
      } else {
        pairs.set(element, found);
        free.delete(found);
      }
    }
  }
  return pairs;
}

function hasRoundedNumber(text: string): boolean {
  LONG_NUMBER.lastIndex = 0;
  for (let found = LONG_NUMBER.exec(text); found !== null; found = LONG_NUMBER.exec(text))
    if (String(Number(found[1])) !== found[1]) return true;
  return false;
}

function isContainer(part: unknown): part is object {
  return Array.isArray(part) || (isFields(part) && !LOSSLESS_JSON.isRawJSON(part));
}
