import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { clone, cloneAsSent } from '../../kernel/data/clone.ts';
import { corruptionsOf } from '../../kernel/data/corruption.ts';
import { equalInOrder } from '../../kernel/data/equal.ts';
import { print } from '../../kernel/data/print.ts';
import { NondeterminismError } from '../../kernel/determinism/error.ts';
import { diskWaitAsChoice } from '../../kernel/disk-waits.ts';
import { EventQueue } from '../../kernel/event-queue.ts';
import type { Resident, SentMessage } from '../../kernel/node.ts';
import type { AnyProcess, Effect, Event, Message, StepContext } from '../../kernel/process.ts';
import { Random } from '../../kernel/random.ts';
import { withDefaults } from '../../kernel/require-options.ts';
import type { PendingTimer } from '../../kernel/timers.ts';
import type { TraceHeader } from '../../kernel/traces/trace.ts';
import { VERSION } from '../../kernel/version.ts';
import { type FaultInjector, NO_EFFECTS } from './aimed-faults.ts';
import { Checks } from './checks.ts';
import { DeterminismCheck } from './determinism.ts';
import type { Names } from './domains.ts';
import { bytesOf, type Endpoint, type NetworkMessage } from './endpoint.ts';
import type { Machine } from './machine.ts';
import { CUT, type Link, Network } from './network.ts';
import { DEFAULT_DISK, type DiskOptions, type SimulationOptions } from './options.ts';
import { Recorder } from './recorder.ts';
import { noStatistics, type Statistics } from './statistics.ts';
import { type Finding, InvariantViolation, ProcessFailure, type SimulatedWorld, WorldBefore } from './world.ts';

/** An entry in the event queue. */
type ScheduledEvent = (() => void) | PendingTimer | Arrival | LocalArrival;

interface Arrival {
  readonly message: NetworkMessage;
  readonly link: Link;
  /**
   * The link's count of connection resets when the message was sent. If the count has changed on arrival, the message
   * is lost.
   */
  readonly breaks: number;
}

interface LocalArrival {
  readonly message: NetworkMessage;
  /** The process instance that must still be alive on arrival, or null to accept any instance. */
  readonly receiver: Resident | null;
}

/**
 * The discrete-event core that all machines share: virtual time, the event queue, randomness, the network and the
 * checks.
 */
export class Engine {
  /** True (virtual) time, in microseconds. */
  nowUs = 0;
  readonly statistics: Statistics = noStatistics();
  readonly network: Network;
  readonly disk: DiskOptions;
  readonly checks: Checks;
  readonly determinism: DeterminismCheck;
  readonly paranoid: boolean;
  readonly onDiskSpace: SimulationOptions['onRoom'] | null;
  /** Null if the run is not recorded. */
  readonly recorder: Recorder | null;
  /** Independent random streams, so that changing one fault does not change the random values used elsewhere. */
  readonly random: { readonly disk: Random; readonly timers: Random; readonly clocks: Random };
  /** Cached list of all processes, for invariants. Reset to null when a process starts or stops. */
  processes: readonly (readonly [Address, AnyProcess])[] | null = null;
  /** The machines that route messages around broken links. */
  readonly relaying: Map<NodeId, Machine> = new Map();
  readonly relayStatistics: { relayed: number; probes: number } = { relayed: 0, probes: 0 };
  /** Active `isolateProcesses` faults. Each returns whether a process is cut off from other nodes. */
  readonly isolatedProcesses: Set<(process: Address) => boolean> = new Set();
  /** Null if the run has no aimed faults. */
  injector: FaultInjector | null = null;
  /** Number of messages that are scheduled to arrive, other than inputs and relayed messages. */
  messagesInFlight = 0;
  readonly #options: SimulationOptions;
  readonly #world: SimulatedWorld;
  /**
   * Events scheduled before the run starts, often thousands of faults and requests. Keeping them in their own heap
   * keeps the main event queue small and fast.
   */
  readonly #planned = new EventQueue<ScheduledEvent>();
  readonly #queue = new EventQueue<ScheduledEvent>();
  #hasBegun = false;
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #choices: Random;
  readonly #checkEverySteps: number;
  #uncheckedSteps = 0;
  #isChecking = false;

