import type { Address } from '../kernel/address.ts';
import { type Message, Process, type Timer } from '../kernel/process.ts';
import type { Spec } from '../kernel/spec.ts';

const WORK_MS = 10;

/**
 * Base class for mutual exclusion algorithms. The process repeats `turns` times: request the critical section (`ask`),
 * work in it, and release it (`leave`). A subclass calls `enter` when access is granted.
 */
export abstract class Contender<M extends Message, T extends Timer = never, R = never> extends Process<
  M,
  T | 'work is done',
  R
> {
  isInside = false;
  /** @internal */
  turnsLeft: number;

  constructor(turns: number) {
    super();
    this.turnsLeft = turns;
  }

  override onStart(): void {
    if (this.turnsLeft > 0) this.ask();
  }

  override onTimer(_timer: T | 'work is done'): void {
    this.isInside = false;
    this.leave();
    if (this.turnsLeft > 0) this.ask();
  }

  protected enter(): void {
    this.isInside = true;
    this.turnsLeft -= 1;
    this.setTimer('work is done', WORK_MS);
  }

  protected abstract ask(): void;
  protected abstract leave(): void;
}

/** A request for the critical section, with its logical timestamp. */
export interface Request {
  readonly from: Address;
  readonly time: number;
}

/** Lamport's total order: by timestamp, and by address if the timestamps are equal. */
export function precedes(a: Request, b: Request): boolean {
  return a.time < b.time || (a.time === b.time && a.from < b.from);
}

/** Describes a violation of first come, first served: one of the `pending` requests precedes a `granted` one. */
export function overtaken(granted: readonly Request[], pending: readonly Request[]): string | null {
  for (const request of granted) {
    const earlier = pending.find((other) => precedes(other, request));
    if (earlier === undefined) continue;
    return `${request.from} entered with timestamp ${request.time}, ahead of ${earlier.from} with ${earlier.time}`;
  }
  return null;
}

/** Safety: at most one process is in the critical section. Liveness: every request is eventually granted. */
export const spec: Spec = {
  invariants: {
    alone: (world) => {
      const inside = world.all(Contender).filter(([, { isInside }]) => isInside);
      return inside.length > 1 ? `${inside.map(([at]) => at).join(' and ')} are inside at once` : null;
    },
  },
  eventually: {
    allHadTheirTurns: (world) => {
      const contenders = world.all(Contender);
      return contenders.length > 0 && contenders.every(([, { turnsLeft, isInside }]) => turnsLeft === 0 && !isInside);
    },
  },
};
