import type { TestContext } from 'node:test';
import { KeyIndex } from '../machine/mvcc/key-index.ts';

let skippedMs = 0;
let faults = 0;

/**
 * Runs `work` as if the index were on a slow disk: each lookup counts a page fault and moves the clocks forward.
 * The store must have a directory, or its steps ignore the faults. Returns the number of lookups in total, and the most
 * that one replica made in one turn of the event loop.
 */
export async function withSlowLookups(
  t: TestContext,
  work: () => Promise<unknown>,
  lookupMs = 1,
): Promise<{ readonly total: number; readonly worstTurn: number }> {
  const counts = new Map<KeyIndex, number>();
  let [total, worstTurn] = [0, 0];
  const mocks = (['find', 'findSome', 'at'] as const).map((name) => {
    const original = KeyIndex.prototype[name];
    return t.mock.method(KeyIndex.prototype, name, function (this: KeyIndex, ...args: unknown[]) {
      const count = (counts.get(this) ?? 0) + 1;
      counts.set(this, count);
      worstTurn = Math.max(worstTurn, count);
      total += 1;
      skipTime(lookupMs);
      faults += 1;
      return Reflect.apply(original, this, args);
    });
  });
  let nextTurn: NodeJS.Immediate | undefined;
  const onTurn = (): void => {
    counts.clear();
    nextTurn = setImmediate(onTurn);
  };
  onTurn();
  try {
    await work();
  } finally {
    clearImmediate(nextTurn);
    for (const { mock } of mocks) mock.restore();
  }
  return { total, worstTurn };
}

/** Moves this process's clocks forward for good, as if the event loop had been blocked. */
export function skipTime(ms: number): void {
  if (!Object.hasOwn(performance, 'now')) {
    const now = performance.now.bind(performance);
    const { uptime, resourceUsage } = process;
    performance.now = () => now() + skippedMs;
    process.uptime = () => uptime() + skippedMs / 1_000;
    process.resourceUsage = () => ({ ...resourceUsage(), majorPageFault: faults });
  }
  skippedMs += ms;
}
