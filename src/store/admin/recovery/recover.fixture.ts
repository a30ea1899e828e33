import type { NodeId } from '../../../kernel/index.ts';
import { executeRecoveryStep, type NodeState } from '../../server/maintenance/recovery-steps.ts';
import type { AdministeredCluster } from '../simulated-admin.fixture.ts';
import { planRecovery, type RecoveryPlan } from './plan.ts';
import type { Survivors } from './recover.ts';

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
