import assert from 'node:assert/strict';
import type { NodeId } from '../../src/kernel/address.ts';
import type { NodeDefinition } from '../../src/kernel/process.ts';
import { NODE_TICK_MS } from '../../src/runtimes/host/tick.ts';
import type { SimulationOptions } from '../../src/runtimes/sim/options.ts';
import { Simulation } from '../../src/runtimes/sim/simulation.ts';
import type { RunningMember } from '../../src/store/server/member/member.ts';
import type { MemberOptions } from '../../src/store/server/member/options.ts';
import type { StoreMap } from '../../src/store/sharding/map.ts';
import type { AdminRequest } from '../../src/store/sharding/placement/messages.ts';
import type { Settings } from '../../src/store/sharding/placement/settings.ts';
import { Incarnation } from '../../src/store/simulated/incarnation.ts';
import { type HostingMachine, hostingNode } from '../../src/store/simulated/machine.ts';
import { simulatedMember } from '../../src/store/simulated/member.ts';
import { Cpus } from './simulated-cpu.ts';
import { VirtualTime } from './virtual-time.ts';

export interface SimulatedStoreOptions {
  readonly simulation: Pick<SimulationOptions, 'seed' | 'network' | 'disk' | 'observer'>;
  readonly initialMembers: readonly NodeId[];
  /** Defines a member's processes. `joins` is false for the initial members. */
  readonly define: (options: MemberOptions, joins: boolean) => NodeDefinition;
  /** Called after every boot of a member. */
  readonly onStart?: (member: RunningMember, incarnation: Incarnation) => void;
  /** The member that takes admin requests and supplies the map. Default: the core's leader. */
  readonly adminMember?: NodeId;
  /** The interval at which `until` checks its condition. */
  readonly pollMs: number;
  /** The limit on one wait or admin request. A whole run may take ten times as long. */
  readonly waitMsMax: number;
}

/** Real members and clients in virtual time, on the simulated machines of `simulate`. */
export class SimulatedStore {
  readonly simulation: Simulation;
  readonly initialMembers: readonly NodeId[];
  /** The members' simulated CPUs. Work takes no time until `cpus.costs` is set. */
  readonly cpus: Cpus = new Cpus();
  protected readonly running: Map<NodeId, { member: RunningMember; incarnation: Incarnation }> = new Map();
  protected readonly machines: Map<NodeId, HostingMachine> = new Map();
  readonly #options: SimulatedStoreOptions;
  readonly #time: VirtualTime;
  readonly #wake = (): void => this.#time.wake();

  constructor(options: SimulatedStoreOptions) {
    this.#options = options;
    this.initialMembers = options.initialMembers;
    const { machines } = this;
    this.simulation = new Simulation({
      ...options.simulation,
      machine: class extends this.cpus.machine {
        override boot(): void {
          machines.set(this.id, this);
          super.boot();
        }
      },
      nodes: new Map(this.initialMembers.map((name) => [name, this.defineMember(name)])),
      paranoid: false,
      checkDeterminism: false, // members and clients run outside the handlers
    });
    this.#time = new VirtualTime(this.simulation);
  }

  get members(): RunningMember[] {
    return [...this.running.values()].map(({ member }) => member);
  }

  /** The core's leader, or any member during an election. */
  get leader(): RunningMember {
    return this.members.find(({ core }) => core.isLeader) ?? this.members[0] ?? assert.fail('no member is running');
  }

  get map(): StoreMap {
    return this.#adminMember.core.machine.state.map;
  }

  get #adminMember(): RunningMember {
    return this.members.find(({ name }) => name === this.#options.adminMember) ?? this.leader;
  }

  /** Advances virtual time until `body` has ended. */
  run<Result>(body: () => Promise<Result>): Promise<Result> {
    return this.#time.run(body(), 10 * this.#options.waitMsMax);
  }

  sleep(ms: number): Promise<void> {
    return this.#time.sleep(ms);
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    const { pollMs, waitMsMax } = this.#options;
    for (let waitedMs = 0; !holds(); waitedMs += pollMs) {
      assert(waitedMs < waitMsMax, `waited ${waitedMs} ms until ${what}`);
      await this.sleep(pollMs);
    }
  }

  /**
   * Calls `callback` periodically until the member crashes, except during a pause. Unlike a member's timer, it does not
   * change a seed's run.
   */
  repeat({ name }: RunningMember, intervalMs: number, callback: () => void): void {
    const machine = this.machines.get(name) ?? assert.fail(`${name} must have booted`);
    const { incarnation } = machine;
    const run = (): void => {
      if (!machine.isUp || machine.incarnation !== incarnation) return;
      schedule();
      callback();
      this.#wake();
    };
    const schedule = () => this.simulation.after(intervalMs, () => machine.whenRunning(run));
    schedule();
  }

  untilLeader(): Promise<void> {
    return this.until('a leader is elected', () => this.members.some(({ core }) => core.isLeader));
  }

  async request(wish: AdminRequest): Promise<void> {
    assert.equal(await this.#adminMember.run({ type: 'wish', wish }, { timeoutMs: this.#options.waitMsMax }), null);
  }

  /** Like `shards grow`. Waits until the first splits have ended. */
  async grow(settings: Partial<Settings>): Promise<void> {
    await this.untilLeader();
    await this.request({ type: 'grow', settings });
    await this.until('the store is sharded', () => this.map.shards.length > 0 && this.map.splits.length === 0);
  }

  /** Adds a machine without a member, from which `connectFrom` can connect a client. */
  addMachine(name: NodeId, incarnationCount = 1): Incarnation {
    const incarnation = new Incarnation(name, incarnationCount, this.simulation, this.#wake);
    this.simulation.add(
      name,
      hostingNode(() => incarnation),
    );
    return incarnation;
  }

  protected defineMember(name: NodeId): NodeDefinition {
    const { define, onStart } = this.#options;
    const joins = !this.initialMembers.includes(name);
    return simulatedMember({
      name,
      members: joins ? [name] : this.initialMembers,
      wake: this.#wake,
      createIncarnation: (count) => new Incarnation(name, count, this.simulation, this.#wake),
      define: (options) => define(options, joins),
      onStart: (member, incarnation) => {
        this.running.set(name, { member, incarnation });
        this.repeat(member, NODE_TICK_MS, () => member.onTick());
        onStart?.(member, incarnation);
      },
    });
  }
}
