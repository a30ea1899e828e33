/**
 * Detects the fields that a schema computes: it fills them in, and ignores any input value for them. A default is
 * filled in too, but an input value overrides it. A fallback ignores most input values, but is the same for every
 * entry.
 *
 * Each field costs a few trial runs of the schema, so the result is cached by each object's position and set of field
 * names.
 */

import {
  type Fields,
  isFields,
  isSame,
  keyOf,
  leavesOf,
  ownField,
  type Path,
  partAt,
  showsFields,
  snapshot,
  withPart,
} from '../json-parts.ts';
import { sourcesOf } from './element-matching.ts';
import type { SchemaSteps } from './schema-steps.ts';
import { anotherValue, MEANINGLESS, reading, readingNames, TRIALS_MAX, type Trial } from './schema-trial.ts';

/** Maximum number of object shapes cached per schema, because field names can come from user data. */
const SHAPES_MAX = 1_024;
/** Numbers at or above this value may be Unix timestamps, in seconds or milliseconds. */
const EPOCH_TIME_MIN = 1e9;

/** An object in a schema's output. */
interface OutputObject {
  readonly path: Path;
  /** The path without its data-dependent steps: array indexes and record keys. */
  readonly place: string;
  /** The schema's input at this path. */
  readonly input: unknown;
  readonly output: Fields;
}

interface Shape {
  /** Whether the object is a record (a map), whose field names come from user data. */
  readonly isRecord: boolean;
  readonly computed: readonly string[];
}

const RECORD: Shape = { isRecord: true, computed: [] };
const UNEXAMINED: Shape = { isRecord: false, computed: [] };

/** Caches which fields one schema computes, as found by trial runs. Holds field names only, never values. */
export class ComputedFields {
  readonly #shapes = new Map<string, Shape>();
  /** The most recently examined shape at each position in the value. */
  readonly #latest = new Map<string, Shape>();

  /**
   * Returns the paths of the computed fields of `output`, encoded with `keyOf`.
   * @param trialValue  returns a valid input that the schema parses to `output`, with the same shape as far as
   * possible. Default: `json`
   */
  *find(json: unknown, output: unknown, trialValue?: () => SchemaSteps<unknown>): SchemaSteps<Set<string>> {
    const computed = new Set<string>();
    const objects: OutputObject[] = [];
    let base: unknown;
    let examined = 0;
    addObjects(objects, json, output, [], '');
    for (const object of objects) {
      const { path, place, input } = object;
      let shape = this.#known(object);
      if (shape === undefined && examined < TRIALS_MAX) {
        examined += 1;
        base ??= trialValue === undefined ? json : yield* trialValue();
        shape = this.#remember(object, yield* new ObjectTrials(base, object).examine());
      }
      shape ??= this.#latest.get(place) ?? UNEXAMINED;
      for (const name of shape.computed) computed.add(keyOf([...path, name]));
      for (const name of Object.keys(object.output)) {
        const part = object.output[name];
        if (typeof part !== 'object' || shape.computed.includes(name)) continue;
        addObjects(objects, ownField(input, name), part, [...path, name], `${place}.${shape.isRecord ? '*' : name}`);
      }
    }
    return computed;
  }

  #known(object: OutputObject): Shape | undefined {
    const { place, input, output } = object;
    const isGiven = (name: string): boolean => ownField(input, name) !== undefined;
    if (this.#latest.get(place) === RECORD && (input === output || Object.keys(output).every(isGiven))) return RECORD;
    return this.#shapes.get(nameOf(object));
  }

  #remember(object: OutputObject, shape: Shape): Shape {
    for (const cache of [this.#shapes, this.#latest]) if (cache.size === SHAPES_MAX) cache.clear();
    if (Object.keys(object.output).length <= SHAPES_MAX && shape !== RECORD) this.#shapes.set(nameOf(object), shape);
    this.#latest.set(object.place, shape);
    return shape;
  }
}

/** Adds `output` to `objects` if it is an object, or the objects in it if it is an array. */
function addObjects(objects: OutputObject[], input: unknown, output: unknown, path: Path, place: string): void {
  if (showsFields(output)) {
    objects.push({ path, place, input, output });
  } else if (Array.isArray(output) && output.some((element) => typeof element === 'object')) {
    const given: readonly unknown[] = Array.isArray(input) ? input : [];
    for (const [at, source] of sourcesOf(given, output).entries())
      addObjects(objects, source === undefined ? undefined : given[source], output[at], [...path, at], `${place}[]`);
  }
}

/**
 * Returns the cache key of an object's shape. Null and empty fields give a different key, because a schema may compute
 * nothing from them, as in `sealed && decrypt(sealed)`.
 */
function nameOf({ place, input, output }: OutputObject): string {
  let name = place;
  for (const field of Object.keys(output)) {
    const part = output[field];
    if (part === undefined) continue;
    name += (input !== output && ownField(input, field) === undefined ? '\0' : '\x01') + field;
    if (part === null || part === '') name += '\x02';
  }
  return name;
}

/** Runs the schema on a valid value in which one object is replaced. */
class ObjectTrials {
  readonly #base: unknown;
  readonly #object: OutputObject;
  /** The object's fields in `#base`. */
  readonly #fields: Fields;

