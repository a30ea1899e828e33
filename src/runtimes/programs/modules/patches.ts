/**
 * Finds what a program's modules change in shared objects while they load, and makes those changes the program's own.
 *
 * No view can stand in for `console`, a class or a prototype, because their identity matters. Without this, a patch
 * would reach other machines, and each run would wrap the wrapper of the run before, which keeps that run's memory.
 */
import { EventEmitter } from 'node:events';
import { ClientRequest, Server as HttpServer, IncomingMessage, ServerResponse } from 'node:http';
import { Server, Socket } from 'node:net';
import type { Program } from '../program.ts';
import type { Replacements } from '../replacements.ts';
import { isDiversion, viewOf } from './globals.ts';

const CLASSES = [
  ...[Array, BigInt, Buffer, Date, Error, Function, Map, Number, Object, Promise, RegExp, Set, String, Symbol],
  ...[ClientRequest, EventEmitter, HttpServer, IncomingMessage, Server, ServerResponse, Socket],
];
const WATCHED: readonly object[] = [
  ...[globalThis, console, JSON, Math],
  ...CLASSES.flatMap((each) => [each, each.prototype]),
];

/** Reading a global that is not enumerable may load one of Node's modules. */
function propertiesOf(shared: object): Map<string, PropertyDescriptor | undefined> {
  const keys = shared === globalThis ? Object.keys(shared) : Object.getOwnPropertyNames(shared);
  return new Map(keys.map((key) => [key, Object.getOwnPropertyDescriptor(shared, key)]));
}

let isWatching = false;

/** Runs code that evaluates modules. Nested calls are part of the outermost one. */
export function isolatePatches<R>(program: Program, evaluate: () => R): R {
  if (isWatching) return evaluate();
  const snapshots = WATCHED.map((shared) => ({ shared, properties: propertiesOf(shared) }));
  isWatching = true;
  try {
    return evaluate();
  } finally {
    isWatching = false;
    for (const { shared, properties } of snapshots) {
      for (const [key, after] of propertiesOf(shared)) {
        const before = properties.get(key);
        if (after === undefined || !isPatch(before, after)) continue;
        if (before === undefined) Reflect.deleteProperty(shared, key);
        else Object.defineProperty(shared, key, before);
        Object.defineProperty(viewOf(program, shared), key, after);
      }
    }
  }
}

/** Node reads these settings where no accessor can answer by program, so they are only restored after the run. */
export function restoreSettingsLater(replacements: Replacements): void {
  const { stackTraceLimit } = Error;
  const { defaultMaxListeners } = EventEmitter;
  replacements.onRestore(() => {
    Error.stackTraceLimit = stackTraceLimit;
    EventEmitter.defaultMaxListeners = defaultMaxListeners;
  });
}

function isPatch(before: PropertyDescriptor | undefined, after: PropertyDescriptor): boolean {
  if (!after.configurable || isDiversion(after)) return false;
  if (before === undefined) return true;
  if (Object.is(before.value, after.value) && before.get === after.get) return false;
  // Node itself changes counters and flags, and replaces its lazy getters with their values.
  return isDiversion(before) || ('value' in before && typeof (after.get ?? after.value) === 'function');
}
