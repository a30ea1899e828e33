/**
 * Gives each simulated member one CPU, which stands for its main thread. Clients take no time.
 *
 * Like the host's event loop, a member works in turns:
 *   1. It handles all events that are waiting, and adds up the costs of that work.
 *   2. It pauses for that long. New events queue up, so a busy member forms larger batches.
 *   3. It sends the turn's messages, for the cost of one socket write to each destination.
 * Work is counted and not timed, so a seed always gives the same run. The size of a message or value costs nothing.
 */
import { type Address, type NodeId, nodeOf } from '../../src/kernel/address.ts';
import type { Resident, Writing } from '../../src/kernel/node.ts';
import type { Event, Message } from '../../src/kernel/process.ts';
import { HeldStorage } from '../../src/kernel/storage/own-storage.ts';
import type { PendingTimer } from '../../src/kernel/timers.ts';
import { OUTSIDE } from '../../src/runtimes/sim/simulation.ts';
import { HistoryReader } from '../../src/store/machine/mvcc/history-reader.ts';
import { Versions } from '../../src/store/machine/mvcc/versions.ts';
import { REPLICA } from '../../src/store/machine/process-names.ts';
import { MethodCounts } from '../../src/store/server/services/call-counts.ts';
import { GroupLinks } from '../../src/store/sharding/router/links.ts';
import { HostingMachine, IO } from '../../src/store/simulated/machine.ts';

/** Microseconds for each kind of work. */
export interface CpuCosts {
  /** Cost of one event that a process handles. */
  readonly step: number;
  /** Cost of a client's request, or of its retry. */
  readonly request: number;
  /** Cost of a router's command or query to a group. */
  readonly groupCall: number;
  /** Cost of storing one key version on a replica. */
  readonly row: number;
  /** Cost of a range lookup in the key index. */
  readonly range: number;
  /** Cost of opening a storage cursor. */
  readonly scan: number;
  /** Cost of a message between members, charged to both sender and receiver. */
  readonly message: number;
  readonly socketRead: number;
  readonly socketWrite: number;
  /** Cost of one event-loop turn's log write, excluding the wait for the disk. */
  readonly logWrite: number;
}

/** Estimates for a warm member on a 2 GHz Xeon. `npm run bench -- scale` compares them with real processes. */
export const ESTIMATED_COSTS: CpuCosts = {
  step: 12,
  request: 60,
  groupCall: 25,
  row: 16,
  range: 15,
  scan: 40,
  message: 12,
  socketRead: 25,
  socketWrite: 45,
  logWrite: 50,
};

/** Returns the costs on a CPU that takes `factor` times as long. */
export function scaledCosts(factor: number, costs: CpuCosts = ESTIMATED_COSTS): CpuCosts {
  return { ...costs, ...Object.fromEntries(Object.entries(costs).map(([work, us]) => [work, factor * us])) };
}

/** A member's total CPU usage over the time in which costs were enabled. */
export interface CpuUsage {
  busyUs: number;
  /** Messages sent to other members. */
  peerMessages: number;
}

/** The CPUs of one simulation. */
export class Cpus {
  /** CPU costs, which may change during a run. While null, work takes no time. */
  costs: CpuCosts | null;
  /** The machine class to pass as the simulation's `machine` option. */
  readonly machine: typeof HostingMachine;
  readonly #usage = new Map<NodeId, CpuUsage>();

  constructor(costs: CpuCosts | null = null) {
    this.costs = costs;
    const cpus = this;
    this.machine = class extends OneCpuMachine {
      protected readonly cpus = cpus;
    };
  }

  usageOf(member: NodeId): CpuUsage {
    const usage = this.#usage.get(member) ?? { busyUs: 0, peerMessages: 0 };
    this.#usage.set(member, usage);
    return usage;
  }
}

/**
 * Virtual time whose events form one event-loop turn. It is above zero because each local message takes a microsecond.
 */
const TURN_US = 16;

class Turn {
  readonly senders = new Set<NodeId>();
  readonly receivers = new Set<NodeId>();
  readonly sends: (() => void)[] = [];
  writesLog = false;
  readonly #costs: CpuCosts;
  #workUs = 0;

