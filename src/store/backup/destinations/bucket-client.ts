/**
 * Sends a bucket's requests, and contains their only retry loop. Every request is safe to retry, because a PUT is
 * conditional.
 *
 * Timeouts, broken connections and retryable responses are each retried a few times. A request whose renewable
 * credentials are refused is retried once, with new credentials.
 */
import { setTimeout } from 'node:timers/promises';
import { isError } from '../../../runtimes/host/disk.ts';
import { realNow } from '../../../runtimes/host/time.ts';
import { BucketContact } from './bucket-contact.ts';
import { describeFailure, isTransient, mayRefuseCredentials } from './bucket-responses.ts';
import type { Credentials, CredentialsResult } from './credentials.ts';
import { CredentialsCache } from './credentials-cache.ts';
import { signRequest } from './dialects.ts';
import { exchange, type HttpRequest, type HttpResponse, transferMs } from './http.ts';
import type { BucketSettings } from './settings.ts';

/**
 * Delays between retries. They total over a second, because R2 and Google allow one write per second to a key, and the
 * conditional-write probe makes two.
 */
const RETRY_DELAYS_MS = [20, 100, 400, 1_000];

export interface Timeouts {
  /**
   * Timeouts for the start of the response, one for each attempt. When they are used up, one last attempt has only the
   * idle timeout `silenceMs`.
   */
  readonly responseMs: readonly number[];
  readonly silenceMs: number;
}

/** Default timeouts. The first is short, because later changes queue behind an unanswered upload. */
const TIMEOUTS: Timeouts = { responseMs: [2_000, 4_000], silenceMs: 15_000 };

/**
 * A response or a failure. The failure text follows "cannot … DESTINATION: " in an error message, and contains no
 * secret.
 */
type Outcome = HttpResponse | { readonly failure: string };

export class BucketClient {
  readonly #settings: BucketSettings;
  readonly #credentials: Credentials | CredentialsCache;
  readonly #timeouts: Timeouts;
  readonly #contact: BucketContact | null;
  /**
   * Latency of the last response, excluding its transfer time. It extends the timeouts for a server that is
   * consistently slow.
   */
  #latencyMs = 0;

  constructor(settings: BucketSettings, timeouts: Timeouts = TIMEOUTS) {
    const { credentials, contact } = settings;
    this.#settings = settings;
    this.#credentials = 'accessKeyId' in credentials ? credentials : new CredentialsCache(credentials);
    this.#timeouts = timeouts;
    this.#contact = contact === undefined ? null : new BucketContact(contact);
  }

  /** Sends a request with retries, and returns the outcome of the last attempt. Rejects only if `signal` aborts. */
  async send(request: HttpRequest, signal: AbortSignal): Promise<Outcome> {
    const source = this.#credentials;
    const isRenewable = source instanceof CredentialsCache;
    let refused: Credentials | null = null;
    let timeouts = 0;
    for (let attempt = 0; ; attempt += 1) {
      const credentials: CredentialsResult = isRenewable ? await source.get(refused, signal) : source;
      if ('failure' in credentials) return credentials;
      const delayMs = RETRY_DELAYS_MS[attempt];
      const responseMs = delayMs === undefined ? undefined : this.#timeouts.responseMs[timeouts];
      try {
        const response = await this.#attempt(signRequest(request, this.#settings, credentials), responseMs, signal);
        if (delayMs === undefined) return response;
        if (isRenewable && refused === null && mayRefuseCredentials(response)) refused = credentials;
        else if (!isTransient(response)) return response;
      } catch (error) {
        signal.throwIfAborted();
        const isTimeout = isError(error, 'ETIMEDOUT');
        if (delayMs === undefined || (isTimeout && responseMs === undefined))
          return { failure: describeFailure(error) };
        if (isTimeout) timeouts += 1;
        else this.#contact?.onFailure(describeFailure(error));
      }
      await setTimeout(delayMs, undefined, { signal }).catch(() => signal.throwIfAborted());
    }
  }

  async #attempt(request: HttpRequest, responseMs: number | undefined, signal: AbortSignal): Promise<HttpResponse> {
    signal.throwIfAborted();
    const limits = {
      responseMs: responseMs === undefined ? null : Math.max(responseMs, 2 * this.#latencyMs),
      silenceMs: this.#timeouts.silenceMs,
    };
    const startMs = realNow();
    const response = await exchange(request, limits, signal, this.#contact);
    this.#latencyMs = realNow() - startMs - transferMs(request.body) - transferMs(response.body);
    return response;
  }
}
