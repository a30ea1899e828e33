/**
 * Moves Node's own `Timeout` objects to virtual time. Every timer in Node is such an object: those of `setTimeout`,
 * `node:timers/promises`, `AbortSignal.timeout` and sockets, and those of functions that a library captured before the
 * simulation began. Node still validates the arguments and implements the methods. A program adopts the object:
 *   1. It watches the three fields that Node assigns when it schedules, clears or unreferences a timer.
 *   2. It unlinks the object from Node's list of timers, before the real event loop can fire it.
 *   3. It fires the timer as `listOnTimeout` in Node's lib/internal/timers.js does, and then releases the object.
 */
import { AsyncResource, createHook } from 'node:async_hooks';
import { clearTimeout } from 'node:timers';
import { currentProgram, type Program } from '../program.ts';
import type { Replacements } from '../replacements.ts';
import { type Deadline, scheduleOf } from '../time/schedule.ts';
import { adoptImmediate, type NodeImmediate } from './immediates.ts';

const realClearTimeout = clearTimeout;

interface Link {
  _idlePrev: Link | null;
  _idleNext: Link | null;
}

/** A timer with the fields that Node keeps in it. */
interface NodeTimeout extends NodeJS.Timeout, Link {
  /** The delay, or -1 once the timer has been cleared. */
  _idleTimeout: number;
  /** Null until the timer is first scheduled. Node assigns it each time that it schedules the timer. */
  _idleStart: number | null;
  _timerArgs: unknown[] | undefined;
  _repeat: number | null;
  _destroyed: boolean;
}

const adopted = new WeakSet<NodeTimeout>();

/** Assigns each timeout and immediate to the program that creates it. */
export function adoptTimers(replacements: Replacements): void {
  const hook = createHook({
    trackPromises: false,
    init(_id, type, _triggerId, resource) {
      if (type !== 'Timeout' && type !== 'Immediate') return;
      const program = currentProgram();
      if (program === undefined) return;
      if ('_onImmediate' in resource) adoptImmediate(program, resource as NodeImmediate);
      else if ('_idleStart' in resource && !resetsHttpDate(resource)) adoptTimeout(program, resource as NodeTimeout);
    },
  }).enable();
  replacements.onRestore(() => hook.disable());
}

/**
 * Returns whether a timer expires Node's process-wide cache of the `Date` header. That timer must outlive any program.
 */
function resetsHttpDate(timeout: object): boolean {
  const { _onTimeout, _idleTimeout } = timeout as NodeTimeout;
  return _onTimeout?.name === 'resetCache' && _idleTimeout <= 1_000 && String(_onTimeout).includes('utcCache');
}

/**
 * Moves a timer to virtual time. Call it while Node initializes the timer: at its creation, or when it is refreshed
 * after it has fired.
 */
function adoptTimeout(program: Program, timeout: NodeTimeout): void {
  if (adopted.has(timeout)) return;
  const timer = new AdoptedTimer(program, timeout);
  if (timeout._idleStart !== null) timer.onScheduled();
}

class AdoptedTimer {
  /** The scheduled firing, or null unless the timer is pending. */
  deadline: Deadline | null = null;
  readonly #program: Program;
  readonly #timeout: NodeTimeout;
  readonly #context = new AsyncResource('SimulatedTimeout');
  /** Functions that undo the adoption. Empty once the timer has been released. */
  readonly #undo: (() => void)[] = [];
  #releaseProgram: (() => void) | null = null;

  constructor(program: Program, timeout: NodeTimeout) {
    this.#program = program;
    this.#timeout = timeout;
    adopted.add(timeout);
    const refKey = Object.getOwnPropertySymbols(timeout).find(({ description }) => description === 'refed');
    if (refKey !== undefined) this.#watch(refKey, () => this.#keepAlive(timeout.hasRef()));
    this.#watch('_idleStart', () => this.onScheduled());
    this.#watch('_destroyed', () => timeout._destroyed && this.#release());
    this.#undo.push(program.onEnd(() => this.#finish()));
    this.#keepAlive(timeout.hasRef());
  }

  onScheduled(): void {
    this.#schedule();
    // Unlink in a microtask: Node links the timer into its list after this call, and fires no timer before the
    // microtasks have run.
    void Promise.resolve().then(() => {
      if (this.#undo.length === 0) return;
      if (this.#program.isAlive) unlink(this.#timeout);
      else this.#finish();
    });
  }

  fire(): void {
    const timeout = this.#timeout;
    this.deadline = null;
    this.#context.runInAsyncScope(() => this.#program.call(() => timeout._onTimeout?.(...(timeout._timerArgs ?? []))));
    if (this.#undo.length === 0) return;
    if (timeout._repeat) {
      timeout._idleTimeout = timeout._repeat;
      this.#schedule();
    } else if (this.deadline === null) this.#finish();
  }

  #schedule(): void {
    if (!this.#program.isAlive) return;
    this.deadline = { timer: this };
    scheduleOf(this.#program).add(this.deadline, Math.trunc(this.#timeout._idleTimeout));
  }

  /** Leaves the timer as Node leaves one that has fired: it is inactive, but `refresh` starts it again. */
  #finish(): void {
    const timeout = this.#timeout;
    const { _onTimeout, _timerArgs, _idleTimeout } = timeout;
    timeout._onTimeout = () => {}; // `clearTimeout` ignores a timer without a callback
    realClearTimeout(timeout);
    Object.assign(timeout, { _onTimeout, _timerArgs, _idleTimeout });
  }

  #release(): void {
    this.deadline = null;
    this.#keepAlive(false);
    adopted.delete(this.#timeout);
    for (const undo of this.#undo.splice(0)) undo();
  }

  #keepAlive(isReferenced: boolean): void {
    this.#releaseProgram?.();
    this.#releaseProgram = isReferenced ? this.#program.keepAlive() : null;
  }

  #watch(key: PropertyKey, onAssigned: () => void): void {
    let value: unknown = Reflect.get(this.#timeout, key);
    const set = (assigned: unknown): void => {
      value = assigned;
      onAssigned();
    };
    Object.defineProperty(this.#timeout, key, { get: () => value, set });
    this.#undo.push(() => Object.defineProperty(this.#timeout, key, { value, writable: true }));
  }
}

function unlink(link: Link): void {
  if (link._idleNext !== null) link._idleNext._idlePrev = link._idlePrev;
  if (link._idlePrev !== null) link._idlePrev._idleNext = link._idleNext;
  link._idleNext = null;
  link._idlePrev = null;
}