  constructor(options: SimulationOptions, world: SimulatedWorld, names: Names) {
    const random = new Random(options.seed);
    this.#options = options;
    this.#world = world;
    this.network = new Network(options, names, random.fork('network'), this.statistics);
    this.disk = withDefaults(DEFAULT_DISK, options.disk);
    this.determinism = new DeterminismCheck(options);
    this.checks = new Checks(options, this.determinism);
    this.paranoid = options.paranoid ?? true;
    this.onDiskSpace = options.onRoom ?? null;
    this.recorder = options.record === true ? new Recorder(headerOf(options)) : null;
    this.random = { disk: random.fork('disk'), timers: random.fork('timers'), clocks: random.fork('clocks') };
    this.#choices = random.fork('choices');
    this.#checkEverySteps = this.checks.hasStateProperties ? (options.checkEverySteps ?? 1) : Number.POSITIVE_INFINITY;
  }

  /** Executes the next event. Returns false if no event is due by `untilUs`. */
  advance(untilUs: number): boolean {
    this.#hasBegun = true;
    const queue = this.#planned.nextAt <= this.#queue.nextAt ? this.#planned : this.#queue;
    const { nextAt } = queue;
    const scheduled = nextAt > untilUs || nextAt === Number.POSITIVE_INFINITY ? undefined : queue.pop();
    if (scheduled === undefined) return false;
    this.nowUs = nextAt;
    if (typeof scheduled === 'function') scheduled();
    else if ('link' in scheduled) this.#arrive(scheduled);
    else if ('receiver' in scheduled) this.#arriveLocally(scheduled);
    else scheduled.happen(nextAt);
    return true;
  }

  at(us: number, scheduled: ScheduledEvent): void {
    (this.#hasBegun ? this.#queue : this.#planned).push(us, scheduled);
  }

  readonly choose = (count: number): number => {
    const choice = this.#choices.integer(count);
    this.recorder?.onChoice(choice);
    return choice;
  };

  readonly detectDiskWait = (check: number): boolean => {
    const { waitChance = 0 } = this.disk;
    const hasWaited = waitChance > 0 && this.#choices.chance(waitChance);
    if (hasWaited) this.recorder?.onChoice(diskWaitAsChoice(check));
    return hasWaited;
  };

  note(text: () => string): void {
    this.recorder?.note(this.nowUs / 1000, text());
  }

  /** Records a change of partitions in the trace, with the list of links that are now cut. */
  noteCuts(text: () => string): void {
    this.recorder?.note(this.nowUs / 1000, text(), this.network.cuts());
  }

  /** Records a lost message and the reason in the trace. */
  lose(message: SentMessage, reason: string): void {
    this.recorder?.onFate(this.nowUs / 1000, 'lost', message, reason);
  }

  endpoint(at: Address): Endpoint {
    let endpoint = this.#endpoints.get(at);
    if (endpoint === undefined) {
      const node = nodeOf(at);
      const isClient = this.#options.clients?.has(node) === true;
      endpoint = { address: at, node, isClient, resident: null, machine: null };
      this.#endpoints.set(at, endpoint);
    }
    return endpoint;
  }

  /** Wraps a message for sending. In `paranoid` runs, also copies it and checks that it can be serialized. */
  message(from: Address, to: Address, message: Message): NetworkMessage {
    const endpoint = this.endpoint(to);
    try {
      const copy = this.paranoid && !endpoint.isClient ? cloneAsSent(message) : null;
      return { from, to, message, endpoint, copy };
    } catch (error) {
      throw this.#failure(`a message from ${from} cannot be serialized`, error);
    }
  }

  /**
   * Reliably delivers a message within a node, or to or from a client. Delivery takes one microsecond, so that a
   * process that keeps sending to itself cannot stop virtual time.
   */
  deliverLocally(message: NetworkMessage): void {
    const { resident } = message.endpoint;
    if (resident === null) return this.#loseAtReceiver(message);
    this.messagesInFlight += 1;
    this.at(this.nowUs + 1, { message, receiver: resident });
  }

  #arriveLocally({ message, receiver }: LocalArrival): void {
    if (receiver !== null) this.messagesInFlight -= 1;
    if (receiver === null || receiver.isAlive) this.receive(message);
    else this.lose(message, receiver.birth === null ? 'its node crashed' : 'its process has ended');
  }

