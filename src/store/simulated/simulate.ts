import { setImmediate } from 'node:timers/promises';
import type { NodeId } from '../../kernel/address.ts';
import { print } from '../../kernel/data/print.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { Random } from '../../kernel/random.ts';
import { DEFAULT_TIMING } from '../../replication/options.ts';
import { Replica } from '../../replication/replica.ts';
import { type Fault, lastFaultEndsAtMs, scheduleFault } from '../../runtimes/sim/faults.ts';
import { Simulation } from '../../runtimes/sim/simulation.ts';
import { type Swarm, swarm } from '../../runtimes/sim/swarm.ts';
import { type OptionNames, warnOfUnknownOptions } from '../client/kv/unknown-options.ts';
import type { Store } from '../client/store.ts';
import { simulatedDiskSpace } from '../machine/node.ts';
import { REPLICA } from '../machine/process-names.ts';
import { connectFrom } from './client.ts';
import { Incarnation } from './incarnation.ts';
import { HostingMachine, hostingNode } from './machine.ts';
import { simulatedMember } from './member.ts';
import { RealIoDetector } from '../../runtimes/programs/real-io.ts';

/** Options of `simulate`. */
export interface SimulateOptions {
  /** The random seed. The same seed, options and program reproduce the same run. */
  readonly seed: number;
  /** Number of members. They are named `a`, `b`, `c` and so on. Default: 3. */
  readonly members?: number;
  /** The faults to inject. Default: random faults of every kind, for the members and for the clients' machines. */
  readonly faults?: readonly Fault[];
  /** Virtual time by which the random faults have ended. Default: 20,000. */
  readonly faultsUntilMs?: number;
  /** Virtual time after which an unfinished program fails. Default: 600,000 (ten minutes). */
  readonly withinMs?: number;
}

/** A cluster and the machines of its clients, in virtual time. */
export interface SimulatedCluster {
  /** A client on a machine without faults, for the test's own setup and assertions. */
  readonly store: Store;
  /** Returns a client on the named machine. Random faults may pause, partition or slow it, but never crash it. */
  connect(machine: string): Store;
  /**
   * Runs a service on the named machine, which may also crash. A crash abandons the service wherever it is waiting, and
   * the service is called again when the machine restarts. Resolves with the result of the first call that returns.
   */
  run<R>(machine: string, service: (store: Store) => Promise<R>): Promise<R>;
  /** Resolves when all scheduled faults have ended. */
  healed(): Promise<void>;
  /** The simulator, for injecting faults by hand and for statistics. */
  readonly simulation: Simulation;
}

/** A simulated program threw, did not finish, or waited for real I/O. The message shows how to reproduce the run. */
export class SimulationError extends Error {
  override readonly name = 'SimulationError';
  readonly code = 'simulationFailed';
  readonly seed: number;

  constructor(what: string, options: SimulateOptions, cause?: unknown) {
    super(`${what}\nto reproduce: simulate(${print(options)}, …)`, { cause });
    this.seed = options.seed;
  }
}

/**
 * Runs a program against a cluster with faults, in virtual time. The members, their services and the client are the real
 * ones; only the network, disks and clocks are simulated. Time advances only while the program waits for the store or for
 * `store.clock`.
 *
 * @throws SimulationError  if the program throws (its error is the `cause`), does not finish, or waits for real I/O
 *
 * @example
 * ```ts
 * import { simulate } from 'coterie/testing';
 *
 * for (let seed = 1; seed <= 10; seed += 1) {
 *   await simulate({ seed }, async ({ connect }) => {
 *     await connect('service-1').put('greeting', 'hello');
 *   });
 * }
 * ```
 */
export async function simulate<R>(
  options: SimulateOptions,
  program: (cluster: SimulatedCluster) => Promise<R>,
): Promise<R> {
  warnOfUnknownOptions('simulate', options, SIMULATE_OPTIONS);
  using realIo = new RealIoDetector();
  return await realIo.run(() => new Cluster(options, realIo).runProgram(program));
}

const SIMULATE_OPTIONS: OptionNames<SimulateOptions> = {
  seed: true,
  members: true,
  faults: true,
  faultsUntilMs: true,
  withinMs: true,
};

