import type { Clock } from '../client/kv/clock.ts';

const SLICE_MS = 4;
const sliceStarts = new WeakMap<Clock, number>();

/**
 * Yields to the event loop once a time slice is used up. An embedded store serves reads without yielding, so a page
 * would otherwise block the process for all of its reads together.
 */
export async function yieldIfDue({ clock }: { readonly clock: Clock }): Promise<void> {
  if (clock.now() - (sliceStarts.get(clock) ?? 0) < SLICE_MS) return;
  await clock.wait(1);
  sliceStarts.set(clock, clock.now());
}
