import type { Spec, World } from '../../kernel/spec.ts';
import { Driver, type Rows, Worker } from './dataflow.ts';

/** Computes a dataset sequentially, without partitions. */
function expectedRows(dataset: string, lines: Rows): Rows {
  if (dataset === 'lines') return lines;
  const words = lines.join(' ').match(/\S+/g) ?? [];
  if (dataset === 'words') return words;
  const counts = new Map<string, number>();
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
  return [...counts].filter(([, count]) => dataset === 'counts' || count > 1).map((row) => row.join(' '));
}

function made(world: World): boolean {
  return world.all(Driver).some(([, { result }]) => result !== null);
}

export const spec: Spec = {
  invariants: {
    nothingIsMissing: (world) => {
      const [driver, worker] = [world.all(Driver)[0]?.[1], world.all(Worker)[0]?.[1]];
      if (driver === undefined || driver.result === null || worker === undefined) return null;
      const expected = expectedRows(driver.dataset, [...worker.lines.values()].flat())
        .toSorted()
        .join(', ');
      const actual = driver.result.join(', ');
      return actual === expected ? null : `the result is [${actual}], and should be [${expected}]`;
    },
  },
  goals: {
    /** A worker has read input that belongs to another worker's partition. */
    partitionIsRecomputedElsewhere: (world) =>
      world
        .all(Worker)
        .some(([at, { cache, workers }]) => workers.some((other, part) => other !== at && cache.has(`lines ${part}`))),
  },
  eventually: { made },
};
