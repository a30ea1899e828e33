import type { Address } from '../kernel/address.ts';
import type { Message } from '../kernel/process.ts';
import type { View } from '../kernel/storage/storage.ts';

/** The context in which a command is executed: its slot, the replicated time and the caller. */
export interface Moment {
  readonly slot: number;
  /** Replicated time. It is the same on all replicas and never decreases, but it is not the time of day. */
  readonly timeMs: number;
  /** The authenticated caller, or empty for a trusted or internal command. */
  readonly principal: string;
  /**
   * Whether this replica is the group's only voter. Only then may a command fail because of a damaged storage row:
   * other replicas would execute the command, and the states would diverge.
   */
  readonly isAlone?: boolean;
}

/** Side effects of executing a log entry, apart from the reply. */
export interface Consequences {
  /**
   * Messages for the leader to send. They may be lost, so a machine that needs a reply must resend them from `wake`.
   */
  readonly messages: readonly { readonly to: Address; readonly message: Message }[];
  /**
   * Key of a damaged row that the command found in the machine's derived data, such as an index. It is only reported:
   * the machine has already rebuilt that data.
   */
  readonly damaged?: string;
}

/**
 * A few numbers that summarize what a command did. Sessions store outcomes instead of responses, because `answer` can
 * rebuild the response from the command and its outcome.
 */
export type Outcome = readonly number[];

export interface Executed extends Consequences {
  readonly outcome: Outcome;
}

/**
 * The application that a replica runs. It must be deterministic: replicas that execute the same commands reach the same
 * state and give the same answers. It keeps its state in a `Storage`, which the replica flushes periodically.
 *
 * Most of the state should be in *rows*. A row is written once, under a key greater than those of all earlier rows, and
 * may be deleted later. A snapshot transfers only the rows that the receiver lacks. All other data, except derived
 * data, is sent in one message and must be small.
 */
export interface StateMachine {
  /** Key prefix of the rows. No other key may have it. */
  readonly rows: string;

  /**
   * Key prefix of local data that is derived from the rest and never sent in a snapshot. It must sort after the rows.
   */
  readonly derived: string;

  /** Returns a key such that, in this view of the storage, no row at or above it has ever been deleted. */
  removedBelow(storage: View): string;

  /**
   * Executes a command. A long command may return null, and is then passed again until it finishes. In between, nothing
   * else is executed, saved or reloaded, and `read` must answer as if the command had not started. Must not throw for
   * invalid input: report an error in the outcome.
   */
  apply(command: Uint8Array, at: Moment): Executed | null;

  /**
   * Whether the machine holds a partly executed command. The replica decides which command runs next, and uses this only
   * to assert that the machine agrees. @internal
   */
  readonly isMidCommand?: boolean;

  /**
   * Called before each command. Returns true once for each step's worth of work, and the replica then lets other events
   * run first. Replicas may differ in this. Default: false. @internal
   */
  shouldYield?(): boolean;

  /**
   * Returns about how many bytes were written to the storage since the last call, except by `save`. They count towards
   * the next flush if they exceed the size of the log entry. Replicas may differ in this. Default: 0. @internal
   */
  takeWrittenBytes?(): number;

  /** Returns whether a command may increase disk usage. Such commands are refused while disk space is low. */
  takesRoom(command: Uint8Array): boolean;

  /**
   * Returns a generous estimate of how long a large command blocks a member. The leader announces that time, so that
   * followers do not start an election meanwhile. Default: 0.
   * @internal
   */
  estimateExecutionMs?(command: Uint8Array): number;

  /**
   * Builds the response to an executed command from its stored `outcome`. For a retry, later commands may have been
   * executed since, and the response may then say that the result is no longer available. Called only on the leader,
   * and must not change the replicated state. A faulty client can reuse a sequence number, so `outcome` may belong to a
   * different command.
   */
  answer(command: Uint8Array, outcome: Outcome, principal: string): unknown;

  /**
   * Returns the replicated time at which background work is due, or `Infinity` if there is none. Must be deterministic.
   */
  wakeAtMs(): number;

