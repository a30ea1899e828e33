import { assert } from '../../../kernel/assert.ts';
import { compareBytes, fromByteString, toByteString } from '../../api/byte-string.ts';
import { RangeRequest } from '../../api/kv_pb.ts';
import { refuse } from '../../api/refusal.ts';
import type { KeyRange } from '../../api/span.ts';
import { type Event, WatchCreate, type WatchResponse } from '../../api/watch_pb.ts';
import type { Backend } from '../backends/backend.ts';
import { bytesToJson, toText } from './bytes.ts';
import { type Change, HAS_MORE, type WatchOptions, type WatchProgress } from './change.ts';
import { InvalidArgumentError, RefusedError, UnavailableError } from './errors.ts';
import { KeyValue } from './key-value.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { KnownKeys, keptValue, revisionOf } from './known-keys.ts';
import { toKeyValue } from './results.ts';
import { type Selection, toSelection } from './selection.ts';
import { StoppedError, watchStopped } from './stopped.ts';
import { backgroundIterator } from './traces.ts';
import { type WithCursor, withCursor } from './watch-cursor.ts';
import type { WatchPacer } from './watch-pacer.ts';
import { type Checkpoint, CLOSED_STORE_ADVICE, WatchCompactedError, WatchPosition } from './watch-position.ts';
import { revisionWithoutPrevious } from './watch-previous.ts';
import { ProgressSchedule } from './watch-progress.ts';
import type { WatchSpec } from './watch-spec.ts';
import { currentRevision, type WatchStart } from './watch-start.ts';

/** Initial delay before reconnecting. It doubles after each attempt that gets no response. */
const BACKOFF_MS_MIN = 20;
const BACKOFF_MS_MAX = 1_000;
/** An embedded store joins a revision's fragments only up to this size, to stay within its memory setting. */
const EMBEDDED_JOIN_BYTES_MAX = 8 * 2 ** 20;

export type WatchItem = WithCursor<Change> | WatchProgress;

/**
 * The internal watch interface for recipes that have their own iterator. Every store implements it, but it is not part
 * of the public type.
 */
export interface WatchPreparer {
  /** Starts a watch as `watch` does, and returns the function that runs one iteration until its signal aborts. */
  prepareWatch(keys: Selection, options: WatchOptions): (signal: AbortSignal) => AsyncIterable<WatchItem>;
}

/**
 * Streams changes across reconnects, each once and in order.
 * @param start  null if the watch has a revision or a cursor
 * @param pacer  null for an embedded store
 */
export function watchChanges(
  store: KeyValueStore,
  backend: Backend,
  watched: WatchSpec,
  start: WatchStart | null,
  signal: AbortSignal,
  pacer: WatchPacer | null,
): AsyncGenerator<WatchItem, void> {
  return backgroundIterator(new ChangeStream(store, backend, watched, start, signal, pacer).changes());
}

class ChangeStream {
  readonly #store: KeyValueStore;
  readonly #backend: Backend;
  readonly #spec: WatchSpec;
  readonly #signal: AbortSignal;
  readonly #position: WatchPosition;
  /** The delivered keys, for a reread after a compaction. Null if the watch fails at a compaction instead. */
  #known: KnownKeys | null;
  /** Schedules progress reports. Null if the watch yields only changes. */
  readonly #progress: ProgressSchedule | null = null;
  readonly #start: WatchStart | null;
  readonly #pacer: WatchPacer | null;
  #backoffMs = BACKOFF_MS_MIN;

  constructor(
    store: KeyValueStore,
    backend: Backend,
    spec: WatchSpec,
    start: WatchStart | null,
    signal: AbortSignal,
    pacer: WatchPacer | null,
  ) {
    this.#store = store;
    this.#backend = backend;
    this.#spec = spec;
    this.#start = start;
    this.#signal = signal;
    this.#pacer = pacer;
    this.#position = new WatchPosition(spec.start);
    this.#known =
      spec.start.phase === 'initial' && !spec.isResumed ? new KnownKeys(spec.previous === 'required') : null;
    if (spec.progressIntervalMs === null) return;
    const knownRevision = spec.start.phase === 'events' && !spec.reportsStart ? spec.start.revision : 0;
    const progress = new ProgressSchedule(store.clock, spec.progressIntervalMs, knownRevision);
    signal.addEventListener('abort', () => progress.stop(), { once: true });
    this.#progress = progress;
  }