const WITHIN_MS = 600_000;
const FAULTS_UNTIL_MS = 20_000;
const FAULT_MS_MAX = 5_000;
/** Longer than most lease TTLs, so that a paused client can wake up believing that it still holds a lock. */
const CLIENT_FAULT_MS_MAX = 15_000;
const DRIFT_PPM = 2e6 * DEFAULT_TIMING.driftMax;
/** Name of the fault-free machine on which the client `SimulatedCluster.store` runs. */
const OBSERVER = 'observer';
/** Name of the failure domain that contains all members. A fault can use this name to target them. */
const MEMBERS = 'members';

const WAITS_FOR_REAL_IO =
  'the program waits for something outside of the simulation, such as a real timer or socket: ' +
  'wait only for the store or for store.clock';

/**
 * Alternates between the simulator and the asynchronous code that its nodes host. The simulator runs until an event
 * reaches hosted code. Virtual time then stands still until all promise continuations have run. Their order depends only
 * on the code, so real time and other simulations in the same process cannot affect a run.
 */
class Cluster implements SimulatedCluster {
  readonly simulation: Simulation;
  readonly store: Store;
  readonly #options: SimulateOptions;
  readonly #realIo: RealIoDetector;
  readonly #members: readonly NodeId[];
  /** The current incarnation (the clock and network since the last boot) of each client machine. */
  readonly #clients = new Map<NodeId, Incarnation>();
  /**
   * Crashed incarnations of client machines that the test program uses directly, through `connect`. That program is not
   * restarted by the crash, so it may still be waiting for calls that it made on them.
   */
  readonly #abandoned: Incarnation[] = [];
  /**
   * Functions that start the services of machines that have just booted. They are called after the simulator has
   * paused, not from inside its event loop.
   */
  readonly #starting: (() => void)[] = [];
  #healedAtMs: number;
  /** Whether an event has reached hosted code since the simulator was last resumed. */
  #isWoken = false;

