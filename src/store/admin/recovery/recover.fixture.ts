import assert from 'node:assert/strict';
import type { NodeId } from '../../../exports/kernel.ts';
import { executeRecoveryStep, type NodeState } from '../../server/maintenance/recovery-steps.ts';
import { AdministeredCluster } from '../simulated-admin.fixture.ts';
import { planRecovery, type RecoveryPlan } from './plan.ts';
import { recover, type Survivors } from './recover.ts';

export const NOW_MS: number = Date.UTC(2027, 0, 1);

/** @param interruptAt  the type of step at which the command is interrupted */
export function survivorsOf(store: AdministeredCluster, interruptAt = ''): Survivors {
  return {
    send: (node, step) => {
      if (step.type === interruptAt) throw new Error('interrupted');
      return store.retry(() => executeRecoveryStep(store.hostAt(node), step));
    },
    sleep: async (ms) => store.wait(ms),
  };
}

/** Plans the recovery of a cluster of the nodes a to e. */
export async function plan(store: AdministeredCluster): Promise<RecoveryPlan> {
  const nodes = [...'abcde'].filter((node) => store.simulation.isUp(node));
  return planRecovery(
    await Promise.all(nodes.map((node) => survivorsOf(store).send<NodeState>(node, { type: 'inspect' }))),
  );
}

export function lose(store: AdministeredCluster, nodes: Iterable<NodeId>): void {
  for (const node of nodes) store.simulation.crash(node);
  store.wait(2_000);
}

/** The core's voters are a, d and e, unless given. The groups are the leases (1), keys below m (2), and the rest (3). */
export function cluster(
  placements: readonly string[],
  { voters = 'ade', seed = 1 }: { voters?: string; seed?: number } = {},
): AdministeredCluster {
  const learners = [...'abcde'].filter((node) => !voters.includes(node));
  const store = new AdministeredCluster([...voters], learners, seed);
  store.growBy({ bounds: ['m'], movesMax: 0, deadMs: 600_000 });
  for (const [index, nodes] of placements.entries()) store.move(index + 1, [...nodes]);
  return store;
}

/** Recovers from the loss of d and e, and waits until every group is on a, b and c. */
export async function recoverAndRepair(store: AdministeredCluster): Promise<number> {
  const revision = await recover(survivorsOf(store), await plan(store), NOW_MS, () => {});
  assert.equal(store.wish({ type: 'grow', settings: { movesMax: 8 } }), null);
  store.until(() => [...store.map.groups.keys()].every((group) => store.isAt(group, [...'abc'])));
  store.until(() => store.members.voters.length === 3);
  assert.deepEqual(store.members.removed.toSorted(), ['d', 'e']);
  return revision;
}
