/**
 * The monotonic clock and the timers of this machine. Unlike Node's own timers, these accept any delay: a negative one
 * counts as 0, and one beyond 2^31 - 1 ms is waited for in steps.
 *
 * They also follow the fake timers of a test (Jest, Vitest, sinon, node:test), which may be installed or removed at any
 * moment. Every use checks for that: the clock then continues from its last reading, and pending timers move over.
 */

import { runInNewContext } from 'node:vm';
import { MessageChannel } from 'node:worker_threads';

/** Node fires a timer at once if it is set for longer than this. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/** Interval, in real time, at which to check whether a test has uninstalled its fake timers. */
const RESTORE_CHECK_MS = 50;
/** A delay computed from two clock readings may exceed a whole number by this much, and still counts as that number. */
const ROUNDING_ERROR_MS = 1e-6;

/** Limits a delay to the range that Node's timers accept. For intervals and deadlines that may safely fire early. */
export function clampDelay(ms: number): number {
  return ms > 0 ? Math.min(ms, DELAY_MS_MAX) : 0;
}

/** Jest, Vitest and sinon all use @sinonjs/fake-timers, which attaches its clock to each function. */
interface TimerFunction {
  readonly name: string;
  readonly clock?: { readonly now: number; readonly performance?: { now(): number } };
}

/**
 * Returns whether a timer function is a test's fake. Fakes from @sinonjs/fake-timers have a `clock` property. Those
 * from node:test are bound private methods, and are recognized by their function name.
 */
function isFake({ name, clock }: TimerFunction): boolean {
  return clock !== undefined || name.startsWith('bound #');
}

/** A snapshot of the global timer functions and clock. It is replaced when a test installs or removes fake timers. */
interface Source {
  readonly setTimeout: typeof setTimeout;
  readonly clearTimeout: typeof clearTimeout;
  readonly performance: typeof performance;
  readonly isFake: boolean;
  readonly read: () => number;
  /** Best estimate of what `read()` returned at the moment these timer functions were installed. */
  readonly startMs: number;
}

/**
 * Node's original `performance.now`. A simulation replaces the method, and a single reading of virtual time would shift
 * this clock permanently.
 */
const inheritedNow: (() => number) | undefined = Object.getPrototypeOf(performance)?.now;

/** Reads `performance.now` with Node's original method, unless a test has mocked it with an own property. */
function readPerformance(clock: typeof performance): number {
  return inheritedNow === undefined || Object.hasOwn(clock, 'now') ? clock.now() : inheritedNow.call(clock);
}

function currentSource(): Source {
  const globals = { setTimeout, clearTimeout, performance, isFake: isFake(setTimeout) };
  const { clock }: TimerFunction = setTimeout;
  const elapsed = clock?.performance;
  if (elapsed !== undefined) return { ...globals, read: () => elapsed.now(), startMs: 0 };
  // node:test does not fake `performance`, so read its fake `Date` instead.
  const date = Date;
  const read = globals.isFake ? () => clock?.now ?? date.now() : () => readPerformance(globals.performance);
  return { ...globals, read, startMs: read() };
}

let source = currentSource();
/** `monotonicNow() = source.read() + offsetMs`. Stays 0 unless timers are faked. */
let offsetMs = source.isFake ? -source.read() : 0;
let latestMs = 0;
const pending = new Set<Timeout>();
let isAwaitingRestore = false;

/** Milliseconds since some moment in the past. Never decreases. */
export function monotonicNow(): number {
  if (source.setTimeout !== setTimeout || source.performance !== performance) switchSource();
  return advanceTo(latestMs);
}

/** Returns whether fake timers were installed at the last reading of the clock. */
export function isTimeFaked(): boolean {
  return source.isFake;
}

/** Milliseconds of real time, from the one clock that no library of fake timers replaces. */
export function realNow(): number {
  return 1_000 * process.uptime();
}

/** `Date` from a separate VM context, which no test or framework has replaced. Next.js wraps the global `Date`. */
let unpatchedDate: DateConstructor | null = null;

