/**
 * Gives each program its own view of `globalThis` and of built-in modules, so that what it assigns there stays its own.
 *
 * A view is a proxy that stores writes and reads all else from the shared object. Bare identifiers and Node's own code
 * bypass the proxy. So while a program has its own value for a property, the shared object has an accessor that answers
 * by program. The original property returns when the last such program ends.
 */
import { currentProgram, outsidePrograms, type Program } from '../program.ts';

type Key = string | symbol;

/** A property of a shared object that was replaced by an accessor, which returns a different value for each program. */
interface Diversion {
  /** The original property, which code outside those programs sees. Undefined if it does not exist. */
  original: PropertyDescriptor | undefined;
  readonly views: Map<Program | undefined, object>;
}

const diversions = new WeakMap<object, Map<Key, Diversion>>();
const divertingGetters = new WeakSet<object>();

function sharedProperty(shared: object, key: Key): PropertyDescriptor | undefined {
  const diversion = diversions.get(shared)?.get(key);
  return diversion === undefined ? Reflect.getOwnPropertyDescriptor(shared, key) : diversion.original;
}

/** Returns whether a property is one of the accessors that return a different value for each program. */
export function isDiversion(property: PropertyDescriptor): boolean {
  return property.get !== undefined && divertingGetters.has(property.get);
}

function sharedValue(shared: object, key: Key, receiver: unknown = shared): unknown {
  const diversion = diversions.get(shared)?.get(key);
  if (diversion === undefined) return Reflect.get(shared, key);
  const { original } = diversion;
  if (original === undefined) return Reflect.get(Object.getPrototypeOf(shared) ?? {}, key, receiver);
  return original.get ? original.get.call(receiver) : original.value;
}

function divert(shared: object, key: Key): Diversion {
  // Read the property first, because some of Node's properties are lazy, and redefine themselves on first access.
  outsidePrograms(() => Reflect.get(shared, key));
  const diversion: Diversion = { original: Reflect.getOwnPropertyDescriptor(shared, key), views: new Map() };
  function get(this: unknown): unknown {
    const view = diversion.views.get(currentProgram());
    return view === undefined ? sharedValue(shared, key, this) : Reflect.get(view, key, this);
  }
  function set(this: object, value: unknown): void {
    const program = currentProgram();
    if (this !== shared && shared !== globalThis)
      // The receiver only inherits the accessor, so give it an own property.
      Reflect.defineProperty(this, key, dataProperty(value));
    else if (program?.file) Reflect.set(viewOf(program, shared), key, value);
    else if (diversion.original?.set) diversion.original.set.call(shared, value);
    else diversion.original = { ...dataProperty(value), enumerable: diversion.original?.enumerable ?? true };
  }
  divertingGetters.add(get);
  Object.defineProperty(shared, key, {
    get,
    set,
    configurable: true,
    enumerable: diversion.original?.enumerable ?? false,
  });
  return diversion;
}

/** Makes the shared object return the program's own value for a property, until the program ends. */
function expose(shared: object, key: Key, program: Program, view: object): void {
  const property = sharedProperty(shared, key);
  const isReachable = property === undefined ? typeof key === 'string' || shared !== globalThis : property.configurable;
  if (!program.isAlive || !isReachable) return;
  const diverted = diversions.get(shared) ?? new Map<Key, Diversion>();
  const diversion = diverted.get(key) ?? divert(shared, key);
  diversions.set(shared, diverted.set(key, diversion));
  if (diversion.views.has(program)) return;
  diversion.views.set(program, view);
  program.onEnd(() => {
    diversion.views.delete(program);
    if (diversion.views.size > 0) return;
    diverted.delete(key);
    if (diversion.original === undefined) Reflect.deleteProperty(shared, key);
    else Object.defineProperty(shared, key, diversion.original);
  });
}

function dataProperty(value: unknown): PropertyDescriptor {
  return { value, writable: true, enumerable: true, configurable: true };
}

const viewsByProgram = new WeakMap<Program, Map<object, object>>();

/** Returns a program's view of a shared object. */
export function viewOf(program: Program, shared: object): object {
  const views = viewsByProgram.get(program) ?? new Map<object, object>();
  const view = views.get(shared) ?? createView(program, shared);
  viewsByProgram.set(program, views.set(shared, view));
  return view;
}

function createView(program: Program, shared: object): object {
  const deleted = new Set<Key>();
  const describe = (own: object, key: Key): PropertyDescriptor | undefined => {
    if (Object.hasOwn(own, key) || deleted.has(key)) return Reflect.getOwnPropertyDescriptor(own, key);
    const property = sharedProperty(shared, key);
    // A proxy may report a property as non-configurable only if its target has that property.
    return property && { ...property, configurable: true };
  };
  const view: object = new Proxy(Object.create(Object.getPrototypeOf(shared)), {
    getOwnPropertyDescriptor: describe,
    has: (own, key) => key in own || describe(own, key) !== undefined,
    ownKeys: (own) =>
      [...new Set([...Reflect.ownKeys(shared), ...Reflect.ownKeys(own)])].filter((key) => describe(own, key)),
    get(own, key, receiver) {
      if (Object.hasOwn(own, key) || deleted.has(key)) return Reflect.get(own, key, receiver);
      const value = sharedValue(shared, key);
      // Give each program its own view of `Reflect`, because the package reflect-metadata keeps all metadata in an
      // undeletable property of it.
      return value === shared || value === Reflect ? viewOf(program, value as object) : value;
    },
    set(own, key, value, receiver) {
      const property = describe(own, key);
      if (receiver !== view || Object.hasOwn(own, key)) return Reflect.set(own, key, value, receiver);
      // Call a module's own setter, such as that of `http.globalAgent`, because it changes internal state that no
      // property holds.
      if (property?.set !== undefined && shared !== globalThis) return Reflect.set(shared, key, value);
      if (property !== undefined && !property.writable && property.set === undefined) return false;
      return Reflect.defineProperty(view, key, { ...dataProperty(value), enumerable: property?.enumerable ?? true });
    },
    defineProperty(own, key, property) {
      const before = describe(own, key);
      if (before !== undefined) Reflect.defineProperty(own, key, before);
      expose(shared, key, program, view);
      return Reflect.defineProperty(own, key, property);
    },
    deleteProperty(own, key) {
      if (sharedProperty(shared, key) !== undefined) expose(shared, key, program, view);
      deleted.add(key);
      return Reflect.deleteProperty(own, key);
    },
  });
  return view;
}
