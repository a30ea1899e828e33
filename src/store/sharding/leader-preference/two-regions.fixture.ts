import { type Address, address, type NodeId, nodeOf, processOf } from '../../../kernel/address.ts';
import { FORMAT } from '../../../kernel/version.ts';
import { membershipOf } from '../../../replication/membership/membership.ts';
import type { ReplicaOutput } from '../../../replication/messages.ts';
import type { Replica } from '../../../replication/replica.ts';
import { GATEWAY, REPLICA } from '../../machine/process-names.ts';
import { NODES, SimulatedCluster } from '../cluster.fixture.ts';
import { CoreReplica } from '../core/replica.ts';
import { type ShardableNodeOptions, shardableNode } from '../node.ts';
import { GroupReplica } from '../shard/replica.ts';

const DOMAINS: Readonly<Record<NodeId, string>> = { a: 'east/1', b: 'east/2', c: 'west' };

export interface TwoRegionsOptions extends Pick<ShardableNodeOptions, 'timing' | 'reads'> {
  readonly seed?: number;
}

function latencyOf(roundTripMs: number) {
  const ms = roundTripMs / 2;
  return { minMs: ms, meanMs: ms + 0.05, maxMs: ms + 0.5 };
}

/** Members a and b are 2 ms apart in the east, and c is 70 ms away in the west. */
export class TwoRegions extends SimulatedCluster {
  /** @param leaderDomains  the preferred leader domain of all members, or a list with one for each member */
  constructor(
    leaderDomains: string | readonly (string | undefined)[],
    { seed = 1, ...options }: TwoRegionsOptions = {},
  ) {
    const initial = { ...membershipOf(NODES), format: FORMAT };
    const nodes = NODES.map((node, index) => {
      const leaderDomain = typeof leaderDomains === 'string' ? leaderDomains : leaderDomains[index];
      return [node, shardableNode({ ...options, initial, domain: DOMAINS[node], leaderDomain })] as const;
    });
    const links = [{ from: 'east', to: 'east', latency: latencyOf(2) }];
    const network = { latency: latencyOf(70), fifo: true, links };
    super({ seed, nodes: new Map(nodes), domains: { east: ['a', 'b'] }, network, paranoid: false });
  }

  /**
   * Notifies the gateway of a new leader, as a real member does. The gateway would otherwise wait for its retry timer.
   */
  protected override onOutput(output: ReplicaOutput, from: Address): void {
    if (output.type !== 'following' || processOf(from) !== REPLICA) return;
    const node = nodeOf(from);
    const { round } = this.core(node).acceptor.promised;
    this.simulation.deliver(node, GATEWAY, { type: 'leaderFound', leader: address(output.leader, REPLICA), round });
  }

  core(node: NodeId): CoreReplica {
    return this.simulation.process(address(node, REPLICA)) as CoreReplica;
  }

  get #replicas(): (readonly [string, Replica])[] {
    return [...this.simulation.all(CoreReplica), ...this.simulation.all(GroupReplica)];
  }

  /** The leader of each group, as one letter per group, starting with the core. */
  get leaders(): string {
    return this.#replicas.map(([, { isLeader, node }]) => (isLeader ? node : '')).join('');
  }

  /** The ballot rounds of all groups' leaders. The string changes with every election in any group. */
  get rounds(): string {
    return this.#replicas.flatMap(([, { leader }]) => leader.term?.ballot.round ?? []).join();
  }

  /** Makes a member the leader of all groups, as if it had won their elections. */
  elect(node: NodeId): this {
    this.wait(2_000);
    const own = this.#replicas.filter(([, replica]) => replica.node === node);
    for (const [at, { acceptor }] of own) {
      const takeOver = { type: 'takeOver', released: acceptor.promised };
      this.simulation.deliver(node, at.slice(node.length + 1), takeOver);
    }
    this.until(() => this.leaders === node.repeat(own.length));
    return this;
  }

  /** Returns the time until the leaders match, in steps of 100 ms, or infinity if they do not within `withinMs`. */
  msUntilLeaders(pattern: RegExp, withinMs: number): number {
    for (let ms = 0; ms <= withinMs; ms += 100) {
      if (pattern.test(this.leaders)) return ms;
      this.wait(100);
    }
    return Number.POSITIVE_INFINITY;
  }
}
