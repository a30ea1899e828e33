/** Number of microtasks to wait under fake timers, where a faked `process.nextTick` never fires by itself. */
const MICROTASKS_UNDER_FAKE_TIMERS = 100;

/**
 * Resolves once all promise continuations that can run now have run, and those that follow from them. Node calls the
 * callback of `nextTick` only when the microtask queue is empty. Call this from a microtask. No time passes and no I/O
 * runs meanwhile, so a simulated store uses it too.
 */
export async function afterMicrotasks(): Promise<void> {
  // Jest, Vitest and sinon attach their clock to each function that they fake.
  if (!('clock' in process.nextTick)) return new Promise((resolve) => process.nextTick(resolve));
  for (let count = 0; count < MICROTASKS_UNDER_FAKE_TIMERS; count += 1) await undefined;
}
