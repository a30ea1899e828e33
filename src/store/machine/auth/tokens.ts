import { assert } from '../../../kernel/assert.ts';
import { text } from '../../../kernel/data/schema.ts';
import { SortedMap } from '../../../kernel/data/sorted-map.ts';
import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import { afterPrefix, type Storage } from '../../../kernel/storage/storage.ts';

const TOKENS = 'mtoken';
const TIME_DIGITS = 16;
/**
 * Maximum number of auth tokens. It is limited because a snapshot sends all tokens in a single message. At the limit, a
 * login evicts the token that expires first.
 */
const TOKENS_MAX = 20_000;

/**
 * Auth tokens. Only their digests are stored, so a log or a recording reveals no usable token. Tokens expire by the
 * replicated clock, in the same slot on every replica.
 */
export class Tokens {
  /** Earliest expiry of any token by the replicated clock, or infinity if there are no tokens. */
  expiresAtMs: number = Number.POSITIVE_INFINITY;
  private principals: Map<string, string> = new Map();
  /** Storage keys by token digest. */
  private keys: Map<string, string> = new Map();
  /** Token digests by their storage key. Storage keys sort by the token's expiry time. */
  private byExpiry: SortedMap<string> = new SortedMap();

  principalOf(digest: string): string | undefined {
    return this.principals.get(digest);
  }

  grant(digest: string, principal: string, expiresAtMs: number, storage: Storage): void {
    if (this.principals.size >= TOKENS_MAX) this.revokeEarliest(storage);
    const key = TOKENS + String(Math.ceil(expiresAtMs)).padStart(TIME_DIGITS, '0') + digest;
    storage.set(key, encodeStored(text, principal));
    this.add(key, principal);
  }

  /** Extends a token's expiry. Does nothing if the token no longer exists, or already expires later. */
  renew(digest: string, expiresAtMs: number, storage: Storage): void {
    const [key, principal] = [this.keys.get(digest), this.principals.get(digest)];
    if (key === undefined || principal === undefined || expiryOf(key) >= expiresAtMs) return;
    this.revoke(key, digest, storage);
    this.grant(digest, principal, expiresAtMs, storage);
  }

  expire(timeMs: number, storage: Storage): void {
    while (this.expiresAtMs <= timeMs) this.revokeEarliest(storage);
  }

  revokeAll(storage: Storage): void {
    this.expire(Number.MAX_SAFE_INTEGER, storage);
  }

  reload(storage: Storage): void {
    Object.assign(this, new Tokens());
    for (const [key, row] of storage.entries(TOKENS, afterPrefix(TOKENS))) this.add(key, decodeRow(text, key, row));
  }

  private add(key: string, principal: string): void {
    const digest = key.slice(TOKENS.length + TIME_DIGITS);
    this.principals.set(digest, principal);
    this.keys.set(digest, key);
    this.byExpiry.set(key, digest);
    this.expiresAtMs = Math.min(this.expiresAtMs, expiryOf(key));
  }

  private revokeEarliest(storage: Storage): void {
    const earliest = this.byExpiry.first() ?? null;
    assert(earliest !== null, 'there must be a token to revoke');
    this.revoke(...earliest, storage);
  }

  private revoke(key: string, digest: string, storage: Storage): void {
    this.keys.delete(digest);
    this.byExpiry.delete(key);
    this.principals.delete(digest);
    storage.delete(key);
    const [next] = this.byExpiry.first() ?? [];
    this.expiresAtMs = next === undefined ? Number.POSITIVE_INFINITY : expiryOf(next);
  }
}

function expiryOf(key: string): number {
  return Number(key.slice(TOKENS.length, TOKENS.length + TIME_DIGITS));
}
