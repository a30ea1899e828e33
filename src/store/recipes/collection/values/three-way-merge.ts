/**
 * Merges three versions of an entry: the stored JSON, the update callback's argument, and the callback's result. A part
 * that the callback did not change becomes `Kept`. The merge never runs the schema.
 *
 * The callback can move, spread and mutate objects, so the merge tracks them by identity, and by a mark: a symbol
 * property, which spreading copies and JSON omits.
 */
import { LOSSLESS_JSON } from '../../../client/kv/json-value.ts';
import {
  contains,
  equalsJson,
  type Fields,
  isFields,
  isInstance,
  mapFields,
  ownField,
  type Path,
  showsFields,
  snapshot,
} from '../json-parts.ts';
import { findCopied, isReplaced, originsOf } from './element-origins.ts';
import type { ExactJson } from './exact-numbers.ts';
import { Kept } from './stored-form.ts';
import { allParts, hidesValues, type StoredPart } from './stored-parts.ts';

/**
 * The update is ambiguous: it would lose a stored value that the callback cannot see, or could attach that value to the
 * wrong object.
 */
export class UnclearUpdate extends Error {
  readonly path: Path;

  constructor(path: Path) {
    super('the update is unclear');
    this.path = path;
  }
}

export interface MergeOptions {
  /** Whether to store defaults and apply field renames even in parts that the callback did not change. */
  readonly storesAdded: boolean;
  /** Whether a computed field must be computed again, even if it is stored. */
  isIndexed(path: Path): boolean;
}

export class ThreeWayMerge {
  /**
   * The value passed to the update callback. It is a copy, because the schema's output can be frozen or contain the
   * schema's own objects.
   */
  readonly argument: unknown;
  /** Maps each object of the result that modifies a schema fallback to that fallback's stored part. */
  readonly changedFallbacks: Map<unknown, StoredPart> = new Map();
  readonly #root: StoredPart;
  readonly #spellings: ExactJson['spellings'] | undefined;
  /** Maps the objects and arrays of `argument`, and their marker symbols, to their stored parts. */
  readonly #origins = new Map<unknown, StoredPart>();
  /** Arrays with elements hidden by the schema that the callback has not read. */
  readonly #unread = new Set<StoredPart>();
  /**
   * The stored parts that the merge has found in the result. `#new` holds the result's objects that have no stored
   * origin.
   */
  readonly #found = new Set<StoredPart>();
  readonly #new: Fields[] = [];
  #options: MergeOptions = { storesAdded: true, isIndexed: () => false };

  constructor(root: StoredPart, exact: ExactJson | null) {
    this.#root = root;
    this.#spellings = exact?.spellings;
    this.argument = this.#copy(root, false);
  }

