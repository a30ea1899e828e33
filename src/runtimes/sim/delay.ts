import type { Random } from '../../kernel/random.ts';
import type { Delay } from './options.ts';

/** Converts milliseconds to whole microseconds, the simulator's internal unit, in which sums are exact. */
export function toUs(ms: number): number {
  return Math.round(ms * 1000);
}

/** Samples a delay in microseconds. The result is at least 1, so that time always advances. */
export function drawUs({ minMs, meanMs, maxMs }: Delay, random: Random): number {
  const ms = meanMs <= minMs ? minMs : Math.min(maxMs, minMs + random.exponential(meanMs - minMs));
  return Math.max(1, Math.round(ms * 1000));
}
