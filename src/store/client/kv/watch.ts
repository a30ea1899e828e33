import { RangeRequest, TxnRequest } from '../../api/kv_pb.ts';
import { refuse } from '../../api/refusal.ts';
import { isUnbounded, type KeyRange } from '../../api/span.ts';
import { type Event, WatchCreate, type WatchResponse } from '../../api/watch_pb.ts';
import type { Backend } from '../backends/backend.ts';
import { bytesToJson, toText } from './bytes.ts';
import { type Change, DELETES_ONLY, type WatchOptions } from './change.ts';
import { InvalidArgumentError, RefusedError, UnavailableError } from './errors.ts';
import { KeyValue } from './key-value.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { toKeyValue } from './results.ts';
import { StoppedError, watchStopped } from './stopped.ts';
import { backgroundIterator } from './traces.ts';

/**
 * The last change delivered for each existing key, by the key in hex. After a compaction, a new snapshot is compared
 * with this so that only differences are delivered.
 */
type LastChanges = Map<string, Change>;

interface WatchSpec extends WatchOptions {
  readonly range: KeyRange;
  /** First revision to deliver, or 0 to start at the current revision. */
  readonly revision: number;
  readonly [DELETES_ONLY]?: boolean;
}

/** The history that a watch needs is compacted. */
export class WatchCompactedError extends RefusedError {
  /** First revision that the watch has not delivered. */
  readonly nextRevision: number;
  /** Oldest revision that can still be read. */
  readonly oldestRevision: number;

  constructor(next: number, oldest: number) {
    const { code, message } = refuse('compacted');
    const advice = `the watch needs revision ${next}, but history before revision ${oldest} is compacted; read the current keys and watch from their revision, or pass \`initial: true\``;
    super(code, `${message}: ${advice}`);
    this.nextRevision = next;
    this.oldestRevision = oldest;
  }
}

/** Initial delay before reconnecting. It doubles after each attempt that gets no response. */
const BACKOFF_MS_MIN = 20;
const BACKOFF_MS_MAX = 1_000;
/** An embedded store joins a revision's fragments only up to this size, to stay within its memory setting. */
const EMBEDDED_JOIN_BYTES_MAX = 8 * 2 ** 20;

/**
 * Streams changes across reconnects. Each new backend watch starts at the first revision not yet delivered, so no
 * change is lost or repeated.
 */
export function watchChanges(
  store: KeyValueStore,
  backend: Backend,
  watched: WatchSpec,
  signal: AbortSignal,
): AsyncGenerator<Change, void> {
  return backgroundIterator(streamChanges(store, backend, watched, signal));
}

async function* streamChanges(
  store: KeyValueStore,
  backend: Backend,
  { range, revision, initial = false, previous = false, [DELETES_ONLY]: deletesOnly }: WatchSpec,
  signal: AbortSignal,
): AsyncGenerator<Change, void> {
  const known: LastChanges = new Map();
  const shape = { ...range, previous, filters: deletesOnly ? (['noPut'] as const) : [] };
  let next = revision;
  /** Number of changes of revision `next` that have been delivered. A large revision comes in several fragments. */
  let delivered = 0;
  const joinBytesMax = backend.isEmbedded ? EMBEDDED_JOIN_BYTES_MAX : Number.POSITIVE_INFINITY;
  let needsSnapshot = initial;
  let backoffMs = BACKOFF_MS_MIN;
  while (!signal.aborted) {
    try {
      if (next === 0) next = (await currentRevision(backend, range, signal)) + 1;
      if (needsSnapshot) yield* readSnapshot(store, range, next - 1, known);
      needsSnapshot = false;
      const request = WatchCreate.of({ ...shape, startRevision: next, progressNotify: true, fragment: true });
      let repeats = delivered;
      for await (const response of joinFragments(backend.watch(request, signal), joinBytesMax)) {
        backoffMs = BACKOFF_MS_MIN;
        if (response.compactRevision > 0) throw new WatchCompactedError(next, response.compactRevision);
        if (response.canceled)
          throw new InvalidArgumentError(`the server cancelled the watch: ${response.cancelReason}`);
        for (const event of response.events) {
          const change = toChange(event);
          if (change.revision > next) [next, delivered, repeats] = [change.revision, 0, 0];
          if (repeats > 0) {
            repeats -= 1;
            continue;
          }
          delivered += 1;
          if (initial) remember(known, change);
          yield change;
        }
        if (response.fragment) continue;
        // Find the last revision that this response completes. A response without events is a progress notification up
        // to its own revision, unless it only confirms that the watch was created.
        const last = response.events.at(-1)?.kv?.modRevision ?? (response.created ? 0 : response.revision);
        if (last >= next) [next, delivered, repeats] = [last + 1, 0, 0];
      }
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof StoppedError) throw watchStopped(error.cause);
      if (error instanceof RefusedError && error.code === 'compacted' && initial)
        [next, delivered, needsSnapshot] = [0, 0, true];
      else if (!(error instanceof UnavailableError)) throw error;
    }
    await store.clock.wait(backoffMs, signal).catch(() => {});
    backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX);
  }
}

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
    if (response.fragment && bytes <= bytesMax) held.push(response.events);
    else yield held.length === 0 ? response : { ...response, events: [...held.splice(0), response.events].flat() };
  }
}

