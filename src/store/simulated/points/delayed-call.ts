/** Decides when a run's delayed call arrives, and lists the calls that overtake it. */
import type { NodeId } from '../../../kernel/address.ts';
import type { FaultPlan } from '../faults/plan.ts';
import { type Incarnation, OBSERVER } from '../incarnation.ts';
import { type CallDescription, type DeliveredCall, type LateCall, UNAFFECTED } from './tracked-call.ts';

/**
 * Maximum time after `faultsUntilMs` at which a delayed call arrives. Long enough to come after its retries and the
 * calls that follow them.
 */
const LATE_MS = 30_000;
/** Time allowed for a delayed call to take effect, before the faults count as over. */
const ARRIVAL_MS = 1_000;

/** A request, write or read that any machine makes while a delayed call is in flight. */
export interface Overtaker extends Pick<CallDescription, 'text' | 'to'> {
  readonly machine: NodeId;
  /** Position among the overtakers, from 1. */
  readonly nth: number;
  hasReply: boolean;
}

export interface DelayOptions {
  readonly machine: NodeId;
  /**
   * The call right after which the delayed call arrives, or null. It was listed by an earlier run with null here, and
   * both runs are identical up to that call.
   */
  readonly lastOvertaker: Overtaker | null;
  readonly incarnationOf: (machine: NodeId) => Incarnation;
  readonly onArrival: () => void;
}

export class DelayedCall implements LateCall {
  readonly request = 'delay';
  readonly overtakers: Overtaker[] = [];
  readonly #options: DelayOptions;
  readonly #delayMs: number;
  /** Callback that delivers the delayed call. Null unless that call is in flight. */
  #deliver: Parameters<LateCall['whenDue']>[0] | null = null;

  constructor(plan: FaultPlan, options: DelayOptions) {
    this.#options = options;
    this.#delayMs = plan.remainingMs + LATE_MS;
    plan.prolong(this.#delayMs + ARRIVAL_MS);
  }

  whenDue(deliver: Parameters<LateCall['whenDue']>[0]): void {
    this.#deliver = deliver;
    this.#deliverAfter(this.#delayMs);
  }

  onArrival(): void {
    this.#deliver = null;
    this.#options.onArrival();
  }

  /** Records a request or write that overtakes the delayed call. */
  onCall(machine: NodeId, describe: () => CallDescription): DeliveredCall {
    if (this.#deliver === null) return UNAFFECTED;
    const { text, to } = describe();
    const overtaker = { machine, text, to, nth: this.overtakers.length + 1, hasReply: false };
    const onReply = (): 'deliver' => {
      overtaker.hasReply = true;
      return 'deliver';
    };
    return this.#add(overtaker) ?? { request: 'deliver', onReply };
  }

  /**
   * Records a store read that overtakes the delayed call. Returns null unless the delayed call must arrive right after
   * it.
   */
  onRead(machine: NodeId, describe: () => CallDescription): DeliveredCall | null {
    if (this.#deliver === null) return null;
    const { text, to } = describe();
    return this.#add({ machine, text, to, nth: this.overtakers.length + 1, hasReply: true });
  }

  #add(overtaker: Overtaker): DeliveredCall | null {
    this.overtakers.push(overtaker);
    const { lastOvertaker } = this.#options;
    if (overtaker.nth !== lastOvertaker?.nth) return null;
    if (!lastOvertaker.hasReply) {
      this.#deliverAfter(0);
      return null;
    }
    const onReply = (): 'hold' => {
      this.#deliverAfter(0);
      return 'hold';
    };
    return { request: 'deliver', onReply };
  }

  #deliverAfter(delayMs: number): void {
    const { machine, incarnationOf } = this.#options;
    // Set the timer on the test's own machine, which never crashes or pauses.
    const observer = incarnationOf(OBSERVER);
    observer.host.setTimer(delayMs, () => {
      const deliver = this.#deliver;
      this.#deliver = null;
      deliver?.(incarnationOf(machine), observer);
    });
  }
}
