import type { OptionTypes } from '../../../kernel/options.ts';
import { TTL_MS_MAX } from '../../api/lease-limit.ts';
import { refuse } from '../../api/refusal.ts';
import { toKey } from '../../client/kv/bytes.ts';
import { InvalidArgumentError, RefusedError } from '../../client/kv/errors.ts';
import { interruptible } from '../../client/kv/interruptible.ts';
import { toJson } from '../../client/kv/json-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { op, positive, wholeNumber } from '../../client/kv/operations.ts';
import { CALL_OPTIONS, type CallOptions } from '../../client/kv/options/call-options.ts';
import { checkOptions, itemOptions, refuseOptions } from '../../client/kv/options/check-options.ts';
import { describeRecipe } from '../../client/kv/scope.ts';
import { backgroundIterator } from '../../client/kv/traces.ts';
import { asWrite } from '../../client/kv/transact/outside-writes.ts';
import { joinTransaction, type OpenTransaction } from '../../client/kv/transact/transact.ts';
import type { Transaction } from '../../client/kv/transact/transaction.ts';
import { CLOSED_STORE_ADVICE } from '../../client/kv/watch-position.ts';
import { startsFromNow, type WatchStart } from '../../client/kv/watch-start.ts';
import { distinctMicros, keyPrefix, sortableTimestamp } from '../names.ts';
import { keySuffix, MESSAGES_PER_TRANSACTION_MAX, positionOf } from './positions.ts';
import { type PossibleGap, Subscription } from './subscription.ts';

export type { PossibleGap };

export interface TopicOptions {
  /** Retention in seconds. A message expires like a key with this TTL: never early, and a little late. Default: 3600. */
  readonly keepSeconds?: number;
}

export interface SubscribeOptions extends CallOptions {
  /** Delivers the messages published after this revision. Default: only the messages published after the call. */
  readonly after?: number;
  /**
   * Called, and awaited, before the subscriber continues past a part of the topic in which messages may have expired
   * unread. Every real gap is reported. An error that it throws ends the subscription. Default: the subscription rejects
   * with `compacted`.
   */
  readonly onPossibleGap?: (gap: PossibleGap) => unknown;
}

export interface SubscribeProgressOptions extends SubscribeOptions {
  /**
   * Also yields a `TopicProgress` at this interval, if the store's revision has advanced. That keeps the position in a
   * quiet topic resumable, so choose an interval well below `keepHistory`. Default: only messages are yielded.
   */
  readonly progressIntervalMs: number | undefined;
}

/** Reports that a subscription has yielded all messages up to a revision. */
export interface TopicProgress {
  readonly type: 'progress';
  /** Pass this as `after` to resume. */
  readonly revision: number;
}

export interface Message<T> {
  readonly value: T;
  /**
   * The message's position in the topic. Later messages have higher revisions. Pass it as `after` to resume. If one
   * transaction publishes several messages, all but the last have a fraction: 41.001, 41.002, 42.
   */
  readonly revision: number;
}

/** A publish-subscribe topic. Every subscriber receives all messages in the same order. */
export interface Topic<T> {
  /** Publishes a JSON value, and resolves with the message's revision. */
  publish(value: T, options?: CallOptions): Promise<number>;
  /** Like `subscribe` without `progressIntervalMs`, but also yields resume positions while no message is published. */
  subscribe(
    options: SubscribeProgressOptions,
  ): AsyncIterable<(Message<T> & { readonly type?: undefined }) | TopicProgress>;
  /** Streams messages as they are published. It resumes where it left off after a disconnect. */
  subscribe(options?: SubscribeOptions): AsyncIterable<Message<T>>;
  /** Returns the topic as part of a transaction of the same store: `news.in(tx).publish(value)`. */
  in(transaction: Transaction): TopicInTransaction<T>;
}

/** A topic as part of a transaction. */
export interface TopicInTransaction<T> {
  /** Publishes a JSON value if and when the transaction commits. Like `tx.put`, the call is buffered. */
  publish(value: T): void;
}

/** The messages that one transaction publishes to one topic. They share the longest TTL, so they expire together. */
interface Batch {
  count: number;
  ttlMs: number;
}

/** Each transaction's batches by topic prefix. */
const batches = new WeakMap<OpenTransaction, Map<string, Batch>>();

const TOPIC_OPTIONS: OptionTypes<TopicOptions> = { keepSeconds: 'number' };
const SUBSCRIBE_OPTIONS: OptionTypes<SubscribeProgressOptions> = {
  after: 'number',
  onPossibleGap: 'function',
  progressIntervalMs: 'number',
  signal: 'signal',
};