  isProcessIsolated({ from, to }: SentMessage): boolean {
    if (this.isolatedProcesses.size === 0) return false;
    return this.isolatedProcesses.values().some((isIsolated) => isIsolated(from) || isIsolated(to));
  }

  deliverRemotely(from: NodeId, message: NetworkMessage): void {
    const link = this.network.link(from, message.endpoint.node);
    if (link.isOutside) return this.deliverLocally(message);
    this.#options.observer?.onSend(message, this.nowUs / 1000);
    const effects = this.injector?.onSend(message) ?? NO_EFFECTS;
    if (this.network.isIsolated(from, message.endpoint.node)) return this.lose(message, CUT);
    const randomCorruption = this.network.drawCorruption(link);
    const variant = effects.corruption ?? randomCorruption;
    const sent = variant === null ? message : this.#corrupt(message, variant);
    if (effects.delayUs > 0) {
      const delay = `the network holds it back for ${effects.delayUs / 1000} ms`;
      this.recorder?.onFate(this.nowUs / 1000, 'delayed', sent, delay);
    }
    const reason = this.network.transmit(link, this.nowUs, sent, this.#scheduleArrival, effects);
    if (reason !== null) this.lose(sent, reason);
  }

  /** Returns a copy of the message with one field changed, or the message itself if it has no field to change. */
  #corrupt(original: NetworkMessage, variant: number): NetworkMessage {
    const corruptions = corruptionsOf(original.message);
    const corruption = corruptions[variant % corruptions.length];
    if (corruption === undefined) return original;
    this.statistics.corrupted += 1;
    this.recorder?.onCorruption(this.nowUs / 1000, original, corruption);
    return this.message(original.from, original.to, corruption.message);
  }

  /** Sends a probe or a relayed message over one link. Calls `onArrival` for each copy that arrives. */
  transmitHop(
    from: NodeId,
    to: NodeId,
    message: NetworkMessage,
    onArrival: (arrived: NetworkMessage) => void,
    onLoss: (reason: string) => void,
  ): void {
    if (this.network.isIsolated(from, to)) return onLoss(CUT);
    const reason = this.network.transmit(this.network.link(from, to), this.nowUs, message, (sent, link, at, isCopy) => {
      const { breaks } = link;
      const arrived = isCopy ? { ...sent, copy: clone(sent.copy) } : sent;
      this.at(at, () => {
        const lossReason = this.#lossInFlight(link, breaks);
        if (lossReason === null) onArrival(arrived);
        else onLoss(lossReason);
      });
    });
    if (reason !== null) onLoss(reason);
  }

