import type { NodeId } from '../../kernel/address.ts';
import { keyOf } from '../../kernel/node.ts';
import type { Random } from '../../kernel/random.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import type { Action } from '../../runtimes/check/process/action.ts';

/** Minimum and mean latencies of messages and disk operations, as in the simulator. */
const MESSAGE_MS = { min: 0.2, mean: 1 };
const DISK_MS = { min: 0.1, mean: 0.5 };
/** Time until a crashed node restarts or a partition heals. */
const REPAIR_MS = { min: 100, mean: 500 };
const AT_ONCE_MS = 0.001;

interface ScheduledAction {
  readonly action: Action;
  readonly atMs: number;
}

/**
 * Picks the next action in virtual time, drawing random latencies for messages, disks and timers. It injects no faults.
 */
export class RandomScheduler {
  readonly #random: Random;
  /** The scheduled time of each enabled event, drawn when the event first became enabled. */
  readonly #due = new Map<string, number>();
  #nowMs: number;

  constructor(random: Random, nowMs: number) {
    this.#random = random;
    this.#nowMs = nowMs;
  }

  /**
   * Returns the action that is due first, or null if only faults are enabled.
   * @param aheadMs  returns how far a node's clock is ahead of global virtual time; null if the run has no clocks
   */
  next(actions: readonly Action[], aheadMs: ((node: NodeId) => number) | null): ScheduledAction | null {
    let first: ScheduledAction | null = null;
    let key = '';
    for (const action of actions) {
      const name = keyOfAction(action);
      if (name === null) continue;
      let atMs = this.#due.get(name);
      if (atMs === undefined) {
        atMs = Math.max(this.#nowMs + AT_ONCE_MS, this.#draw(action, aheadMs));
        this.#due.set(name, atMs);
      }
      if (first !== null && first.atMs <= atMs) continue;
      first = { action, atMs };
      key = name;
    }
    if (first === null) return null;
    this.#due.delete(key);
    this.#nowMs = first.atMs;
    return first;
  }

  /** Forgets the firing time drawn for each timer that `steps` restart, so that a new time is drawn for it. */
  observe(steps: readonly TraceStep[]): void {
    for (const step of steps) {
      if (!('process' in step)) continue;
      for (const effect of step.effects) {
        if (effect.type === 'setTimer') this.#due.delete(`timer ${step.process} ${keyOf(effect.timer)}`);
      }
    }
  }

  #draw(action: Action, aheadMs: ((node: NodeId) => number) | null): number {
    if (action.type === 'cut') return this.#after(REPAIR_MS);
    if (action.type !== 'node') return this.#after(MESSAGE_MS);
    const { event, node } = action;
    switch (event.type) {
      case 'timer': {
        const { minMs, maxMs, dueMs } = event.timer;
        const more = this.#random.between(0, Math.min(maxMs, 2 * minMs + 1) - minMs);
        return aheadMs === null ? this.#nowMs + minMs + more : dueMs - aheadMs(node) + more;
      }
      case 'boot':
        return this.#after(REPAIR_MS);
      case 'local':
        return this.#nowMs;
      default:
        return this.#after(DISK_MS);
    }
  }

  #after({ min, mean }: { readonly min: number; readonly mean: number }): number {
    return this.#nowMs + min + this.#random.exponential(mean - min);
  }
}

/** Returns a stable key for an action that eventually happens by itself, or null for a fault. */
function keyOfAction(action: Action): string | null {
  if ('corrupted' in action) return null;
  switch (action.type) {
    case 'deliver':
      return action.duplicate ? null : `message ${action.message}`;
    case 'input':
      return `input ${action.input}`;
    case 'cut':
      return action.cut === 0 ? 'heal' : null;
    case 'drop':
      return null;
    case 'node':
    case 'failure': {
      const { node, event } = action;
      if (event.type === 'crash') return null;
      if (event.type === 'timer') {
        const { process, timer } = event.timer;
        return `timer ${process === '' ? node : `${node}/${process}`} ${keyOf(timer)}`;
      }
      return `${event.type} ${node}`;
    }
    default:
      return action satisfies never;
  }
}
