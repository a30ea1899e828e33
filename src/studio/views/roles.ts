import { type Address, nodeOf } from '../../kernel/address.ts';
import { Replay } from '../../kernel/traces/replay.ts';
import type { Role } from '../diagram/frame.ts';
import type { Run } from '../runs/run.ts';
import { fieldsOf } from './state-parts.ts';

/** Roles are shown only for runs of at most this many steps, because reading them takes a replay of the whole run. */
const STEPS_MAX = 100_000;

/** Returns the intervals in which each node had a role, such as leader or inside its critical section. */
export function rolesIn({ branch, system }: Pick<Run, 'branch' | 'system'>): readonly Role[] {
  const { steps } = branch.trace;
  // A run that is only listed has no nodes to replay.
  if (steps.length > STEPS_MAX || system.nodes.size === 0) return [];
  const replay = new Replay(system.nodes);
  const roles: Role[] = [];
  const held = new Map<Address, Omit<Role, 'to'>>();
  const update = (process: Address, at: number): void => {
    const name = roleOf(fieldsOf(replay.process(process)) ?? {});
    const earlier = held.get(process);
    if (name === (earlier?.name ?? null)) return;
    if (earlier !== undefined) roles.push({ ...earlier, to: at });
    if (name === null) held.delete(process);
    else held.set(process, { node: nodeOf(process), name, from: at });
  };
  for (const [index, step] of steps.entries()) {
    replay.take(step);
    // Any other step may end a process, as a crash does.
    for (const process of 'process' in step ? [step.process] : held.keys()) update(process, index + 1);
  }
  return [...roles, ...held.values().map((role) => ({ ...role, to: steps.length + 1 }))];
}

/** The fields, or getters, in which protocols conventionally keep a role. */
type RoleFields = Partial<Record<'role' | 'isInside' | 'isLeader' | 'leads', unknown>>;

function roleOf(fields: object): string | null {
  const { role, isInside, isLeader, leads }: RoleFields = fields;
  // A number, such as a constant in Go, would mean nothing as a label.
  if (typeof role === 'string' && role.toLowerCase() !== 'follower') return role;
  if (isInside === true) return 'inside';
  return isLeader === true || leads === true ? 'leader' : null;
}
