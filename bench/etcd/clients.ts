/** Concurrent clients that share connections as those of etcd's `benchmark` program do. */
import assert from 'node:assert/strict';
import { ownCpuMicros } from '../../test/support/process-usage.ts';
import { quantile } from '../../test/support/quantile.ts';
import type { Cluster } from './cluster.ts';
import { Connection } from './connection.ts';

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
  readonly #count: number;
  /** Each client's connection. If there are more connections than clients, operations use them in turn. */
  readonly connections: readonly Connection[];

  private constructor(cluster: Cluster, count: number, connections: readonly Connection[]) {
    this.#count = count;
    this.#cluster = cluster;
    this.connections = connections;
  }

  /** Connections go to the members in turn, beginning with the leader, and clients go to the connections in turn. */
  static async connect(cluster: Cluster, clients: number, connections: number): Promise<Clients> {
    const { leader, others } = await cluster.roles();
    const members = repeat([leader, ...others], connections);
    const opened = await Promise.all(members.map(({ address }) => Connection.open(address)));
    return new Clients(cluster, clients, repeat(opened, Math.max(clients, connections)));
  }

  /** Runs `total` operations. Each client starts its next one when its last has completed. */
  async run(total: number, operation: Operation): Promise<Timing> {
    const latenciesMs = new Float64Array(total);
    const { length } = this.connections;
    let next = 0;
    const work = async (client: number): Promise<void> => {
      while (next < total) {
        const index = next++;
        const connection = this.connections[length > this.#count ? index % length : client];
        assert(connection !== undefined);
        const sentMs = performance.now();
        await operation(connection, index, client);
        latenciesMs[index] = performance.now() - sentMs;
      }
    };
    const [cpuSeconds, generatorCpu, startMs] = [this.#cluster.cpuSeconds(), ownCpuMicros(), performance.now()];
    await Promise.all(Array.from({ length: this.#count }, (_, client) => work(client)));
    const elapsedMs = performance.now() - startMs;
    const generatorMicros = ownCpuMicros() - generatorCpu;
    return {
      perSecond: (1_000 * total) / elapsedMs,
      cpuMicros: (1e6 * (this.#cluster.cpuSeconds() - cpuSeconds)) / total,
      generatorCpuMicros: generatorMicros / total,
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
