/** Concurrent clients that share connections as those of etcd's `benchmark` program do. */
import type { Cluster } from './cluster.ts';
import { Connection } from './connection.ts';
import { quantile } from './quantile.ts';

export interface Timing {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** CPU time per operation, of all members together. */
  readonly cpuMicros: number;
  readonly generatorCpuMicros: number;
}

/** Sends the operation with this number, and checks its response. */
export type Operation = (connection: Connection, index: number, client: number) => Promise<unknown>;

export class Clients {
  readonly #cluster: Cluster;
  /** Each client's connection. */
  readonly connections: readonly Connection[];

  private constructor(cluster: Cluster, connections: readonly Connection[]) {
    this.#cluster = cluster;
    this.connections = connections;
  }

  /** Connections go to the members in turn, beginning with the leader, and clients go to the connections in turn. */
  static async connect(cluster: Cluster, clients: number, connections: number): Promise<Clients> {
    const { leader, others } = await cluster.roles();
    const members = repeat([leader, ...others], connections);
    const opened = await Promise.all(members.map(({ address }) => Connection.open(address)));
    return new Clients(cluster, repeat(opened, clients));
  }

  /** Runs `total` operations. Each client starts its next one when its last has completed. */
  async run(total: number, operation: Operation): Promise<Timing> {
    const latenciesMs = new Float64Array(total);
    let next = 0;
    const work = async (connection: Connection, client: number): Promise<void> => {
      while (next < total) {
        const index = next++;
        const sentMs = performance.now();
        await operation(connection, index, client);
        latenciesMs[index] = performance.now() - sentMs;
      }
    };
    const [cpuSeconds, generatorCpu, startMs] = [this.#cluster.cpuSeconds(), process.cpuUsage(), performance.now()];
    await Promise.all(this.connections.map(work));
    const elapsedMs = performance.now() - startMs;
    const { user, system } = process.cpuUsage(generatorCpu);
    return {
      perSecond: (1_000 * total) / elapsedMs,
      cpuMicros: (1e6 * (this.#cluster.cpuSeconds() - cpuSeconds)) / total,
      generatorCpuMicros: (user + system) / total,
      p50Ms: quantile(latenciesMs, 0.5),
      p99Ms: quantile(latenciesMs, 0.99),
    };
  }

  [Symbol.dispose](): void {
    for (const connection of this.connections) connection[Symbol.dispose]();
  }
}

export function scaled(count: number, scale: number): number {
  return Math.ceil(count * scale);
}

function repeat<T>(items: readonly T[], length: number): T[] {
  return Array.from({ length: Math.ceil(length / items.length) }, () => items)
    .flat()
    .slice(0, length);
}
