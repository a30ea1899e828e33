import { nodeOf } from '../kernel/index.ts';
import type { Role } from './diagram/frame.ts';
import type { Run } from './run.ts';

/** These fields of protocols say which role a node has; the values that are worth showing have a word each. */
const FIELDS: Readonly<Record<string, (value: number | string) => string | null>> = {
  role: (value) => (value === '"follower"' ? null : String(value).replaceAll('"', '')),
  isInside: (value) => (value === 'true' ? 'inside' : null),
  isLeader: (value) => (value === 'true' ? 'leader' : null),
  leads: (value) => (value === 'true' ? 'leader' : null),
};

/** Longer runs show no roles, as finding them would take too long. */
const STEPS_MAX = 20_000;

/** Finds when each node led, or was in its critical section. */
export function rolesIn(run: Pick<Run, 'changes' | 'timeline'>): readonly Role[] {
  const { count } = run.timeline;
  if (count > STEPS_MAX) return [];
  return Object.entries(FIELDS).flatMap(([field, wordOf]) => {
    const changes = run.changes([field]);
    return changes.flatMap(({ at, process, value }, index): Role[] => {
      const name = wordOf(value);
      if (name === null) return [];
      const next = changes.slice(index + 1).find((each) => each.process === process);
      return [{ node: nodeOf(process), name, from: at, to: next?.at ?? count + 1 }];
    });
  });
}
