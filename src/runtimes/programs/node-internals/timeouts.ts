/**
 * Moves Node's own `Timeout` objects to virtual time. Every timer in Node is such an object: those of `setTimeout`,
 * `node:timers/promises`, `AbortSignal.timeout` and sockets, and those of functions that a library captured before the
 * simulation began. Node still validates the arguments and implements the methods. A program adopts the object:
 *   1. It watches the three fields that Node assigns when it schedules, clears or unreferences a timer.
 *   2. It unlinks the object from Node's list of timers, before the real event loop can fire it.
 *   3. It fires the timer as `listOnTimeout` in Node's lib/internal/timers.js does, and then releases the object.
 */
import { AsyncResource } from 'node:async_hooks';
import { clearTimeout } from 'node:timers';
import { EventQueue } from '../../../kernel/event-queue.ts';
import { type Program, perProgram } from '../program.ts';
import { clockOf, toMicroseconds } from '../time/clock.ts';

const realClearTimeout = clearTimeout;

interface Link {
  _idlePrev: Link | null;
  _idleNext: Link | null;
}

/** A timer with the fields that Node keeps in it. */
export interface NodeTimeout extends NodeJS.Timeout, Link {
  /** The delay, or -1 once the timer has been cleared. */
  _idleTimeout: number;
  /** Null until the timer is first scheduled. Node assigns it each time that it schedules the timer. */
  _idleStart: number | null;
  _timerArgs: unknown[] | undefined;
  _repeat: number | null;
  _destroyed: boolean;
}

/** One scheduled firing. It is obsolete once it is no longer its timer's `deadline`. */
interface Deadline {
  readonly timer: AdoptedTimer;
}

const adopted = new WeakSet<NodeTimeout>();

/** Call it while Node initializes the timer: at its creation, or when it is refreshed after it has fired. */
export function adoptTimeout(program: Program, timeout: NodeTimeout): void {
  if (adopted.has(timeout)) return;
  const timer = new AdoptedTimer(program, timeout);
  if (timeout._idleStart !== null) timer.onScheduled();
}

class AdoptedTimer {
  /** Null unless the timer is waiting to fire. */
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
    // Node links the timer into its list after this call. It fires no timer before the microtasks have run.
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

/** The deadlines of a program's timers. They share one timer of the machine, so that those due together fire in order. */
class Schedule {
  readonly #program: Program;
  /** By microseconds on the machine's clock. */
  readonly #deadlines = new EventQueue<Deadline>();
  #wakesAtUs = Number.POSITIVE_INFINITY;
  #cancelWake: (() => void) | null = null;

  constructor(program: Program) {
    this.#program = program;
    program.onEnd(() => this.#cancelWake?.());
  }

  add(deadline: Deadline, delayMs: number): void {
    this.#deadlines.push(clockOf(this.#program).nowUs + toMicroseconds(delayMs), deadline);
    this.#sleep();
  }

  #sleep(): void {
    const deadlines = this.#deadlines;
    while (deadlines.next !== undefined && !isCurrent(deadlines.next)) deadlines.pop();
    if (deadlines.nextAt >= this.#wakesAtUs) return;
    const { host } = this.#program;
    this.#cancelWake?.();
    this.#wakesAtUs = deadlines.nextAt;
    const delayUs = Math.max(1, this.#wakesAtUs - toMicroseconds(host.now()));
    this.#cancelWake = host.setTimer(delayUs / 1_000, () => this.#wake());
  }

  #wake(): void {
    const program = this.#program;
    this.#wakesAtUs = Number.POSITIVE_INFINITY;
    this.#cancelWake = null;
    while (this.#deadlines.nextAt <= toMicroseconds(program.host.now())) {
      const deadline = this.#deadlines.pop();
      if (deadline === undefined || !isCurrent(deadline)) continue;
      program.enqueue(() => isCurrent(deadline) && deadline.timer.fire());
    }
    this.#sleep();
  }
}

const scheduleOf = perProgram((program) => new Schedule(program));

function isCurrent(deadline: Deadline): boolean {
  return deadline.timer.deadline === deadline;
}
