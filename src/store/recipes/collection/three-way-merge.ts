/**
 * Merges three versions of an entry: what is stored, what the function of an update has seen, and what it has returned.
 * A part that the function has left alone becomes `Kept`. The merge never runs the schema.
 *
 * The function can move, copy and mutate the elements of an array. An element of its result comes from the one that it is,
 * that it spreads, that it equals, or whose `id` it has. If that leaves open where a hidden value belongs, the merge fails.
 */
import { LOSSLESS_JSON } from '../../client/kv/json-value.ts';
import type { ExactJson } from './exact-numbers.ts';
import {
  equalsJson,
  type Fields,
  isFields,
  isInstance,
  mapFields,
  ownField,
  type Path,
  showsFields,
  snapshot,
} from './json-parts.ts';
import { Kept } from './stored-form.ts';
import { allParts, contains, type StoredPart } from './stored-parts.ts';

/** Marks an object with its `StoredPart`. Spreading the object copies the mark, and JSON omits it. */
const ORIGIN = Symbol('origin');

/** The update would lose a stored value that the function cannot see, or could attach it to the wrong part. */
export class UnclearUpdate extends Error {
  readonly path: Path;

  constructor(path: Path) {
    super('the update is unclear');
    this.path = path;
  }
}

export interface MergeOptions {
  /** Whether to store defaults, and to replace renamed fields, also where the function has left them alone. */
  readonly storesAdded: boolean;
  /** Whether a computed field must be computed again, even if it is stored. */
  isIndexed(path: Path): boolean;
}

export class ThreeWayMerge {
  /** The function's argument: a copy of the schema's output, which can be frozen, or contain the schema's own objects. */
  readonly argument: unknown;
  /** The objects of a result that change a fallback, with that fallback. */
  readonly changedFallbacks: Map<unknown, StoredPart> = new Map();
  readonly #root: StoredPart;
  readonly #spellings: ExactJson['spellings'] | undefined;
  /** By the objects and arrays of `argument`. */
  readonly #origins = new Map<unknown, StoredPart>();
  /** The arrays with hidden elements that the function has not looked at. */
  readonly #unread = new Set<StoredPart>();
  #options: MergeOptions = { storesAdded: true, isIndexed: () => false };

  constructor(root: StoredPart, exact: ExactJson | null) {
    this.#root = root;
    this.#spellings = exact?.spellings;
    this.argument = this.#copy(root, false);
  }

  /** @throws UnclearUpdate */
  merge(returned: unknown, options: MergeOptions = this.#options): unknown {
    this.#options = options;
    return this.#part(this.#root, returned, false);
  }

  #copy(part: StoredPart, isElement: boolean): unknown {
    const { output, parts } = part;
    if (parts === null) return output;
    const copy = shallowCopy(Object(output));
    for (const [step, inner] of parts)
      if (inner.parts !== null) Reflect.set(copy, step, this.#copy(inner, Array.isArray(output)));
    this.#origins.set(copy, part);
    if (hidesElements(part)) {
      this.#unread.add(part);
      const get = (prototype: object, name: PropertyKey): unknown => {
        this.#unread.delete(part);
        return Reflect.get(prototype, name);
      };
      Object.setPrototypeOf(copy, new Proxy(Array.prototype, { get }));
    }
    // A mark shows in `console.log` and `deepEqual`, so only the objects that need one get it.
    const needsMark = (isElement && !contains(part.seen, part.stored)) || part.type === 'fallback';
    if (isFields(copy) && (needsMark || parts.values().some(hidesElements))) Reflect.set(copy, ORIGIN, part);
    return copy;
  }

