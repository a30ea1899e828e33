/** State and helpers shared by the parts of an uploader. */
import { errorMessage } from '../../../kernel/realms.ts';
import type { Destination } from '../destinations/destination.ts';
import type { SourceStore } from './source-store.ts';
import { backoffMs, type Condition, type UploaderClock } from './timing.ts';

/** Maximum backoff between upload attempts. It is short, because changes wait for the next attempt. */
export const RETRY_MS_MAX = 2_000;

export interface UploaderContext {
  readonly store: SourceStore;
  readonly destination: Destination;
  readonly clock: UploaderClock;
  /** Notified of every change to the uploader's state. */
  readonly changed: Condition;
}

/** The failures of one activity since its last success. */
export class Failures {
  count = 0;
  message: string | null = null;
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  add(error: unknown): void {
    this.count += 1;
    this.message = errorMessage(error);
    this.#onChange();
  }

  clear(): void {
    this.count = 0;
    this.message = null;
    this.#onChange();
  }
}

/**
 * Creates an object, and retries until the destination has responded.
 * @returns false if another uploader has created it
 */
export async function upload(
  { destination, changed }: UploaderContext,
  path: string,
  object: Uint8Array,
  failures: Failures,
  signal: AbortSignal,
): Promise<boolean> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await destination.create(path, object, signal);
    } catch (error) {
      signal.throwIfAborted();
      failures.add(error);
      await changed.pause(backoffMs(attempt, RETRY_MS_MAX), signal);
    }
  }
}

/** Uploads an object with a random name. Throws if that name already exists. */
export async function uploadNew(
  context: UploaderContext,
  path: string,
  object: Uint8Array,
  failures: Failures,
  signal: AbortSignal,
): Promise<void> {
  if (!(await upload(context, path, object, failures, signal)))
    throw new Error(`${path} already exists in ${context.destination.name}`);
  failures.clear();
}

const CONCURRENT_REQUESTS_MAX = 16;

/** Sends one request for each item, a few at a time. */
export async function inBatches<Item, Result>(
  items: readonly Item[],
  send: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += CONCURRENT_REQUESTS_MAX)
    results.push(...(await Promise.all(items.slice(at, at + CONCURRENT_REQUESTS_MAX).map(send))));
  return results;
}