  /** @throws UnclearUpdate */
  merge(returned: unknown, options: MergeOptions = this.#options): unknown {
    this.#options = options;
    const merged = this.#part(this.#root, returned, false);
    if (this.#new.length === 0) return merged;
    const copied = findCopied(
      allParts(this.#root).filter((part) => !this.#found.has(part)),
      this.#new,
    );
    if (copied !== undefined) throw new UnclearUpdate(copied.path);
    return merged;
  }

  /**
   * Whether the callback left a part unchanged. Equality is not enough, because equal-looking parts can hide different
   * stored values.
   */
  isUntouched(origin: StoredPart, after: unknown): boolean {
    const isInPlace = (part: StoredPart, value: unknown): boolean => {
      // A new array may be intended to clear the hidden elements.
      if (part.parts === null) return part.type !== 'opaque' || !Array.isArray(value) || value === part.output;
      const followed = this.#originOf(value, part);
      if (followed === undefined ? part.type === 'fallback' : followed !== part) return false;
      return part.parts.entries().every(([step, inner]) => isInPlace(inner, Object(value)[step]));
    };
    return isInPlace(origin, after) && equalsJson(origin.seen, snapshot(after));
  }

  /**
   * Copies a part for the callback. Adds a marker symbol only where needed, because it shows up in `console.log` and
   * `deepEqual`.
   */
  #copy(part: StoredPart, isElementOfHidingArray: boolean): unknown {
    const { type, output, seen, stored, parts } = part;
    if (parts === null) return output;
    const copy = shallowCopy(Object(output));
    const isHidingArray = Array.isArray(output) && !contains(seen, stored);
    for (const [step, inner] of parts)
      if (inner.parts !== null) Reflect.set(copy, step, this.#copy(inner, isHidingArray));
    this.#origins.set(copy, part);
    const needsMark = part === this.#root ? type === 'fallback' : isElementOfHidingArray || hidesValues(part);
    if (isFields(copy) && (needsMark || parts.values().some(hidesElements))) {
      const mark = Symbol('origin');
      this.#origins.set(mark, part);
      Reflect.set(copy, mark, true);
    }
    if (hidesElements(part)) this.#noteReads(copy, part);
    return copy;
  }

  /**
   * Tracks whether the callback reads an array, to distinguish `roles: []` from `roles: old.roles.filter(…)`. Proxies
   * the prototype, because a proxied array would break `structuredClone`.
   */
  #noteReads(array: object, part: StoredPart): void {
    this.#unread.add(part);
    const get = (prototype: object, name: PropertyKey): unknown => {
      this.#unread.delete(part);
      return Reflect.get(prototype, name);
    };
    Object.setPrototypeOf(array, new Proxy(Array.prototype, { get }));
  }

  /**
   * Merges one part of the result.
   * @param isInKnownObject  whether the part is a field of an object that the callback has spread or mutated
   */
  #part(here: StoredPart | undefined, after: unknown, isInKnownObject: boolean): unknown {
    const followed = this.#originOf(after, here);
    const origin = followed ?? (here === this.#root || !isReplaced(here, after) ? here : undefined);
    if (origin === undefined) return this.#added(after);
    if (isFields(after)) this.#found.add(origin);
    const { type, json, stored, seen, parts, path } = origin;
    if (type === 'outdated' && this.#options.storesAdded) return this.#added(after);
    if (parts !== null && type === 'shown' && this.#options.storesAdded && !isRearranged(origin))
      return this.#container(origin, after);
    if (type === 'fallback' && parts !== null && followed === undefined) {
      // A new array or object is ambiguous: it may be intended to clear the hidden values, or may be a copy.
      if (isInKnownObject && this.#unread.has(origin)) return this.#added(after);
      if (hidesElements(origin) || equalsJson(seen, snapshot(after))) throw new UnclearUpdate(path);
    }
    if (!this.isUntouched(origin, after)) return this.#container(origin, after);
    if (parts !== null) for (const inner of allParts(origin)) this.#found.add(inner);
    if (type === 'computed' && this.#options.isIndexed(path)) return undefined;
    if (json !== undefined) return type === 'shown' && equalsJson(stored, seen) ? stored : new Kept(stored, seen);
    if (type === 'computed' || seen === undefined) return undefined;
    return this.#options.storesAdded && type !== 'opaque' ? this.#added(after) : new Kept(undefined, seen);
  }

  #container(origin: StoredPart, after: unknown): unknown {
    const { parts, type, json, path } = origin;
    if (type === 'opaque' || hidesElements(origin)) throw new UnclearUpdate(path);
    if (parts !== null && Array.isArray(json) && Array.isArray(after)) return this.#elements(origin, parts, after);
    if (parts === null || !isFields(json) || !showsFields(after)) return this.#added(after);
    const merged = this.#fields(origin, parts, after);
    if (type === 'fallback') this.changedFallbacks.set(merged, origin);
    return merged;
  }

  /**
   * Merges a part that has no stored counterpart. It can still contain parts moved from elsewhere, and long numbers
   * copied from other fields.
   */
  #added(after: unknown): unknown {
    if (Array.isArray(after)) return after.map((element) => this.#part(undefined, element, false));
    if (showsFields(after)) {
      this.#new.push(after);
      return mapFields(after, (field) => this.#part(undefined, field, false));
    }
    const [spelling, other] = (typeof after === 'number' && this.#spellings?.get(after)) || [];
    if (other !== undefined) throw new UnclearUpdate([]);
    return spelling === undefined ? after : new Kept(LOSSLESS_JSON.rawJSON(spelling), after);
  }

  #fields(origin: StoredPart, parts: ReadonlyMap<string | number, StoredPart>, after: Fields): Fields {
    const isKnown = this.#originOf(after, origin) === origin;
    const fields = Object.keys({ ...Object(origin.json), ...after }).map((name) => {
      const [part, field] = [parts.get(name), ownField(after, name)];
      if (part?.type === 'unknown' || (part?.type === 'renamed' && !this.#options.storesAdded))
        return [name, new Kept(part.stored, undefined, field)];
      return [name, part?.type === 'renamed' || field === undefined ? field : this.#part(part, field, isKnown)];
    });
    return Object.fromEntries(fields.filter(([, field]) => field !== undefined));
  }

  #elements(array: StoredPart, parts: ReadonlyMap<string | number, StoredPart>, after: readonly unknown[]): unknown[] {
    const followed = Array.from(after, (element) => this.#originOf(element));
    const origins = originsOf([...parts.values()], after, followed);
    if (origins === null) throw new UnclearUpdate(array.path);
    return origins.map((origin, at) => this.#part(origin?.json === undefined ? undefined : origin, after[at], false));
  }

  /**
   * Returns the stored part from which a value derives. If several objects were spread into it, prefers `here`, the
   * part at the same position. The root can derive only from itself.
   */
  #originOf(value: unknown, here?: StoredPart): StoredPart | undefined {
    if (this.#origins.has(value) || !isFields(value)) return this.#origins.get(value);
    const marked = Object.getOwnPropertySymbols(value).flatMap((mark) => this.#origins.get(mark) ?? []);
    if (here === this.#root || marked.some((part) => part === here)) return marked.find((part) => part === here);
    return marked.at(-1);
  }
}

/** Copies an array or plain object. A class instance is returned as it is, because it can have private state. */
function shallowCopy(output: object): object {
  if (Array.isArray(output)) return [...output];
  return isInstance(output) ? output : { ...output };
}

function hidesElements({ type, json, parts }: StoredPart): boolean {
  return type === 'fallback' && parts !== null && Array.isArray(json);
}

/** Whether the schema has sorted an array, or has removed its duplicates. */
function isRearranged({ json, parts }: StoredPart): boolean {
  if (!Array.isArray(json) || parts === null) return false;
  if (json.length > parts.size) return true;
  return (
    parts.values().every((part) => part.json !== undefined) &&
    parts.entries().some(([at, { path }]) => path.at(-1) !== at)
  );
}
