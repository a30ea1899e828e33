/**
 * Keeps a bucket's credentials between requests. Near their expiry a request starts a renewal, and does not wait for it.
 * So a renewal that is slow or fails delays nothing while the old credentials are valid.
 */
import { keepProcess, realWallNow } from '../../../runtimes/host/time.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { type Credentials, type CredentialsResult, type CredentialsSource, fetchCredentials } from './credentials.ts';

/**
 * Maximum time before the expiry at which a renewal starts. Any earlier, AWS's providers would return their cached
 * credentials.
 */
const RENEWAL_LEAD_MS_MAX = 300_000;
/**
 * How long credentials that arrive already expired are used. This machine's clock may be ahead, so the server decides
 * whether they are valid.
 */
const EXPIRED_USE_MS = 1_000;

export class CredentialsCache {
  readonly #source: CredentialsSource;
  #current: Credentials | null = null;
  #usableUntilMs = 0;
  #renewAtMs = 0;
  #renewal: Promise<CredentialsResult> | null = null;

  constructor(source: CredentialsSource) {
    this.#source = source;
  }

  /**
   * Returns the current credentials, renewing them if needed.
   * @param refused  earlier credentials that the server has refused. Other requests still get them until they are
   * replaced
   */
  async get(refused: Credentials | null, signal: AbortSignal): Promise<CredentialsResult> {
    const nowMs = realWallNow();
    const current = this.#current;
    if (current === null || current === refused || nowMs >= this.#usableUntilMs) return await this.#await(signal);
    if (nowMs >= this.#renewAtMs) void this.#renew();
    return current;
  }

  /** Waits for a renewal, and keeps the process alive meanwhile, as the rest of a request does. */
  async #await(signal: AbortSignal): Promise<CredentialsResult> {
    signal.throwIfAborted();
    const releaseProcess = keepProcess();
    try {
      return await untilAborted(this.#renew(), signal);
    } finally {
      releaseProcess();
    }
  }

  #renew(): Promise<CredentialsResult> {
    this.#renewal ??= fetchCredentials(this.#source).then((result) => {
      const nowMs = realWallNow();
      if (!('failure' in result)) {
        const { expiresAtMs = Number.POSITIVE_INFINITY } = result;
        this.#current = result;
        this.#usableUntilMs = expiresAtMs > nowMs ? expiresAtMs : nowMs + EXPIRED_USE_MS;
      }
      this.#renewAtMs = this.#usableUntilMs - Math.min(RENEWAL_LEAD_MS_MAX, (this.#usableUntilMs - nowMs) / 2);
      this.#renewal = null;
      return result;
    });
    return this.#renewal;
  }
}
