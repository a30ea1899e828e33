import { assert } from '../../kernel/assert.ts';
import { hash } from '../../kernel/data/hash.ts';
import { renewed } from '../../kernel/data/renewed.ts';
import { list, map, number, tuple } from '../../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../../kernel/data/stored.ts';
import { afterPrefix, type Storage } from '../../kernel/storage/storage.ts';
import type { Execute } from '../messages.ts';
import type { Limits } from '../options.ts';
import type { Outcome } from '../state-machine.ts';

/** Result of `Sessions.execute`. After `unfinished`, pass the same command to `resume`. */
export type Execution =
  | { readonly type: 'executed'; readonly outcome: Outcome }
  | { readonly type: 'unfinished' }
  | { readonly type: 'refused'; readonly reason: 'sessionExpired' | 'acknowledged' };

export type FinishedExecution = Exclude<Execution, { readonly type: 'unfinished' }>;

/**
 * Lowest id of a secret session, whose id is a hash that other clients cannot guess. Lower ids are sequential, and are
 * used by the session clients inside the members themselves.
 */
export const SECRET_SESSION_MIN: number = 2 ** 52;

/** Session id that turns deduplication off. The state machine must then detect retries itself. */
export const NO_SESSION = 0;

/** Returns whether a command acknowledges its own reply, or a later one. No correct client sends such a command. */
export function acknowledgesItself({ session, sequence, acknowledged }: Numbering): boolean {
  return session !== NO_SESSION && acknowledged >= sequence;
}

type Numbering = Pick<Execute, 'session' | 'sequence' | 'acknowledged'>;

/** Stored row with the next session number and the time of the next scan for expired sessions. */
const countersRowV4 = tuple(number, number);
/** A session's number, last activity, acknowledged sequence number, and outcomes by sequence number. */
const sessionRowV4 = tuple(number, number, number, map(number, list(number)));

/** The replicated state of one client session. */
export interface Session {
  /** Replicated time of the session's last command. */
  activeAtMs: number;
  /** Invariant: it only increases, and no command with `sequence <= acknowledged` is executed afterwards. */
  acknowledged: number;
  /** Outcomes of the executed commands that are not yet acknowledged, by sequence number. */
  outcomes: Map<number, Outcome>;
}

/**
 * The session table, which makes commands execute at most once (Ongaro's Raft thesis, 2014, section 6.3). It is
 * replicated state, so it survives a change of leader.
 *   1. The first copy of a command in the log is executed, and its outcome is stored under its sequence number.
 *   2. Later copies return the stored outcome.
 *   3. When the client acknowledges the reply, the outcome is dropped, and later copies are refused.
 * A session expires after `sessionTtlMs` of replicated time without a command. The longest idle sessions are also
 * evicted to keep `sessions.size <= sessionsMax` and `bytes <= outcomeBytesMax`. Commands of an expired session are
 * refused, never executed again.
 *
 * The table is kept in memory. The replica calls `save` before each flush to write the changed sessions to the storage.
 */
export class Sessions {
  next = 1;
  nextSweepMs = 0;
  sessions: Map<number, Session> = new Map();
  /** Invariant: the sum of `outcomeBytes` over all stored outcomes. */
  bytes = 0;
  unsaved: Set<number> = new Set();
  readonly storage: Storage;
  limits: Limits;

  constructor(storage: Storage, limits: Limits) {
    this.storage = storage;
    this.limits = limits;
  }

  open(timeMs: number, secret: string | null = null): number {
    if (this.sessions.size >= this.limits.sessionsMax) this.evictIdlest();
    let id: number;
    do {
      id = secret === null ? this.next : secretSession(secret, this.next);
      this.next += 1;
    } while (this.sessions.has(id));
    this.sessions.set(id, { activeAtMs: timeMs, acknowledged: 0, outcomes: new Map() });
    this.unsaved.add(id);
    return id;
  }

  execute(
    command: { readonly session: number; readonly sequence: number; readonly acknowledged: number },
    timeMs: number,
    run: () => Outcome | null,
  ): Execution {
    if (command.session === NO_SESSION) return this.resume(command, run);
    const session = this.sessions.get(command.session);
    if (session === undefined) return { type: 'refused', reason: 'sessionExpired' };
    this.unsaved.add(command.session);
    session.activeAtMs = timeMs;
    const known = session.outcomes.get(command.sequence);
    if (known !== undefined) return { type: 'executed', outcome: known };
    if (command.sequence <= session.acknowledged) return { type: 'refused', reason: 'acknowledged' };
    this.acknowledge(session, command.acknowledged);
    return this.resume(command, run);
  }

