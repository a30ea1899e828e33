import type { AuthenticateResponse } from '../../api/auth_pb.ts';
import { notExecuted, UnavailableError } from '../../api/calls/errors.ts';
import type { StoreErrorCode } from '../../api/command_pb.ts';
import { MESSAGES } from '../../api/refusal.ts';
import { RefusedError } from '../kv/errors.ts';

/** An auth error from a member without a leader, whose copy of the users may be outdated. */
export class UnconfirmedError extends RefusedError {
  readonly address: string;

  constructor(code: StoreErrorCode, address: string) {
    super(code, MESSAGES[code]);
    this.address = address;
  }
}

/** Whether a call failed only because of an `UnconfirmedError`, so that other members may accept the same user. */
export function isUnconfirmed(error: unknown): boolean {
  return (error instanceof UnavailableError ? error.cause : error) instanceof UnconfirmedError;
}

/** Caches a user's auth token. Concurrent calls share the token, and share one login when it expires. */
export class Login {
  readonly #authenticate: () => Promise<AuthenticateResponse>;
  #next: Promise<string> | null = null;
  #token: string | null = null;

  constructor(authenticate: () => Promise<AuthenticateResponse>) {
    this.#authenticate = authenticate;
  }

  /**
   * Runs a call with the token. If the token is rejected, the call was not executed, so it logs in again and retries.
   */
  async use<T>(call: (token: string) => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const token = await this.token(signal);
      try {
        return await call(token);
      } catch (error) {
        if (!(error instanceof RefusedError && this.invalidate(token, error.code))) throw error;
      }
    }
    throw notExecuted('a new auth token was rejected on every attempt; check that the cluster has a leader');
  }

  /** Returns the token, logging in if needed. The token is empty while authentication is disabled. */
  async token(signal?: AbortSignal): Promise<string> {
    if (this.#token !== null) return this.#token;
    this.#next ??= this.#logIn();
    if (signal === undefined) return this.#next;
    const aborted = Promise.withResolvers<never>();
    const abort = (): void => aborted.reject(signal.reason);
    signal.addEventListener('abort', abort);
    return Promise.race([this.#next, aborted.promise]).finally(() => signal.removeEventListener('abort', abort));
  }

  /** If a new token could fix this refusal, drops `token` from the cache and returns true. */
  invalidate(token: string, refusal: StoreErrorCode): boolean {
    // An empty token dates from when authentication was disabled. With it, the server identifies the client by its TLS
    // certificate, whose user may lack permission, so logging in with the password may fix `permissionDenied`.
    const isStale = STALE_TOKEN_CODES.includes(refusal) || (token === '' && refusal === 'permissionDenied');
    if (isStale && token === this.#token) this.#token = null;
    return isStale;
  }

  async #logIn(): Promise<string> {
    try {
      this.#token = (await this.#authenticate()).token;
    } catch (error) {
      if (error instanceof UnconfirmedError && error.code === 'wrongPassword') {
        const why = `${error.address} has no leader, and its own copy of the users, which may be outdated, rejects the password`;
        throw new UnavailableError(`cannot log in: ${why}`, { why, cause: error });
      }
      if (!(error instanceof RefusedError && error.code === 'authOff')) throw error;
      this.#token = '';
    } finally {
      this.#next = null;
    }
    return this.#token;
  }
}

const ATTEMPTS_MAX = 3;
const STALE_TOKEN_CODES: readonly StoreErrorCode[] = ['noUser', 'invalidToken'];
