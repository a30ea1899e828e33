/**
 * Finds what a program changes in shared objects while it starts or loads modules, and makes those changes the program's own.
 *
 * No view can stand in for `console`, a class or a prototype, because their identity matters. Without this, a patch
 * would reach other machines, and each run would wrap the wrapper of the run before, which keeps that run's memory.
 *
 * Some changes still last until the process ends: a patch of an object that is not watched, such as `WeakMap` or
 * `util.types`, and a property of a built-in class that is deleted or not `configurable`.
 */
import { EventEmitter } from 'node:events';
import { ReadStream, WriteStream } from 'node:fs';
import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';
import { inspect } from 'node:util';
import { warnProcessOnce } from '../io/real-call.ts';
import { outsidePrograms, type Program, perProgram } from '../program.ts';
import type { Replacements } from '../replacements.ts';
import { isDiversion, viewOf } from './globals.ts';

const realNextTick = process.nextTick;
const CLASSES = [
  ...[Array, BigInt, Buffer, Date, Error, Function, Map, Number, Object, Promise, RegExp, Set, String, Symbol],
  ...[AbortSignal, EventEmitter, EventTarget, ReadStream, Uint8Array, URL, URLSearchParams, WriteStream],
  ...[AbortController, Blob, Event, ReadableStream, SubtleCrypto, TextDecoder, TextEncoder, WritableStream],
];
const WATCHED: readonly object[] = [
  ...[globalThis, console, crypto, crypto.subtle, Intl, JSON, Math, performance],
  ...CLASSES.flatMap((each) => [each, each.prototype]),
];

/**
 * Number of a program's first callbacks that are checked for monkey patches. Comparing all properties costs more than
 * most callbacks do.
 */
const WATCHED_CALLBACKS = 12;

type Properties = Map<string | symbol, PropertyDescriptor | undefined>;

const stateOf = perProgram(() => ({
  /** The watched objects, each with its properties at the time when the program first accessed it. */
  objects: snapshot(WATCHED),
  modules: new Set<object>(),
  callbackCount: 0,
}));
/** The program whose changes are being watched, and the properties from before it ran. */
let watch: { readonly program: Program; readonly before: Map<object, Properties> } | null = null;

/**
 * Returns an object's property descriptors. Non-enumerable globals are skipped, because reading one may load a Node
 * module.
 */
function propertiesOf(shared: object): Properties {
  const properties: Properties = new Map();
  for (const key of shared === globalThis ? Object.keys(shared) : Reflect.ownKeys(shared))
    properties.set(key, Object.getOwnPropertyDescriptor(shared, key));
  return properties;
}

function snapshot(objects: Iterable<object>): Map<object, Properties> {
  return new Map(Array.from(objects, (shared) => [shared, propertiesOf(shared)]));
}

/**
 * Starts watching for patches to the classes of a built-in module that the program has loaded, and to the module itself
 * if the program has no view of it.
 */
export function watchBuiltIn(program: Program, exports: Record<string, unknown>, hasView: boolean): void {
  const { objects, modules } = stateOf(program);
  if (modules.has(exports)) return;
  modules.add(exports);
  const found: unknown[] = [hasView ? null : exports, exports['prototype'], outsidePrograms(() => exports['promises'])];
  for (const [key, property] of propertiesOf(exports))
    if (typeof key === 'string' && /^[A-Z]/.test(key)) found.push(property?.value, property?.value?.prototype);
  for (const shared of found) {
    if (!(shared instanceof Object) || objects.has(shared)) continue;
    const properties = propertiesOf(shared);
    objects.set(shared, properties);
    if (watch?.program === program) watch.before.set(shared, properties);
  }
}

/** Starts or ends the watch for monkey patches. Call it before each callback of any program. */
export function beforeCallback(program: Program): void {
  if (watch?.program === program) return;
  finishWatch();
  if (program.file !== null && stateOf(program).callbackCount++ < WATCHED_CALLBACKS) isolatePatches(program);
}

/**
 * Attributes all changes of shared objects to this program, until its promise continuations have run or another program
 * runs.
 */
export function isolatePatches(program: Program): void {
  if (watch?.program === program) return;
  finishWatch();
  watch = { program, before: snapshot(stateOf(program).objects.keys()) };

  outsidePrograms(() => void Promise.resolve().then(() => realNextTick(finishWatch)));
}

/**
 * Ends the watch, and moves the patches found into the program's own views. Call it before a program ends, because its
 * patches are then undone.
 */
export function finishWatch(): void {
  if (watch === null) return;
  const { program, before } = watch;
  watch = null;
  for (const { shared, key, property } of undoPatches(before, () => true))
    Object.defineProperty(viewOf(program, shared), key, property);
}

/**
 * Undoes the patches that a program made in unwatched callbacks, so that they do not outlive it, and warns about them.
 */
export function undoLatePatches(program: Program, isFromProgram: (value: unknown) => boolean): void {
  for (const { key } of undoPatches(stateOf(program).objects, isFromProgram)) {
    warnProcessOnce(
      `a simulated program has patched Node's "${String(key)}" long after its start, which other machines may have seen: patch it while the program loads`,
    );
  }
}

function undoPatches(snapshots: ReadonlyMap<object, Properties>, isSelected: (value: unknown) => boolean) {
  const undone: { shared: object; key: string | symbol; property: PropertyDescriptor }[] = [];
  for (const [shared, properties] of snapshots) {
    for (const [key, property] of propertiesOf(shared)) {
      const before = properties.get(key);
      if (property === undefined || !isPatch(before, property) || !isSelected(property.get ?? property.value)) continue;
      if (before === undefined) Reflect.deleteProperty(shared, key);
      else Object.defineProperty(shared, key, before);
      undone.push({ shared, key, property });
    }
  }
  return undone;
}

/**
 * Restores Node's global settings after the run. They cannot be made per program, because Node reads them without going
 * through an accessor.
 */
export function restoreSettingsLater(replacements: Replacements): void {
  const { stackTraceLimit } = Error;
  const { captureRejections, defaultMaxListeners } = EventEmitter;
  const [bytes, objects] = [getDefaultHighWaterMark(false), getDefaultHighWaterMark(true)];
  const inspectOptions = { ...inspect.defaultOptions };
  replacements.onRestore(() => {
    Error.stackTraceLimit = stackTraceLimit;
    Object.assign(EventEmitter, { captureRejections, defaultMaxListeners });
    setDefaultHighWaterMark(false, bytes);
    setDefaultHighWaterMark(true, objects);
    inspect.defaultOptions = inspectOptions;
  });
}

function isPatch(before: PropertyDescriptor | undefined, after: PropertyDescriptor): boolean {
  if (!after.configurable || isDiversion(after)) return false;
  if (before === undefined) return true;
  if (Object.is(before.value, after.value) && before.get === after.get) return false;
  // Only a replaced function or accessor counts as a patch. Node itself changes counters and flags, and replaces its
  // lazy getters with their values.
  return isDiversion(before) || ('value' in before && typeof (after.get ?? after.value) === 'function');
}