  /**
   * Runs the next step of a command that `execute` has admitted, and stores the outcome after the last step. Nothing is
   * checked again, because a command that has begun to write must finish. @internal
   */
  resume(command: Numbering, run: () => Outcome | null): Execution {
    const outcome = run();
    if (outcome === null) return { type: 'unfinished' };
    if (command.session === NO_SESSION) return { type: 'executed', outcome };
    const session = this.sessions.get(command.session);
    assert(session !== undefined, () => `session ${command.session} must not end between the steps of its command`);
    session.outcomes = renewed(session.outcomes, command.sequence).set(command.sequence, outcome);
    this.bytes += outcomeBytes(outcome);
    while (this.bytes > this.limits.outcomeBytesMax) this.evictIdlest();
    return { type: 'executed', outcome };
  }

  /**
   * Looks up the result for a duplicate of an executed or acknowledged command, without executing it. Returns null for
   * any other command. Also returns null if the session has been idle, because the client would treat the reply as a
   * renewal of the session. @internal
   */
  recall({ session: id, sequence }: Numbering, timeMs: number): FinishedExecution | null {
    const session = this.sessions.get(id);
    if (session === undefined || timeMs - session.activeAtMs > this.limits.sessionTtlMs / 4) return null;
    const outcome = session.outcomes.get(sequence);
    if (outcome !== undefined) return { type: 'executed', outcome };
    return sequence <= session.acknowledged ? { type: 'refused', reason: 'acknowledged' } : null;
  }

  private acknowledge(session: Session, through: number): void {
    if (through <= session.acknowledged) return;
    session.acknowledged = through;
    // Drop the stored results that the client has acknowledged. The map is in execution order, which is nearly sequence
    // order, so the loop can stop early. A result that it misses is dropped by a later call.
    for (const [sequence, outcome] of session.outcomes) {
      if (sequence > through) break;
      session.outcomes.delete(sequence);
      this.bytes -= outcomeBytes(outcome);
    }
  }

  /**
   * Evicts the session that has been idle longest. Ties go to the lower id, so that all replicas pick the same session
   * even though their maps iterate in different orders.
   */
  private evictIdlest(): void {
    let idlest = 0;
    let sinceMs = Number.POSITIVE_INFINITY;
    for (const [id, { activeAtMs }] of this.sessions) {
      if (activeAtMs < sinceMs || (activeAtMs === sinceMs && id < idlest)) [idlest, sinceMs] = [id, activeAtMs];
    }
    this.end(idlest);
  }

  private end(id: number): void {
    for (const outcome of this.sessions.get(id)?.outcomes.values() ?? []) this.bytes -= outcomeBytes(outcome);
    this.sessions.delete(id);
    this.unsaved.add(id);
    assert(
      this.sessions.size > 0 || this.bytes === 0,
      () => `an empty session table must have 0 bytes (has ${this.bytes})`,
    );
  }

  /** Removes the expired sessions. Scans the table at most ten times per `sessionTtlMs`. */
  expire(timeMs: number): void {
    if (timeMs < this.nextSweepMs) return;
    const { sessionTtlMs } = this.limits;
    this.nextSweepMs = timeMs + sessionTtlMs / 10;
    for (const [id, { activeAtMs }] of this.sessions) if (timeMs - activeAtMs > sessionTtlMs) this.end(id);
  }

  save(): void {
    this.storage.set('s', encodeStored(countersRowV4, [this.next, this.nextSweepMs]));
    for (const id of this.unsaved) {
      const session = this.sessions.get(id);
      if (session === undefined) this.storage.delete(sessionRowKey(id));
      else
        this.storage.set(
          sessionRowKey(id),
          encodeStored(sessionRowV4, [id, session.activeAtMs, session.acknowledged, session.outcomes]),
        );
    }
    this.unsaved.clear();
  }

  reload(): void {
    this.sessions.clear();
    this.unsaved.clear();
    this.bytes = 0;
    const head = this.storage.get('s');
    [this.next, this.nextSweepMs] = head === undefined ? [1, 0] : decodeRow(countersRowV4, 's', head);
    for (const [key, row] of this.storage.entries('s/', afterPrefix('s/'))) {
      const [id, activeAtMs, acknowledged, outcomes] = decodeRow(sessionRowV4, key, row);
      this.sessions.set(id, { activeAtMs, acknowledged, outcomes });
      for (const outcome of outcomes.values()) this.bytes += outcomeBytes(outcome);
    }
  }
}

/**
 * Derives an unguessable session id from a client's secret. The hash includes a counter, so a delayed duplicate of the
 * `open` request gets a different id. Otherwise it could recreate an expired session without its stored results, and
 * old commands would be executed again.
 */
export function secretSession(secret: string, count: number): number {
  const { high, low } = hash([secret, count]);
  return SECRET_SESSION_MIN + (high >>> 12) * 2 ** 32 + (low >>> 0);
}

/** Estimates the memory used by a stored outcome, in bytes. */
export function outcomeBytes(outcome: Outcome): number {
  return 64 + 8 * outcome.length;
}

export function sessionRowKey(id: number): string {
  return `s/${id.toString(16).padStart(14, '0')}`;
}
