import type { Spec } from '../kernel/spec.ts';
import { Contender, type Request } from './contender.ts';

/** The order in which requests must be served: by timestamp, and then by address. */
export function precedes(a: Request, b: Request): boolean {
  return a.time === b.time ? a.from < b.from : a.time < b.time;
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