  constructor(costs: CpuCosts) {
    this.#costs = costs;
  }

  charge(work: keyof CpuCosts): void {
    this.#workUs += this.#costs[work];
  }

  get durationUs(): number {
    const { socketRead, socketWrite, logWrite } = this.#costs;
    const socketsUs = this.senders.size * socketRead + this.receivers.size * socketWrite;
    return Math.round(this.#workUs + socketsUs + (this.writesLog ? logWrite : 0));
  }
}

/** The turn whose step is running, or null between steps and on machines without costs. */
let runningTurn: Turn | null = null;

abstract class OneCpuMachine extends HostingMachine {
  protected abstract readonly cpus: Cpus;
  #turn: Turn | null = null;

  override step(resident: Resident<PendingTimer>, event: Event): void {
    const turn = this.#currentTurn();
    if (turn === null) return super.step(resident, event);
    if (resident.name !== IO) turn.charge('step');
    if (event.type === 'message' && this.#isRemote(event.from)) {
      turn.senders.add(nodeOf(event.from));
      if (resident.name !== IO) turn.charge('message');
    }
    runningTurn = turn;
    try {
      super.step(resident, event);
    } finally {
      runningTurn = null;
    }
  }

  override send(resident: Resident<PendingTimer>, to: Address, message: Message): void {
    const turn = this.#isRemote(to) ? this.#currentTurn() : null;
    if (turn === null) return super.send(resident, to, message);
    turn.receivers.add(nodeOf(to));
    turn.sends.push(() => super.send(resident, to, message));
    if (resident.name === IO) return;
    turn.charge('message');
    this.cpus.usageOf(this.id).peerMessages += 1;
  }

  override write(resident: Resident<PendingTimer>, entry: Writing): number {
    if (this.#turn !== null) this.#turn.writesLog = true;
    return super.write(resident, entry);
  }

  override crash(...wreckage: Parameters<HostingMachine['crash']>): void {
    super.crash(...wreckage);
    this.#turn = null;
  }

  /** Begins a turn if necessary. Returns null if work takes no time on this machine. */
  #currentTurn(): Turn | null {
    if (this.#turn !== null) return this.#turn;
    const { costs } = this.cpus;
    if (costs === null || !this.node.residents.has(REPLICA)) return null;
    const turn = new Turn(costs);
    this.#turn = turn;
    this.#unlessCrashedAt(this.engine.nowUs + TURN_US, () => this.#endTurn(turn));
    return turn;
  }

  #endTurn({ durationUs, sends }: Turn): void {
    this.#turn = null;
    this.cpus.usageOf(this.id).busyUs += durationUs;
    const endUs = this.engine.nowUs + Math.max(1, durationUs - TURN_US);
    this.#unlessCrashedAt(endUs, () => {
      for (const send of sends) send();
    });
    this.pause(endUs);
  }

  #unlessCrashedAt(atUs: number, run: () => void): void {
    const { incarnation } = this;
    this.engine.at(atUs, () => {
      if (this.isUp && this.incarnation === incarnation) run();
    });
  }

  #isRemote(other: Address): boolean {
    return other !== OUTSIDE && nodeOf(other) !== this.id;
  }
}

/** Wraps a method to charge for work inside a step, so that the store's hot paths need no hooks. */
function chargeForCalls<Name extends string>(
  prototype: Record<NoInfer<Name>, (...args: never[]) => unknown>,
  method: Name,
  work: keyof CpuCosts,
): void {
  const original = prototype[method];
  prototype[method] = function (this: unknown, ...args) {
    runningTurn?.charge(work);
    return original.apply(this, args);
  };
}

chargeForCalls(MethodCounts.prototype, 'onRequest', 'request');
chargeForCalls(GroupLinks.prototype, 'begin', 'groupCall');
chargeForCalls(Versions.prototype, 'append', 'row');
chargeForCalls(HistoryReader.prototype, 'find', 'range');
chargeForCalls(HeldStorage.prototype, 'entries', 'scan');
