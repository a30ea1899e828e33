/**
 * Reads and writes JSON without the silent changes of `JSON.parse` and `JSON.stringify`.
 *
 * JavaScript values cannot hold all that another language can see in JSON text: objects reorder keys such as "2" and
 * "1", and `1.0` becomes `1`. The reader reports the original text of such values, so that a program gets back exactly
 * what it wrote. Integers beyond 2^53 become bigints. Whatever else would be lost is an error.
 */
import { classNameOf, fieldStep, kindOf } from '../../kernel/data/plain.ts';
import { excerpt, LOG_TO_STDERR, ProgramError } from './program.ts';

/** Well below the kernel's limit for plain data, because runtimes nest these values in their own. */
const DEPTH_MAX = 200;
/** The depth of the deepest values whose text is kept: the bodies in `{"send":[{"body":…}]}`. */
const TEXT_DEPTH_MAX = 3;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const LITERALS = [true, false, null] as const;

/** Parses one JSON text. The constructor throws a `ProgramError`. */
export class ParsedJson {
  readonly value: unknown;
  readonly #text: string;
  #at = 0;
  /** The number of places so far that `JSON.stringify` would not restore. */
  #losses = 0;
  #exactTexts: Map<object, Map<string | number, string>> | null = null;

  constructor(text: string) {
    this.#text = text;
    this.value = this.#readValue(0);
    this.#peek();
    if (this.#at < text.length) throw this.#syntaxError();
  }

  /** Returns the original text of `parent[key]`, or null if `JSON.stringify` gives an equivalent text. */
  exactText(parent: object, key: string | number): string | null {
    return this.#exactTexts?.get(parent)?.get(key) ?? null;
  }

  /** Skips whitespace, and returns the next character. */
  #peek(): string {
    let character = this.#text.charAt(this.#at);
    while (character === ' ' || character === '\t' || character === '\r') {
      this.#at += 1;
      character = this.#text.charAt(this.#at);
    }
    return character;
  }

