import { type SessionData, Store as SessionStore } from 'express-session';
import { compare, type KeyValue, op, type Store } from '../client/index.ts';
import { Expiry } from './expiry.ts';

export interface CoterieSessionsOptions {
  /** Stands before every key. Default `sessions/`. */
  readonly prefix?: string;
  /** A session whose cookie has no `maxAge` lives so long after its last request. Default one day. */
  readonly ttlSeconds?: number;
}

/** Holds a session as it is stored. */
interface Row {
  /** The deadline, in milliseconds since 1970. A row without one is valid for as long as it exists. */
  readonly endMs?: number;
  readonly session: SessionData;
}

/** A touch extends a session by this share more than asked, so that the following touches need not write. */
const TOUCH_SHARE = 1 / 32;

/**
 * Keeps the sessions of express-session in a store. A session is no longer returned after its deadline by this machine's
 * clock. After a `touch` that may be up to 1/32 of its lifetime late.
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
    const read = async (): Promise<SessionData | null> =>
      liveRowOf(await this.#store.get(this.#prefix + id))?.session ?? null;
    callBack(read(), done);
  }

  set(id: string, session: SessionData, done?: (error?: unknown) => void): void {
    callBack(this.#write(id, session, this.#endOf(session), null), done);
  }

  override touch(id: string, session: SessionData, done?: (error?: unknown) => void): void {
    const prolong = async (): Promise<void> => {
      const kv = await this.#store.get(this.#prefix + id);
      const row = liveRowOf(kv);
      if (kv === null || row === null) return; // it has expired, or the user has logged out
      const endMs = this.#endOf(session);
      if (row.endMs !== undefined && endMs <= row.endMs) return;
      const marginMs = Math.floor((endMs - Date.now()) * TOUCH_SHARE);
      await this.#write(id, { ...row.session, cookie: session.cookie }, endMs + marginMs, kv.modRevision);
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
    const count = async (): Promise<number> => {
      let live = 0;
      for await (const kv of this.#store.range({ prefix: this.#prefix })) if (liveRowOf(kv) !== null) live += 1;
      return live;
    };
    callBack(count(), done);
  }

  override all(done: (error: unknown, sessions?: Record<string, SessionData>) => void): void {
    const read = async (): Promise<Record<string, SessionData>> => {
      const sessions: Record<string, SessionData> = {};
      for await (const kv of this.#store.range({ prefix: this.#prefix })) {
        const row = liveRowOf(kv);
        if (row !== null) sessions[kv.keyText.slice(this.#prefix.length)] = row.session;
      }
      return sessions;
    };
    callBack(read(), done);
  }

  /** @param over  writes only if this is still the session's last revision */
  async #write(id: string, session: SessionData, endMs: number, over: number | null): Promise<void> {
    const key = this.#prefix + id;
    const row: Row = { endMs, session };
    const ttlMs = endMs - Date.now();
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

/** The lease that deletes a row may expire late, by an outage of the store for example, so the deadline decides. */
function liveRowOf(kv: KeyValue | null): Row | null {
  const row: Row | null = kv === null ? null : JSON.parse(kv.valueText);
  return row?.endMs !== undefined && row.endMs <= Date.now() ? null : row;
}

function callBack<T>(work: Promise<T>, done?: (error: unknown, result?: T) => void): void {
  work.then(
    (result) => done?.(null, result),
    (error: unknown) => done?.(error),
  );
}
