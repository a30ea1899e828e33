import assert from 'node:assert/strict';
import { type Address, type NodeId, nodeOf, processOf } from '../../exports/kernel.ts';
import { membershipOf, type PaxosMessage, Replica } from '../../exports/protocols.ts';
import { FORMAT } from '../../kernel/version.ts';
import { fromByteString, toByteString } from '../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../api/command_pb.ts';
import type { GroupId } from '../api/shard.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { range } from '../machine/requests.ts';
import { NODES, SimulatedCluster } from './cluster.fixture.ts';
import { CoreReplica } from './core/replica.ts';
import { decodeBatch } from './formats/command-batch.ts';
import { commandV6 } from './formats/requests.ts';
import { replicaName } from './map.ts';
import { type CoreCommand, decodeEnvelope, type GroupCommand, type RequestId } from './messages.ts';
import { type ShardableNodeOptions, shardableNode } from './node.ts';
import { Router, type RouterMessage } from './router/router.ts';
import { GroupReplica } from './shard/replica.ts';

/** Long enough for any request that is not blocked, and shorter than every timeout. */
const MOMENT_MS = 80;

type Arrival = { readonly from: Address; readonly to: Address; readonly message: RouterMessage };

/** Holds back matching messages until the test releases or drops them. */
class Hold {
  readonly held: Arrival[] = [];
  matches: (arrival: Arrival) => boolean;
  readonly #cluster: SimulatedCluster;

  constructor(cluster: SimulatedCluster, matches: Hold['matches']) {
    this.#cluster = cluster;
    this.matches = matches;
  }

  release(): void {
    this.lose();
    for (const { from, to, message } of this.held)
      this.#cluster.simulation.deliver(nodeOf(to), processOf(to), message, from);
  }

  lose(): void {
    this.matches = () => false;
  }
}

/** Simulates a store with the keys below `m` in group 2 and the others in group 3, whose messages a test holds back. */
export class ByHand extends SimulatedCluster {
  readonly #holds: Hold[];

  constructor(options: Partial<ShardableNodeOptions>, { isGrown = true }: { readonly isGrown?: boolean } = {}) {
    const holds: Hold[] = [];
    const node = shardableNode({
      initial: { ...membershipOf(NODES), format: FORMAT },
      ...options,
      ...withHolds(holds, options),
    });
    super({ nodes: new Map(NODES.map((name) => [name, node])), paranoid: false });
    this.#holds = holds;
    if (!isGrown) return;
    this.grow(['m']);
    this.settle();
    for (const name of NODES) this.call(range(fromByteString('a'), { end: fromByteString('z') }), name);
    for (const name of NODES) this.call({ type: 'leases' }, name);
  }

  holdAll(matches: Hold['matches']): Hold {
    const hold = new Hold(this, matches);
    this.#holds.push(hold);
    return hold;
  }

  /** Delays a group's commands of one type, optionally from one router only. `numbered` delays its revisions instead. */
  hold(group: GroupId, type: GroupCommand['type'] | 'numbered', sender?: NodeId): Hold {
    return this.holdAll(
      ({ from, to, message }) =>
        processOf(to) === replicaName(group) && typeOf(message) === type && nodeOf(from) === (sender ?? nodeOf(from)),
    );
  }

  /** Cuts one replica off from all other nodes. The rest of its node is not affected. */
  isolate(group: GroupId, node: NodeId): Hold {
    const isIt = (at: Address) => nodeOf(at) === node && processOf(at) === replicaName(group);
    return this.holdAll(({ from, to }) => nodeOf(from) !== nodeOf(to) && (isIt(from) || isIt(to)));
  }

  /** Waits until a group has a leader other than `deposed`, and returns it. */
  leaderOf(group: GroupId, deposed?: NodeId): NodeId {
    const find = () =>
      this.simulation
        .all(Replica)
        .find(([at, { isLeader, node }]) => isLeader && node !== deposed && processOf(at) === replicaName(group));
    this.until(() => find() !== undefined);
    return find()?.[1].node ?? '';
  }

  /** Runs a request until it blocks, and returns a function that waits for its response. */
  ask(request: StoreRequest, node: NodeId = 'a', requestId?: RequestId): () => StoreResponse {
    const id = this.begin({ type: 'request', request, principal: TRUSTED, ...(requestId && { requestId }) }, node);
    this.wait(MOMENT_MS);
    return () => this.reply(id);
  }

  /** Lists the keys that exist at a revision, or at the latest one. */
  keys(revision = 0): string {
    return keysIn(this.call(range(fromByteString('a'), { end: fromByteString('z'), revision })));
  }
}

export function keysIn(response: StoreResponse): string {
  assert(response.type === 'range');
  return response.kvs.map(({ key }) => toByteString(key)).join('');
}

/** Returns the commands that a message carries: one, or those of a batch. */
export function commandsIn(message: RouterMessage): readonly (GroupCommand | CoreCommand)[] {
  if (message.type !== 'request' || message.command.type !== 'execute') return [];
  const single = decodeEnvelope(commandV6, message.command.body);
  return single === null ? (decodeBatch(message.command.body) ?? []) : [single];
}

/** Returns the type of a message, or that of its first command. */
export function typeOf(message: RouterMessage): string | undefined {
  return commandsIn(message)[0]?.type ?? message.type;
}

function withHolds(
  holds: readonly Hold[],
  { replica = CoreReplica, groupReplica = GroupReplica, router = Router }: Partial<ShardableNodeOptions>,
): Partial<ShardableNodeOptions> {
  const arrives = (arrival: Arrival) => holds.find(({ matches }) => matches(arrival))?.held.push(arrival) === undefined;
  return {
    replica: class extends replica {
      override onMessage(from: Address, message: PaxosMessage) {
        if (arrives({ from, to: this.self, message })) super.onMessage(from, message);
      }
    },
    groupReplica: class extends groupReplica {
      override onMessage(from: Address, message: PaxosMessage) {
        if (arrives({ from, to: this.self, message })) super.onMessage(from, message);
      }
    },
    router: class extends router {
      override onMessage(from: Address, message: RouterMessage) {
        if (arrives({ from, to: this.self, message })) super.onMessage(from, message);
      }
    },
  };
}
