import type { Address } from '../../../kernel/address.ts';

/** A server timestamp, and the local time at which it arrived. */
interface Stamp {
  readonly stampMs: number;
  readonly receivedMs: number;
}

/** The client's state for one server. */
export interface KnownServer {
  readonly address: Address;
  /** Latest incarnation that the server reported, or 0 if unknown. */
  life: number;
  /**
   * Of the timestamps received from the server's current incarnation, the one that had the shortest network delay.
   * Requests echo it, so that the server can bound their time in transit.
   */
  stamp: Stamp;
  /** Send time of the first request since the server last responded, or null if none was sent. */
  silentFromMs: number | null;
  /** True after a timeout: the server may be down, or may have restarted. */
  isSuspected: boolean;
  /**
   * Highest sequence number up to which this client has acknowledged the server's replies, or null before the first
   * request.
   */
  acknowledged: number | null;
}

/** Age after which a timestamp is replaced by a newer one, even if the newer one had a longer delay. */
const STAMP_MS_MAX = 60_000;
/**
 * If the preferred server is overloaded and all others seem down, the client tries another one anyway after this many
 * calls of `avoid`.
 */
const AVOIDED_TO_TRY = 64;
const NO_STAMP: Stamp = { stampMs: 0, receivedMs: 0 };

/** A client's equivalent servers. Calls go to the preferred server, which stays preferred while it responds. */
export class KnownServers {
  byAddress: Map<Address, KnownServer> = new Map();
  preferred: Address;
  /** Number of `avoid` calls for the preferred server, modulo `AVOIDED_TO_TRY`. */
  avoided = 0;

  /** @param addresses  the servers, at least one. The first is preferred initially. */
  constructor(addresses: readonly Address[]) {
    const [first] = addresses;
    if (first === undefined)
      throw new RangeError('a request-reply client needs at least one server address, but "servers" is empty');
    this.preferred = first;
    for (const address of addresses) this.byAddress.set(address, unknown(address));
  }

  all(): Iterable<KnownServer> {
    return this.byAddress.values();
  }

  addresses(): Iterable<Address> {
    return this.byAddress.keys();
  }

  at(address: Address): KnownServer {
    const known = this.byAddress.get(address);
    if (known === undefined)
      throw new Error(
        `internal error: cannot look up server ${address}: it is not one of the servers that this client was created with`,
      );
    return known;
  }

  has(address: Address): boolean {
    return this.byAddress.has(address);
  }

  /** Returns the incarnation to address a call to. 0 makes the request a probe, which is not executed. */
  lifeOf(address: Address): number {
    const { life, isSuspected } = this.at(address);
    return isSuspected ? 0 : life;
  }

  /**
   * Forgets a server's incarnation number, so that its next response sets the number again. A server that lost its disk
   * restarts at incarnation 1, and its messages would otherwise look stale forever.
   */
  forgetLife(address: Address): void {
    const known = this.at(address);
    known.life = 0;
    known.stamp = NO_STAMP;
  }

  /** Updates the incarnation and timestamp from a server's message. */
  learn(address: Address, told: { readonly server: number; readonly stampMs: number }, nowMs: number): void {
    const known = this.at(address);
    if (told.server < known.life) return;
    const stamp = { stampMs: told.stampMs, receivedMs: told.stampMs === 0 ? 0 : nowMs };
    if (told.server > known.life || isBetter(stamp, known.stamp)) known.stamp = stamp;
    known.life = told.server;
    known.silentFromMs = null;
    known.isSuspected = false;
  }

  /** Handles the timeout of a request that was sent at or before `fromMs`. */
  suspect(address: Address, fromMs: number): void {
    const known = this.at(address);
    if (known.silentFromMs === null || known.silentFromMs > fromMs) return;
    known.isSuspected = true;
    if (this.preferred === address) this.preferred = this.trusted() ?? this.others()[0] ?? address;
  }

  /**
   * Switches away from an overloaded or unavailable server, to one that is not suspected. A suspected server is only
   * tried occasionally, in case it has recovered.
   */
  avoid(address: Address): void {
    if (this.preferred !== address || this.byAddress.size === 1) return;
    this.avoided = (this.avoided + 1) % AVOIDED_TO_TRY;
    const tried = this.avoided === 0 ? this.others()[0] : undefined;
    this.preferred = this.trusted() ?? tried ?? address;
  }

  private trusted(): Address | undefined {
    return this.others().find((other) => !this.at(other).isSuspected);
  }

  /** Returns the other servers in round-robin order, starting after the preferred one. */
  private others(): Address[] {
    const addresses = [...this.byAddress.keys()];
    const at = addresses.indexOf(this.preferred);
    return [...addresses.slice(at + 1), ...addresses.slice(0, at)];
  }
}

function unknown(address: Address): KnownServer {
  return {
    address,
    life: 0,
    stamp: NO_STAMP,
    silentFromMs: null,
    isSuspected: false,
    acknowledged: null,
  };
}

/**
 * Returns whether the new server timestamp `stamp` should replace `held`: if it had a shorter network delay, or if
 * `held` is old. Clock drift makes an old timestamp a poor bound on transit time.
 */
function isBetter(stamp: Stamp, held: Stamp): boolean {
  if (stamp.stampMs === 0) return false;
  return (
    stamp.stampMs - stamp.receivedMs > held.stampMs - held.receivedMs ||
    stamp.receivedMs - held.receivedMs > STAMP_MS_MAX
  );
}