/** Returns the machine's wall clock, whatever the global `Date` says. */
export function realWallNow(): number {
  unpatchedDate ??= runInNewContext('Date') as DateConstructor;
  return unpatchedDate.now();
}

/** Returns the machine's wall clock, or null under fake timers, which detach `monotonicNow` from it. */
export function wallNow(): number | null {
  return isFake(setTimeout) ? null : realWallNow();
}

/** Returns a test's fake time: null without fake timers, and 0 if they do not fake the clock. */
export function fakeNow(): number | null {
  if (!isTimeFaked() && !isDeferFaked()) return null;
  const { clock }: TimerFunction = isTimeFaked() ? setTimeout : setImmediate;
  // node:test marks its fake `Date`.
  return clock?.now ?? ('isMock' in Date ? Date.now() : 0);
}

/** Reads the clock, and moves it forward if it shows less than `atLeastMs`. */
function advanceTo(atLeastMs: number): number {
  const readMs = source.read() + offsetMs;
  if (readMs < atLeastMs) offsetMs += atLeastMs - readMs;
  latestMs = Math.max(readMs, atLeastMs);
  return latestMs;
}

function switchSource(): void {
  if (!source.isFake) advanceTo(latestMs);
  source = currentSource();
  offsetMs = latestMs - source.startMs;
  for (const timeout of pending) timeout.move();
}

/**
 * If fake timers were installed since the last clock reading, fires the timeouts that have become due meanwhile. Call
 * it before a request whose result depends on those timeouts, and never from a timer callback.
 */
export function fireMissedTimeouts(): void {
  if (source.setTimeout === setTimeout) return;
  monotonicNow();
  for (const timeout of [...pending]) timeout.fireIfDue();
}

/**
 * Polls until the test uninstalls its fake timers, so that pending timeouts move back to the real timers. Uninstalled
 * fake timers never fire, so those timeouts would otherwise be stuck.
 */
async function awaitRestore(): Promise<void> {
  isAwaitingRestore = true;
  while (source.isFake && pending.size > 0) {
    await unfakedSleep(RESTORE_CHECK_MS);
    monotonicNow();
  }
  isAwaitingRestore = false;
}

/** Calls back once after a delay, unless it is cancelled. Like Node's, it may fire up to a millisecond early. */
export class Timeout {
  readonly #dueMs: number;
  readonly #call: () => void;
  readonly #keepsProcess: boolean;
  #source: Source = source;
  #handle: NodeJS.Timeout | undefined;

  constructor(delayMs: number, call: () => void, keepsProcess: boolean) {
    const leftMs = Math.max(0, delayMs || 0);
    this.#dueMs = monotonicNow() + leftMs;
    this.#call = call;
    this.#keepsProcess = keepsProcess;
    pending.add(this);
    this.#arm(leftMs);
  }

  cancel(): void {
    pending.delete(this);
    this.#disarm();
  }