export class StoredTopic<T> implements Topic<T> {
  readonly #store: KeyValueStore;
  readonly #name: string;
  readonly #prefix: string;
  readonly #ttlMs: number;

  constructor(store: KeyValueStore, name: string, options: TopicOptions) {
    checkOptions('topic()', options, TOPIC_OPTIONS);
    const { keepSeconds = 3_600 } = options;
    this.#store = store;
    this.#name = name;
    this.#prefix = keyPrefix('topic', name);
    this.#ttlMs = Math.min(positive(keepSeconds, 'keepSeconds') * 1_000, TTL_MS_MAX);
  }

  async publish(value: T, given: CallOptions = {}, surplus?: unknown): Promise<number> {
    const options = itemOptions('publish()', given, surplus, CALL_OPTIONS);
    const { signal } = options;
    const text = toJson(value, 'a message');
    const put = () => this.#store.put(this.#newKey(), text, { ttlMs: this.#ttlMs, signal });
    return (await asWrite(this.#store, 'topic.publish()', put)).revision;
  }

  in(transaction: Transaction): TopicInTransaction<T> {
    const open = joinTransaction(this.#store, transaction, `topic "${this.#name}"`);
    return {
      publish: (value, surplus?: unknown, array?: unknown) =>
        open.runCall(() => {
          refuseOptions('in(tx).publish()', surplus, array);
          this.#publishIn(open, value);
        }),
    };
  }

  subscribe(options: SubscribeProgressOptions): AsyncIterable<Message<T> | TopicProgress>;
  subscribe(options?: SubscribeOptions): AsyncIterable<Message<T>>;
  subscribe(options: Partial<SubscribeProgressOptions> = {}): AsyncIterable<Message<T> | TopicProgress> {
    checkOptions('subscribe()', options, SUBSCRIBE_OPTIONS);
    const { after, signal, progressIntervalMs, onPossibleGap = (gap) => this.#rejectGap(gap) } = options;
    if (after !== undefined) wholeNumber(Math.floor(after), 'after');
    if (progressIntervalMs !== undefined) positive(progressIntervalMs, 'progressIntervalMs');
    const nextStart = after === undefined ? startsFromNow(this.#store, toKey(this.#prefix)) : () => after;
    const subscribe = (until: AbortSignal) => {
      const subscription = new Subscription(this.#store, this.#prefix, {
        onPossibleGap,
        progressIntervalMs,
        signal: until,
      });
      return backgroundIterator(this.#messages(subscription, nextStart()));
    };
    return { [Symbol.asyncIterator]: () => interruptible(signal, subscribe) };
  }

  async *#messages(subscription: Subscription, after: number | WatchStart): AsyncGenerator<Message<T> | TopicProgress> {
    for await (const item of subscription.messages(after)) {
      if ('type' in item) yield { type: item.type, revision: item.revision };
      else yield { value: item.json() as T, revision: positionOf(item) };
    }
  }

  #publishIn(transaction: OpenTransaction, value: T): void {
    const text = toJson(value, 'a message');
    const byPrefix = batches.get(transaction) ?? new Map<string, Batch>();
    const batch = byPrefix.get(this.#prefix) ?? { count: 0, ttlMs: 0 };
    batches.set(transaction, byPrefix.set(this.#prefix, batch));
    const index = batch.count;
    if (index === MESSAGES_PER_TRANSACTION_MAX)
      throw new InvalidArgumentError(`a transaction can publish at most ${index} messages to a topic: split it`);
    const key = this.#newKey();
    transaction.append(key, () => op.put(key + keySuffix(index, batch.count), text, { ttlMs: batch.ttlMs }));
    batch.count += 1;
    batch.ttlMs = Math.max(batch.ttlMs, this.#ttlMs);
  }

  #newKey(): string {
    const { clock } = this.#store;
    return `${this.#prefix}${sortableTimestamp(distinctMicros(clock))}/${clock.random().toString(36).slice(2)}`;
  }

  #rejectGap({ after, through }: PossibleGap): never {
    const { code, message } = refuse('compacted');
    const topic = describeRecipe(this.#store, 'topic', this.#name);
    const problem = `a subscriber of the ${topic} may have missed messages that expired between revisions ${after} and ${through}`;
    const remedy =
      'pass "onPossibleGap" to subscribe() to continue with the messages that remain. To keep the position in a quiet topic usable, pass "progressIntervalMs"';
    throw new RefusedError(code, `${message}: ${problem}; ${remedy}. ${CLOSED_STORE_ADVICE}`);
  }
}
