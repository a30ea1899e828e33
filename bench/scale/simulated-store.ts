import assert from 'node:assert/strict';
import { type Address, type NodeId, processOf } from '../../src/exports/kernel.ts';
import { membershipOf } from '../../src/exports/protocols.ts';
import { Simulation } from '../../src/exports/sim.ts';
import type { Effect } from '../../src/kernel/process.ts';
import { FORMAT } from '../../src/kernel/version.ts';
import type { Store } from '../../src/store/client/store.ts';
import type { RunningMember } from '../../src/store/server/member/member.ts';
import { defineMemberNode } from '../../src/store/server/member/node-definition.ts';
import { commandsIn } from '../../src/store/sharding/by-hand.fixture.ts';
import { ROUTER, type StoreMap } from '../../src/store/sharding/map.ts';
import type { Settings } from '../../src/store/sharding/placement/settings.ts';
import type { RouterMessage } from '../../src/store/sharding/router/router.ts';
import { connectFrom } from '../../src/store/simulated/client.ts';
import { Incarnation } from '../../src/store/simulated/incarnation.ts';
import { hostingNode } from '../../src/store/simulated/machine.ts';
import { clientAddress, simulatedMember } from '../../src/store/simulated/member.ts';
import { Cpus } from '../../test/support/simulated-cpu.ts';
import { VirtualTime } from '../../test/support/virtual-time.ts';
import { inTurn, numbersBelow } from '../checkout/shop.ts';

interface SimulatedStoreOptions {
  readonly nodes: number;
  readonly seed: number;
  /** One-way delay of every link. */
  readonly latencyMs: number;
  /** Duration of a disk sync. Default: the simulator's. */
  readonly syncMs?: number;
}

const VOTERS = 3;
const POLL_MS = 20;
const RUN_MS_MAX = 3_600_000;

const fixed = (ms: number) => ({ minMs: ms, meanMs: ms, maxMs: ms });

/** Real members and clients in virtual time. Work takes no time until `cpus` has costs. */
export class SimulatedStore {
  /** Number of commands that routers have sent to groups. */
  commands = 0;
  readonly cpus: Cpus = new Cpus();
  readonly names: readonly NodeId[];
  readonly #members = new Map<NodeId, RunningMember>();
  readonly #simulation: Simulation;
  readonly #time: VirtualTime;
  readonly #wake = (): void => this.#time.wake();

  constructor({ nodes, seed, latencyMs, syncMs }: SimulatedStoreOptions) {
    this.names = numbersBelow(nodes).map((index) => `n${index}`);
    this.#simulation = new Simulation({
      seed,
      machine: this.cpus.machine,
      nodes: new Map(this.names.map((name) => [name, this.#defineMember(name)])),
      network: { fifo: true, latency: fixed(latencyMs) },
      disk: syncMs === undefined ? {} : { sync: fixed(syncMs) },
      observer: { onStep: (at, effects) => this.#countCommands(at, effects), onSend() {} },
      paranoid: false,
      checkDeterminism: false, // members and clients run outside the handlers
    });
    this.#time = new VirtualTime(this.#simulation);
  }

  get nowMs(): number {
    return this.#simulation.nowMs;
  }

  get map(): StoreMap {
    return this.#firstMember.core.machine.state.map;
  }

  get #firstMember(): RunningMember {
    return inTurn([...this.#members.values()], 0);
  }

  /** Advances virtual time until `body` has ended. */
  run<Result>(body: () => Promise<Result>): Promise<Result> {
    return this.#time.run(body(), RUN_MS_MAX);
  }

  sleep(ms: number): Promise<void> {
    return this.#time.sleep(ms);
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.sleep(POLL_MS);
  }

  async grow(settings: Partial<Settings>): Promise<void> {
    await this.until(() => this.#members.values().some(({ core }) => core.isLeader));
    const job = { type: 'wish', wish: { type: 'grow', settings } } as const;
    assert.equal(await this.#firstMember.run(job, { timeoutMs: RUN_MS_MAX }), null);
    await this.until(() => this.map.shards.length > 0 && this.map.splits.length === 0);
  }

  /** Returns a client on a machine of its own. Each lists another member first, or if `isPinned` uses only that one. */
  addClient(index: number, isPinned = false): Store {
    const name = `client-${index}`;
    const incarnation = new Incarnation(name, 1, this.#simulation, this.#wake);
    this.#simulation.add(
      name,
      hostingNode(() => incarnation),
    );
    const all = this.names.map((_, at) => clientAddress(inTurn(this.names, index + at)));
    const addresses = isPinned ? all.slice(0, 1) : all;
    return connectFrom(incarnation, this.names, { addresses, discover: !isPinned, timeoutMs: 30_000, user: null });
  }

  #defineMember(name: NodeId): ReturnType<typeof simulatedMember> {
    const names = this.names;
    const initial = { ...membershipOf(names.slice(0, VOTERS)), learners: names.slice(VOTERS), format: FORMAT };
    return simulatedMember({
      name,
      members: names,
      wake: this.#wake,
      createIncarnation: (count) => new Incarnation(name, count, this.#simulation, this.#wake),
      define: (options) => defineMemberNode({ ...options, announces: false }, false, { initial }),
      onStart: (member) => this.#members.set(name, member),
    });
  }

  #countCommands(at: Address, effects: readonly Effect[]): void {
    if (processOf(at) !== ROUTER) return;
    for (const effect of effects)
      if (effect.type === 'send') this.commands += commandsIn(effect.message as RouterMessage).length;
  }
}
