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
  /** How long the caller waits if the call or its reply is lost, or null if neither can be lost. */
  readonly timeoutMs: number | null;
}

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

/** A crash `after` a call comes with the reply, which the caller does not get, or at once if the call has none. */
export type PointFault = 'crashBefore' | 'crashAfter' | 'lostReply' | 'lostCall';

/** One fault at one call. */
export interface FaultPoint {
  readonly fault: PointFault;
  readonly call: Call;
  /** Names the call and its line, such as `POST /mails to mailer (app.js:7:9)`. */
  readonly callText: string;
}

/** What becomes of a call or its reply. With `crash`, the machine is about to crash, and its connection must go silent. */
type Delivery = 'deliver' | 'crash' | 'lose';

/** What a transport must do with one call. */
export interface TrackedCall {
  /** With any value but `deliver`, the call must not be sent. */
  readonly request: Delivery;
  /** Call it when the reply arrives. With any result but `deliver`, the caller must not get the reply. */
  onReply(): Delivery;
}

/** Announces a call of one machine, just before it is sent. */
export type TrackCall = (describe: () => CallDescription) => TrackedCall;

/** Takes the calls and the reads of one machine. */
export interface MachineTracker {
  readonly track: TrackCall;
  readonly onRead: () => void;
}

const UNAFFECTED: TrackedCall = { request: 'deliver', onReply: () => 'deliver' };

export class CallTracker implements Disposable {
  /** The calls of a run without a fault point, in order. */
  readonly calls: Call[] = [];
  /** Number of calls that were made after the end of the faults. */
  lateCount = 0;
  /** Whether a program has read the store while faults could strike. Reads get no fault. */
  hasReads = false;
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

  forMachine(machine: NodeId, canCrash: boolean): MachineTracker {
    return {
      track: (describe) => this.#track(machine, canCrash, describe),
      onRead: () => {
        this.hasReads ||= this.#plan.phase === 'active';
      },
    };
  }

  #track(machine: NodeId, canCrash: boolean, describe: () => CallDescription): TrackedCall {
    const { phase } = this.#plan;
    if (phase === 'ended') this.lateCount += 1;
    if (phase !== 'active') return UNAFFECTED;
    const nth = (this.#counts.get(machine) ?? 0) + 1;
    this.#counts.set(machine, nth);
    const task = this.#task;
    if (task instanceof CallOrigins)
      return this.#list({ ...describe(), machine, nth, canCrash, origin: task.current(), reply: 'none' });
    return task.call.machine === machine && task.call.nth === nth ? this.#inject(task) : UNAFFECTED;
  }

  #list(call: Call): TrackedCall {
    this.calls.push(call);
    const onReply = (): 'deliver' => {
      call.reply = this.#plan.phase === 'active' ? 'inTime' : 'late';
      return 'deliver';
    };
    return { request: 'deliver', onReply };
  }

  #inject({ fault, call, callText }: FaultPoint): TrackedCall {
    this.hasReachedPoint = true;
    const nodes = [call.machine];
    const lose = (type: 'lostCall' | 'lostReply'): Delivery => {
      this.#plan.strike({ type, nodes, forMs: call.timeoutMs ?? 0, point: callText });
      return 'lose';
    };
    const crash = (moment: 'before' | 'after'): Delivery => {
      this.#plan.strike({ type: 'crash', nodes, forMs: DOWN_MS, point: `just ${moment} ${callText}` });
      return 'crash';
    };
    switch (fault) {
      case 'lostCall':
        return { ...UNAFFECTED, request: lose(fault) };
      case 'lostReply':
        return { ...UNAFFECTED, onReply: () => lose(fault) };
      case 'crashBefore':
        return { ...UNAFFECTED, request: crash('before') };
      case 'crashAfter':
        if (call.reply === 'inTime') return { ...UNAFFECTED, onReply: () => crash('after') };
        crash('after');
        return UNAFFECTED;
      default:
        return fault satisfies never;
    }
  }
}
