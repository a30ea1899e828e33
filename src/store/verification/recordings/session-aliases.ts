/**
 * Chooses the names that stand for clients' session ids and nonces in a shared trace. A session belongs to any client that knows its
 * id, so another client of the store could use up its sequence numbers, and its owner's writes would then be lost.
 *
 * A replica derives the id of a new session from the client's nonce. So that the trace replays, the alias of such an id is
 * derived from the alias of the nonce. Other ids are numbered in ascending order, because their order breaks ties.
 */
import type { NodeId } from '../../../kernel/address.ts';
import type { NodeDefinition } from '../../../kernel/process.ts';
import { Replay } from '../../../kernel/traces/replay.ts';
import type { TraceStep } from '../../../kernel/traces/trace.ts';
import { Replica } from '../../../replication/replica.ts';
import {
  SECRET_SESSION_MIN,
  type Sessions,
  secretSession,
  sessionRowKey,
} from '../../../replication/sessions/sessions.ts';
import { RANDOM_SESSION_MIN } from '../../api/random-session.ts';
import { type Fields, Redactor } from './redactor.ts';

/** The nonce of a member's own session, which has no secret. */
const MEMBER_NONCE = /^\d+-\d+$/;
/**
 * Matches a session id used as the client name of a request in a sharded store. A lock holder's name also has the
 * sequence number.
 */
const ID_AS_TEXT = /^[1-9]\d{15}(?= \d+$|$)/;
/** The fields of a process or a stored row that list sessions. */
const SESSION_TABLES = ['sessions', 'unsaved', 'clients', 'accounts', 'receipts'];
const SESSION_ROW = /^s\/([\da-f]{14})$/;

export class SessionAliases {
  readonly #ids = new Set<number>();
  readonly #nonces = new Set<string>();
  readonly #idAliases = new Map<number, number>();
  /** Aliases of nonces, and of the keys of sessions' rows. */
  readonly #textAliases = new Map<string, string>();

  constructor(steps: readonly TraceStep[], nodes: ReadonlyMap<NodeId, NodeDefinition>) {
    const collector = new Redactor({
      visit: (fields) => this.#noteFields(fields),
      replace: (_, value) => value,
      rename: (name) => {
        if (typeof name === 'string') this.#noteText(name);
        return name;
      },
    });
    for (const step of steps) collector.redact(step);
    for (const nonce of this.#nonces)
      this.#textAliases.set(nonce, String(this.#textAliases.size).padStart(nonce.length, '-'));
    if (this.#nonces.size > 0) this.#aliasOpenedSessions(steps, nodes);
    for (const [rank, id] of [...this.#ids].sort((a, b) => a - b).entries())
      if (!this.#idAliases.has(id))
        this.#setAlias(id, rank + (id < SECRET_SESSION_MIN ? RANDOM_SESSION_MIN : SECRET_SESSION_MIN));
  }

  /** Returns the alias of a session id or nonce. Returns any other name unchanged. */
  rename(name: string | number): string | number {
    if (typeof name === 'number') return this.#idAliases.get(name) ?? name;
    return this.#textAliases.get(name) ?? name.replace(ID_AS_TEXT, (id) => String(this.rename(Number(id))));
  }

  #noteFields(fields: Fields): void {
    const { type, session, client, nonce, of } = fields;
    this.#noteId(session);
    this.#noteId(client);
    for (const name of SESSION_TABLES) {
      const table = fields[name];
      if (table instanceof Map || table instanceof Set) for (const id of table.keys()) this.#noteId(id);
    }
    const text = type === 'refused' ? of : nonce;
    if (typeof text === 'string' && !MEMBER_NONCE.test(text)) this.#nonces.add(text);
  }

  #noteText(text: string): void {
    const [, hex] = SESSION_ROW.exec(text) ?? [];
    if (hex !== undefined) this.#noteId(Number.parseInt(hex, 16));
    else if (text.includes(' ')) this.#noteId(ID_AS_TEXT.exec(text)?.[0]);
  }

  #noteId(found: unknown): void {
    const id = typeof found === 'string' ? Number(found) : found;
    if (typeof id === 'number' && id >= RANDOM_SESSION_MIN) this.#ids.add(id);
  }

  #setAlias(id: number, alias: number): void {
    this.#idAliases.set(id, alias);
    this.#textAliases.set(sessionRowKey(id), sessionRowKey(alias));
  }

  /**
   * Assigns aliases to the sessions opened in the trace. An id also depends on the number of earlier sessions, which
   * only a replay shows.
   */
  #aliasOpenedSessions(steps: readonly TraceStep[], nodes: ReadonlyMap<NodeId, NodeDefinition>): void {
    const replay = new Replay(nodes);
    const counts = new WeakMap<Sessions, number>();
    for (const step of steps) {
      const process = replay.take(step)?.process;
      if (!(process instanceof Replica)) continue;
      const { sessions } = process.learner;
      if (counts.get(sessions) !== sessions.next) this.#aliasNewest(sessions);
      counts.set(sessions, sessions.next);
    }
  }

  /** Assigns aliases to the sessions that were opened last, which are at the end of the session table. */
  #aliasNewest({ sessions, next }: Sessions): void {
    for (const [age, id] of [...sessions.keys()].reverse().entries()) {
      if (id < SECRET_SESSION_MIN) continue;
      if (this.#idAliases.has(id)) return;
      const count = next - 1 - age;
      const nonce = this.#nonces.values().find((one) => secretSession(one, count) === id);
      if (nonce === undefined) return;
      this.#setAlias(id, secretSession(String(this.rename(nonce)), count));
      // Move the nonce to the end of the set, so that the next search begins with the nonces that are still unused.
      this.#nonces.delete(nonce);
      this.#nonces.add(nonce);
    }
  }
}
