import { classNameOf, DEPTH_MAX, kindOf, NOT_PLAIN } from '../data/plain.ts';
import type { AnyProcess } from '../process.ts';
import { isBytes } from '../realms.ts';
import { OwnStorage } from '../storage/own-storage.ts';

/**
 * Converts a process's state to class-free data that `encode` and `toJson` accept. `restoreState` reverses it.
 *
 * A class instance becomes `{$class, fields}`, and a storage becomes a reference to its owner. A field is omitted if it
 * contains a function, such as an observer's callback, or an instance of a class with a static `isUnsaved`. Byte arrays
 * are treated as immutable, and are not copied.
 */
export function saveState(process: AnyProcess): unknown {
  return save(process, 0);
}

function save(value: unknown, depth: number): unknown {
  if (typeof value === 'function' || typeof value === 'symbol' || depth > DEPTH_MAX) throw NOT_PLAIN;
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof OwnStorage) return { $storage: value.owner };
  switch (kindOf(value)) {
    case 'array':
      return (value as unknown[]).map((item) => save(item, depth + 1));
    case 'map':
      return new Map(Array.from(value as Map<unknown, unknown>, ([key, item]) => [key, save(item, depth + 1)]));
    case 'object':
      return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, save(part, depth + 1)]));
    case 'instance':
      if ('isUnsaved' in value.constructor) throw NOT_PLAIN;
      return { $class: classNameOf(value), fields: savedFields(value, depth + 1) };
    case 'set':
      return new Set(value as Set<unknown>);
    case 'bytes':
      return value;
    default:
      throw NOT_PLAIN;
  }
}

function savedFields(instance: object, depth: number): object {
  const fields: Record<string, unknown> = {};
  for (const [name, part] of Object.entries(instance)) {
    try {
      fields[name] = save(part, depth);
    } catch (error) {
      if (error !== NOT_PLAIN) throw error;
    }
  }
  return fields;
}

/**
 * Rebuilds a process from the output of `saveState`.
 * @param made  a new process from the same definition, which supplies the classes and storages. A class whose instances
 *   create objects of other classes only later must list those classes in a static `laterClasses`
 */
export function restoreState(made: AnyProcess, saved: unknown): AnyProcess {
  return new Restoration(made).restore(saved, made) as AnyProcess;
}

interface SavedClass {
  readonly name: string;
  readonly prototype: object;
  readonly laterClasses?: readonly SavedClass[];
}

class Restoration {
  readonly #prototypes = new Map<string, object>();
  readonly #storages = new Map<string, OwnStorage>();

  constructor(made: object) {
    this.#learn(made);
  }

  #learn(value: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    if (value instanceof OwnStorage) {
      this.#storages.set(value.owner, value);
      return;
    }
    const kind = kindOf(value);
    if (kind === 'instance') this.#learnClass(value.constructor);
    if (kind === 'map') for (const part of (value as Map<unknown, unknown>).values()) this.#learn(part);
    else if (kind !== 'bytes' && kind !== 'set') for (const part of Object.values(value)) this.#learn(part);
  }

  #learnClass({ name, prototype, laterClasses = [] }: SavedClass): void {
    this.#prototypes.set(name, prototype);
    for (const later of laterClasses) this.#learnClass(later);
  }

  /**
   * Rebuilds one value of a saved process state.
   * @param made  the value at the same place in a newly created process, which supplies the fields that were not saved
   */
  restore(saved: unknown, made: unknown): unknown {
    if (typeof saved !== 'object' || saved === null) return saved;
    if (Array.isArray(saved)) return saved.map((item) => this.restore(item, null));
    if (saved instanceof Map) return new Map(Array.from(saved, ([key, item]) => [key, this.restore(item, null)]));
    if (saved instanceof Set) return new Set(saved);
    if (isBytes(saved)) return saved;
    if ('$storage' in saved) return this.#find(this.#storages, String(saved.$storage), 'storage');
    if (!('$class' in saved && 'fields' in saved)) return this.#restoreFields(saved, {}, {});
    const prototype = this.#find(this.#prototypes, String(saved.$class), 'class');
    const before = typeof made === 'object' && made !== null ? made : {};
    return this.#restoreFields(saved.fields as object, Object.assign(Object.create(prototype), before), before);
  }

  #restoreFields(saved: object, target: Record<string, unknown>, made: object): object {
    const before = new Map(Object.entries(made));
    for (const [name, part] of Object.entries(saved)) target[name] = this.restore(part, before.get(name));
    return target;
  }

  #find<T>(known: ReadonlyMap<string, T>, name: string, what: string): T {
    const found = known.get(name);
    if (found !== undefined) return found;
    throw new Error(
      `cannot restore a saved state of a process: the state uses the ${what} ${name}, which the process created by the node's definition does not have (it has: ${[...known.keys()]})`,
    );
  }
}
