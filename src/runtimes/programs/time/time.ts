/** Gives programs the timers and clocks of their machines. */
import buffer from 'node:buffer';
import os from 'node:os';
import { performance } from 'node:perf_hooks';
import timers, { clearImmediate, setTimeout } from 'node:timers';
import { cancelDelayedImmediate } from '../node-internals/immediates.ts';
import { adoptTimers } from '../node-internals/timeouts.ts';
import { currentProgram, type Program } from '../program.ts';
import type { Replacements } from '../replacements.ts';
import { clockOf } from './clock.ts';
import { hideFakeTimers, showToPrograms } from './fake-timers.ts';
import { replaceUserTiming } from './user-timing.ts';
import { replaceTimeZone } from './zone.ts';

const realSetTimeout = setTimeout;
const realClearImmediate = clearImmediate;
/** The real `Date`, obtained from a clone because the global may already be a test's fake. */
const RealDate = structuredClone(new Date(0)).constructor as DateConstructor;
const RealDateTimeFormat = Intl.DateTimeFormat;
/** How long a machine has been up when its program starts. */
const BOOT_US = 60_000_000;

export function replaceTime(replacements: Replacements): void {
  hideFakeTimers(replacements);
  replaceTimers(replacements);
  const SimulatedDate = replaceDate(replacements, RealDate, replaceTimeZone(replacements, RealDate));
  if (Date === RealDate) replacements.value(globalThis, 'Date', SimulatedDate);
  else showToPrograms(replacements, globalThis, 'Date', SimulatedDate);
  replaceTimestamps(replacements);
  replaceTemporal(replacements);
  replaceDateTimeFormat(replacements);
  replaceMonotonicClocks(replacements);
  replaceUserTiming(replacements);
}

function replaceTimers(replacements: Replacements): void {
  adoptTimers(replacements);
  for (const owner of [globalThis, timers]) {
    showToPrograms(replacements, owner, 'clearImmediate', (immediate: NodeJS.Immediate | undefined) => {
      cancelDelayedImmediate(immediate);
      realClearImmediate(immediate);
    });
  }
  // Reimplement `AbortSignal.timeout`: Node's version clears its timer when the signal is garbage collected, which must
  // not affect a run.
  replacements.method(AbortSignal, 'timeout', ({ args: [delayMs], real }) => {
    if (typeof delayMs !== 'number' || delayMs >>> 0 !== delayMs) return real(); // let Node throw its validation error
    const controller = new AbortController();
    const abort = (): void =>
      controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
    realSetTimeout(abort, delayMs).unref();
    return controller.signal;
  });
}

/**
 * Returns the replacement for a realm's `Date`. It shares the real prototype, so a date is the same kind of object in
 * programs and outside them.
 */
export function replaceDate(
  replacements: Replacements,
  RealDate: DateConstructor,
  enterZone: () => void = () => {},
): DateConstructor {
  const SimulatedDate: DateConstructor = new Proxy(RealDate, {
    apply() {
      enterZone();
      const program = currentProgram();
      return program === undefined ? RealDate() : new RealDate(clockOf(program).dateMs()).toString();
    },
    construct(_target, args, newTarget) {
      if (args.length > 1 || typeof args[0] === 'string') enterZone();
      const program = args.length === 0 ? currentProgram() : undefined;
      const given = program === undefined ? args : [clockOf(program).dateMs()];
      return Reflect.construct(RealDate, given, newTarget === SimulatedDate ? RealDate : newTarget);
    },
  });
  replacements.method(RealDate, 'now', ({ program }) => clockOf(program).dateMs());
  replacements.value(RealDate.prototype, 'constructor', SimulatedDate);
  return SimulatedDate;
}

/** Makes `Temporal.Now` follow virtual time. Node has `Temporal` since version 26. */
function replaceTemporal(replacements: Replacements): void {
  const { Now, Instant } = Reflect.get(globalThis, 'Temporal') ?? {};
  if (Now === undefined) return;
  const zoned = ([zone = Now.timeZoneId()]: unknown[]) => Now.instant().toZonedDateTimeISO(zone);
  replacements.method(Now, 'instant', ({ program }) => Instant.fromEpochMilliseconds(clockOf(program).dateMs()));
  replacements.method(Now, 'zonedDateTimeISO', ({ args }) => zoned(args));
  for (const part of ['DateTime', 'Date', 'Time'])
    replacements.method(Now, `plain${part}ISO`, ({ args }) => zoned(args)[`toPlain${part}`]());
}

