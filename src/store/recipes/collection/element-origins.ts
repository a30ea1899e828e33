/** Follows the array elements of an update's argument through the function, which may move, copy or mutate them. */
import { isDeepStrictEqual } from 'node:util';
import { sourcesOf } from './element-matching.ts';
import { asArray, contains, type Fields, isFields, isPrimitive, isSame, ownField } from './json-parts.ts';

/** Marks an array element with its `Origin`. Spreading the element copies the mark, and JSON omits it. */
const ORIGIN = Symbol('origin');

/** A part of the value before the change: as it is stored, and as the schema's output. */
export interface Origin {
  readonly stored: unknown;
  readonly before: unknown;
}

type Marked = Fields & { readonly [ORIGIN]?: Origin };

export class ElementOrigins {
  /** An unmarked copy of the argument, which the function cannot mutate. */
  readonly before: unknown;
  /** The objects that every run of the schema returns, as with `catch(UNKNOWN)`. They must get no mark. */
  readonly constants: Set<unknown> = new Set();
  readonly #json: unknown;
  readonly #argument: unknown;
  readonly #origins = new Map<unknown, Origin>();

  /** `argument` and `second` are the outputs of two runs of the schema on `json`. */
  constructor(json: unknown, argument: unknown, second: unknown) {
    this.#json = json;
    this.#argument = argument;
    this.before = this.#equalCopy(json, argument, second);
  }

  /** Remembers the elements, and marks those that cannot be stored as they are. Call this before the function. */
  follow(isIdempotent: boolean): void {
    this.#follow(this.#json, this.before, this.#argument, isIdempotent ? contains : isSame);
  }

  of(element: unknown): Origin | undefined {
    const marked: Marked | null = isFields(element) ? element : null;
    return this.#origins.get(element) ?? marked?.[ORIGIN];
  }

  #follow(stored: unknown, before: unknown, value: unknown, isStorable: typeof contains): void {
    if (this.constants.has(value)) return;
    if (isFields(stored) && isFields(before) && isFields(value)) {
      for (const [name, part] of Object.entries(value)) this.#follow(stored[name], before[name], part, isStorable);
    } else if (Array.isArray(stored) && Array.isArray(before) && Array.isArray(value)) {
      for (const [at, source] of sourcesOf(stored, value).entries()) {
        const element: unknown = value[at];
        if (source === undefined || this.constants.has(element)) continue;
        this.#follow(source, before[at], element, isStorable);
        if (!isFields(element) && !Array.isArray(element)) continue;
        const origin = { stored: source, before: before[at] };
        this.#origins.set(element, origin);
        if (isFields(element) && !isStorable(element, source)) Reflect.set(element, ORIGIN, origin);
      }
    }
  }

  /** Makes `second` equal to `first` where a fallback is generated, and independent where it is a constant. */
  #equalCopy(stored: unknown, first: unknown, second: unknown): unknown {
    if (isPrimitive(first)) return stored === undefined ? second : first;
    if (first === second) {
      this.constants.add(first);
      return cloneIfPossible(first);
    }
    if (isPrimitive(stored) || isPrimitive(second)) return second;
    const sources = Array.isArray(first) ? sourcesOf(asArray(stored), first) : null;
    for (const [name, part] of Object.entries(Object(first))) {
      const other: unknown = Object(second)[name];
      const copy = this.#equalCopy(sources ? sources[Number(name)] : ownField(stored, name), part, other);
      if (copy !== other) Reflect.set(Object(second), name, copy);
    }
    return second;
  }
}

function cloneIfPossible<T>(value: T): T {
  try {
    const clone = structuredClone(value);
    return isDeepStrictEqual(clone, value) ? clone : value;
  } catch {
    return value;
  }
}