  constructor(base: unknown, object: OutputObject) {
    this.#base = base;
    this.#object = object;
    const fields = partAt(base, object.path);
    this.#fields = isFields(fields) ? fields : {};
  }

  *examine(): SchemaSteps<Shape> {
    const { input, output } = this.#object;
    const names = Object.keys(output);
    if ((yield* this.#namesRead({})).size === 0) {
      const emptied = yield* this.#run({});
      if (names.length > TRIALS_MAX || (emptied.type === 'accepted' && isSame(emptied.output, {}))) return RECORD;
    }
    const isAdded = (name: string): number => Number(ownField(input, name) === undefined);
    const computed: string[] = [];
    for (const name of names.toSorted((a, b) => isAdded(a) - isAdded(b)).slice(-TRIALS_MAX))
      if (yield* this.#isComputed(name)) computed.push(name);
    return { isRecord: names.length > TRIALS_MAX, computed };
  }

  *#isComputed(name: string): SchemaSteps<boolean> {
    const { input, output } = this.#object;
    const { [name]: _, ...others } = this.#fields;
    const read = (fields: Fields): SchemaSteps<unknown> => this.#readField(fields, name);
    if (yield* this.#isOverwrittenTime(name, others)) return true;
    if ((yield* read(others)) === undefined) return false;

    const isLookedFor = (yield* this.#namesRead(others)).has(name);
    const complete = { ...others, [name]: output[name] };
    // A strict schema rejects an input that contains its computed fields.
    if ((yield* read(complete)) === undefined) return !isLookedFor;
    const [leaf = []] = leavesOf(output[name], [name]);
    const changed = Object(withPart(complete, leaf, anotherValue(partAt(complete, leaf))));
    for (const fields of [complete, changed]) {
      const before = yield* read(fields);
      if (before === undefined) return yield* this.#followsOthers(name, others, false);
      // The second read with the field rules out a value that changes by itself, such as the current time.
      if (!isSame(before, yield* read(others)) && isSame(before, yield* read(fields))) return false;
    }

    // The schema ignores the input value, so the field is computed or has a fallback. Distinguish the two.
    if (!isLookedFor && ownField(input, name) === undefined) return true;
    if (!(yield* this.#namesRead(changed)).has(name)) return true;
    const canBeFallback = isLookedFor && (yield* read({ ...others, [name]: MEANINGLESS })) !== undefined;
    return yield* this.#followsOthers(name, others, !canBeFallback);
  }

  /**
   * Detects a timestamp that the schema overwrites, such as `updatedAt: Date.now()`. The other trials would mistake it
   * for a constant unless the clock ticked.
   */
  *#isOverwrittenTime(name: string, others: Fields): SchemaSteps<boolean> {
    const times = timesAround(snapshot(this.#object.output[name]));
    if (times === null) return false;
    const [later, earlier] = times;
    return (yield* this.#readTimeMs(name, others, later)) <= (yield* this.#readTimeMs(name, others, earlier));
  }

  *#readTimeMs(name: string, others: Fields, given: unknown): SchemaSteps<number> {
    const time = snapshot(yield* this.#readField({ ...others, [name]: given }, name));
    return typeof time === 'number' ? time : Date.parse(String(time));
  }

  /**
   * Whether changing another field changes this field's output, overriding its input value.
   * @param countsThrow  whether an exception from the schema also counts, as when a decryption fails
   */
  *#followsOthers(name: string, others: Fields, countsThrow: boolean): SchemaSteps<boolean> {
    const shown = this.#object.output[name];
    const complete = { ...others, [name]: shown };
    for (const leaf of leavesOf(others, []).slice(0, TRIALS_MAX)) {
      const trial = yield* this.#run(withPart(complete, leaf, anotherValue(partAt(others, leaf))));
      if (trial.type === 'threw' && countsThrow) return true;
      if (trial.type === 'accepted' && !isSame(ownField(trial.output, name), shown)) return true;
    }
    return false;
  }

  *#readField(fields: Fields, name: string): SchemaSteps<unknown> {
    return ownField((yield* this.#run(fields)).output, name);
  }

  /** Runs the schema with the object replaced by `fields`. If accepted, the trial's output covers only that object. */
  *#run(fields: unknown): SchemaSteps<Trial> {
    const { path } = this.#object;
    const trial = yield* reading(withPart(this.#base, path, fields));
    return trial.type === 'accepted' ? { ...trial, output: partAt(trial.output, path) } : trial;
  }

  #namesRead(fields: Fields): SchemaSteps<ReadonlySet<string>> {
    const { path } = this.#object;
    return readingNames(withPart(this.#base, path, fields), path);
  }
}

/** Returns a much later and a much earlier time in the same form, or null if the value does not look like a time. */
function timesAround(value: unknown): readonly [later: unknown, earlier: unknown] | null {
  if (typeof value === 'number') return value < EPOCH_TIME_MIN ? null : [2 * value, Math.floor(value / 2)];
  if (typeof value !== 'string' || !/^\d{4}-\d\d-\d\dT/.test(value)) return null;
  return [`2400${value.slice(4)}`, `2000${value.slice(4)}`];
}
