import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';

const ATTEMPTS_MAX = 4;

/**
 * Retries a scenario that a machine stall can make fail, because a stall looks like an unresponsive peer. A real bug in
 * the timeouts fails every attempt.
 * @param attempt  returns the symptoms that a stall could explain. It throws for any other failure, which fails the
 * test at once
 */
export async function assertOneCleanAttempt(t: TestContext, attempt: () => Promise<readonly string[]>): Promise<void> {
  for (let number = 1; number <= ATTEMPTS_MAX; number += 1) {
    const symptoms = await attempt();
    if (symptoms.length === 0) return;
    t.diagnostic(`attempt ${number}: ${symptoms.join('; ')}`);
    assert(number < ATTEMPTS_MAX, `${ATTEMPTS_MAX} attempts failed, the last with: ${symptoms.join('; ')}`);
  }
}