  /**
   * Does the background work. Called once for each log entry whose time has reached `wakeAtMs`, before the entry's
   * commands.
   */
  wake(at: Moment): Consequences;

  /**
   * Whether `wake` has paused. It is then called again with the same moment, and nothing else is executed, saved or
   * reloaded in between. Replicas may differ in this. Default: false. @internal
   */
  readonly isMidWake?: boolean;

  /** Answers a query from the current state, without changing it. */
  read(query: unknown): unknown;

  /**
   * Returns a query that `read` answers from the present state, even after further commands. The replica can then answer
   * a batch of reads in several steps. Default: it answers them in one. @internal
   */
  pinRead?(query: unknown): unknown;

  /**
   * Called when this replica becomes the leader. `due` and `consult` are called only on the leader, with its local
   * clock. They may keep unreplicated state in memory, which must be reset here.
   *
   * @param clockOffsetMs  replicated time minus the local clock, constant during this leadership
   */
  lead(clockOffsetMs?: number): void;

  /**
   * Called after `lead` if replicated time has continued through a restart (`ClockResumption`).
   * @param consultedByMs  replicated time after which no earlier leader changed its unreplicated state for a client
   * @internal
   */
  onClockResumed?(consultedByMs: number): void;

  /**
   * Returns commands that the machine wants to propose now, such as lease expiries. Each is executed in the slot in
   * which this leader proposes it or not at all, because a later leader might decide differently.
   *
   * @param format  the format number in the group's membership, or 0. All members can execute commands of this format.
   * @param isBusy  whether execution is behind, so that a command proposed now would wait
   * @param isThrottled  whether the commands of clients wait for a flush. Bulk writes should then wait too.
   */
  due(nowMs: number, format?: number, isBusy?: boolean, isThrottled?: boolean): readonly Uint8Array[];

  /**
   * Returns whether `due` has held back commands to keep its step short. The leader then calls it again as soon as the
   * previous commands are executed, instead of at its next heartbeat. Default: false.
   */
  hasMoreDue?(): boolean;

  /**
   * Returns the earliest time, by the leader's clock, at which `due` could return a command unless a request arrives
   * first, or `Infinity`. A replica that is its group's only member runs no heartbeats until then. Default: at any time.
   */
  nextDueMs?(format: number): number;

  /**
   * Returns whether the group may quiesce (stop heartbeats while idle). Must be false while `due` could return a
   * command in the future, because a quiescent leader does not call `due`. Default: true.
   */
  mayRest?(): boolean;

  /**
   * Returns whether a client's command may count a duration from the time of its slot. A new leader then fills every slot
   * that earlier leaders could have used, before it takes a command. Otherwise a third leader could find an old vote in a
   * later slot, whose time would make the replicated clock jump. Default: false. @internal
   */
  needsSteadyClock?(): boolean;

  /**
   * Called right before `consult` answers a leader-only query. Returns false if a command must be executed first. The
   * leader then proposes the commands that `due` returns, and calls this again after each slot that it executes.
   */
  prepareConsult?(question: Uint8Array, nowMs: number, format?: number): boolean;

  /** Answers a leader-only query. The replica has just confirmed that it is still the leader. */
  consult(question: Uint8Array, nowMs: number): unknown;

  /**
   * Writes in-memory state to the storage before a flush. Returns false if there is more to write. It is then called
   * again, and commands may be executed in between.
   */
  save(): boolean;

  /** Drops the caches of data that can be read from the storage again. */
  trim(): void;

  /**
   * Runs one step of purging the remains of discarded history from the derived data. Calls with the same `revision`
   * continue one pass. @internal
   */
  scrub?(revision: number): void;

  /** Rebuilds all derived data, because some of it is damaged. */
  derive(): void;

  /**
   * Loads the state from the storage, at start-up and after a snapshot is received. Returns false if there is more to
   * load. It is then called again before anything is executed or read.
   */
  reload(): boolean;
}
