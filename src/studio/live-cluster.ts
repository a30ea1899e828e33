import { type Address, address, type NodeId, nodeOf } from '../kernel/address.ts';
import type { World } from '../kernel/spec.ts';
import { Clients } from '../protocols/raft/clients.ts';
import { keyValueService } from '../protocols/raft/index.ts';
import { Server } from '../protocols/raft/raft.ts';
import { Simulation } from '../runtimes/sim/simulation.ts';

export const SERVERS: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e'];
export const CLIENT: NodeId = 'clients';

/** Every message takes equally long, so that its position follows from the time at which it was sent. */
const LATENCY_MS = 60;
/** The catalogue's Raft never truncates its log. To bound its memory, the cluster starts over after this long. */
export const LIFETIME_MS = 180_000;
/** More than fit into a lifetime, because a write takes at least four message delays. */
const WRITES = LIFETIME_MS / (4 * LATENCY_MS) + 1;
const WRITES_BEFORE_START = 3;

export interface Flight {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly kind: 'heartbeat' | 'write' | 'election';
  readonly sentAtMs: number;
}

/** The home page's cluster: five Raft servers and a client that keeps writing, in the simulator. */
export class LiveCluster {
  #flights: Flight[] = [];
  readonly #crashed = new Map<Address, Server>();
  #seed = 1;
  #simulation: Simulation = this.#start();

  get world(): World {
    return this.#simulation;
  }

  /** The messages in flight, each with the share of its way that it has covered. */
  get flights(): readonly (Flight & { readonly progress: number })[] {
    const { nowMs } = this.#simulation;
    return this.#flights.map((flight) => ({ ...flight, progress: (nowMs - flight.sentAtMs) / LATENCY_MS }));
  }

  /** Number of writes that have been acknowledged to the client. */
  get writes(): number {
    return writesIn(this.#simulation);
  }

  get leader(): NodeId | undefined {
    const leaders = this.#simulation.all(Server).filter(([, { role }]) => role === 'leader');
    return leaders.sort(([, a], [, b]) => b.currentTerm - a.currentTerm)[0]?.[0];
  }

  get down(): readonly NodeId[] {
    return SERVERS.filter((node) => !this.#simulation.isUp(node));
  }

  /** The servers that are down, as they were when they crashed. Their logs are on their disks. */
  get crashed(): ReadonlyMap<Address, Server> {
    return this.#crashed;
  }

  /** Returns a server, or undefined if it is down. */
  server(node: NodeId): Server | undefined {
    return this.#simulation.all(Server).find(([at]) => at === node)?.[1];
  }

  /** Crashes a server that is up, or restarts one that is down. */
  toggle(node: NodeId): void {
    const server = this.server(node);
    if (server === undefined) {
      this.#crashed.delete(address(node));
      this.#simulation.restart(node);
      return;
    }
    // The writes in progress reach the disk, so that the log in memory is the log that the server will recover.
    this.#crashed.set(address(node), server);
    this.#simulation.crash(node, { survivors: Number.POSITIVE_INFINITY, torn: false });
  }

  /** Advances virtual time. */
  advance(ms: number): void {
    if (this.#simulation.nowMs >= LIFETIME_MS) {
      this.#seed += 1;
      this.#crashed.clear();
      this.#simulation = this.#start();
    }
    this.#simulation.run({ untilMs: this.#simulation.nowMs + ms });
    const { nowMs } = this.#simulation;
    this.#flights = this.#flights.filter(({ sentAtMs }) => nowMs - sentAtMs < LATENCY_MS);
  }

  /** Returns a cluster that already has a leader and a few entries. */
  #start(): Simulation {
    const puts = Array.from(
      { length: WRITES },
      (_, index) => ({ type: 'put', key: 'x', value: String(index) }) as const,
    );
    const simulation = new Simulation({
      seed: this.#seed,
      nodes: new Map(Object.entries(keyValueService(SERVERS, { operations: { ann: puts }, pauseMs: 200 }))),
      network: { latency: { minMs: LATENCY_MS, meanMs: LATENCY_MS, maxMs: LATENCY_MS } },
      observer: {
        onStep: () => {},
        onSend: ({ from, to, message }, sentAtMs) => {
          this.#flights.push({ from: nodeOf(from), to: nodeOf(to), kind: kindOf(message), sentAtMs });
        },
      },
    });
    simulation.run({ until: () => writesIn(simulation) >= WRITES_BEFORE_START });
    this.#flights = [];
    return simulation;
  }
}

function writesIn(world: Pick<World, 'all'>): number {
  return world.all(Clients)[0]?.[1].completed['ann'] ?? 0;
}

function kindOf({
  type,
  entries = [],
}: {
  readonly type: string;
  readonly entries?: readonly unknown[];
}): Flight['kind'] {
  if (type === 'requestVote' || type === 'vote') return 'election';
  return type === 'request' || type === 'reply' || entries.length > 0 ? 'write' : 'heartbeat';
}
