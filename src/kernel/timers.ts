import type { ArmedTimer, Resident, TimerSetting } from './node.ts';
import type { Timer } from './process.ts';

/** A node's timers go by this time, in a unit of the runtime's own. */
export interface Time {
  /** Reads the node's clock. */
  now(): number;
  /** Draws how long a timer takes. */
  draw(minMs: number, maxMs: number): number;
  /** Finds when the clock will show this, if nobody changes it. */
  whenShows(now: number): number;
  /** Calls the timer's `happen` at that time. */
  at(time: number, armed: PendingTimer): void;
}

/** A timer that is set waits in the runtime's queue itself, which is cheaper than a closure for each. */
export class PendingTimer implements ArmedTimer {
  readonly key: string;
  readonly timer: Timer;
  readonly resident: Resident<PendingTimer>;
  /** The timer is due at this time of the node's clock. */
  dueAt = 0;
  /** The runtime looks at the timer next at this time; at infinity if never. */
  looksAt: number = Number.POSITIVE_INFINITY;
  readonly #timers: Timers;

  constructor(timers: Timers, resident: Resident<PendingTimer>, key: string, timer: Timer) {
    this.#timers = timers;
    this.resident = resident;
    this.key = key;
    this.timer = timer;
  }

  /** Is called when the time has come for which `Time.at` was asked. */
  happen(at: number): void {
    this.#timers.look(this, at);
  }
}

/**
 * Waits for the timers of a node, which come in the order in which they are due. One that is set again is looked at
 * when it was due before, and waits on: so a timer that is put off again and again, as most are, costs next to nothing.
 */
export class Timers {
  readonly #time: Time;
  readonly #onDue: (armed: PendingTimer) => void;

  constructor(time: Time, onDue: (armed: PendingTimer) => void) {
    this.#time = time;
    this.#onDue = onDue;
  }

  /** @param now  the node's clock at the step that sets it: all timers of a step begin at once */
  arm(
    resident: Resident<PendingTimer>,
    key: string,
    { timer, minMs, maxMs }: TimerSetting,
    before: PendingTimer | undefined,
    now: number = this.#time.now(),
  ): PendingTimer {
    // One that nobody looks at any more is due already: its event may be on its way to the process, and is void now.
    const isWaiting = before !== undefined && before.looksAt < Number.POSITIVE_INFINITY;
    const armed = isWaiting ? before : new PendingTimer(this, resident, key, timer);
    armed.dueAt = now + this.#time.draw(minMs, maxMs);
    this.wait(armed);
    return armed;
  }

  disarm(armed: PendingTimer): void {
    armed.looksAt = Number.POSITIVE_INFINITY;
  }

  /** Has the timer looked at when it is due, unless it is looked at before that anyway. */
  wait(armed: PendingTimer): void {
    const at = this.#time.whenShows(armed.dueAt);
    if (armed.looksAt <= at) return;
    armed.looksAt = at;
    this.#time.at(at, armed);
  }

  look(armed: PendingTimer, at: number): void {
    if (armed.looksAt !== at) return;
    armed.looksAt = Number.POSITIVE_INFINITY;
    if (this.#time.now() < armed.dueAt) this.wait(armed);
    else this.#onDue(armed);
  }
}