  constructor(options: SimulateOptions, realIo: RealIoDetector) {
    const { seed, members = 3, faults } = options;
    this.#options = options;
    this.#realIo = realIo;
    this.#members = Array.from({ length: members }, (_, index) => String.fromCharCode(97 + index));
    const drawn = faults === undefined ? this.#drawFaults(this.#members) : { network: {}, faults };
    this.#healedAtMs = lastFaultEndsAtMs(drawn.faults);
    this.simulation = new Simulation({
      ...drawn,
      seed,
      machine: HostingMachine,
      nodes: new Map(this.#members.map((name) => [name, this.#memberNode(name)])),
      clients: new Map([[OBSERVER, this.#clientNode(OBSERVER, null)]]),
      // Only links between members randomly reorder, duplicate and lose messages. Links to clients behave like TCP: see
      // `connection.ts`.
      network: {
        ...{ ...drawn.network, loss: 0, duplication: 0, fifo: true },
        links: [{ ...drawn.network, from: MEMBERS, to: MEMBERS }],
      },
      domains: { [MEMBERS]: this.#members },
      roles: { leader: (world) => world.all(Replica).flatMap(([, { isLeader, node }]) => (isLeader ? [node] : [])) },
      paranoid: false,
      checkDeterminism: false, // the program runs outside the handlers, and `RealIoDetector` watches it
      onRoom: (node, hasSpace) => this.simulation.deliver(node, REPLICA, simulatedDiskSpace(hasSpace)),
    });
    this.store = connectFrom(this.#clientIncarnation(OBSERVER), this.#members);
  }

  readonly connect = (name: string): Store => {
    if (!this.#clients.has(name)) this.#addClient(name, this.#clientNode(name, null), ['crash', 'limitMemory']);
    return connectFrom(this.#clientIncarnation(name), this.#members);
  };

  readonly run = <R>(name: string, service: (store: Store) => Promise<R>): Promise<R> =>
    new Promise((resolve, reject) => {
      const start = (store: Store): void => void service(store).then(resolve, reject);
      this.#addClient(name, this.#clientNode(name, start), []);
    });

  readonly healed = async (): Promise<void> => {
    const { clock } = this.store;
    while (clock.now() < this.#healedAtMs) await clock.wait(this.#healedAtMs - clock.now());
  };

  async runProgram<R>(program: (cluster: SimulatedCluster) => Promise<R>): Promise<R> {
    const running = program(this);
    let isSettled = false;
    const onSettled = (): void => {
      isSettled = true;
    };
    running.then(onSettled, onSettled);
    for (;;) {
      await setImmediate(); // all pending promise continuations run first
      const { firstCallback } = this.#realIo;
      if (firstCallback !== null) throw new SimulationError(WAITS_FOR_REAL_IO, this.#options, firstCallback);
      if (isSettled) break;
      this.#advance();
    }
    return running.catch((error: unknown) => {
      const { seed } = this.#options;
      throw new SimulationError(`seed ${seed}, after ${this.simulation.nowMs} ms: ${error}`, this.#options, error);
    });
  }

  /**
   * Advances virtual time until an event reaches hosted code.
   * @throws SimulationError  if the program waits for nothing in the simulation, or has run out of time
   */
  #advance(): void {
    const { withinMs = WITHIN_MS } = this.#options;
    if (!this.#isProgramWaiting())
      throw new SimulationError(WAITS_FOR_REAL_IO, this.#options, this.#realIo.lastStarted);
    this.#isWoken = false;
    const end = this.simulation.run({ untilMs: withinMs, until: () => this.#isWoken });
    for (const start of this.#starting.splice(0)) start();
    if (end === 'condition') return;
    const what = `the program is not done after ${withinMs} ms of virtual time: look for a wait that never ends, or raise withinMs`;
    throw new SimulationError(what, this.#options, this.#realIo.lastStarted);
  }

  /** Whether advancing time can make the program continue: a client has a timer pending, or a node has yet to boot. */
  #isProgramWaiting(): boolean {
    const { simulation } = this;
    for (const client of this.#clients.values()) if (client.isWaiting) return true;
    return (
      this.#abandoned.some((client) => client.isWaiting) || simulation.nodes.some((node) => !simulation.isUp(node))
    );
  }

  readonly #wake = (): void => {
    this.#isWoken = true;
  };

  #memberNode(name: NodeId): NodeDefinition {
    const createIncarnation = (count: number) => new Incarnation(name, count, this.simulation, this.#wake);
    return simulatedMember({ name, members: this.#members, createIncarnation, wake: this.#wake });
  }

  /** @param startService  called after every boot, or null for a machine that the main program uses directly */
  #clientNode(name: NodeId, startService: ((store: Store) => void) | null): NodeDefinition {
    return hostingNode((machine) => {
      if (machine.incarnation > 1) {
        if (startService === null) this.#abandoned.push(this.#clientIncarnation(name));
        this.#clients.set(name, new Incarnation(name, machine.incarnation, this.simulation, this.#wake));
      }
      const incarnation = this.#clientIncarnation(name);
      if (startService !== null) this.#starting.push(() => startService(connectFrom(incarnation, this.#members)));
      this.#wake();
      return incarnation;
    });
  }

  /** Returns a client machine's latest incarnation. The first is created on demand, as it can be used before it boots. */
  #clientIncarnation(name: NodeId): Incarnation {
    const incarnation = this.#clients.get(name) ?? new Incarnation(name, 1, this.simulation, this.#wake);
    this.#clients.set(name, incarnation);
    return incarnation;
  }

  /** Adds a client machine. Unless the caller chose the faults, it gets random ones, except for the `excluded` types. */
  #addClient(name: NodeId, definition: NodeDefinition, excluded: readonly Fault['type'][]): void {
    this.simulation.add(name, definition);
    if (this.#options.faults !== undefined) return;
    const { nowMs } = this.simulation;
    const nodeFaults = this.#drawFaults([name], CLIENT_FAULT_MS_MAX).faults;
    const linkFaults = this.#drawFaults([name, ...this.#members]).faults.flatMap((fault) => onLinksOf(name, fault));
    const faults = [...nodeFaults, ...linkFaults].filter(({ type, atMs }) => atMs >= nowMs && !excluded.includes(type));
    for (const fault of faults) scheduleFault(this.simulation, fault);
    this.#healedAtMs = Math.max(this.#healedAtMs, lastFaultEndsAtMs(faults));
  }

  #drawFaults(nodes: readonly NodeId[], longestMs = FAULT_MS_MAX): Swarm {
    const { seed, faultsUntilMs = FAULTS_UNTIL_MS } = this.#options;
    return swarm(new Random(`${seed}/${nodes.join()}`), { nodes, faultsUntilMs, longestMs, driftPpm: DRIFT_PPM });
  }
}

/** Restricts a fault to the links from and to one node. Returns nothing if it affects none of them. */
function onLinksOf(node: NodeId, fault: Fault): Fault[] {
  if ('nodes' in fault) return [];
  const links = fault.links.filter((link) => link.includes(node));
  return links.length > 0 ? [{ ...fault, links }] : [];
}
