/**
 * Detects calls to real randomness, clocks and timers, and the creation of promises, in code that must be deterministic.
 *
 * While an engine runs, each function in `sources.ts` is replaced by a trap. Inside `guarded`, a trap throws a
 * `NondeterminismError`; anywhere else it calls the original function. The first error is also remembered and rethrown
 * when `guarded` returns, so catching it does not hide it. Guarded code is synchronous, so module variables suffice.
 */
import { framesOf } from '../thrown.ts';
import { NondeterminismError } from './error.ts';
import { builtinModule, globalSources, moduleSources, type Source, SYNCHRONOUS_ONLY } from './sources.ts';

let isGuarding = false;
/** The first error of the outermost running `guarded` call. */
let detected: NondeterminismError | null = null;
/** Promises that guarded code has created. */
const promises: Promise<unknown>[] = [];

/**
 * Runs code that must be deterministic. Calls may nest.
 * @throws NondeterminismError  in place of any other result or error of `run`
 */
export function guarded<T>(run: () => T): T {
  const wasGuarding = isGuarding;
  globalTraps.acquire();
  isGuarding = true;
  let result: T;
  try {
    result = run();
  } catch (error) {
    throw leave(wasGuarding) ?? error;
  }
  const error = leave(wasGuarding);
  if (error !== null) throw error;
  return result;
}

function leave(wasGuarding: boolean): NondeterminismError | null {
  const error = detected;
  isGuarding = false;
  if (promises.length > 0) for (const promise of promises.splice(0)) ignoreRejection(promise);
  isGuarding = wasGuarding;
  if (!wasGuarding) detected = null;
  globalTraps.release();
  return error;
}

/** An async handler fails when it resumes outside its step. That must not end the program as an unhandled rejection. */
export function ignoreRejection(promise: PromiseLike<unknown>): void {
  void unguarded(() => promise.then(undefined, () => {}));
}

/** Runs code that may use the real clock, such as a deadline check, from inside `guarded`. */
export function unguarded<T>(run: () => T): T {
  const wasGuarding = isGuarding;
  isGuarding = false;
  try {
    return run();
  } finally {
    isGuarding = wasGuarding;
  }
}

export function isGuarded(): boolean {
  return isGuarding;
}

/** Makes the running `guarded` call fail, even if the error is caught. Returns the first error of that call. */
export function report(error: NondeterminismError): NondeterminismError {
  if (!isGuarding) return error;
  detected ??= error;
  return detected;
}

/**
 * Keeps the traps installed until the returned function is called, which saves each `guarded` call from installing
 * them. A module that is loaded meanwhile and copies a function, as in `const { random } = Math`, copies the trap.
 * @param includesModules  whether to trap imports from `node:crypto` and `node:timers` too, which takes about 0.3 ms
 */
export function installTraps(includesModules = true): () => void {
  globalTraps.acquire();
  if (includesModules) moduleTraps.acquire();
  return () => {
    globalTraps.release();
    if (includesModules) moduleTraps.release();
  };
}

/** A reference-counted change to the platform. */
class Installation {
  readonly #install: () => () => void;
  #restore: (() => void) | null = null;
  #users = 0;

  constructor(install: () => () => void) {
    this.#install = install;
  }

  acquire(): void {
    this.#restore ??= this.#install();
    this.#users += 1;
  }

  release(): void {
    this.#users -= 1;
    if (this.#users > 0) return;
    this.#restore?.();
    this.#restore = null;
  }
}

const globalTraps = new Installation(() => {
  const restore = replaceAll(globalSources());
  const stopHook = builtinModule('node:v8')?.promiseHooks?.onInit(onPromise);
  return () => {
    stopHook?.();
    restore();
  };
});

const moduleTraps = new Installation(() => {
  const restore = replaceAll(moduleSources());
  const updateNamedImports = (): void => builtinModule('node:module')?.syncBuiltinESMExports?.();
  updateNamedImports();
  return () => {
    restore();
    updateNamedImports();
  };
});

type Callable = (...parameters: unknown[]) => unknown;

/** Replaces each source with its trap. Returns a function that restores those that nobody else has replaced since. */
function replaceAll(sources: readonly Source[]): () => void {
  const restores: (() => void)[] = [];
  for (const source of sources) {
    const { key } = source;
    const owner = ownerOf(source.holder, key);
    const original: unknown = owner === null ? undefined : Reflect.get(owner, key);
    if (owner === null || typeof original !== 'function') continue;
    const trap = trapOf(original as Callable, source);
    Reflect.set(owner, key, trap);
    restores.push(() => {
      if (Reflect.get(owner, key) === trap) Reflect.set(owner, key, original);
    });
  }
  return () => {
    for (const restore of restores) restore();
  };
}

/** Returns the object in the prototype chain of `holder` that has the property, or null. */
function ownerOf(holder: unknown, key: string): object | null {
  if (holder === null || (typeof holder !== 'object' && typeof holder !== 'function')) return null;
  return Object.hasOwn(holder, key) ? holder : ownerOf(Object.getPrototypeOf(holder), key);
}

/** A trap is a proxy, so that the original's properties, such as `Date.parse`, stay available. */
function trapOf(original: Callable, { call, advice }: Source): Callable {
  function apply(target: Callable, receiver: unknown, parameters: unknown[]): unknown {
    if (isGuarding) refuse(call, advice, stackAbove(apply));
    return Reflect.apply(target, receiver, parameters);
  }
  function construct(target: Callable, parameters: unknown[], newTarget: object): object {
    // `new Date(value)` does not read the clock.
    if (isGuarding && parameters.length === 0) refuse(`new ${call}`, advice, stackAbove(construct));
    return Reflect.construct(target, parameters, newTarget as Callable);
  }
  return new Proxy(original, { apply, construct });
}

/** Throws, unless Node.js itself made the call, as it does when a handler prints something. */
function refuse(call: string, advice: string, origin: Error): void {
  const [, caller = ''] = (origin.stack ?? '').split('\n');
  if (/[ (]node:/.test(caller) || isPrinting(origin)) return;
  throw report(new NondeterminismError(call, advice, origin));
}

/** Called by Node.js for every new promise, including that of an async function. A hook must not throw. */
function onPromise(promise: Promise<unknown>): void {
  if (!isGuarding) return;
  const origin = stackAbove(onPromise);
  if (isPrinting(origin) || framesOf(origin).length === 0) return;
  promises.push(promise);
  report(new NondeterminismError('an async function or promise', SYNCHRONOUS_ONLY, origin));
}

/** Test runners intercept `console.log`, and may read the clock or set a timer as they do. */
function isPrinting({ stack = '' }: Error): boolean {
  return stack.includes('node:internal/console/');
}

/** Returns an error whose stack trace starts at the caller of the running function `callee`. */
export function stackAbove(callee: (...parameters: never[]) => unknown): Error {
  const origin = new Error();
  const capture: unknown = Reflect.get(Error, 'captureStackTrace');
  if (typeof capture === 'function') capture(origin, callee);
  return origin;
}