  #accept(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#at += 1;
    return true;
  }

  #expect(character: string): void {
    if (!this.#accept(character)) throw this.#syntaxError();
  }

  #readValue(depth: number): unknown {
    if (depth > DEPTH_MAX) throw invalid(`a reply must be nested at most ${DEPTH_MAX} levels deep`);
    switch (this.#peek()) {
      case '"':
        return this.#readString();
      case '{':
        return this.#readObject(depth + 1);
      case '[':
        return this.#readArray(depth + 1);
      case 't':
      case 'f':
      case 'n':
        return this.#readLiteral();
      default:
        return this.#readNumber();
    }
  }

  #readMember(parent: object, key: string | number, depth: number): unknown {
    const start = this.#at;
    const losses = this.#losses;
    const value = this.#readValue(depth);
    if (this.#losses === losses || depth > TEXT_DEPTH_MAX) return value;
    this.#exactTexts ??= new Map();
    const texts = this.#exactTexts.get(parent) ?? new Map<string | number, string>();
    // A carriage return is whitespace here, but would end the line for some readers.
    this.#exactTexts.set(parent, texts.set(key, this.#text.slice(start, this.#at).trim().replaceAll('\r', ' ')));
    return value;
  }

  #readArray(depth: number): unknown[] {
    const items: unknown[] = [];
    this.#at += 1;
    if (this.#accept(']')) return items;
    do items.push(this.#readMember(items, items.length, depth));
    while (this.#accept(','));
    this.#expect(']');
    return items;
  }

  #readObject(depth: number): object {
    const fields: Record<string, unknown> = {};
    const keys: string[] = [];
    let hasNumericKey = false;
    this.#at += 1;
    if (this.#accept('}')) return fields;
    do {
      if (this.#peek() !== '"') throw this.#syntaxError();
      const key = this.#readString();
      if (key === '__proto__') throw invalid('an object must not have the key "__proto__": rename or prefix the key');
      if (Object.hasOwn(fields, key)) {
        const advice = 'JSON keys are strings, so do not mix keys such as 1 and "1"';
        throw invalid(`an object has the key "${excerpt(key)}" twice; ${advice}`);
      }
      this.#expect(':');
      fields[key] = this.#readMember(fields, key, depth);
      keys.push(key);
      hasNumericKey ||= key.charCodeAt(0) <= 0x39;
    } while (this.#accept(','));
    this.#expect('}');
    if (hasNumericKey && Object.keys(fields).some((key, index) => key !== keys[index])) this.#losses += 1;
    return fields;
  }

  #readString(): string {
    const text = this.#text;
    const start = this.#at;
    let isEscaped = false;
    let end = start + 1;
    for (let code = text.charCodeAt(end); code !== 0x22; code = text.charCodeAt(end)) {
      // The comparison is also false for NaN, at the end of the text.
      if (!(code >= 0x20)) throw this.#syntaxError();
      isEscaped ||= code === 0x5c;
      end += code === 0x5c ? 2 : 1;
    }
    try {
      const value: string = isEscaped ? JSON.parse(text.slice(start, end + 1)) : text.slice(start + 1, end);
      this.#at = end + 1;
      return value;
    } catch {
      throw this.#syntaxError();
    }
  }

  #readLiteral(): boolean | null {
    const literal = LITERALS.find((each) => this.#text.startsWith(String(each), this.#at));
    if (literal === undefined) throw this.#syntaxError();
    this.#at += String(literal).length;
    return literal;
  }

  #readNumber(): number | bigint {
    NUMBER.lastIndex = this.#at;
    if (!NUMBER.test(this.#text)) throw this.#syntaxError();
    const digits = this.#text.slice(this.#at, NUMBER.lastIndex);
    this.#at = NUMBER.lastIndex;
    const value = Number(digits);
    const isBig = !Number.isSafeInteger(value) && /^-?\d+$/.test(digits);
    if (isBig || String(value) !== digits) this.#losses += 1;
    if (isBig) return BigInt(digits);
    if (!Number.isFinite(value)) throw invalid(`the number ${excerpt(digits)} must fit a 64-bit float`);
    return value;
  }

  #syntaxError(): ProgramError {
    const rest = this.#text.slice(this.#at);
    const [word] = /^-?(?:NaN|Infinity|nan|inf)\b/.exec(rest) ?? [];
    if (this.#text.trim() === '')
      return new ProgramError('garbage', `the program printed an empty line; ${LOG_TO_STDERR}`);
    const place = this.#at === 0 ? '' : ` from column ${this.#at + 1} on`;
    const advice = word !== undefined && this.#at > 0 ? `JSON has no ${word}, so use null or a string` : LOG_TO_STDERR;
    return new ProgramError(
      'garbage',
      `the program printed a line that is not JSON${place}: ${excerpt(this.#text)}; ${advice}`,
    );
  }
}

function invalid(problem: string): ProgramError {
  return new ProgramError('invalidReply', problem);
}

/**
 * Writes a value as JSON. Bigints become integers, and fields that are undefined are left out.
 * @param path  the name of the value, for an error message
 * @throws TypeError for a value that JSON cannot represent, such as a `Map` or NaN
 */
export function writeJson(value: unknown, path: string): string {
  return isOrdinary(value) ? JSON.stringify(value) : writeParts(value, path);
}

/** Whether `JSON.stringify` writes a value exactly. It is several times as fast as `writeParts`. */
function isOrdinary(value: unknown): boolean {
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
  if (value === null) return true;
  if (Array.isArray(value)) {
    for (const item of value) if (!isOrdinary(item)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const key in value) if (!isOrdinary((value as Record<string, unknown>)[key])) return false;
  return true;
}

function writeParts(value: unknown, path: string): string {
  if (typeof value === 'bigint') return String(value);
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) {
    return JSON.stringify(value);
  }
  if (Array.isArray(value)) return `[${Array.from(value, (item, index) => writeParts(item, `${path}[${index}]`))}]`;
  if (typeof value !== 'object' || kindOf(value) !== 'object') {
    const found = typeof value === 'object' ? `a ${classNameOf(value)}` : String(value);
    throw new TypeError(
      `an external node can receive only JSON, but ${path} is ${found}; use plain objects, arrays and strings`,
    );
  }
  const fields = Object.entries(value).filter(([, part]) => part !== undefined);
  return `{${fields.map(([key, part]) => `${JSON.stringify(key)}:${writeParts(part, path + fieldStep(key))}`)}}`;
}
