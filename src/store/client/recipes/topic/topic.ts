import { isWaiter } from '../../../api/lock-keys.ts';
import { CALL_OPTIONS, type CallOptions } from '../../kv/call-options.ts';
import { RefusedError } from '../../kv/errors.ts';
import { toJson } from '../../kv/json-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { op, positive, wholeNumber } from '../../kv/operations.ts';
import { backgroundIterator } from '../../kv/traces.ts';
import { TTL_MS_MAX } from '../../kv/ttl.ts';
import { type OptionNames, warnOfUnknownOptions } from '../../kv/unknown-options.ts';
import { distinctMicros, keyPrefix, sortableTimestamp } from '../names.ts';

export interface TopicOptions {
  /** Retention in seconds. A message expires like a key with this TTL: never early, and a little late. Default: 3600. */
  readonly keepSeconds?: number;
}

export interface SubscribeOptions extends CallOptions {
  /**
   * Delivers the messages published after this revision, starting with the oldest one still retained. Default: only new
   * messages.
   */
  readonly after?: number;
}

export interface Message<T> {
  readonly value: T;
  /** The message's position in the topic. Later messages have higher revisions. Pass it as `after` to resume. */
  readonly revision: number;
}

/** A publish-subscribe topic. Every subscriber receives all messages in the same order. */
export interface Topic<T> {
  /** Publishes a JSON value, and resolves with the message's revision. */
  publish(value: T, options?: CallOptions): Promise<number>;
  /** Streams messages as they are published. It resumes where it left off after a disconnect. */
  subscribe(options?: SubscribeOptions): AsyncIterable<Message<T>>;
}

const TOPIC_OPTIONS: OptionNames<TopicOptions> = { keepSeconds: true };
const SUBSCRIBE_OPTIONS: OptionNames<SubscribeOptions> = { after: true, signal: true };
const PAGE = 128;

export class StoredTopic<T> implements Topic<T> {
  readonly #store: KeyValueStore;
  readonly #prefix: string;
  readonly #ttlMs: number;

  constructor(store: KeyValueStore, name: string, options: TopicOptions) {
    warnOfUnknownOptions('topic', options, TOPIC_OPTIONS);
    const { keepSeconds = 3_600 } = options;
    this.#store = store;
    this.#prefix = keyPrefix('topic', name);
    this.#ttlMs = Math.min(positive(keepSeconds, 'keepSeconds') * 1_000, TTL_MS_MAX);
  }

  async publish(value: T, options: CallOptions = {}): Promise<number> {
    warnOfUnknownOptions('publish', options, CALL_OPTIONS);
    const { signal } = options;
    const text = toJson(value, 'a message');
    const { clock } = this.#store;
    const key = `${this.#prefix}${sortableTimestamp(distinctMicros(clock))}/${clock.random().toString(36).slice(2)}`;
    const { revision } = await this.#store.put(key, text, { ttlMs: this.#ttlMs, signal });
    return revision;
  }

  subscribe(options: SubscribeOptions = {}): AsyncIterable<Message<T>> {
    warnOfUnknownOptions('subscribe', options, SUBSCRIBE_OPTIONS);
    const { after, signal } = options;
    const next = after === undefined ? undefined : wholeNumber(after, 'after') + 1;
    return { [Symbol.asyncIterator]: () => backgroundIterator(this.#messages(next, signal)) };
  }

  async *#messages(from: number | undefined, signal: AbortSignal | undefined): AsyncGenerator<Message<T>, never> {
    const keys = { prefix: this.#prefix };
    // As at the start of a watch, the read never runs, so the revision is available even while the topic's shard is down.
    let next = from ?? (await this.#store.commit({ failure: [op.count(keys)] }, { signal })).revision + 1;
    for (;;) {
      try {
        for await (const { revision, kv } of this.#store.watch(keys, { revision: next, signal })) {
          next = revision + 1;
          if (kv !== null && !isWaiter(kv)) yield { value: kv.json() as T, revision };
        }
      } catch (error) {
        if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
      }
      // The history from `next` on was compacted. Read the messages that are still retained, then watch again.
      const kept = op.get(keys, { sortBy: 'create', minCreateRevision: next, limit: PAGE });
      const { revision, results } = await this.#store.commit({ success: [kept] }, { signal });
      const [page] = results;
      if (page?.type !== 'get') continue;
      for (const kv of page.kvs) if (!isWaiter(kv)) yield { value: kv.json() as T, revision: kv.createRevision };
      next = (page.more ? (page.kvs.at(-1)?.createRevision ?? revision) : revision) + 1;
    }
  }
}
