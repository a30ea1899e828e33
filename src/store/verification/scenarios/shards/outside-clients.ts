import type { NodeId } from '../../../../kernel/address.ts';
import { assert } from '../../../../kernel/assert.ts';
import { Random } from '../../../../kernel/random.ts';
import type { LivenessPhase } from '../../../../lab/scenarios/liveness-phase.ts';
import type { Protocol } from '../../../../lab/scenarios/protocol.ts';
import type { SimulatedWorld } from '../../../../runtimes/sim/world.ts';
import { DeadShardPhase } from '../dead-shard/phase.ts';
import { drawWatchedRanges } from '../dead-shard/workload.ts';
import { membersAmong, probeKeysOf } from '../liveness.ts';
import { AuthClient } from './auth-client.ts';
import { OutsideCalls } from './outside-calls.ts';
import { Watchers } from './watchers.ts';

/** The clients of one seed that run outside any process. */
export interface OutsideClientsOptions {
  readonly watches: number;
  readonly hasAuth: boolean;
  /** Time after which the auth client starts no round, unless there is a liveness phase. */
  readonly untilMs: number;
  /** Whether the liveness phase is the one with a dead shard. Default: false. */
  readonly hasDeadShard?: boolean;
}

interface OutsideClients {
  readonly watchers: Watchers;
  readonly auth: AuthClient | null;
  readonly deadShard: DeadShardPhase | null;
  /** Number of rounds that the auth client had completed when the liveness phase began. */
  roundsBefore: number | null;
}

/** Adds watches and permission checks to a sharded store, with their properties and their part in the liveness phase. */
export function withOutsideClients(
  store: Protocol,
  nodes: readonly NodeId[],
  options: OutsideClientsOptions,
): Protocol {
  const attached = new WeakMap<SimulatedWorld, OutsideClients>();
  const clientsIn = (world: SimulatedWorld): OutsideClients => {
    const clients = attached.get(world);
    assert(clients !== undefined, 'the watch and auth clients must be attached to the simulation');
    return clients;
  };
  const { spec, livenessPhase } = store;
  const { hasDeadShard = false } = options;
  return {
    ...store,
    attach: (simulation) => {
      const calls = new OutsideCalls(simulation);
      const random = new Random(simulation.seed);
      const ranges = hasDeadShard ? drawWatchedRanges(random.fork('ranges')) : [];
      const watchers = new Watchers(options.watches, ranges, nodes, calls, random.fork('watchers'));
      const auth = options.hasAuth ? new AuthClient(nodes, calls, random.fork('auth client'), hasDeadShard) : null;
      const deadShard = hasDeadShard
        ? new DeadShardPhase(calls, watchers, auth, options.untilMs, random.fork('dead shard'))
        : null;
      if (livenessPhase === undefined) simulation.at(options.untilMs, () => auth?.stop());
      attached.set(simulation, { watchers, auth, deadShard, roundsBefore: null });
      return (from, output) => calls.consume(from, output);
    },
    spec: {
      ...spec,
      goals: {
        ...spec.goals,
        'watch event': (world) => attached.get(world)?.watchers.hasEvents === true,
        'permission revoked': (world) => (attached.get(world)?.auth?.rounds ?? 0) > 0,
        'dead shard': (world) => Boolean(attached.get(world)?.deadShard?.blocked),
        'transaction in doubt': (world) => (attached.get(world)?.deadShard?.blocked?.inDoubtCount ?? 0) > 0,
        'transfer while in doubt': (world) => attached.get(world)?.deadShard?.hasTransferInDoubt === true,
      },
    },
    checkers: {
      ...store.checkers,
      watches: (_, world) => clientsIn(world).watchers.check(),
      permissions: (_, world) => clientsIn(world).auth?.violation ?? null,
    },
    ...(livenessPhase !== undefined && { livenessPhase: extendPhase(livenessPhase, clientsIn) }),
  };
}

function extendPhase(phase: LivenessPhase, clientsIn: (world: SimulatedWorld) => OutsideClients): LivenessPhase {
  return {
    ...phase,
    missingProgress: (world, healthy) => {
      const clients = clientsIn(world);
      const { watchers, auth, deadShard } = clients;
      if (deadShard !== null) return deadShard.advance();
      const members = membersAmong(world, healthy);
      if (members.length > 0) watchers.confineTo(members);
      if (members.length > 0 && auth !== null) auth.nodes = members;
      clients.roundsBefore ??= auth?.rounds ?? 0;
      if (auth !== null && auth.rounds > clients.roundsBefore) auth.stop();
      return (
        phase.missingProgress(world, healthy) ??
        watchers.findLagging(new Set(members.flatMap(probeKeysOf))) ??
        (auth?.rounds === clients.roundsBefore ? 'a change of permissions did not complete' : null)
      );
    },
  };
}
