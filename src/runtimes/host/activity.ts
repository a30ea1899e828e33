import { repeat } from './time.ts';

/** A periodic check that matters only while the node handles events. */
export interface PeriodicCheck {
  /** Returns the time until the next run. */
  readonly intervalMs: () => number;
  readonly onInterval: () => void;
  /** Called when an event ends an idle period, before that event is queued. */
  readonly onResume?: () => void;
}

/** Runs periodic checks only while a node has events to handle, so that an idle node does not wake its process. */
export class Activity {
  #listeners: Set<() => void> = new Set();
  #isIgnoring = false;

  /** Reports that an event is about to be queued. */
  onEvent(): void {
    const listeners = this.#listeners;
    if (listeners.size === 0 || this.#isIgnoring) return;
    this.#listeners = new Set();
    for (const listener of listeners) listener();
  }

  /** Calls back once, before the next event is queued. Returns a function that cancels the call. */
  beforeNextEvent(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Runs `report` without counting the events that it queues as activity. Otherwise a periodic check would keep the
   * node from going idle.
   */
  ignore(report: () => void): void {
    const wasIgnoring = this.#isIgnoring;
    this.#isIgnoring = true;
    try {
      report();
    } finally {
      this.#isIgnoring = wasIgnoring;
    }
  }

  /**
   * Runs a check at intervals of real time, up to and including the first interval without an event. The next event
   * starts it again. Returns a function that stops the check for good.
   */
  repeat({ intervalMs, onInterval, onResume }: PeriodicCheck): () => void {
    let stopTimer: (() => void) | null = null;
    const startTimer = (): void => {
      stopTimer = repeat(intervalMs(), onTimer);
    };
    const onEvent = (): void => {
      if (stopTimer !== null) return;
      onResume?.();
      startTimer();
    };
    const onTimer = (): void => {
      stopTimer?.();
      stopTimer = null;
      const hadEvent = !this.#listeners.has(onEvent);
      if (hadEvent) startTimer();
      this.#listeners.add(onEvent);
      onInterval();
    };
    startTimer();
    return () => {
      stopTimer?.();
      this.#listeners.delete(onEvent);
    };
  }
}