  readonly #scheduleArrival = (sent: NetworkMessage, link: Link, at: number, isCopy: boolean): void => {
    const message = isCopy ? { ...sent, copy: clone(sent.copy) } : sent;
    this.messagesInFlight += 1;
    this.at(at, { message, link, breaks: link.breaks });
    if (this.recorder !== null) this.#noteArrival(this.recorder, message, link, at, isCopy);
  };

  #noteArrival(recorder: Recorder, message: SentMessage, link: Link, at: number, isCopy: boolean): void {
    const nowMs = this.nowUs / 1000;
    const inFlightMs = at / 1000 - nowMs;
    if (isCopy) recorder.onFate(nowMs, 'duplicated', message, 'the network delivers it twice');
    if (inFlightMs <= link.options.latency.maxMs) return;
    recorder.onFate(nowMs, 'delayed', message, `it is under way for ${inFlightMs.toFixed(1)} ms`);
  }

  /** Passes an arrived message to its process, or queues it if the node is paused. */
  receive(message: NetworkMessage): void {
    const { resident, machine } = message.endpoint;
    if (resident === null || machine === null) return this.#loseAtReceiver(message);
    if (machine.isPaused) return this.#receiveLater(message, machine, resident);
    const { from, message: sent, copy } = message;
    if (copy !== null && !equalInOrder(sent, copy))
      throw this.#failure(`a message from ${from} was modified after it was sent`, print(sent));
    machine.step(resident, { type: 'message', from, message: copy ?? sent });
  }

  #receiveLater(message: NetworkMessage, machine: Machine, resident: Resident): void {
    machine.whenRunning(
      () => (resident.isAlive ? this.receive(message) : this.#loseAtReceiver(message)),
      () => this.lose(message, `${machine.id} crashed before it looked at it`),
      () => bytesOf(message),
    );
  }

  /** Runs a process's handler for an event and records the step. */
  step(process: AnyProcess, event: Event, context: StepContext): readonly Effect[] {
    let effects: readonly Effect[];
    try {
      effects = this.determinism.step(process, event, context);
    } catch (error) {
      if (error instanceof NondeterminismError) throw error;
      this.recorder?.onStep(this.nowUs / 1000, context, event, [], error ?? 'undefined');
      throw this.#failure(`process '${context.self}' threw at ${print(event)}`, error);
    }
    this.recorder?.onStep(this.nowUs / 1000, context, event, effects);
    if (event.type !== 'recover') {
      this.#options.observer?.onStep(context.self, effects, this.nowUs / 1000);
      this.injector?.onStep();
    }
    return effects;
  }

  /** Enables property checks once all initial nodes have booted, which matches the model checker's initial state. */
  startChecking(): void {
    this.#isChecking = true;
    this.check();
  }

  /**
   * Snapshots the simulated system before a move, if a step property (a check that compares the states before and
   * after) needs it. A move corresponds to one action of the model checker: a process step with its effects, a boot
   * with all its process starts, or a crash.
   */
  beforeMove(stepping: Resident | null): WorldBefore | null {
    return this.checks.hasSteps && this.#isChecking ? new WorldBefore(this.#world, stepping?.address) : null;
  }

  afterMove(before: WorldBefore | null): void {
    if (before !== null) this.checks.onStep(before, this.#world, this.#violated);
    this.#uncheckedSteps += 1;
    if (this.#uncheckedSteps >= this.#checkEverySteps) this.check();
  }

  /**
   * Checks safety properties after a crash. Reachability goals are not checked here, because a goal such as "all
   * running nodes are done" would be vacuously true once all nodes are down.
   */
  afterCrash(before: WorldBefore | null): void {
    if (before !== null) this.checks.onStep(before, this.#world, this.#violated);
    if (this.#isChecking) this.checks.onWorld(this.#world, this.#violated);
  }

  output(from: Address, output: unknown): void {
    this.statistics.outputs += 1;
    this.#options.onOutput?.(output, { from, atMs: this.nowUs / 1000 });
  }

  /**
   * Checks the invariants and goals now.
   * @throws InvariantViolation
   */
  check(): void {
    if (!this.#isChecking) return;
    this.#uncheckedSteps = 0;
    this.checks.onWorld(this.#world, this.#violated);
    this.checks.noteGoals(this.#world, this.#violated);
  }

  #loseAtReceiver(message: NetworkMessage): void {
    this.statistics.undeliverable += 1;
    const { node, machine } = message.endpoint;
    this.lose(message, machine?.isUp ? `${message.to} was retired` : `${node} is down`);
  }

  #arrive({ message, link, breaks }: Arrival): void {
    this.messagesInFlight -= 1;
    const reason = this.#lossInFlight(link, breaks);
    if (reason !== null) return this.lose(message, reason);
    if (message.endpoint.resident !== null) this.statistics.delivered += 1;
    this.receive(message);
  }

  /** Returns why a message that is due to arrive is lost, or null if it arrives. */
  #lossInFlight(link: Link, breaks: number): string | null {
    if (link.cuts.size > 0) {
      this.statistics.cut += 1;
      return CUT;
    }
    if (link.breaks === breaks) return null;
    this.statistics.broken += 1;
    return 'its connection broke';
  }

  readonly #violated = (invariant: string, what: string, cause?: unknown): never => {
    throw new InvariantViolation(invariant, what, this.#finding(), cause);
  };

  #failure(what: string, cause?: unknown): ProcessFailure {
    return new ProcessFailure(what, this.#finding(), cause);
  }

  #finding(): Finding {
    const { seed, repro } = this.#options;
    const command = repro?.(seed) ?? `reproduce with seed ${seed}`;
    return { seed, atMs: this.nowUs / 1000, step: this.statistics.steps, repro: command };
  }
}

function headerOf({ seed, subject = '', about }: SimulationOptions): TraceHeader {
  const header: TraceHeader = { format: 'coterie-trace', version: 1, writtenBy: VERSION, origin: 'sim', subject, seed };
  return about === undefined ? header : { ...header, options: about };
}
