/**
 * Numbers the calls of each machine: its writes to the store, and its requests to other machines. A run either lists
 * them, or injects one fault at one of them. Runs are deterministic, so until that fault the same number identifies the
 * same call in every run.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { CallOrigins, type Origin } from '../../../runtimes/programs/call-origins.ts';
import type { EventLoop } from '../../../runtimes/programs/event-loop.ts';
import type { FaultPlan } from '../faults/plan.ts';
import type { Incarnation } from '../incarnation.ts';
import type { FaultAtPoint } from '../run-record.ts';
import { DelayedCall, type Overtaker } from './delayed-call.ts';
import { HeldLeases } from './held-leases.ts';
import { LongTtls } from './long-ttls.ts';
import {
  type CallDescription,
  type DeliveredCall,
  type MachineTracker,
  type TrackedCall,
  UNAFFECTED,
} from './tracked-call.ts';

/** How long a machine stays down after a crash at a fault point. */
const DOWN_MS = 1_000;

export interface Call extends CallDescription {
  readonly machine: NodeId;
  /** Position among the machine's calls, from 1. */
  readonly nth: number;
  readonly origin: Origin;
  /** Whether the caller can be crashed. False for a client that the test itself calls. */
  readonly canCrash: boolean;
  /** Whether the call got a reply. `late` means that it arrived after the end of the faults. */
  reply: 'none' | 'inTime' | 'late';
}

/**
 * The faults that can be injected at a call. A crash or pause `after` it happens when the reply arrives, before the
 * caller sees it, or at once if the call has no reply.
 */
export type CallFault =
  | 'crashBefore'
  | 'crashAfter'
  | 'lostReply'
  | 'lostCall'
  | 'pauseBefore'
  | 'pauseAfter'
  | 'lateCall'
  | 'unansweredCall';

/** One fault at one call. */
export interface CallPoint {
  readonly fault: CallFault;
  readonly call: Call;
  /** Names the call and its line, such as `POST /mails to mailer (app.js:7:9)`. */
  readonly callText: string;
}

/** A fault point at which a call is delayed until right after a later call has arrived. */
export interface OvertakenPoint extends Omit<CallPoint, 'fault'> {
  readonly fault: 'overtakenCall';
  readonly lastOvertaker: Overtaker;
}

/** A wall clock that is wrong by the same amount throughout a run. */
export interface ClockPoint {
  readonly fault: 'wrongClock';
  readonly machine: NodeId;
  /** Negative if the clock is behind. */
  readonly offsetMs: number;
}

export type FaultPoint = CallPoint | OvertakenPoint | ClockPoint;
export type PointFault = FaultPoint['fault'];

/** The machine that makes a call. */
interface Caller {
  readonly machine: NodeId;
  readonly canCrash: boolean;
  readonly leases: HeldLeases;
}

export class CallTracker implements Disposable {
  /** The calls of a run without a fault point, in order. */
  readonly calls: Call[] = [];
  /** All machines but the observer and the members. */
  readonly machines: Set<NodeId> = new Set();
  /** Number of calls that were made after the end of the faults. */
  lateCount = 0;
  /** Whether a program has read from the store during the fault period. Reads are not fault points. */
  hasReads = false;
  /** Whether a program has made a call while holding a lease whose TTL is longer than any injected pause. */
  hasLongLease = false;
  /** Names of the programs' keys whose TTL is longer than an injected pause of their writer. */
  readonly longTtlKeys: Set<string> = new Set();
  /** Length of the longest pause that would be injected at any call. */
  pauseMsMax = 0;
  /** Whether the run has reached its fault point. */
  hasReachedPoint = false;
  readonly #plan: FaultPlan;
  /** The fault point to try or, in the run that lists the calls, the helper that finds their source lines. */
  readonly #task: FaultPoint | CallOrigins;
  readonly #incarnationOf: (machine: NodeId) => Incarnation;
  readonly #counts = new Map<NodeId, number>();
  #delayed: DelayedCall | null = null;

  constructor(
    plan: FaultPlan,
    loop: EventLoop,
    point: FaultPoint | undefined,
    incarnationOf: (machine: NodeId) => Incarnation,
  ) {
    this.#incarnationOf = incarnationOf;
    this.#plan = plan;
    this.#task = point ?? new CallOrigins((program) => program.loop === loop && plan.phase !== 'ended');
  }