/**
 * Gives events and `File` objects virtual timestamps, which Node takes from its own clocks. An event's timestamp
 * becomes the time at which it is first read.
 */
function replaceTimestamps(replacements: Replacements): void {
  const stampsMs = new WeakMap<Event, number>();
  const getTimeStamp = Object.getOwnPropertyDescriptor(Event.prototype, 'timeStamp')?.get;
  replacements.define(Event.prototype, 'timeStamp', {
    get(this: Event) {
      if (!stampsMs.has(this) && currentProgram() !== undefined) stampsMs.set(this, performance.now());
      return stampsMs.get(this) ?? getTimeStamp?.call(this);
    },
  });

  const SimulatedFile: typeof buffer.File = new Proxy(buffer.File, {
    construct(RealFile, args, newTarget) {
      const [parts, name, options] = args;
      const needsTime = currentProgram() !== undefined && args.length >= 2 && options?.lastModified === undefined;
      const given = needsTime ? [parts, name, { ...options, lastModified: RealDate.now() }] : args;
      return Reflect.construct(RealFile, given, newTarget === SimulatedFile ? RealFile : newTarget);
    },
  });
  if (globalThis.File === buffer.File) replacements.value(globalThis, 'File', SimulatedFile);
  replacements.value(buffer.File.prototype, 'constructor', SimulatedFile);
  replacements.value(buffer, 'File', SimulatedFile);
}

function replaceDateTimeFormat(replacements: Replacements): void {
  const { prototype } = RealDateTimeFormat;
  const orNow = (date: unknown): unknown => {
    const program = currentProgram();
    return date === undefined && program !== undefined ? clockOf(program).dateMs() : date;
  };
  replacements.method(prototype, 'formatToParts', ({ args, real }) => real([orNow(args[0])]));
  const getFormat = Object.getOwnPropertyDescriptor(prototype, 'format')?.get;
  if (getFormat === undefined) return;
  replacements.define(prototype, 'format', {
    get(this: Intl.DateTimeFormat) {
      const format: (date: unknown) => string = getFormat.call(this);
      return currentProgram() === undefined ? format : (date: unknown) => format(orNow(date));
    },
  });
}

function replaceMonotonicClocks(replacements: Replacements): void {
  const prototype: object = Object.getPrototypeOf(performance);
  // A multiple of 1/1024 is exact in binary, so two readings that are N ms apart never differ by slightly less than N.
  replacements.method(prototype, 'now', ({ program }) => Math.floor((clockOf(program).uptimeUs() * 128) / 125) / 1024);
  const getTimeOrigin = Object.getOwnPropertyDescriptor(prototype, 'timeOrigin')?.get;
  replacements.define(prototype, 'timeOrigin', {
    get(this: unknown) {
      const program = currentProgram();
      if (program === undefined) return getTimeOrigin?.call(this);
      return Math.round(program.timeOriginMs * 1_000) / 1_000;
    },
  });

  const sinceBootUs = (program: Program): number => BOOT_US + clockOf(program).uptimeUs();
  replacements.method(process.hrtime, 'bigint', ({ program }) => BigInt(sinceBootUs(program)) * 1_000n);
  replacements.method(process, 'hrtime', ({ program, args, real }) => {
    if (args[0] !== undefined) real(); // validates the argument
    const [earlierSeconds, earlierNanoseconds] = (args[0] ?? [0, 0]) as [number, number];
    const us = sinceBootUs(program);
    const seconds = Math.floor(us / 1e6) - earlierSeconds;
    const nanoseconds = (us % 1e6) * 1_000 - earlierNanoseconds;
    return nanoseconds < 0 ? [seconds - 1, nanoseconds + 1e9] : [seconds, nanoseconds];
  });
  replacements.method(process, 'uptime', ({ program }) => clockOf(program).uptimeUs() / 1e6);
  replacements.method(os, 'uptime', ({ program }) => Math.floor(sinceBootUs(program) / 1e4) / 100);
}
