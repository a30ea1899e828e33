import type { NodeId } from '../../kernel/address.ts';
import { Random } from '../../kernel/random.ts';
import { parseEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { addressOf } from '../../runtimes/programs/network/names.ts';
import { NetworkStack } from '../../runtimes/programs/network/stack.ts';
import type { Program, ProgramHost } from '../../runtimes/programs/program.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';
import type { Clock } from '../client/kv/clock.ts';
import type { Environment } from '../server/environment.ts';
import { Connections } from './connection.ts';
import { type HostedCode, IO, type IoCommand, type IoEvent } from './machine.ts';
import type { Wire } from './points/connection-faults.ts';
import { RequestTracker } from './points/requests.ts';
import type { MachineTracker } from './points/tracked-call.ts';
import type { AnyPacket, Happening } from './run-record.ts';

/** Wall-clock time at the start of a run without the option `startDate`. */
export const DEFAULT_START_MS: number = Date.UTC(2026, 0, 1);

/** Name of the fault-free machine on which the test's own code runs. */
export const OBSERVER = 'observer';

/**
 * The time, timers, randomness and network that asynchronous code (a member or a user's program) gets on a simulated
 * node, for one incarnation: from a boot until the next crash. After the crash no timer fires and no packet is sent or
 * received, so the code's pending promises never settle.
 */
export class Incarnation implements HostedCode {
  /** The virtual clock that store clients and user programs on this node use. */
  readonly clock: Clock;
  /** The virtual time, timers and randomness that a member and its services on this node use. */
  readonly environment: Environment;
  readonly connections: Connections;
  /** The clock, timers and TCP/IP stack that an ordinary Node program on this node uses. */
  readonly host: ProgramHost;
  readonly wire: Wire;
  /** The program to which the store clients on this node belong, or null on a member. They stop when it ends. */
  program: Program | null = null;
  /** Called for each packet that the node sends or receives. */
  onPacket: (happening: Extract<Happening, { type: 'send' | 'receive' }>) => void = () => undefined;
  /** Called when the node crashes. */
  afterCrash: () => void = () => undefined;
  /** Called when a store client on this node has sent a write. */
  onStoreWrite: () => void = () => undefined;
  /**
   * Receives messages whose destination on this node is not a process, such as replies for a native client connection.
   * Default: drops them.
   */
  onExternalMessage: (event: Extract<IoEvent, { type: 'external' }>) => void = () => undefined;
  /** Tracks the node's calls as fault points, or null if fault points are not in use. */
  tracker: MachineTracker | null = null;
  isCrashed = false;
  /** Wall-clock time at the start of the run. */
  startMs: number = DEFAULT_START_MS;
  /** The sum of the wall clock's initial error and its steps. They do not move the monotonic clock. */
  clockStepsMs = 0;
  readonly #node: NodeId;
  readonly #simulation: Simulation;
  readonly #wake: () => void;
  readonly #idPrefix: string;
  readonly #timers = new Map<string, () => void>();
  #requests: RequestTracker | null = null;
  #idCount = 0;

  /** @param wake  called when hosted code may have promise continuations to run before virtual time advances */
  constructor(node: NodeId, incarnation: number, simulation: Simulation, wake: () => void) {
    this.#node = node;
    this.#simulation = simulation;
    this.#wake = wake;
    this.#idPrefix = `${node}/${incarnation}/`;
    const random = new Random(`${simulation.seed}/${node}/${incarnation}`);
    const now = (): number => simulation.clockMs(node);
    const keepProcess = (): (() => void) => this.program?.keepAlive() ?? (() => {});
    this.connections = new Connections(
      node,
      () => this.#nextId(),
      (to, packet) => {
        if (packet.type === 'reset' || this.program?.isAlive !== false) this.#transmit(to, packet);
      },
    );
    const machine = {
      name: node,
      now,
      setTimer: (delayMs: number, callback: () => void) => this.#setMachineTimer(delayMs, callback),
    };
    this.host = {
      ...machine,
      dateMs: () => this.startMs + now() + this.clockStepsMs,
      network: new NetworkStack({
        ...machine,
        random: random.fork('network'),
        machines: () => [OBSERVER, ...simulation.nodes],
        transmit: (to, packet) => {
          if (!this.isCrashed && this.#requests?.onSend(to, packet) !== false) this.#transmit(to, packet);
        },
      }),
    };
    this.wire = {
      host: this.host,
      transmit: (to, packet) => this.#transmit(to, packet),
      deliver: (from, packet) => {
        this.onPacket({ type: 'receive', machine: node, from, packet });
        this.host.network.receive(from, packet);
      },
    };
    this.clock = {
      now,
      date: () => new Date(this.host.dateMs()),
      random: () => random.between(0, 1),
      wait: (ms, signal) => this.#wait(ms, signal),
      after: (ms, call) => this.#setTimer(ms, call),
      isSimulated: true,
      keepProcess,
      process: { host: node, pid: incarnation },
    };
    this.environment = {
      now,
      realNow: now,
      setTimer: (delayMs, callback) => this.#setTimer(delayMs, callback),
      repeat: (intervalMs, callback) => this.#repeat(intervalMs, callback),
      sleep: (delayMs) => new Promise((resolve) => this.#setTimer(delayMs, resolve)),
      yieldToEventLoop: () => this.environment.sleep(0),
      runSlice: (work) => work(),
      afterStep: async () => wake(),
      keepProcess,
      randomBytes: (count) => Buffer.from(Array.from({ length: count }, () => random.integer(256))),
    };
  }

  /**
   * Starts tracking fault points: the node's requests, and the writes of store clients that are created from now on.
   */
  trackCalls(tracker: MachineTracker): void {
    this.tracker = tracker;
    this.#requests = new RequestTracker(this.wire, tracker.track);
  }

  onOutput(_process: string, output: unknown): void {
    const event = output as IoEvent;
    this.#wake();
    switch (event.type) {
      case 'timer':
        return this.#fire(event.id);
      case 'packet':
        return this.#receive(event.from, event.packet);
      case 'external':
        return this.onExternalMessage(event);
      default:
        return event satisfies never;
    }
  }

  /** Returns the machine and port of `host:port`, or null if no machine has that name or address. */
  locate(at: string): { readonly machine: NodeId; readonly port: number } | null {
    const endpoint = parseEndpoint(at);
    if (endpoint === null) return null;
    const { host, port } = endpoint;
    const machine = this.host.network.machineAt((this.program && addressOf(this.program, host, 4)) ?? host);
    return machine === undefined ? null : { machine, port };
  }

  onCrash(): void {
    this.isCrashed = true;
    this.#timers.clear();
    this.afterCrash();
  }

  #transmit(to: NodeId, packet: AnyPacket): void {
    if (this.isCrashed) return;
    this.#command({ type: 'transmit', to, packet });
    this.onPacket({ type: 'send', machine: this.#node, to, packet });
  }

  #receive(from: NodeId, packet: AnyPacket): void {
    if (packet.type !== 'open' && packet.type !== 'data' && packet.type !== 'reset') {
      if (this.#requests?.onReceive(from, packet) !== false) this.wire.deliver(from, packet);
      return;
    }
    this.onPacket({ type: 'receive', machine: this.#node, from, packet });
    // After the program's exit, its machine still resets connections.
    if (this.program?.isAlive === false) this.connections.receive(from, packet);
    else this.#call(() => this.connections.receive(from, packet));
  }

  /** Runs a callback of a member or a store client, inside the node's program if it has one. */
  #call(callback: () => void): void {
    if (this.program === null) callback();
    else this.program.call(callback);
  }

  #setTimer(delayMs: number, callback: () => void): () => void {
    return this.#setMachineTimer(delayMs, () => this.#call(callback));
  }

  #setMachineTimer(delayMs: number, callback: () => void): () => void {
    const id = this.#nextId();
    this.#timers.set(id, callback);
    this.#command({ type: 'setTimer', id, delayMs: Math.max(0, delayMs) });
    return () => {
      if (this.#timers.delete(id)) this.#command({ type: 'cancelTimer', id });
    };
  }

  #fire(id: string): void {
    const callback = this.#timers.get(id);
    this.#timers.delete(id);
    callback?.();
  }

  #repeat(intervalMs: number, callback: () => void): () => void {
    const tick = (): void => {
      cancel = this.#setTimer(intervalMs, tick); // set the next timer first, so that the callback can cancel it
      callback();
    };
    let cancel = this.#setTimer(intervalMs, tick);
    return () => cancel();
  }

  #wait(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const release = this.clock.keepProcess();
      const cancel = this.#setTimer(ms, () => {
        release();
        signal?.removeEventListener('abort', abort);
        resolve();
      });
      const abort = (): void => {
        release();
        cancel();
        reject(signal?.reason);
      };
      signal?.addEventListener('abort', abort, { once: true });
    });
  }

  #nextId(): string {
    this.#idCount += 1;
    return this.#idPrefix + this.#idCount;
  }

  #command(command: IoCommand): void {
    if (!this.isCrashed) this.#simulation.deliver(this.#node, IO, command);
  }
}
