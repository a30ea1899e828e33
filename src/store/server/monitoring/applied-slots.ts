import { Replica } from '../../../replication/replica.ts';
import type { Host } from '../../../runtimes/host/host.ts';
import { REPLICA } from '../../machine/process-names.ts';

/**
 * Counts the log slots that a member's replicas have applied, for etcd's proposal metrics.
 *
 * With a single group this is the log position, as in etcd. In a sharded store the sum of the positions would jump when
 * a replica arrives or leaves, and distort every rate. So there it starts at 0 with the process, and each replica adds
 * only what it applies after it was first seen.
 */
export class AppliedSlots {
  readonly #host: Pick<Host, 'processes' | 'inspect'>;
  /** The position of each replica at the last update, by process name. */
  #positions: ReadonlyMap<string, number>;
  #total = 0;

  constructor(host: Pick<Host, 'processes' | 'inspect'>, isSharded: boolean) {
    this.#host = host;
    this.#positions = new Map(isSharded ? [] : [[REPLICA, 0]]);
    this.update();
  }

  /** Returns the current total. Call it regularly, so that it notices new replicas. */
  update(): number {
    const positions = new Map<string, number>();
    for (const name of this.#host.processes) {
      const replica = this.#host.inspect(name);
      if (!(replica instanceof Replica)) continue;
      const { chosen } = replica.learner;
      positions.set(name, chosen);
      this.#total += Math.max(0, chosen - (this.#positions.get(name) ?? chosen));
    }
    this.#positions = positions;
    return this.#total;
  }
}
