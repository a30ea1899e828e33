/** What is known about one run of a simulation once it is over. */
import type { NodeId } from '../../kernel/address.ts';
import type { NetworkPacket } from '../../runtimes/programs/network/packet.ts';
import type { TriggeredFault } from '../../runtimes/sim/aimed-faults.ts';
import type { Fault } from '../../runtimes/sim/faults.ts';
import type { Packet } from './connection.ts';
import type { CallTracker } from './points/calls.ts';
import type { Content } from './report/transfer.ts';

/** Random loss, duplication and reordering of the packets between programs, for as long as faults last. */
interface UnreliableNetwork {
  readonly type: 'unreliableNetwork';
  readonly loss: number;
  readonly duplication: number;
  readonly fifo: boolean;
}

/** The clocks of the machines start up to `skewMs` apart, and each drifts by up to `driftPpm`. */
interface SkewedClocks {
  readonly type: 'skewedClocks';
  readonly skewMs: number;
  readonly driftPpm: number;
}

/** The wall clock of one machine is ahead by `offsetMs`, or behind if that is negative. */
interface WrongClock {
  readonly type: 'wrongClock';
  readonly machine: NodeId;
  readonly offsetMs: number;
}

/**
 * A persistent degradation of one machine. `amount` is the duration of each start, or the mean duration of small work
 * on the thread pool, both in milliseconds, or the fraction of DNS lookups that fail.
 */
export interface Weakness {
  readonly type: 'slowStarts' | 'slowThreadPool' | 'failingLookups';
  readonly machine: NodeId;
  readonly amount: number;
}

/** A standing fault, which has neither a start time nor a trigger. */
export type Condition = UnreliableNetwork | SkewedClocks | WrongClock | Weakness;

/**
 * A fault with an optional grace period. A `crash` with `graceMs` ends only the program: with `SIGTERM`, and `SIGKILL`
 * that much later. 0 sends no `SIGTERM`.
 */
export type MachineFault<F = Fault> = F & { readonly graceMs?: number };

/**
 * The fault of a run that tries a fault point. `point` names the call, and for a crash or pause also the moment.
 * A `lateArrival` ends a `lateCall`.
 */
export interface FaultAtPoint {
  readonly type: 'crash' | 'pause' | 'lostReply' | 'lostCall' | 'lateCall' | 'lateArrival' | 'unansweredCall';
  readonly nodes: readonly NodeId[];
  readonly forMs: number;
  readonly point: string;
}

/** A fault of a run. Its `id` is the same in every run of the seed, so that a later run can omit or shorten it. */
export type PlannedFault = (MachineFault<Fault | TriggeredFault> | Condition) & { readonly id: string };

/** A packet that a program's machine sends or receives. The sender's and the receiver's events share the object. */
export type AnyPacket = Packet | NetworkPacket;

/** A message between a program and its embedded store, which no packet carries. */
export type EmbeddedMessage =
  | { readonly role: 'request' | 'message'; readonly content: Content }
  /** A response. `request` is the same object as in the request's own event. */
  | { readonly role: 'response'; readonly content: Content; readonly request: EmbeddedMessage };

export type Happening = {
  readonly machine: NodeId;
} /** With `isReboot`, the machine only restarts a program that has exited. */ & (
  | { readonly type: 'boot' | 'crash'; readonly isReboot?: boolean }
  | { readonly type: 'exit'; readonly code: number; readonly error: unknown }
  /** One line, without its line break. */
  | { readonly type: 'output'; readonly stream: 'stdout' | 'stderr'; readonly text: string }
  | { readonly type: 'send'; readonly to: NodeId; readonly packet: AnyPacket }
  | { readonly type: 'receive'; readonly from: NodeId; readonly packet: AnyPacket }
  | { readonly type: 'embedded'; readonly message: EmbeddedMessage }
);

/** `atMs` is virtual time since the start of the run. The messages between members are not recorded. */
export type RunEvent = { readonly atMs: number } & (
  | Happening
  /** A fault has started. Its targets are the names of machines. */
  | { readonly type: 'fault'; readonly fault: PlannedFault | FaultAtPoint }
);

export interface RunFailure {
  readonly kind: 'threw' | 'exited' | 'cannotLoad' | 'unfinished' | 'unsupported';
  /** What went wrong. It names neither the seed nor the time. */
  readonly summary: string;
  readonly cause: unknown;
  readonly atMs: number;
}

/** A call with which the test has started or ended a fault. */
export interface ManualFault {
  readonly atMs: number;
  readonly call: string;
}

/** The calls and machines tracked in a run with the option `faultPoints`. */
export type TrackedRun = Readonly<Omit<CallTracker, 'addMachine' | 'forMachine' | typeof Symbol.dispose>>;

export interface RunRecord {
  readonly seed: number;
  readonly members: readonly NodeId[];
  /** All faults that were planned, including those whose time or trigger never came. */
  readonly faults: readonly PlannedFault[];
  readonly manualFaults?: readonly ManualFault[];
  /** Hints for the report, about things that the programs requested but did not get. */
  readonly advice?: readonly string[];
  readonly events: readonly RunEvent[];
  /** The tracked calls, or null without the option `faultPoints`. */
  readonly tracked?: TrackedRun | null;
  /** Whether the test function returned before the faults were over. */
  readonly hasReturnedEarly?: boolean;
  /** Null if the run passed. */
  readonly failure: RunFailure | null;
}