  fireIfDue(): void {
    if (this.#dueMs <= latestMs) this.#fire();
  }

  /**
   * Reschedules this timeout with the current global `setTimeout`, after a test has installed or removed fake timers.
   */
  move(): void {
    this.#disarm();
    const leftMs = this.#dueMs - advanceTo(latestMs);
    if (leftMs > 0) this.#arm(leftMs);
    else void Promise.resolve().then(() => this.#fire());
  }

  #arm(leftMs: number): void {
    this.#source = source;
    // Round up under fake timers. They drop fractions of a millisecond, and would otherwise fire before the deadline.
    const delayMs = source.isFake ? Math.ceil(leftMs - ROUNDING_ERROR_MS) : leftMs;
    const stepMs = clampDelay(delayMs);
    const handle = setTimeout(() => this.#onStep(handle, delayMs - stepMs), stepMs);
    this.#handle = handle;
    if (!this.#keepsProcess) handle.unref();
    if (source.isFake && !isAwaitingRestore) void awaitRestore();
  }

  #disarm(): void {
    const { clearTimeout: clear, isFake: wasFake } = this.#source;
    // Clear a fake timer only while the fakes that created it are still installed. node:test shares one timer queue
    // between tests, so clearing an earlier test's timer would remove an unrelated one.
    if (!wasFake || this.#source.setTimeout === setTimeout) clear(this.#handle);
    this.#handle = undefined;
  }

  #onStep(handle: NodeJS.Timeout, leftMs: number): void {
    monotonicNow(); // reschedules this timeout if fake timers were just installed or removed
    if (handle !== this.#handle) return;
    if (leftMs > 0) this.#arm(leftMs);
    else this.#fire();
  }

  #fire(): void {
    if (!pending.delete(this)) return;
    if (source.isFake) advanceTo(this.#dueMs); // a test may fake the timers without faking the clock
    this.#call();
  }
}

/** Resolves after a delay, and keeps the process alive until then. Rejects with the signal's reason if that aborts first. */
export function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      timeout.cancel();
      reject(signal?.reason);
    };
    const finish = (): void => {
      signal?.removeEventListener('abort', abort);
      resolve();
    };
    const timeout = new Timeout(delayMs, finish, true);
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Sleeps in real time even under fake timers: for polling a disk or a thread, which no test can fast-forward. */
export async function realSleep(delayMs: number): Promise<void> {
  if (!isFake(setTimeout)) return sleep(delayMs);
  const release = keepProcess();
  await unfakedSleep(delayMs);
  release();
}

/**
 * Calls back at an interval of real time, until the returned function is called. It is for housekeeping that a test has
 * no reason to fast-forward, and does not keep the process alive.
 */
export function repeat(intervalMs: number, call: () => void): () => void {
  if (!isFake(setInterval)) {
    const [interval, clear] = [setInterval(call, intervalMs).unref(), clearInterval];
    return () => clear(interval);
  }
  let isStopped = false;
  const next = (): void => {
    if (isStopped) return;
    void unfakedSleep(intervalMs).then(next);
    call();
  };
  void unfakedSleep(intervalMs).then(next);
  return () => {
    isStopped = true;
  };
}

/** Sleeps in real time, and does not keep the process alive. */
export async function unfakedSleep(delayMs: number): Promise<void> {
  await Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs).value;
}

/**
 * Calls back once pending I/O has been handled, as `setImmediate` does. A fake `setImmediate` would wait for the test to
 * advance time, so a microtask takes its place: all work is then done before the next fake timer fires.
 */
export function defer(call: () => void): void {
  if (isDeferFaked()) void Promise.resolve().then(call);
  else setImmediate(call);
}

let checked = { immediate: setImmediate, isFake: isFake(setImmediate) };

/** Returns whether `setImmediate` is faked, so that `defer` uses a microtask. */
function isDeferFaked(): boolean {
  if (setImmediate !== checked.immediate) checked = { immediate: setImmediate, isFake: isFake(setImmediate) };
  return checked.isFake;
}

/** Resolves in a later turn of the event loop, even under fake timers. It may not keep the process alive. */
export function nextRealTurn(): Promise<void> {
  return isDeferFaked() ? unfakedSleep(1) : nextTurn();
}

/** The promise form of `defer`. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => defer(resolve));
}

/**
 * An idle message port that keeps the process alive while `holders` > 0. A timer would not work, because it may be
 * fake.
 */
let anchor: MessageChannel | null = null;
let holders = 0;

function createAnchor(): MessageChannel {
  const channel = new MessageChannel();
  channel.port1.on('message', () => {}); // Deno ignores `ref` on a port without a listener
  return channel;
}

/** Keeps the process from ending until the returned function is called. */
export function keepProcess(): () => void {
  anchor ??= createAnchor();
  const { port1 } = anchor;
  holders += 1;
  if (holders === 1) port1.ref();
  return () => {
    holders -= 1;
    if (holders === 0) port1.unref();
  };
}