  async *changes(): AsyncGenerator<WatchItem, void> {
    const position = this.#position;
    const pacer = this.#pacer;
    while (!this.#signal.aborted) {
      try {
        const turn = pacer?.enter(this, this.#signal);
        if (turn) await turn;
        await this.#locate();
        if (position.checkpoint.phase === 'initial') yield* this.#readKeys();
        if (position.checkpoint.phase === 'reread') yield* this.#rereadKeys();
        const streamTurn = pacer?.enter(this, this.#signal);
        if (streamTurn) await streamTurn;
        for await (const response of this.#openStream()) {
          pacer?.leave(this);
          for (const change of this.#changesIn(response)) yield change;
        }
      } catch (error) {
        if (this.#signal.aborted) return;
        this.#recoverFrom(error);
      } finally {
        pacer?.leave(this);
        this.#progress?.onStreamEnded();
      }
      await this.#store.clock.wait(this.#backoffMs, this.#signal).catch(() => {});
      this.#backoffMs = Math.min(2 * this.#backoffMs, BACKOFF_MS_MAX);
    }
  }

  /** Finds the revision at which the watch starts, or validates the revision of its cursor. */
  async #locate(): Promise<void> {
    const { range, start, isResumed } = this.#spec;
    const { checkpoint } = this.#position;
    const isAtCursor = isResumed && checkpoint === start;
    if (!isAtCursor && checkpoint.revision > 0) return;
    if (checkpoint === start && this.#start !== null)
      return this.#position.enter(start.phase, await this.#start(this.#signal));
    const current = await currentRevision(this.#backend, range.key, this.#signal);
    if (!isAtCursor) return this.#position.enter(checkpoint.phase, current + 1);
    requireResumable(checkpoint, current);
    if (await mayHaveLostDeletes(this.#backend, range, checkpoint.revision, this.#signal)) throw cannotResume();
  }

  async *#readKeys(): AsyncGenerator<WithCursor<Change>, void> {
    const start = this.#position.beginStream();
    for await (const kv of this.#keysAt(start))
      if (this.#position.passKey(kv.key)) yield this.#toChange(kv.key, existing(kv, null));
    this.#position.enter('events', start.revision);
  }

  /**
   * Rereads the keys after a compaction, and yields the differences. After an interruption it restarts at the first
   * key, and `#known` prevents duplicates.
   */
  async *#rereadKeys(): AsyncGenerator<WithCursor<Change>, void> {
    const start = this.#position.beginStream();
    assert(this.#known !== null, 'a watch that rereads must know its keys');
    const unseen = this.#known.copy();
    for await (const kv of this.#keysAt(start)) {
      const key = toByteString(kv.key);
      const known = unseen.get(key);
      if (revisionOf(known) !== kv.modRevision) yield this.#toChange(kv.key, existing(kv, keptValue(known)));
      unseen.delete(key);
    }
    const deleted = { type: 'delete', revision: start.revision - 1, kv: null } as const;
    for (const [key, known] of unseen)
      yield this.#toChange(fromByteString(key), { ...deleted, previous: keptValue(known) });
    this.#position.enter('events', start.revision);
  }

  #keysAt({ key, revision }: Checkpoint): AsyncIterable<KeyValue> {
    return this.#store.range(keysFrom(this.#spec.range, fromByteString(key)), { revision: revision - 1 });
  }

  #openStream(): AsyncIterable<WatchResponse> {
    const { range, previous, deletesOnly } = this.#spec;
    const request = WatchCreate.of({
      ...range,
      previous: previous !== 'none',
      filters: deletesOnly ? ['noPut'] : [],
      startRevision: this.#position.beginStream().revision,
      progressNotify: true,
      fragment: true,
    });
    const joinBytesMax = this.#backend.isEmbedded ? EMBEDDED_JOIN_BYTES_MAX : Number.POSITIVE_INFINITY;
    return joinFragments(this.#backend.watch(request, this.#signal, this.#progress?.onStreamOpen), joinBytesMax);
  }

  *#changesIn(response: WatchResponse): Generator<WatchItem, void> {
    const position = this.#position;
    const { events, fragment, compactRevision } = response;
    this.#backoffMs = BACKOFF_MS_MIN;
    if (compactRevision > position.checkpoint.revision)
      throw new WatchCompactedError(position.checkpoint.revision, compactRevision);
    // After loading a snapshot, etcd and earlier releases forget the progress that they have reported for an idle watch.
    if (compactRevision > 0) throw new UnavailableError('the member has lost the position of the watch');
    if (response.canceled) throw new InvalidArgumentError(`the server cancelled the watch: ${response.cancelReason}`);
    const incomplete = this.#spec.previous === 'required' ? revisionWithoutPrevious(events, position.repeats) : null;
    let passed = 0;
    for (const event of events) {
      if (event.kv === null) throw new Error('the watch failed: the server sent a malformed event that has no key');
      const { key, modRevision: revision } = event.kv;
      if (revision === incomplete) throw new WatchCompactedError(revision, revision + 1, 'previous');
      passed += 1;
      const isLast = passed === events.length ? !fragment : events[passed]?.kv?.modRevision !== revision;
      if (!position.passEvent(revision, key, isLast)) continue;
      const previous = toKeyValue(event.previous);
      const kv = event.type === 'put' ? new KeyValue(event.kv) : null;
      const change =
        kv === null
          ? this.#toChange(new Uint8Array(key), { revision, previous, type: 'delete', kv })
          : this.#toChange(kv.key, { revision, previous, type: 'put', kv });
      const isMarked = this.#spec.marksBatches && (fragment || passed < events.length);
      yield isMarked ? Object.assign(change, { [HAS_MORE]: true }) : change;
    }
    if (fragment) return;
    position.passRevision(lastCompleteRevision(response));
    const { checkpoint } = position;
    if (!response.created && this.#progress?.takeDue(checkpoint))
      yield { type: 'progress', revision: checkpoint.revision - 1, cursor: this.#spec.cursors.encode(checkpoint) };
  }

  #toChange(key: Uint8Array, fields: ChangeFields): WithCursor<Change> {
    // Release the pacer's slot now, because the caller may take arbitrarily long to consume the keys that precede the
    // stream.
    if (this.#position.checkpoint.phase !== 'events') this.#pacer?.leave(this);
    this.#known?.record(toByteString(key), fields.kv);
    // Drop the known keys if they take too much memory, but not during a reread, which needs them to restart.
    if (this.#known?.isTooLarge && this.#position.checkpoint.phase !== 'reread') this.#known = null;
    const { cursors } = this.#spec;
    const { checkpoint } = this.#position;
    return withCursor(createChange(key, fields), () => cursors.encode(checkpoint));
  }

  /** Prepares the watch to continue after an error, or rethrows the error if it is fatal. */
  #recoverFrom(error: unknown): void {
    if (error instanceof StoppedError) throw watchStopped(error.cause);
    if (error instanceof UnavailableError) return;
    if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
    if (this.#spec.isResumed) throw cannotResume();
    if (this.#known === null) throw error;
    this.#position.enter('reread', 0);
  }
}

function requireResumable({ phase, revision, count }: Checkpoint, current: number): void {
  if (phase === 'reread') throw cannotResume();
  // Reject a cursor that is ahead of the store, or the watch would skip all changes until the store reaches that
  // revision.
  const seen = phase === 'events' && count > 0 ? revision : revision - 1;
  if (seen <= current) return;
  throw new InvalidArgumentError(
    `"after" comes from another store: it has revision ${seen}, and this store is at ${current}. Leave it out to start again`,
  );
}

/**
 * Whether the server may have dropped deletes at `revision`. Releases of etcd 3.4 and 3.5 drop the deletes of the
 * revision at which they compact, but let a watch start there: https://github.com/etcd-io/etcd/issues/18089 and 19179.
 * So on these releases, the previous revision must be readable too.
 */
async function mayHaveLostDeletes(
  backend: Backend,
  { key }: KeyRange,
  revision: number,
  signal: AbortSignal,
): Promise<boolean> {
  const request = RangeRequest.of({ key, revision: revision - 1, keysOnly: true });
  // A backend may return a refusal, or throw it.
  const outcome = await backend.call(request, signal).catch((error: unknown) => {
    if (error instanceof RefusedError) return error;
    throw error;
  });
  if (!('code' in outcome) || outcome.code !== 'compacted') return false;
  try {
    const { version, etcdVersion = '' } = await backend.status(signal);
    return version === undefined && /^3\.[0-5]\./.test(etcdVersion);
  } catch (error) {
    if (error instanceof RefusedError) return true; // this user may not read the version
    throw error;
  }
}

function cannotResume(): RefusedError {
  const { code, message } = refuse('compacted');
  const remedy =
    'discard what it has delivered, and watch with `initial: true` and without "after". ' +
    `To keep the cursor of quiet keys usable, pass "progressIntervalMs". ${CLOSED_STORE_ADVICE}`;
  return new RefusedError(
    code,
    `${message}: a resumed watch cannot know what was deleted or overwritten meanwhile; ${remedy}`,
  );
}

/**
 * Joins the fragments of a revision into one response. Beyond `bytesMax` it yields partial responses, but holds back
 * one event for the final one. A sharded store's last fragment may be empty, and no change would then mark the revision
 * as complete.
 */
async function* joinFragments(
  responses: AsyncIterable<WatchResponse>,
  bytesMax: number,
): AsyncGenerator<WatchResponse, void> {
  const held: (readonly Event[])[] = [];
  let bytes = 0;
  for await (const response of responses) {
    if (!response.fragment) bytes = 0;
    else
      for (const { kv, previous } of response.events)
        bytes += (kv?.key.length ?? 0) + (kv?.value.length ?? 0) + (previous?.value.length ?? 0);
    if (!response.fragment && held.length === 0) {
      yield response;
      continue;
    }
    held.push(response.events);
    if (response.fragment && bytes <= bytesMax) continue;
    const events = held.splice(0).flat();
    if (response.fragment) held.push(events.splice(-1));
    yield { ...response, events };
  }
}

/** Returns the keys of a range that are not below `first`. */
function keysFrom({ key, end }: KeyRange, first: Uint8Array): Selection {
  return toSelection({ key: end.length > 0 && compareBytes(first, key) > 0 ? first : key, end });
}

/**
 * Returns the last revision that a response completes, or 0. A response without events is a progress notification,
 * unless it only confirms that the watch was created.
 */
function lastCompleteRevision({ events, created, revision }: WatchResponse): number {
  return events.at(-1)?.kv?.modRevision ?? (created ? 0 : revision);
}

type ChangeFields = Pick<Change, 'revision' | 'previous'> &
  ({ readonly type: 'put'; readonly kv: KeyValue } | { readonly type: 'delete'; readonly kv: null });

function existing(kv: KeyValue, previous: KeyValue | null): ChangeFields {
  return { type: 'put', revision: kv.modRevision, kv, previous };
}

/** Creates a change whose JSON form encodes the key as `KeyValue.toJSON` does. */
function createChange(key: Uint8Array, fields: ChangeFields): Change {
  const change = { key, keyText: toText(key), ...fields };
  return Object.defineProperty(change, 'toJSON', { value: changeToJson, writable: true, configurable: true });
}

function changeToJson(this: Change): object {
  const { key, keyText: _, ...fields } = this;
  return { ...bytesToJson('key', key), ...fields };
}
