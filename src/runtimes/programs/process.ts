/**
 * The `process` of a program, and the ways in which a program ends. A program that starts from a file has an object of
 * its own. One that starts from a function shares the test's, but its exit and its uncaught errors end only the program.
 */
import { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import os from 'node:os';
import realProcess from 'node:process';
import { Readable } from 'node:stream';
import { parseEnv } from 'node:util';
import { refuseOrWarn } from './io/real-call.ts';
import { NATIVE_EXIT } from './node-internals/aliases.ts';
import { propertiesWithoutListeners } from './node-internals/emitter.ts';
import { streamsOf } from './output.ts';
import { currentProgram, outsidePrograms, type Program, type ProgramFile, perProgram } from './program.ts';
import type { Replacements } from './replacements.ts';

/** A process that a signal ends has this exit code plus the signal's number. */
export const SIGNAL_EXIT_BASE = 128;
/** Node's exit code if the event loop empties while the entry file waits at a top-level `await`. */
const UNSETTLED_AWAIT_EXIT = 13;
/** Signals that do not end a Node process, even if it has no listener for them. */
const IGNORED_SIGNALS: readonly unknown[] = ['SIGCHLD', 'SIGCONT', 'SIGPIPE', 'SIGURG', 'SIGUSR1', 'SIGWINCH'];
const ERROR_EVENTS: readonly unknown[] = ['uncaughtException', 'unhandledRejection'];
/** Events whose built-in listeners print or watch real signals, and so must run outside any program. */
const NODE_EVENTS: readonly unknown[] = ['warning', 'newListener', 'removeListener'];
/**
 * Warning types that a process emits only once. They are kept out of a program's output, or its first run would differ
 * from later ones.
 */
const ONCE_PER_PROCESS: readonly unknown[] = ['DeprecationWarning', 'ExperimentalWarning'];

/** Returns the object that the program knows as `process`. */
export function processOf(program: Program): NodeJS.Process {
  return program.file === null ? realProcess : ownProcess(program);
}

const ownProcess = perProgram((program): NodeJS.Process => {
  const { path, args, env } = program.file as ProgramFile;
  const { send, connected, channel, disconnect, mainModule, ...shared } = propertiesWithoutListeners(realProcess);
  const own = Object.getOwnPropertyDescriptors({
    ...streamsOf(program),
    stdin: Object.assign(Readable.from([]), { fd: 0 }),
    env: createEnvironment(env),
    argv: [realProcess.execPath, path, ...args],
    execArgv: [],
    title: 'node',
    pid: program.pid,
    ppid: 0,
    exitCode: undefined,
    nextTick: realProcess.nextTick,
    emit: EventEmitter.prototype.emit,
    emitWarning: (...given: unknown[]) => emitWarning(program, given),
  });
  const created: NodeJS.Process = Object.create(Object.getPrototypeOf(realProcess), { ...shared, ...own });
  Reflect.apply(EventEmitter, created, []);
  return created;
});

/** Creates a program's `process.env`, which converts assigned values to strings as Node's does. */
function createEnvironment(variables: ProgramFile['env']): NodeJS.ProcessEnv {
  return new Proxy({ ...variables }, { set: (target, name, value) => Reflect.set(target, name, String(value)) });
}

function emitWarning(program: Program, given: readonly unknown[]): void {
  const [warning, second, third] = given;
  const {
    type = 'Warning',
    code,
    detail,
  } = typeof second === 'string' ? { type: second, code: third } : Object(second);
  const error: Error & { code?: unknown } =
    warning instanceof Error ? warning : Object.assign(new Error(String(warning)), { name: type, code, detail });
  if (ONCE_PER_PROCESS.includes(error.name) || ONCE_PER_PROCESS.includes(error.code))
    return outsidePrograms(() => realProcess.emitWarning(error));
  program.print('stderr', `${error.name}: ${error.message}\n`);
  realProcess.nextTick(() => ownProcess(program).emit('warning', error));
}

/** The listeners for uncaught errors and signals that a program has added to the test's `process`. */
const addedListeners = perProgram(() => new EventEmitter());

function eventsOf(program: Program): EventEmitter {
  return program.file === null ? addedListeners(program) : ownProcess(program);
}

/** Emits an error event on the program, or else on its parent. Returns whether a listener received it. */
function emitError(program: Program, event: string, ...args: unknown[]): boolean {
  const { parent } = program;
  return eventsOf(program).emit(event, ...args) || (parent !== undefined && eventsOf(parent).emit(event, ...args));
}

/**
 * Passes an uncaught error to the program's listeners. If there is no listener, or a listener throws, the program
 * exits.
 */
export function handleUncaught(program: Program, error: unknown, origin = 'uncaughtException'): void {
  try {
    eventsOf(program).emit('uncaughtExceptionMonitor', error, origin);
    if (!emitError(program, 'uncaughtException', error, origin)) throw error;
  } catch (fatal) {
    exit(program, 1, fatal ?? new Error(`${fatal} was thrown`));
  }
}

const exiting = new WeakSet<Program>();

function exit(program: Program, code: number, error?: unknown): void {
  if (program.file !== null && program.isAlive && !exiting.has(program)) {
    exiting.add(program);
    const own = ownProcess(program);
    own.exitCode = code;
    program.call(() => own.emit('exit', code));
    return program.exit(Number(own.exitCode ?? 0), error);
  }
  program.exit(code, error);
}

/** Exits a file-based program whose event loop is empty, unless a `beforeExit` listener starts more work. */
export function exitIfDone(program: Program, isEvaluated: () => boolean): void {
  const own = ownProcess(program);
  program.enqueue(() => {
    own.emit('beforeExit', Number(own.exitCode ?? 0));
    program.enqueue(() => {
      if (!program.isKeptAlive) exit(program, Number(own.exitCode ?? (isEvaluated() ? 0 : UNSETTLED_AWAIT_EXIT)));
    });
  });
}

/** Sends a signal. Most signals end a program that does not listen for them. */
export function sendSignal(program: Program, signal: NodeJS.Signals): void {
  const number = os.constants.signals[signal];
  if (number === undefined) throw new TypeError(`unknown signal "${signal}": expected a name such as SIGTERM`);
  const events = eventsOf(program);
  if (signal === 'SIGKILL' || (events.listenerCount(signal) === 0 && !IGNORED_SIGNALS.includes(signal)))
    return program.enqueue(() => program.exit(SIGNAL_EXIT_BASE + number));
  // Use a machine timer, so that a paused machine delivers the signal only when it resumes.
  program.enqueueAfter(0, () => events.emit(signal, signal, number));
}

export function replaceProcess(replacements: Replacements): void {
  let outside: unknown = globalThis.process;
  replacements.define(globalThis, 'process', {
    get() {
      const program = currentProgram();
      return program?.file ? ownProcess(program) : outside;
    },
    set(value: unknown) {
      outside = value;
    },
  });
  replacements.method(os, 'hostname', ({ program }) => program.host.name);
  replacements.method(realProcess, 'loadEnvFile', ({ program, args: [path = '.env'], real }) => {
    if (program.file === null) return real();
    const { env } = ownProcess(program);
    for (const [name, value] of Object.entries(parseEnv(readFileSync(path as string, 'utf8')))) env[name] ??= value;
    return undefined;
  });
  // Do not set the umask for a file-based program: it creates no files, so its mask has no effect.
  replacements.method(realProcess, 'umask', ({ program, real }) => (program.file === null ? real() : real([])));
  const capture = 'setUncaughtExceptionCaptureCallback';
  replacements.method(realProcess, capture, ({ program, real }) =>
    refuseOrWarn(program, `process.${capture}`, 'listen for "uncaughtException"', real),
  );
  replaceExits(replacements);
  replaceErrorEvents(replacements);
  const realNextTick = realProcess.nextTick;
  // Catch errors in these callbacks, because an error that reached Node would postpone the callbacks queued after it.
  for (const [owner, name] of [
    [realProcess, 'nextTick'],
    [globalThis, 'queueMicrotask'],
  ] as const) {
    replacements.method<object>(owner, name, ({ program, args: [callback, ...rest], real }) =>
      typeof callback === 'function' ? real([() => program.call(() => callback(...rest))]) : real(),
    );
  }
  keepNextTickReplaced(replacements, realNextTick);
}

/** Vitest assigns the real `process.nextTick` whenever it talks to its main process. That must not undo the replacement. */
function keepNextTickReplaced(replacements: Replacements, real: unknown): void {
  const replacement: unknown = realProcess.nextTick;
  let current = replacement;
  replacements.define(realProcess, 'nextTick', {
    get: () => current,
    set(assigned: unknown) {
      current = assigned === real ? replacement : assigned;
    },
  });
}

/** The errors that `process.exit` has thrown. */
const unwindings = new WeakMap<Program, Error>();

/** Throws again if the program has called `process.exit`. The loader puts a call at the start of `catch` blocks. */
export function continueUnwinding(program: Program): void {
  const error = unwindings.get(program);
  if (error !== undefined) throw error;
}

function replaceExits(replacements: Replacements): void {
  const exitNow = (program: Program, code: number): never => {
    exit(program, code);
    // A running function cannot be stopped, only unwound by an exception. Any code that catches it belongs to an ended
    // program.
    const error = new Error(`"${program.host.name}" has exited with code ${code}`);
    unwindings.set(program, error);
    throw error;
  };
  for (const name of ['exit', NATIVE_EXIT]) {
    replacements.method(realProcess, name, ({ program, args: [code] }) =>
      exitNow(program, Number(code ?? (program.file && ownProcess(program).exitCode) ?? 0)),
    );
  }
  replacements.method(realProcess, 'abort', ({ program }) =>
    exitNow(program, SIGNAL_EXIT_BASE + os.constants.signals.SIGABRT),
  );
  replacements.method(realProcess, 'kill', ({ program, args: [pid, signal = 'SIGTERM'], real }) => {
    const isOwn = pid === processOf(program).pid;
    if (!isOwn && program.file === null) return real();
    if (!isOwn) throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH', syscall: 'kill' });
    const named = Object.entries(os.constants.signals).find(([, number]) => number === signal)?.[0] ?? signal;
    if (signal !== 0) sendSignal(program, named as NodeJS.Signals);
    return true;
  });
}

/**
 * Routes uncaught errors to their program. Node reports them through `process.emit`, in the async context of the code
 * that caused them.
 */
function replaceErrorEvents(replacements: Replacements): void {
  replacements.method(realProcess, 'emit', ({ program, args: [event, error, detail], real }) => {
    switch (event) {
      case 'unhandledRejection':
        program.call(() => {
          if (!emitError(program, event, error, detail)) handleUncaught(program, error, event);
        });
        return true;
      case 'uncaughtException':
        if (program.isAlive) handleUncaught(program, error);
        return true;
      case 'uncaughtExceptionMonitor':
      case 'rejectionHandled':
        return true;
      default:
        return NODE_EVENTS.includes(event) ? outsidePrograms(real) : real();
    }
  });
  // `once` and `prependOnceListener` also go through these methods. A listener on the test's `process` must not outlive
  // its program.
  for (const name of ['on', 'addListener', 'prependListener'] as const) {
    replacements.method(realProcess, name, ({ program, self, args, real }) => {
      const [event, listener] = args as [string, () => void];
      if (self !== realProcess) return real();
      const isSignal = String(event).startsWith('SIG');
      if (isSignal || ERROR_EVENTS.includes(event)) addedListeners(program)[name](event, listener);
      if (ERROR_EVENTS.includes(event) || !program.isAlive) return self;
      if (isSignal) program.onEnd(() => outsidePrograms(() => realProcess.off(event, listener)));
      return outsidePrograms(real);
    });
  }
  for (const name of ['off', 'removeListener', 'removeAllListeners'] as const) {
    replacements.method(realProcess, name, ({ program, self, args, real }) => {
      if (self !== realProcess) return real();
      for (const owner of [program, program.parent])
        if (owner !== undefined) Reflect.apply(EventEmitter.prototype[name], addedListeners(owner), args);
      return outsidePrograms(real);
    });
  }
}
