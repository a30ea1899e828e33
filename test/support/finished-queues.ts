import { op, type Store } from '../../src/exports/coterie.ts';

const BATCH = 50;

/**
 * Writes the keys that `count` queues retain permanently after their only job has completed. The queues' names start
 * with `finished`.
 */
export async function leaveFinishedQueues(store: Pick<Store, 'commit'>, count: number): Promise<void> {
  const counters = ['_totals/completed/1', '_totals/minutes/2026-01-01T00:00Z/completed/1'];
  for (let first = 0; first < count; first += BATCH) {
    const names = Array.from({ length: Math.min(BATCH, count - first) }, (_, at) => `finished${first + at}`);
    await store.commit({ success: names.flatMap((name) => counters.map((key) => op.put(`queue/${name}/${key}`, ''))) });
  }
}
