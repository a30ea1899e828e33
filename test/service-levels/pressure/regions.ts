/** Three members in three regions, with real sizes and default settings, and an instance of a service beside each. */
import type { Store } from '../../../src/store/facade/store.ts';
import { Deployment, type DeploymentOptions, type Instance, type Topology } from '../deployment.ts';

export const REGIONS = ['a', 'b', 'c'] as const;
export type Region = (typeof REGIONS)[number];

export interface Links {
  /** Round-trip times between a and b, a and c, and b and c. */
  readonly roundTripsMs: readonly [number, number, number];
  readonly megabits: number;
}

export interface Setting {
  readonly topology: Topology;
  /** The clients' protocol. A gRPC client knows only the member in its own region. */
  readonly protocol: 'native' | 'grpc';
  readonly seed: number;
  /** The links between the regions, or null for a single fast network. */
  readonly links: Links | null;
  /** The member that leads the core. */
  readonly leader: Region;
  readonly reads?: DeploymentOptions['reads'];
  readonly disk?: DeploymentOptions['disk'];
}

export interface Call {
  readonly startMs: number;
  readonly endMs: number;
  /** The call's error, or null if it succeeded. */
  readonly error: string | null;
}

export const TIMEOUT_MS = 5_000;

export class Regions {
  readonly deployment: Deployment;
  readonly stores: Record<Region, Store>;
  readonly #instances: Instance[];

  static run<R>(setting: Setting, body: (regions: Regions) => Promise<R>): Promise<R> {
    const run = async (deployment: Deployment) => {
      while (deployment.leader.name !== setting.leader) {
        deployment.leader.node.deliver('replica', { type: 'abdicate', heir: setting.leader });
        await deployment.sleep(500);
      }
      const regions = new Regions(deployment, setting);
      if (setting.links !== null) regions.slowDown(setting.links);
      await deployment.sleep(1_000);
      await Promise.all(REGIONS.map((region) => regions.stores[region].put(`a/${region}`, '')));
      return body(regions);
    };
    const { topology, seed, reads, disk } = setting;
    return Deployment.run(topology, seed, run, { isFullSize: true, reads, disk });
  }

  private constructor(deployment: Deployment, { protocol }: Setting) {
    this.deployment = deployment;
    this.#instances = REGIONS.map(() => deployment.addInstance());
    const [a, b, c] = this.#instances.map((each, index) =>
      protocol === 'native' ? each.store : each.connectOverGrpc(TIMEOUT_MS, REGIONS[index]),
    );
    this.stores = { a, b, c };
  }

  get nowMs(): number {
    return this.deployment.simulation.nowMs;
  }

  /** Returns the name of the machine of a region's instance. */
  instanceIn(region: Region): string {
    return this.#instances[REGIONS.indexOf(region)].name;
  }

  slowDown({ roundTripsMs, megabits }: Links): void {
    const machinesIn = (region: Region) => [region, this.instanceIn(region)];
    for (const [i, from] of REGIONS.entries()) {
      for (const [j, to] of REGIONS.entries()) {
        if (i === j) continue;
        const links = machinesIn(from).flatMap((one) => machinesIn(to).map((other) => [one, other] as const));
        const bytesPerSecond = (megabits * 1e6) / 8;
        this.deployment.simulation.degrade(links, { extraMs: roundTripsMs[i + j - 1] / 2, loss: 0, bytesPerSecond });
      }
    }
  }

  async time(run: () => Promise<unknown>): Promise<Call> {
    const startMs = this.nowMs;
    const error = await run().then(() => null, String);
    return { startMs, endMs: this.nowMs, error };
  }

  /** Starts calls at a fixed rate, whether or not earlier ones have ended, and waits for all. */
  async offer(perSecond: number, seconds: number, run: (turn: number) => Promise<unknown>): Promise<Call[]> {
    const calls: Promise<Call>[] = [];
    for (let turn = 0; turn < perSecond * seconds; turn += 1) {
      calls.push(this.time(() => run(turn)));
      await this.deployment.sleep(1_000 / perSecond);
    }
    return Promise.all(calls);
  }
}
