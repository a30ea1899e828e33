/**
 * Gives each program its own instance of undici, the library behind Node's `fetch`, `WebSocket` and `EventSource`.
 *
 * Node's instance keeps state for the whole process: the connection pool, a coarse clock for its timeouts, and a supply of
 * random bytes for WebSocket masks. So a program evaluates the source that Node has built in, when it first uses one of
 * these globals.
 */
import http from 'node:http';
import { createRequire } from 'node:module';
import { compileFunction } from 'node:vm';
import { viewOf } from '../../modules/globals.ts';
import { currentProgram, type Program, perProgram } from '../../program.ts';
import type { Replacements } from '../../replacements.ts';
import { nodeBinding } from '../binding.ts';

const MODULE_ID = 'internal/deps/undici/undici';
const CLASSES = [
  'CloseEvent',
  'EventSource',
  'FormData',
  'Headers',
  'MessageEvent',
  'Request',
  'Response',
  'WebSocket',
];
/** The properties of `globalThis` through which all copies of undici, Node's and npm's, share the global dispatcher. */
const FIRST_DISPATCHER_KEY = Symbol.for('undici.globalDispatcher.1');
const DISPATCHER_KEYS: readonly PropertyKey[] = [FIRST_DISPATCHER_KEY, Symbol.for('undici.globalDispatcher.2')];

type Undici = Pick<typeof globalThis, 'fetch' | 'FormData' | 'Request'> & Record<string, unknown>;

interface Wasm {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => object;
}

// Load Node's own undici now. Loaded inside a program, it would capture replaced functions, and start real work.
for (const name of CLASSES) Reflect.get(globalThis, name);

const require = createRequire(import.meta.url);
let evaluate: ReturnType<typeof compileFunction> | undefined;
let parserModule: object | undefined;

/** Compiles the HTTP parser once, and never on another thread. */
function synchronousWasm(): object {
  const { Module, Instance }: Wasm = Reflect.get(globalThis, 'WebAssembly');
  function compile(bytes: Uint8Array): object {
    parserModule ??= new Module(bytes);
    return parserModule;
  }
  return {
    Module: compile,
    Instance,
    compile: async (bytes: Uint8Array) => compile(bytes),
    instantiate: async (module: object, imports: object) => new Instance(module, imports),
  };
}

/**
 * Evaluates undici for one program, with a `globalThis` proxy on which it installs its default dispatcher and later
 * finds the current one.
 */
const undiciOf = perProgram((program) => {
  const parameters = ['module', 'exports', 'require', 'globalThis', 'WebAssembly'];
  evaluate ??= compileFunction(nodeBinding<Record<string, string>>('natives')[MODULE_ID] ?? '', parameters, {
    filename: `node:${MODULE_ID}`,
  });
  const dispatchers: Record<PropertyKey, object | undefined> = {};
  const global = new Proxy(dispatchers, {
    get(_, key) {
      if (!DISPATCHER_KEYS.includes(key)) return Reflect.get(globalThis, key);
      return dispatchers[key] && (chosenDispatcher(program, key) ?? dispatchers[key]);
    },
  });
  const module = { exports: {} as Undici };
  evaluate(module, module.exports, require, global, synchronousWasm());
  return { undici: module.exports, dispatchers };
});

/** The dispatcher proxies that `routeDispatcher` has created. */
const routers = new WeakSet<object>();

/** Returns the dispatcher that a program has installed with the npm package undici, if it has. */
function chosenDispatcher(program: Program, key: PropertyKey): object | undefined {
  const dispatcher: object | undefined = Reflect.get(viewOf(program, globalThis), key);
  return dispatcher === undefined || routers.has(dispatcher) ? undefined : dispatcher;
}

/** Returns whether a value is a `FormData` or `Request` from another copy of undici, such as the test's. */
function isForeign(value: unknown, undici: Undici, name: 'FormData' | 'Request'): boolean {
  return Object.prototype.toString.call(value) === `[object ${name}]` && !(value instanceof undici[name]);
}

function fetchAs(program: Program, input: unknown, init: RequestInit | undefined): Promise<Response> {
  const { undici } = undiciOf(program);
  let request = input as Request;
  if (isForeign(input, undici, 'Request')) {
    const { url, method, headers, body, signal, redirect } = request;
    request = new undici.Request(url, { method, headers: [...headers], body, signal, redirect, duplex: 'half' });
  }
  if (!init || !isForeign(init.body, undici, 'FormData')) return undici.fetch(request, init);
  const body = new undici.FormData();
  for (const [name, value] of init.body as FormData) body.append(name, value);
  return undici.fetch(request, { ...init, body });
}

/**
 * Replaces a global undici class, so that each program sees the class from its own copy of undici, unless it assigns
 * another.
 */
function replaceClass(replacements: Replacements, owner: object, name: string): void {
  const real: { value?: unknown } = { value: Reflect.get(owner, name) };
  const assignedBy = perProgram((): typeof real => ({}));
  replacements.define(owner, name, {
    enumerable: Object.getOwnPropertyDescriptor(owner, name)?.enumerable ?? false,
    get() {
      const program = currentProgram();
      return program === undefined ? real.value : (assignedBy(program).value ?? undiciOf(program).undici[name]);
    },
    set(value: unknown) {
      const program = currentProgram();
      (program === undefined ? real : assignedBy(program)).value = value;
    },
  });
}

/**
 * Routes the global dispatcher to the program's default one. That serves the npm package undici, and a `fetch` that was
 * captured before the simulation. The property is not configurable, so its value becomes a proxy.
 */
function routeDispatcher(replacements: Replacements, key: PropertyKey): void {
  const real: object | undefined = Reflect.get(globalThis, key);
  if (real === undefined) return;
  const current = (): object => {
    const program = currentProgram();
    if (program === undefined) return real;
    const { dispatchers } = undiciOf(program);
    return dispatchers[key] ?? dispatchers[FIRST_DISPATCHER_KEY] ?? real;
  };
  const router = new Proxy(real, {
    get(_, property) {
      const dispatcher = current();
      const value: unknown = Reflect.get(dispatcher, property);
      return typeof value === 'function' && property !== 'constructor' ? value.bind(dispatcher) : value;
    },
  });
  routers.add(router);
  Reflect.set(globalThis, key, router);
  replacements.onRestore(() => {
    if (Reflect.get(globalThis, key) === router) Reflect.set(globalThis, key, real);
  });
}

export function replaceFetch(replacements: Replacements): void {
  // Disable finalizers, which are never guaranteed to run. undici would use them to cancel an unread response at a
  // nondeterministic time.
  replacements.method(FinalizationRegistry.prototype, 'register', () => undefined);
  for (const key of DISPATCHER_KEYS) routeDispatcher(replacements, key);
  // If the test has stubbed `fetch`, keep the stub and the classes that it works with.
  if (!String(globalThis.fetch).includes('fetchImpl')) return;
  replacements.method(globalThis, 'fetch', ({ program, args }) => fetchAs(program, args[0], args[1] as RequestInit));
  for (const owner of [globalThis, http]) {
    for (const name of CLASSES) if (name in owner) replaceClass(replacements, owner, name);
  }
}
