/** What the tracker of calls instructs a transport to do. */
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import type { HeldLease } from '../../client/backends/backend.ts';
import { AIMED_DELAY_MS } from '../faults/plan.ts';
import type { Incarnation } from '../incarnation.ts';

/** A timer of this length, set when a pause is announced, is the first thing that the machine runs after the pause. */
export const UNTIL_RESUMED_MS: number = 2 * AIMED_DELAY_MS;

/** Time for which a reply is held back, so that a late call takes effect before the next call that the reply leads to. */
export const HOLD_MS = 50;

export interface CallDescription {
  /** What is sent, such as `POST /mails`. */
  readonly text: string;
  /** The machine that gets it, or `the store`. */
  readonly to: string;
  /** How long the caller waits if the call or its reply is lost, or null if neither can be lost. */
  readonly timeoutMs: number | null;
  /** Whether only a timeout of the program's own would end the wait for a reply. */
  readonly canHang: boolean;
  /** Whether the machine learns of the call only from its reply, as with a dispatcher's claim. No fault can come before it. */
  readonly hasTakenEffect?: boolean;
}

/**
 * What becomes of a call or its reply. With `crash`, the machine is about to crash, and its connection must go silent.
 * With `pause`, it is about to pause, and the call or reply must wait for `UNTIL_RESUMED_MS`.
 */
export type Delivery = 'deliver' | 'crash' | 'lose' | 'pause';

export interface DeliveredCall {
  readonly request: 'deliver';
  /** Call it when the reply arrives. With `hold`, the reply must wait for `HOLD_MS`. */
  onReply(): Delivery | 'hold';
}

export const UNAFFECTED: DeliveredCall = { request: 'deliver', onReply: () => 'deliver' };

/** To its caller, a late call looks like a lost one. */
export interface LateCall {
  readonly request: 'delay';
  /** Calls back when the call must take effect, even if its program has ended. `current` is the machine's incarnation then. */
  whenDue(deliver: (current: Incarnation, observer: Incarnation) => void): void;
  /** Call it when the call is delivered. */
  onArrival(): void;
}

export interface UnansweredCall {
  readonly request: 'ignore';
  /** Makes the test wait this much longer for the end of the faults. */
  prolong(forMs: number): void;
}

/** What a transport must do with one call. */
export type TrackedCall =
  DeliveredCall | { readonly request: Exclude<Delivery, 'deliver'> } | LateCall | UnansweredCall;

/** Announces a call of one machine, just before it is sent. */
export type TrackCall = (describe: () => CallDescription) => TrackedCall;

/** Takes the calls, reads and leases of one incarnation of a machine. */
export interface MachineTracker {
  readonly track: TrackCall;
  /** Announces a read of the store. Returns null if its reply does not matter. */
  readonly onRead: (describe: () => CallDescription) => DeliveredCall | null;
  /** Takes a write that the store has answered. */
  readonly onWritten: (request: StoreRequest, response: StoreResponse) => void;
  readonly onLease: (lease: HeldLease) => void;
}
