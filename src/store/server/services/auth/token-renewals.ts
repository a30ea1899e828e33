/**
 * Renews auth tokens on use, like etcd's simple tokens. Our tokens are replicated, so a renewal is a write, and use at
 * one member keeps the token valid at all of them.
 *
 * A member renews a token at most once per interval, and each time for the TTL plus that interval. So a token stays
 * valid for at least its TTL after its last use, and for at most one interval longer. A renewal only extends a token
 * that still exists when the command executes, so it cannot undo an expiry or a revocation.
 */
import { isUnavailableOrUnknown } from '../../../api/calls/errors.ts';
import { AuthRequest } from '../../../api/command_pb.ts';
import type { Member } from '../../api.ts';

const TOKEN_TTL_DEFAULT_MS = 300_000;
const INTERVALS_PER_TTL = 10;
const INTERVAL_MS_MAX = 30_000;
/** Delay after a failed renewal before the token's next use retries it. */
const RETRY_DELAY_MS = 1_000;

interface TokenIssuer extends Pick<Member, 'tokenTtlMs' | 'environment' | 'call'> {
  /** If true, the TTL counts from the login, and use does not renew a token. */
  readonly hasFixedTokenTtl?: boolean | undefined;
}

export class TokenRenewals {
  /** The time for which a login or a renewal makes a token valid. */
  readonly validMs: number;
  readonly #member: TokenIssuer;
  readonly #intervalMs: number;
  /** By token digest, the time before which this member does not renew the token. In order of the last renewal. */
  readonly #dueAtMs = new Map<string, number>();

  constructor(member: TokenIssuer) {
    const ttlMs = member.tokenTtlMs ?? TOKEN_TTL_DEFAULT_MS;
    this.#member = member;
    this.#intervalMs = Math.min(Math.ceil(ttlMs / INTERVALS_PER_TTL), INTERVAL_MS_MAX);
    this.validMs = member.hasFixedTokenTtl ? ttlMs : ttlMs + this.#intervalMs;
  }

  /**
   * Records a grant or renewal. Call it before a token is granted for `validMs`, so that its first uses need no
   * renewal.
   */
  onGrant(digest: string): void {
    const nowMs = this.#member.environment.now();
    for (const [oldest, dueAtMs] of this.#dueAtMs) {
      if (dueAtMs > nowMs) break;
      this.#dueAtMs.delete(oldest);
    }
    this.#dueAtMs.delete(digest);
    this.#dueAtMs.set(digest, nowMs + this.#intervalMs);
  }

  /** Renews a valid token in the background, if that is due. */
  onUse(digest: string): void {
    if (this.#member.hasFixedTokenTtl) return;
    const dueAtMs = this.#dueAtMs.get(digest);
    if (dueAtMs !== undefined && this.#member.environment.now() < dueAtMs) return;
    this.onGrant(digest);
    void this.#renew(digest);
  }

  async #renew(digest: string): Promise<void> {
    try {
      await this.#member.call(AuthRequest.of({ action: 'renewToken', hash: digest, ttlMs: this.validMs }));
    } catch (error) {
      if (!isUnavailableOrUnknown(error)) throw error;
      this.#dueAtMs.set(digest, this.#member.environment.now() + Math.min(RETRY_DELAY_MS, this.#intervalMs));
    }
  }
}
