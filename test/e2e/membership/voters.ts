import { connect } from '../../../src/exports/coterie.ts';
import { until } from '../../support/until.ts';

/** Returns the voters, as reported by the member at the address `at`. */
async function voters(at: string): Promise<string> {
  await using store = connect(at, { timeoutMs: 2_000 });
  const status = await store.status().catch(() => null);
  const names = status?.members.filter(({ learner }) => !learner).map(({ name }) => name) ?? [];
  return names.sort().join('');
}

export async function untilVoters(at: string, expected: string): Promise<void> {
  let found = '';
  await until(
    async () => {
      found = await voters(at);
      return found === expected || undefined;
    },
    () => `${expected} should vote, and ${found} do`,
  );
}