/**
 * Fetches the revision without reading a key, so that a watch gets its start revision even while its shard is down. The
 * read in the failure branch never runs. It has the permission checked, and makes the transaction linearizable in etcd,
 * which treats an empty one as serializable.
 */
async function currentRevision(backend: Backend, range: KeyRange, signal: AbortSignal): Promise<number> {
  const { key } = range;
  const response = await backend.call(TxnRequest.of({ failure: [RangeRequest.of({ key, keysOnly: true })] }), signal);
  if (response.type === 'refused') throw new RefusedError(response.code, response.message);
  return response.revision;
}

async function* readSnapshot(
  store: KeyValueStore,
  { key, end }: KeyRange,
  revision: number,
  known: LastChanges,
): AsyncGenerator<Change> {
  const deleted = new Map(known);
  const isOne = end.length === 0;
  const keys = isOne ? { key } : isUnbounded(end) ? { from: key } : { from: key, to: end };
  for await (const kv of store.range(keys, { revision })) {
    const change = createChange(kv.key, { type: 'put', revision: kv.modRevision, kv, previous: null });
    const at = hex(kv.key);
    deleted.delete(at);
    if (known.get(at)?.revision === kv.modRevision) continue;
    remember(known, change);
    yield change;
  }
  for (const { key } of deleted.values()) {
    const change = createChange(key, { type: 'delete', revision, kv: null, previous: null });
    remember(known, change);
    yield change;
  }
}

function remember(known: LastChanges, change: Change): void {
  if (change.type === 'put') known.set(hex(change.key), change);
  else known.delete(hex(change.key));
}

function hex(key: Uint8Array): string {
  return Buffer.from(key).toString('hex');
}

function toChange({ type, kv, previous }: Event): Change {
  if (kv === null) throw new Error('the watch failed: the server sent a malformed event that has no key');
  const held = new KeyValue(kv);
  const common = { revision: held.modRevision, previous: toKeyValue(previous) };
  return createChange(held.key, type === 'put' ? { ...common, type, kv: held } : { ...common, type, kv: null });
}

type ChangeFields = Pick<Change, 'revision' | 'previous'> &
  ({ readonly type: 'put'; readonly kv: KeyValue } | { readonly type: 'delete'; readonly kv: null });

/** Creates a change whose JSON form encodes the key as `KeyValue.toJSON` does. */
function createChange(key: Uint8Array, fields: ChangeFields): Change {
  const toJSON = (): object => ({ ...bytesToJson('key', key), ...fields });
  return Object.defineProperty({ key, keyText: toText(key), ...fields }, 'toJSON', { value: toJSON });
}
