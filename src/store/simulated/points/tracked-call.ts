/** The instructions that the call tracker gives a transport, to inject a fault at a call. */
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import type { HeldLease } from '../../client/backends/backend.ts';
import { AIMED_DELAY_MS } from '../faults/plan.ts';
import type { Incarnation } from '../incarnation.ts';

/** A timer of this length, set when a pause is requested, is the first thing that the machine runs after the pause. */
export const UNTIL_RESUMED_MS: number = 2 * AIMED_DELAY_MS;

/** Time for which a reply is held back, so that a delayed call takes effect before the caller's next call. */
export const HOLD_MS = 50;

export interface CallDescription {
  /** Description of the call, such as `POST /mails`. */
  readonly text: string;
  /** The receiving machine, or `the store`. */
  readonly to: string;
  /** How long the caller waits if the call or its reply is lost, or null if neither can be lost. */
  readonly timeoutMs: number | null;
  /** Whether the caller would wait forever for a missing reply, unless the program has its own timeout. */
  readonly canHang: boolean;
  /**
   * Whether the machine learns of the call only from its reply, as with a dispatcher's claim. No fault can be injected
   * before such a call.
   */
  readonly hasTakenEffect?: boolean;
}

/**
 * The fate of a call or its reply. With `crash`, the machine is about to crash, and its connection must go silent. With
 * `pause`, it is about to pause, and the call or reply must wait for `UNTIL_RESUMED_MS`.
 */
export type Delivery = 'deliver' | 'crash' | 'lose' | 'pause';

export interface DeliveredCall {
  readonly request: 'deliver';
  /** Call it when the reply arrives. With `hold`, the reply must wait for `HOLD_MS`. */
  onReply(): Delivery | 'hold';
}

export const UNAFFECTED: DeliveredCall = { request: 'deliver', onReply: () => 'deliver' };

/** A call whose delivery is delayed. To its caller, it looks like a lost call. */
export interface LateCall {
  readonly request: 'delay';
  /**
   * Registers a callback for when the call must take effect, even if its program has ended. `current` is the machine's
   * incarnation at that time.
   */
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

/** Reports a machine's call just before it is sent, and returns what to do with it. */
export type TrackCall = (describe: () => CallDescription) => TrackedCall;

/** Tracks the calls, reads and leases of one incarnation of a machine. */
export interface MachineTracker {
  readonly track: TrackCall;
  /** Reports a read of the store. Returns null if its reply need not be intercepted. */
  readonly onRead: (describe: () => CallDescription) => DeliveredCall | null;
  /** Reports a write to which the store has responded. */
  readonly onWritten: (request: StoreRequest, response: StoreResponse) => void;
  readonly onLease: (lease: HeldLease) => void;
}