  [Symbol.dispose](): void {
    if (this.#task instanceof CallOrigins) this.#task[Symbol.dispose]();
  }

  /** The calls that were made while the run's delayed call was in flight. */
  get overtakers(): readonly Overtaker[] {
    return this.#delayed?.overtakers ?? [];
  }

  /**
   * Registers a machine, and returns how far its wall clock is ahead. Call it once per machine, before its first boot.
   */
  addMachine(machine: NodeId): number {
    this.machines.add(machine);
    const task = this.#task;
    if (task instanceof CallOrigins || task.fault !== 'wrongClock' || task.machine !== machine) return 0;
    this.hasReachedPoint = true;
    this.#plan.faults.push({ id: 'wrong clock', type: 'wrongClock', machine, offsetMs: task.offsetMs });
    return task.offsetMs;
  }

  forMachine(machine: NodeId, canCrash: boolean): MachineTracker {
    const caller = { machine, canCrash, leases: new HeldLeases() };
    const longTtls = new LongTtls();
    return {
      track: (describe) => this.#track(caller, describe),
      onLease: (lease) => caller.leases.add(lease),
      onRead: (describe) => {
        this.hasReads ||= this.#plan.phase === 'active';
        return this.#delayed?.onRead(machine, describe) ?? null;
      },
      onWritten: (request, response) => {
        if (!(this.#task instanceof CallOrigins) || this.#plan.phase === 'ended') return;
        for (const key of longTtls.keysIn(request, response, caller.leases.pauseMs)) this.longTtlKeys.add(key);
      },
    };
  }

  #track({ machine, canCrash, leases }: Caller, describe: () => CallDescription): TrackedCall {
    if (this.#delayed !== null) return this.#delayed.onCall(machine, describe);
    const { phase } = this.#plan;
    if (phase === 'ended') this.lateCount += 1;
    if (phase !== 'active') return UNAFFECTED;
    const nth = (this.#counts.get(machine) ?? 0) + 1;
    this.#counts.set(machine, nth);
    this.hasLongLease ||= leases.hasLongLease;
    this.pauseMsMax = Math.max(this.pauseMsMax, leases.pauseMs);
    const task = this.#task;
    if (task instanceof CallOrigins)
      return this.#list({ ...describe(), machine, nth, canCrash, origin: task.current(), reply: 'none' });
    const isAtPoint = task.fault !== 'wrongClock' && task.call.machine === machine && task.call.nth === nth;
    return isAtPoint ? this.#inject(task, leases) : UNAFFECTED;
  }

  #list(call: Call): TrackedCall {
    this.calls.push(call);
    const onReply = (): 'deliver' => {
      call.reply = this.#plan.phase === 'active' ? 'inTime' : 'late';
      return 'deliver';
    };
    return { request: 'deliver', onReply };
  }

  #inject(at: CallPoint | OvertakenPoint, leases: HeldLeases): TrackedCall {
    const { fault, call, callText } = at;
    this.hasReachedPoint = true;
    const plan = this.#plan;
    const strike = (type: FaultAtPoint['type'], forMs: number, point = callText): void =>
      plan.strike({ type, nodes: [call.machine], forMs, point });
    const lose = (type: 'lostCall' | 'lostReply'): 'lose' => {
      strike(type, call.timeoutMs ?? 0);
      return 'lose';
    };
    const crash = (moment: 'before' | 'after'): 'crash' => {
      strike('crash', DOWN_MS, `just ${moment} ${callText}`);
      return 'crash';
    };
    const pause = (moment: 'before' | 'after'): 'pause' => {
      strike('pause', leases.pauseMs, `just ${moment} ${callText}`);
      plan.prolong(leases.pauseMs);
      return 'pause';
    };
    const afterCall = (stop: typeof crash | typeof pause): DeliveredCall => {
      if (call.reply === 'inTime') return { request: 'deliver', onReply: () => stop('after') };
      stop('after');
      return UNAFFECTED;
    };
    switch (fault) {
      case 'lostCall':
        return { request: lose(fault) };
      case 'lostReply':
        return { request: 'deliver', onReply: () => lose(fault) };
      case 'crashBefore':
        return { request: crash('before') };
      case 'crashAfter':
        return afterCall(crash);
      case 'pauseBefore':
        return { request: pause('before') };
      case 'pauseAfter':
        return afterCall(pause);
      case 'lateCall':
      case 'overtakenCall':
        strike('lateCall', 0);
        this.#delayed = new DelayedCall(plan, {
          machine: call.machine,
          lastOvertaker: 'lastOvertaker' in at ? at.lastOvertaker : null,
          incarnationOf: this.#incarnationOf,
          onArrival: () => strike('lateArrival', 0),
        });
        return this.#delayed;
      case 'unansweredCall':
        strike(fault, 0);
        return { request: 'ignore', prolong: (forMs) => plan.prolong(forMs) };
      default:
        return fault satisfies never;
    }
  }
}