  /** @param isInKnownObject  whether the part is a field of an object that the function has spread or mutated */
  #part(here: StoredPart | undefined, after: unknown, isInKnownObject: boolean): unknown {
    const followed = this.#originOf(after);
    const origin = followed ?? here;
    if (origin === undefined) return this.#added(after);
    const { type, json, stored, seen, parts, path } = origin;
    if (parts !== null && type === 'shown' && this.#options.storesAdded && !isRearranged(origin))
      return this.#container(origin, after);
    if (type === 'fallback' && parts !== null && followed === undefined) {
      // A new array or object may be meant to clear what is hidden, or may be a copy.
      if (isInKnownObject && this.#unread.has(origin)) return this.#added(after);
      if (hidesElements(origin) || isUntouched(origin, after)) throw new UnclearUpdate(path);
    }
    if (!isUntouched(origin, after)) return this.#container(origin, after);
    if (type === 'computed' && this.#options.isIndexed(path)) return undefined;
    if (json !== undefined) return type === 'shown' && equalsJson(stored, seen) ? stored : new Kept(stored, seen);
    return type === 'shown' && this.#options.storesAdded ? this.#added(after) : undefined;
  }

  #container(origin: StoredPart, after: unknown): unknown {
    const { parts, type, json, path } = origin;
    if (hidesElements(origin)) throw new UnclearUpdate(path);
    if (parts !== null && Array.isArray(json) && Array.isArray(after)) return this.#elements(origin, parts, after);
    if (parts === null || !isFields(json) || !showsFields(after)) return this.#added(after);
    const merged = this.#fields(origin, parts, after);
    if (type === 'fallback') this.changedFallbacks.set(merged, origin);
    return merged;
  }

  /** A new part can contain parts that come from elsewhere, and long numbers from other fields. */
  #added(after: unknown): unknown {
    if (Array.isArray(after)) return after.map((element) => this.#part(undefined, element, false));
    if (showsFields(after)) return mapFields(after, (field) => this.#part(undefined, field, false));
    const [spelling, other] = (typeof after === 'number' && this.#spellings?.get(after)) || [];
    if (other !== undefined) throw new UnclearUpdate([]);
    return spelling === undefined ? after : new Kept(LOSSLESS_JSON.rawJSON(spelling), after);
  }

  #fields(origin: StoredPart, parts: ReadonlyMap<string | number, StoredPart>, after: Fields): Fields {
    const isKnown = this.#originOf(after) === origin;
    const fields = Object.keys({ ...Object(origin.json), ...after }).map((name) => {
      const [part, field] = [parts.get(name), ownField(after, name)];
      if (part?.type === 'unknown' || (part?.type === 'renamed' && !this.#options.storesAdded))
        return [name, new Kept(part.stored, undefined, field)];
      return [name, part?.type === 'renamed' || field === undefined ? field : this.#part(part, field, isKnown)];
    });
    return Object.fromEntries(fields.filter(([, field]) => field !== undefined));
  }

  #elements(array: StoredPart, parts: ReadonlyMap<string | number, StoredPart>, after: readonly unknown[]): unknown[] {
    const origins = Array.from(after, (element) => this.#originOf(element));
    const unused = new Set(parts.values()).difference(new Set(origins));
    const matchBy = (textOf: (value: unknown) => string | undefined): void => {
      const unmatched = [...origins.keys()].filter((at) => origins[at] === undefined);
      const candidates = Map.groupBy(unused, ({ seen }) => textOf(seen));
      for (const [text, positions] of Map.groupBy(unmatched, (at) => textOf(snapshot(after[at])))) {
        const alike = (text !== undefined && candidates.get(text)) || [];
        const inPlace = positions.map((at) => (after.length === parts.size ? parts.get(at) : undefined));
        const haveStayed = inPlace.every(
          (part) => part !== undefined && unused.has(part) && textOf(part.seen) === text,
        );
        if (alike.length > positions.length && !haveStayed && hideDifferentValues(alike))
          throw new UnclearUpdate(array.path);
        for (const [nth, at] of positions.entries())
          origins[at] = alike.length > 0 && haveStayed ? inPlace[nth] : alike[nth];
        for (const at of positions) unused.delete(origins[at] as StoredPart);
      }
    };
    matchBy(contentsOf);
    matchBy((value) => contentsOf(ownField(value, 'id')));
    const mayBeRebuilt = after.some(
      (element, at) => origins[at] === undefined && isFields(element) && ownField(element, 'id') === undefined,
    );
    if (mayBeRebuilt && unused.values().some((part) => isFields(part.seen) && hidesValues(part)))
      throw new UnclearUpdate(array.path);
    return Array.from(after, (element, at) => {
      const origin = origins[at];
      return this.#part(origin?.json === undefined ? undefined : origin, element, false);
    });
  }

  #originOf(value: unknown): StoredPart | undefined {
    return this.#origins.get(value) ?? (isFields(value) ? (value[ORIGIN] as StoredPart | undefined) : undefined);
  }
}

export function isUntouched({ seen }: StoredPart, after: unknown): boolean {
  return equalsJson(seen, snapshot(after));
}

/** An instance of a class is not copied, because it can have private state. */
function shallowCopy(output: object): object {
  if (Array.isArray(output)) return [...output];
  return isInstance(output) ? output : { ...output };
}

function hidesElements({ type, json, parts }: StoredPart): boolean {
  return type === 'fallback' && parts !== null && Array.isArray(json);
}

function hidesValues(part: StoredPart): boolean {
  return allParts(part).some(({ type }) => type === 'unknown' || type === 'fallback');
}

function hideDifferentValues(parts: readonly StoredPart[]): boolean {
  const isHiding = parts.some((part) => hidesValues(part) || !equalsJson(part.json, part.stored));
  return isHiding && new Set(parts.map(({ stored }) => JSON.stringify(stored))).size > 1;
}

/** Whether the schema has sorted an array, or has removed its duplicates. */
function isRearranged({ json, parts }: StoredPart): boolean {
  if (!Array.isArray(json) || parts === null || parts.values().some((part) => part.json === undefined)) return false;
  return json.length !== parts.size || parts.entries().some(([at, { path }]) => path.at(-1) !== at);
}

/** Serializes a snapshot, whatever the order of its fields. */
function contentsOf(value: unknown): string | undefined {
  return JSON.stringify(value, (_, part) => {
    if (typeof part === 'bigint') return `${part}n`;
    return isFields(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part;
  });
}
