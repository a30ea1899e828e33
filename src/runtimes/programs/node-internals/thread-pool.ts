/** Replaces the native functions that use the thread pool. Each serves an operation's callback, promise and stream forms. */
import { createHook } from 'node:async_hooks';
import { complete, completed } from '../completion.ts';
import { isClosedAtEnd } from '../io/open-files.ts';
import { isInRealCall } from '../io/real-io.ts';
import { currentProgram, type Program } from '../program.ts';
import type { ReplacedCall, Replacements } from '../replacements.ts';
import { nodeBinding } from './binding.ts';

type Callback = (...results: unknown[]) => void;

/** A native request, which calls one of its own properties when it is done. */
interface Request {
  oncomplete?: Callback;
  ondone?: Callback;
  getAsyncId(): number;
}

interface ZlibHandle {
  onerror: Callback;
  writeSync(...args: unknown[]): void;
}

/** The asynchronous functions of the file system's binding. Those that write never get here: see `file-writes.ts`. */
const FILE_OPERATIONS = [
  ...['access', 'close', 'open', 'openFileHandle', 'read', 'readBuffers', 'readdir', 'readlink', 'realpath'],
  ...['fdatasync', 'fstat', 'fsync', 'lstat', 'readdirRecursive', 'stat', 'statfs'],
];
/** Callbacks of the requests that Node passes to native functions which cannot be replaced. */
const UNSEEN_REQUESTS: ReadonlySet<string> = new Set(['readFileAfterRead', 'readFileAfterClose', 'opendirCallback']);

/** Cost of a password hash or key generation, as a multiple of other thread-pool work. */
const SLOW_JOB_COST = 100;
const SLOW_JOB = /^(?:ARGON2|KEYPAIRGEN|PBKDF2|RANDOMPRIME|SCRYPT)REQUEST$/;

const binding = nodeBinding('fs');

export function orderNativeCompletions(replacements: Replacements): void {
  for (const name of FILE_OPERATIONS)
    replacements.method(binding, name, (call) => fileOperation(call, fileCost(name, call)));
  replacements.method((binding['FileHandle'] as ObjectConstructor).prototype, 'close', (call) =>
    fileOperation(call, 1),
  );
  replacements.method(jobPrototype('ReadFileJob'), 'run', ({ program, self, real }) => {
    const refusal = real();
    // For a large file, the job returns an open descriptor, so it must take no virtual time: see `fileCost`.
    if (refusal === undefined && !isInRealCall())
      holdCallback(program, self, 'ondone', ([, , fd]) => (Number(fd) >= 0 ? 0 : 1));
    return refusal;
  });
  replaceNativeClasses(replacements);
}

/**
 * Returns the prototype of a native job class. Later releases of Node 26 read, write and copy whole files in one job.
 * On earlier ones, returns an empty object.
 */
export function jobPrototype(name: string): Request {
  return Object(binding[name]).prototype ?? {};
}

/**
 * Returns the virtual cost of a file operation. It is 0 while only Node knows of an open file, because a simulated
 * crash at that point would leak the real descriptor.
 */
function fileCost(name: string, { program, args: [target] }: ReplacedCall<object>): number {
  if (name.startsWith('open')) return 0;
  return name === 'close' || typeof target !== 'number' || isClosedAtEnd(program, target) ? 1 : 0;
}

/** Replaces the methods of native classes that Node does not export, each when its first instance is created. */
function replaceNativeClasses(replacements: Replacements): void {
  const replaced = new Set<object>();
  const hook = createHook({
    trackPromises: false,
    init(_id, type, _triggerId, resource) {
      if (type === 'FSREQCALLBACK') return watchForUnseenRequest(resource as Request);
      if (type !== 'ZLIB' && type !== 'DIRHANDLE' && !type.endsWith('REQUEST')) return;
      const prototype: object = Object.getPrototypeOf(resource);
      if (replaced.has(prototype)) return;
      replaced.add(prototype);
      if (type === 'ZLIB') replaceZlib(replacements, prototype as ZlibHandle);
      else if (type !== 'DIRHANDLE') {
        replacements.method(prototype as Request, 'run', (call) =>
          cryptoJob(call, SLOW_JOB.test(type) ? SLOW_JOB_COST : 1),
        );
      } else
        for (const name of ['read', 'close'])
          replacements.method(prototype, name, (call) => fileOperation(call, name === 'close' ? 1 : 0));
    },
  }).enable();
  replacements.onRestore(() => hook.disable());
}

/**
 * Runs a native file function, and defers its completion if it is asynchronous: if it is given a request or returns a
 * promise.
 */
function fileOperation({ program, args, real }: ReplacedCall<object>, cost: number): unknown {
  const result = real();
  if (isInRealCall()) return result;
  if (result instanceof Promise) return completed(program, result, cost);
  const request = args.find(isFileRequest);
  if (request !== undefined) holdCallback(program, request, 'oncomplete', () => cost);
  return result;
}

export function isFileRequest(value: unknown): value is Request & { oncomplete: Callback } {
  return typeof value === 'object' && value !== null && 'oncomplete' in value;
}

function watchForUnseenRequest(request: Request): void {
  const program = currentProgram();
  if (program === undefined || isInRealCall()) return;
  Object.defineProperty(request, 'oncomplete', {
    configurable: true,
    set(callback: Callback) {
      Object.defineProperty(request, 'oncomplete', { value: callback, writable: true });
      if (UNSEEN_REQUESTS.has(callback.name))
        holdCallback(program, request, 'oncomplete', () => (callback.name === 'readFileAfterClose' ? 1 : 0));
    },
  });
}

function cryptoJob({ program, self, real }: ReplacedCall<Request>, cost: number): unknown {
  const result = real();
  if (result instanceof Promise) return completed(program, result, cost);
  holdCallback(program, self, 'ondone', () => cost);
  return result;
}

const heldRequests = new WeakSet<Request>();

/** Defers the callback of a started request, if it has one, until its virtual duration has passed. */
function holdCallback(
  program: Program,
  request: Request,
  key: 'oncomplete' | 'ondone',
  costOf: (results: unknown[]) => number,
): void {
  const callback = request[key];
  if (callback === undefined || heldRequests.has(request)) return;
  heldRequests.add(request);
  program.loop.realIo.allow(request.getAsyncId());
  const work = new Promise<unknown[]>((resolve) => {
    request[key] = (...results) => resolve(results.map(copyIfShared));
  });
  complete(program, work, (results) => callback.apply(request, results), costOf);
}

/** Copies a `stat` result, because Node passes every result in the same array. */
function copyIfShared(result: unknown): unknown {
  return result instanceof Float64Array || result instanceof BigInt64Array ? result.slice() : result;
}

function replaceZlib(replacements: Replacements, prototype: ZlibHandle): void {
  const callbacks = new WeakMap<ZlibHandle, Callback>();
  replacements.method(prototype, 'init', ({ self, args, real }) => {
    callbacks.set(self, args.find((arg) => typeof arg === 'function') as Callback);
    return real();
  });
  replacements.method(prototype, 'write', ({ program, self, args, real }) => {
    const callback = callbacks.get(self);
    if (callback === undefined) return real(); // the stream belongs to no program
    const { onerror } = self;
    let finish = (): void => callback.call(self);
    self.onerror = (...error) => {
      finish = () => onerror.apply(self, error);
    };
    self.writeSync(...args);
    self.onerror = onerror;
    return complete(program, null, () => finish());
  });
}
