/** Generates the random faults that apply only to ordinary programs, and that `swarm` does not cover. */
import type { NodeId } from '../../../kernel/address.ts';
import type { Random } from '../../../kernel/random.ts';
import { type FaultKind, logUniform } from '../../../runtimes/sim/swarm.ts';
import type { MachineFault, Weakness } from '../run-record.ts';

const STOP_COUNT_MAX = 2;
const DOWN_MS = [50, 5_000] as const;
const GRACE_MS = [500, 10_000] as const;
/** Wall clocks stay within this distance of each other, apart from their drift. */
const SKEW_MS_MAX = 10_000;
/**
 * Persistent per-machine degradations. `share` is the probability that a machine has one, and `min` and `max` bound its
 * magnitude.
 */
const WEAKNESSES = {
  slowStarts: { kind: 'crashes', share: 0.5, min: 10, max: 5_000 },
  slowThreadPool: { kind: 'delays', share: 1, min: 0.02, max: 2 },
  failingLookups: { kind: 'drops', share: 0.5, min: 0.02, max: 0.5 },
} as const;

/** Returns the random magnitude of a machine's weakness, such as slow starts, or 0 if it does not have it. */
export function drawWeakness(random: Random, type: Weakness['type'], kinds: readonly FaultKind[]): number {
  const { kind, share, min, max } = WEAKNESSES[type];
  return kinds.includes(kind) && random.chance(share) ? logUniform(random, min, max) : 0;
}

export function drawGraceMs(random: Random): number {
  return random.chance(0.5) ? 0 : logUniform(random, ...GRACE_MS);
}

/** Generates random kills and graceful stops for a machine. */
export function drawStops(random: Random, machine: NodeId, untilMs: number): MachineFault[] {
  return Array.from({ length: random.integer(STOP_COUNT_MAX + 1) }, () => {
    const atMs = random.between(0, untilMs);
    const forMs = Math.min(logUniform(random, ...DOWN_MS), untilMs - atMs);
    return { type: 'crash', nodes: [machine], atMs, forMs, graceMs: drawGraceMs(random) };
  });
}

/** Generates at most one backward and one forward step for a wall clock that is `aheadMs` ahead of the true time. */
export function drawClockSteps(random: Random, machine: NodeId, untilMs: number, aheadMs: number): MachineFault[] {
  return [-aheadMs, SKEW_MS_MAX - aheadMs]
    .filter(() => random.chance(0.5))
    .map((limitMs) => ({
      type: 'jumpClock',
      nodes: [machine],
      atMs: random.between(0, untilMs),
      byMs: Math.trunc(limitMs * random.between(0, 1)),
    }));
}
