import assert from 'node:assert/strict';
import { address, type NodeId } from '../../exports/kernel.ts';
import { membershipOf } from '../../exports/protocols.ts';
import { FORMAT } from '../../runtimes/host/directory/format.ts';
import { UnavailableError } from '../api/calls/errors.ts';
import type { AdminHost } from '../server/maintenance/admin-host.ts';
import { CoreReplica } from '../sharding/core/replica.ts';
import { CORE, REPLICA_MANAGER, replicaName } from '../sharding/map.ts';
import { shardableNode } from '../sharding/node.ts';
import { PlacedCluster } from '../sharding/placement/placed.fixture.ts';

/** Simulates a cluster whose nodes execute the steps of restores and disaster recovery. Node `a` must survive. */
export class AdministeredCluster extends PlacedCluster {
  constructor(voters: readonly NodeId[], learners: readonly NodeId[], seed = 1) {
    const initial = { ...membershipOf(voters), learners, format: FORMAT };
    const nodes = new Map([...voters, ...learners].map((node) => [node, shardableNode({ initial })]));
    super(voters, learners, { seed, nodes, paranoid: false });
  }

  coreAt(node: NodeId): CoreReplica {
    const core = this.simulation.process(address(node, replicaName(CORE)));
    assert(core instanceof CoreReplica);
    return core;
  }

  hostAt(node: NodeId): AdminHost {
    const { simulation } = this;
    const core = this.coreAt(node);
    const find = (name: string) => simulation.process(address(node, name));
    const groups = Array.from({ length: 300 }, (_, group) => replicaName(group));
    return {
      core,
      node: {
        node,
        processes: [REPLICA_MANAGER, ...groups].filter((name) => find(name) !== undefined),
        inspect: (name) => find(name) ?? assert.fail(name),
        deliver: (name, message) => simulation.deliver(node, name, message),
        formatOf: (peer) => (simulation.isUp(peer) ? FORMAT : 0),
      },
      run: async (job) => this.reply(this.begin(job, node)),
      catchUp: async () => {
        this.reply(this.begin({ type: 'position' }, node));
        const chosen = Math.max(...simulation.all(CoreReplica).map(([, { learner }]) => learner.chosen));
        this.until(() => core.learner.chosen >= chosen);
      },
      changeMembers: async (change) => this.changeMembers(change),
      disconnect: () => {},
      sleep: async (delayMs) => this.wait(delayMs),
    };
  }

  /** Retries a step in simulated time, as the command does in real time. */
  async retry<Reply>(attempt: () => Promise<unknown>): Promise<Reply> {
    for (let attempts = 1; ; attempts += 1) {
      try {
        return (await attempt()) as Reply;
      } catch (error) {
        if (!(error instanceof UnavailableError) || attempts === 100) throw error;
        this.wait(200);
      }
    }
  }
}
