/**
 * Sends a bucket's requests, and has their only retry loop. Every request may be repeated, because a PUT is conditional.
 *
 * A timeout, a broken connection and a response that asks for a retry are each retried a few times. A refusal of renewable
 * credentials is retried once, with new ones.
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

/** Together over a second, because R2 and Google allow one write a second to a key, and the probe makes two. */
const RETRY_DELAYS_MS = [20, 100, 400, 1_000];

export interface Timeouts {
  /** The waits for a response to begin. After as many timeouts, one last attempt has only the limit on silence. */
  readonly responseMs: readonly number[];
  readonly silenceMs: number;
}

/** The first is short, because later changes wait behind an upload that is never answered. */
const TIMEOUTS: Timeouts = { responseMs: [2_000, 4_000], silenceMs: 15_000 };

/** A failure completes "cannot … DESTINATION: ", and holds no secret. */
type Outcome = HttpResponse | { readonly failure: string };

export class BucketClient {
  readonly #settings: BucketSettings;
  readonly #credentials: Credentials | CredentialsCache;
  readonly #timeouts: Timeouts;
  readonly #contact: BucketContact | null;
  /** How long the last response took, beyond the time for its bytes. A server that is always slow gets more time. */
  #latencyMs = 0;

  constructor(settings: BucketSettings, timeouts: Timeouts = TIMEOUTS) {
    const { credentials, contact } = settings;
    this.#settings = settings;
    this.#credentials = 'accessKeyId' in credentials ? credentials : new CredentialsCache(credentials);
    this.#timeouts = timeouts;
    this.#contact = contact === undefined ? null : new BucketContact(contact);
  }

  /** Returns the outcome of the last attempt. Rejects only with the reason of an abort. */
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
