import type { Address, Message, View } from '../kernel/index.ts';

/** Says where an entry stands in the replicated log, at what time, and who asked for it. */
export interface Moment {
  readonly slot: number;
  /** Is the replicated clock in milliseconds: the same for all replicas, never going back. It is no time of day. */
  readonly timeMs: number;
  /** It is empty for what nobody outside has asked for. */
  readonly principal: string;
  /** No other replica has the rows: a command that needs a damaged one is refused, where several replicas must not differ. */
  readonly isAlone?: boolean;
}

/** Executing an entry leads to these, beside its reply. */
export interface Consequences {
  /** The leader sends them. They may be lost as any message: a machine that needs an answer sends again when woken. */
  readonly messages: readonly { readonly to: Address; readonly message: Message }[];
  /** This row of what is derived was damaged in the storage, and all of it is derived anew. */
  readonly damaged?: string;
}

/**
 * A state machine remembers of a command what it did, in a few numbers, and not what it said: with the command itself
 * they are enough to tell the answer, now and again.
 */
export type Outcome = readonly number[];

export interface Executed extends Consequences {
  readonly outcome: Outcome;
}

/**
 * Executes a replicated log. It is deterministic: replicas that execute the same entries have the same state and give
 * the same answers. It keeps its state in a kernel `Storage`, which the replica makes durable from time to time.
 *
 * The bulk of the state is in *rows*: each is written once, under a key above those of all rows before it, and may be
 * removed later. So a replica that lags is sent the rows that it lacks. All else is sent whole, and has to be small.
 */
export interface StateMachine {
  /** The keys of rows begin so, and no others. */
  readonly rows: string;

  /** Keys that begin so, behind all rows, hold what a replica derived from the rest, and sends to none. */
  readonly derived: string;

  /** No row from this key on was removed so far, in this state of the storage. */
  removedBelow(storage: View): string;

  /**
   * Executes a command, or a part of one that takes long: then it returns null, and is called again with the same
   * command until that is done. Nothing else is executed, saved or reloaded in between, and `read` answers as if the
   * command had not begun. It never throws for bad input: a refusal is an outcome.
   */
  apply(command: Uint8Array, at: Moment): Executed | null;

  /** Tells whether a command may take room on the disk: such ones are refused while there is little. */
  takesRoom(command: Uint8Array): boolean;

  /**
   * Tells the answer to a command that was executed, whatever was executed since, or that it can't be told any more.
   * Only a leader asks for it: the answer is no part of the state. A client that lies may repeat a number with another
   * command, which comes here with the outcome of the first.
   */
  answer(command: Uint8Array, outcome: Outcome, principal: string): unknown;

  /** Says when it has work of its own, by the replicated clock; `Infinity` while it has none. All replicas say the same. */
  wakeAtMs(): number;

  /** Does the work that is due: called once for each entry whose time has reached `wakeAtMs`, before its commands. */
  wake(at: Moment): Consequences;

  /** Answers a query from the present state, without changing it. */
  read(query: unknown): unknown;

  /**
   * This replica begins to lead. Only while it does is it asked `due` and `consult`, by its own clock: what they need beyond
   * the state is in memory, begins anew here, and costs no entry in the log.
   *
   * @param clockOffsetMs  add it to the replica's own clock to get the replicated time, for as long as this leadership lasts
   */
  lead(clockOffsetMs?: number): void;

  /**
   * Tells commands of the machine's own that are due now. Each is executed in the slot for which this leader proposes it, or
   * never: what a later leader knows may be otherwise.
   *
   * @param format  the format in the group's membership, or 0: all members can execute the commands of this format
   */
  due(nowMs: number, format?: number): readonly Uint8Array[];

  /** Says no while something may become `due`, which a leader that rests does not ask. Yes by default. */
  mayRest?(): boolean;

  /**
   * Is called right before `consult`, and returns false if the answer has to wait for a command. The leader then proposes
   * what is `due`, and asks again after each slot that it executes.
   */
  prepareConsult?(question: Uint8Array, nowMs: number): boolean;

  /** Answers a question that only a leader can answer, who is certain to be it still. */
  consult(question: Uint8Array, nowMs: number): unknown;

  /**
   * Writes what it keeps in memory into its storage, before a flush; a part of it, if there is much. Returns whether that
   * was all: if not, it is called again, and other commands may come in between.
   */
  save(): boolean;

  /** Forgets what it can read from its storage again, after `save`. */
  trim(): void;

  /** Derives all that is derived anew, as some of it is damaged in the storage. */
  derive(): void;

  /**
   * Takes up what its storage holds, at boot, and after the storage's content became that of a snapshot; a part of it, if
   * there is much. Returns whether that was all: if not, it is called again before anything is executed or read.
   */
  reload(): boolean;
}
