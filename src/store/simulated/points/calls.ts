/**
 * Numbers the calls of each machine: its writes to the store, and its requests to other machines. A run either lists
 * them, or injects one fault at one of them. Runs are deterministic, so up to that fault a number means the same call.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { CallOrigins, type Origin } from '../../../runtimes/programs/call-origins.ts';
import type { EventLoop } from '../../../runtimes/programs/event-loop.ts';
import type { FaultPlan } from '../faults/plan.ts';

/** How long a machine stays down after a crash at a fault point. */
const DOWN_MS = 1_000;

export interface CallDescription {
  /** What is sent, such as `POST /mails`. */
  readonly text: string;
  /** The machine that gets it, or `the store`. */
  readonly to: string;
  /** How long the caller waits for a reply that is lost, or null if the reply cannot be lost. */
  readonly timeoutMs: number | null;
}

export interface Call extends CallDescription {
  readonly machine: NodeId;
  /** Position among the machine's calls, from 1. */
  readonly nth: number;
  readonly origin: Origin;
  /** False for a client that the test itself calls. */
  readonly canCrash: boolean;
  /** Whether a reply has arrived before the end of the faults. */
  hasReply: boolean;
}

/** A crash `after` a call comes with the reply, which the caller does not get, or at once if the call has none. */
export type PointFault = 'crashBefore' | 'crashAfter' | 'lostReply';

/** One fault at one call. */
export interface FaultPoint {
  readonly fault: PointFault;
  readonly call: Call;
  /** Names the call and its line, such as `POST /mails to mailer (app.js:7:9)`. */
  readonly callText: string;
}

/** What a transport must do with one call. */
export interface TrackedCall {
  /** If false, the machine is about to crash, and neither this call nor a later one may be sent on its connection. */
  readonly isSent: boolean;
  /** Call it when the reply arrives. With any result but `deliver`, the caller must not get the reply. */
  onReply(): 'deliver' | 'crash' | 'lose';
}

/** Announces a call of one machine, just before it is sent. */
export type TrackCall = (describe: () => CallDescription) => TrackedCall;

const UNAFFECTED: TrackedCall = { isSent: true, onReply: () => 'deliver' };

export class CallTracker implements Disposable {
  /** The calls of a run without a fault point, in order. */
  readonly calls: Call[] = [];
  /** Number of calls that were made after the end of the faults. */
  lateCount = 0;
  /** Whether the run has come to its fault point. */
  hasReachedPoint = false;
  readonly #plan: FaultPlan;
  /** The point to try, or what finds the lines of the calls to list. */
  readonly #task: FaultPoint | CallOrigins;
  readonly #counts = new Map<NodeId, number>();

  constructor(plan: FaultPlan, loop: EventLoop, point: FaultPoint | undefined) {
    this.#plan = plan;
    this.#task = point ?? new CallOrigins((program) => program.loop === loop && plan.phase !== 'ended');
  }

  [Symbol.dispose](): void {
    if (this.#task instanceof CallOrigins) this.#task[Symbol.dispose]();
  }

  track(machine: NodeId, canCrash: boolean, describe: () => CallDescription): TrackedCall {
    const { phase } = this.#plan;
    if (phase === 'ended') this.lateCount += 1;
    if (phase !== 'active') return UNAFFECTED;
    const nth = (this.#counts.get(machine) ?? 0) + 1;
    this.#counts.set(machine, nth);
    const task = this.#task;
    if (task instanceof CallOrigins)
      return this.#list({ ...describe(), machine, nth, canCrash, origin: task.current(), hasReply: false });
    return task.call.machine === machine && task.call.nth === nth ? this.#inject(task) : UNAFFECTED;
  }

  #list(call: Call): TrackedCall {
    this.calls.push(call);
    const onReply = (): 'deliver' => {
      call.hasReply = this.#plan.phase === 'active';
      return 'deliver';
    };
    return { isSent: true, onReply };
  }

  #inject({ fault, call, callText }: FaultPoint): TrackedCall {
    this.hasReachedPoint = true;
    const nodes = [call.machine];
    if (fault === 'lostReply') {
      const onReply = (): 'lose' => {
        this.#plan.strike({ type: 'lostReply', nodes, forMs: call.timeoutMs ?? 0, point: callText });
        return 'lose';
      };
      return { isSent: true, onReply };
    }
    const isBefore = fault === 'crashBefore';
    const crash = (): 'crash' => {
      const point = `just ${isBefore ? 'before' : 'after'} ${callText}`;
      this.#plan.strike({ type: 'crash', nodes, forMs: DOWN_MS, point });
      return 'crash';
    };
    if (!isBefore && call.hasReply) return { isSent: true, onReply: crash };
    crash();
    return { ...UNAFFECTED, isSent: !isBefore };
  }
}
