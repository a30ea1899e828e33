import { type SessionData, Store as SessionStore } from 'express-session';
import { compare, op, type Store } from '../client/index.ts';
import { Expiry } from './expiry.ts';

export interface CoterieSessionsOptions {
  /** Stands before every key. Default `sessions/`. */
  readonly prefix?: string;
  /** A session whose cookie has no `maxAge` lives so long after its last request. Default one day. */
  readonly ttlSeconds?: number;
}

/** Holds a session as it is stored. */
interface Row {
  readonly endMs: number;
  readonly session: SessionData;
}

/** A request prolongs its session when at least so much of its time has passed: others write nothing. */
const TOUCH_SHARE = 1 / 32;

/**
 * Keeps the sessions of express-session in a store. One ends when its time is over, or up to an eighth of that later.
 *
 * @example
 * ```ts
 * app.use(session({ store: new CoterieSessions(store), secret, resave: false, saveUninitialized: false }));
 * ```
 */
export class CoterieSessions extends SessionStore {
  readonly #store: Store;
  readonly #prefix: string;
  readonly #ttlMs: number;
  readonly #expiry: Expiry;

  constructor(store: Store, { prefix = 'sessions/', ttlSeconds = 24 * 60 * 60 }: CoterieSessionsOptions = {}) {
    super();
    this.#store = store;
    this.#prefix = prefix;
    this.#ttlMs = ttlSeconds * 1_000;
    this.#expiry = new Expiry(store);
  }

  get(id: string, done: (error: unknown, session?: SessionData | null) => void): void {
    const read = async (): Promise<SessionData | null> => {
      const kv = await this.#store.get(this.#prefix + id);
      return kv === null ? null : rowOf(kv.valueText).session;
    };
    callBack(read(), done);
  }

  set(id: string, session: SessionData, done?: (error?: unknown) => void): void {
    callBack(this.#write(id, session, null), done);
  }

  override touch(id: string, session: SessionData, done?: (error?: unknown) => void): void {
    const prolong = async (): Promise<void> => {
      const kv = await this.#store.get(this.#prefix + id);
      if (kv === null) return; // it is over, or somebody has logged out
      const row = rowOf(kv.valueText);
      const endMs = this.#endOf(session);
      if (endMs - row.endMs < (endMs - Date.now()) * TOUCH_SHARE) return;
      await this.#write(id, { ...row.session, cookie: session.cookie }, kv.modRevision);
    };
    callBack(prolong(), done);
  }

  destroy(id: string, done?: (error?: unknown) => void): void {
    callBack(this.#store.delete(this.#prefix + id), done);
  }

  override clear(done?: (error?: unknown) => void): void {
    callBack(this.#store.delete({ prefix: this.#prefix }), done);
  }

  override length(done: (error: unknown, length?: number) => void): void {
    callBack(this.#store.count({ prefix: this.#prefix }), done);
  }

  override all(done: (error: unknown, sessions?: Record<string, SessionData>) => void): void {
    const read = async (): Promise<Record<string, SessionData>> => {
      const sessions: Record<string, SessionData> = {};
      for await (const { keyText, valueText } of this.#store.range({ prefix: this.#prefix })) {
        sessions[keyText.slice(this.#prefix.length)] = rowOf(valueText).session;
      }
      return sessions;
    };
    callBack(read(), done);
  }

  /** @param over  writes only if this is still the session's last revision */
  async #write(id: string, session: SessionData, over: number | null): Promise<void> {
    const key = this.#prefix + id;
    const row: Row = { endMs: this.#endOf(session), session };
    const ttlMs = row.endMs - Date.now();
    const isSame = over === null ? [] : [compare.modRevision(key).equals(over)];
    if (ttlMs <= 0) await this.#store.delete(key);
    else
      await this.#expiry.write(ttlMs, (lease) =>
        this.#store.commit({ compares: isSame, success: [op.put(key, JSON.stringify(row), { lease })] }),
      );
  }

  #endOf({ cookie }: SessionData): number {
    return cookie.expires ? new Date(cookie.expires).getTime() : Date.now() + this.#ttlMs;
  }
}

function rowOf(text: string): Row {
  return JSON.parse(text);
}

function callBack<T>(work: Promise<T>, done?: (error: unknown, result?: T) => void): void {
  work.then(
    (result) => done?.(null, result),
    (error: unknown) => done?.(error),
  );
}
