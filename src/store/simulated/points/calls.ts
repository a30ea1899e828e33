/**
 * Numbers the calls of each machine: its writes to the store, and its requests to other machines. A run either lists
 * them, or injects one fault at one of them. Runs are deterministic, so up to that fault a number means the same call.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { CallOrigins, type Origin } from '../../../runtimes/programs/call-origins.ts';
import type { EventLoop } from '../../../runtimes/programs/event-loop.ts';
import type { FaultPlan } from '../faults/plan.ts';
import { type Incarnation, OBSERVER } from '../incarnation.ts';
import type { FaultAtPoint } from '../run-record.ts';
import { HeldLeases } from './held-leases.ts';
import type { CallDescription, DeliveredCall, LateCall, MachineTracker, TrackedCall } from './tracked-call.ts';

/** How long a machine stays down after a crash at a fault point. */
const DOWN_MS = 1_000;
/** A late call takes effect this long after `faultsUntilMs`, so after its retries and after the calls that follow them. */
const LATE_MS = 30_000;
/** Time for a late call to take effect, before the faults count as over. */
const ARRIVAL_MS = 1_000;

export interface Call extends CallDescription {
  readonly machine: NodeId;
  /** Position among the machine's calls, from 1. */
  readonly nth: number;
  readonly origin: Origin;
  /** False for a client that the test itself calls. */
  readonly canCrash: boolean;
  /** A `late` reply has arrived after the end of the faults. */
  reply: 'none' | 'inTime' | 'late';
}

/** A crash or pause `after` a call comes with the reply, before the caller gets it, or at once if the call has none. */
export type PointFault =
  | 'crashBefore'
  | 'crashAfter'
  | 'lostReply'
  | 'lostCall'
  | 'pauseBefore'
  | 'pauseAfter'
  | 'lateCall'
  | 'unansweredCall';

/** One fault at one call. */
export interface FaultPoint {
  readonly fault: PointFault;
  readonly call: Call;
  /** Names the call and its line, such as `POST /mails to mailer (app.js:7:9)`. */
  readonly callText: string;
}

/** The machine that makes a call. */
interface Caller {
  readonly machine: NodeId;
  readonly canCrash: boolean;
  readonly leases: HeldLeases;
}

const UNAFFECTED: DeliveredCall = { request: 'deliver', onReply: () => 'deliver' };

export class CallTracker implements Disposable {
  /** The calls of a run without a fault point, in order. */
  readonly calls: Call[] = [];
  /** Number of calls that were made after the end of the faults. */
  lateCount = 0;
  /** Whether a program has read the store while faults could strike. Reads get no fault. */
  hasReads = false;
  /** Whether a program has made a call while it held a lease that no pause outlasts. */
  hasLongLease = false;
  /** Whether the run has come to its fault point. */
  hasReachedPoint = false;
  readonly #plan: FaultPlan;
  /** The point to try, or what finds the lines of the calls to list. */
  readonly #task: FaultPoint | CallOrigins;
  readonly #incarnationOf: (machine: NodeId) => Incarnation;
  readonly #counts = new Map<NodeId, number>();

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

  forMachine(machine: NodeId, canCrash: boolean): MachineTracker {
    const caller = { machine, canCrash, leases: new HeldLeases() };
    return {
      track: (describe) => this.#track(caller, describe),
      onLease: (lease) => caller.leases.add(lease),
      onRead: () => {
        this.hasReads ||= this.#plan.phase === 'active';
      },
    };
  }

  #track({ machine, canCrash, leases }: Caller, describe: () => CallDescription): TrackedCall {
    const { phase } = this.#plan;
    if (phase === 'ended') this.lateCount += 1;
    if (phase !== 'active') return UNAFFECTED;
    const nth = (this.#counts.get(machine) ?? 0) + 1;
    this.#counts.set(machine, nth);
    this.hasLongLease ||= leases.hasLongLease;
    const task = this.#task;
    if (task instanceof CallOrigins)
      return this.#list({ ...describe(), machine, nth, canCrash, origin: task.current(), reply: 'none' });
    return task.call.machine === machine && task.call.nth === nth ? this.#inject(task, leases) : UNAFFECTED;
  }

  #list(call: Call): TrackedCall {
    this.calls.push(call);
    const onReply = (): 'deliver' => {
      call.reply = this.#plan.phase === 'active' ? 'inTime' : 'late';
      return 'deliver';
    };
    return { request: 'deliver', onReply };
  }

  #inject({ fault, call, callText }: FaultPoint, leases: HeldLeases): TrackedCall {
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
        strike(fault, 0);
        return this.#delay(call.machine, () => strike('lateArrival', 0));
      case 'unansweredCall':
        strike(fault, 0);
        return { request: 'ignore', prolong: (forMs) => plan.prolong(forMs) };
      default:
        return fault satisfies never;
    }
  }

  #delay(machine: NodeId, onArrival: () => void): LateCall {
    const delayMs = this.#plan.remainingMs + LATE_MS;
    this.#plan.prolong(delayMs + ARRIVAL_MS);
    const whenDue: LateCall['whenDue'] = (deliver) => {
      // The observer never crashes or pauses.
      const observer = this.#incarnationOf(OBSERVER);
      observer.host.setTimer(delayMs, () => deliver(this.#incarnationOf(machine), observer));
    };
    return { request: 'delay', whenDue, onArrival };
  }
}
