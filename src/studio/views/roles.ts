import { nodeOf } from '../../kernel/address.ts';
import type { Role } from '../diagram/frame.ts';
import type { Run } from '../runs/run.ts';

/**
 * The names of state fields in which protocols conventionally keep a node's role, such as leader. Each function maps
 * the field's value to the label to show, or to null for no label.
 */
const FIELDS: Readonly<Record<string, (value: number | string) => string | null>> = {
  // A number, such as a constant in Go, would mean nothing as a label.
  role: (value) => (typeof value === 'number' || /^"follower"$/i.test(value) ? null : value.replaceAll('"', '')),
  isInside: (value) => (value === 'true' ? 'inside' : null),
  isLeader: (value) => (value === 'true' ? 'leader' : null),
  leads: (value) => (value === 'true' ? 'leader' : null),
};

/**
 * Roles are shown only for runs of at most this many steps, because each field in `FIELDS` requires a replay of the
 * whole run.
 */
const STEPS_MAX = 20_000;

/** Returns the intervals in which each node had a role, such as leader or inside its critical section. */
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
