import { address } from '../../kernel/address.ts';
import { loadStored } from '../../kernel/data/stored.ts';
import { type AnyProcess, type Boot, type NodeDefinition, processesOf } from '../../kernel/process.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING, type Timing } from '../../replication/options.ts';
import { PULSE, Pulse } from '../../replication/quiescence/node-heartbeat.ts';
import { type StoreNodeOptions, storeNode } from '../machine/node.ts';
import { CoreMachine } from './core/machine.ts';
import { CoreReplica } from './core/replica.ts';
import { seedV6 } from './formats/replica-manager.ts';
import type { ShardingLimits } from './limits.ts';
import { REPLICA_MANAGER, ROUTER } from './map.ts';
import { ReplicaManager } from './replica-manager.ts';
import { Router } from './router/router.ts';
import { GroupMachine } from './shard/machine.ts';
import { GroupReplica } from './shard/replica.ts';

/** Memory limits per group. They are lower than the core's because a node hosts many groups. */
const GROUP_LIMITS = { flushBytes: 8 << 20, retainedBytes: 16 << 20 };

/**
 * Maximum heartbeat interval for routers. They count their timeouts in heartbeat intervals, so with a longer one the
 * timeouts would outlast a request.
 */
const ROUTER_HEARTBEAT_MS_MAX = 250;

export interface ShardableNodeOptions extends StoreNodeOptions {
  readonly limits?: StoreNodeOptions['limits'] & Partial<ShardingLimits>;
  /** Overrides `limits` for the replicas of shards. */
  readonly groupLimits?: StoreNodeOptions['limits'];
  /**
   * Timing of node heartbeats. A longer interval costs less, but quiescent groups take longer to detect a failed
   * leader.
   */
  readonly pulse?: Partial<Timing>;
  /** Replacement classes, with which tests inject bugs. */
  readonly groupMachine?: typeof GroupMachine;
  readonly groupReplica?: typeof GroupReplica;
  readonly router?: typeof Router;
}

/**
 * Defines a node of a store that can be sharded. Until sharding is enabled, the router, the replica manager and the
 * node heartbeat receive no messages and set no timers.
 */
export function shardableNode(options: ShardableNodeOptions): NodeDefinition {
  const timing = { ...DEFAULT_TIMING, ...options.timing };
  const { domain, leaderDomain } = options;
  const routing = routerTiming(timing);
  const limits = { ...DEFAULT_LIMITS, ...GROUP_LIMITS, ...options.limits, ...options.groupLimits };
  const core = storeNode({ replica: CoreReplica, machine: CoreMachine, ...options });
  const definition = (boot: Boot) =>
    new Map<string, AnyProcess>([
      ...processesOf(core, boot),
      [ROUTER, new (options.router ?? Router)({ ...options, node: boot.node, life: boot.life, timing: routing })],
      [PULSE, new Pulse({ life: boot.life, timing: { ...timing, ...options.pulse } })],
      [
        REPLICA_MANAGER,
        new ReplicaManager(
          { node: boot.node, domain: domain ?? boot.node, leaderDomain, timing: routing },
          options.forceNewCluster,
        ),
      ],
    ]);
  const spawn = ({ node, life, storage: own }: Boot, name: string, seed: unknown): AnyProcess => {
    const { group, initial, predecessor } = loadStored(seedV6, `the record that starts process "${name}"`, seed);
    const storage = own();
    const machine = new (options.groupMachine ?? GroupMachine)(storage, group, address(node, ROUTER), options);
    return new (options.groupReplica ?? GroupReplica)({
      node,
      life,
      timing,
      reads: options.reads,
      domain,
      leaderDomain,
      waivesLease: options.reads === 'quorum',
      limits,
      initial,
      predecessor,
      resumption: options.resumptionOf?.(name),
      storage,
      machine,
      rests: true,
    });
  };
  return Object.assign(definition, { spawn, relays: true });
}

/** Keeps a heartbeat interval that an operator has chosen within the range that suits routers and replica managers. */
function routerTiming(timing: Timing): Timing {
  if (timing.toleratedStallMs === undefined) return timing;
  const heartbeatMs = Math.max(DEFAULT_TIMING.heartbeatMs, Math.min(timing.heartbeatMs, ROUTER_HEARTBEAT_MS_MAX));
  return { ...timing, heartbeatMs };
}
