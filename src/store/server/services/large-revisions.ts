/**
 * Sends the revisions of one watch stream that are too large for one read, within the budget for large responses.
 *
 * A client that accepts fragments gets each part as it is read. For any other client, the parts are encoded and collected
 * into one response. A stream that holds up others while it makes no progress is reset, and its client resumes.
 */
import { type Event, WatchResponse } from '../../api/watch_pb.ts';
import { withExpectedSize } from '../../api/wire.ts';
import { eventBytes, toWatchResponse, type Watch, type WatchPart } from '../../machine/watch/watches.ts';
import type { Member } from '../api.ts';
import type { WatchMemory } from '../keyspace/time-slicer.ts';
import { watchResponseBytesMax } from '../memory/plan.ts';
import type { BidiStream } from './bidi-stream.ts';
import type { HeaderCache } from './header.ts';

/** Memory reserved for a part until it has been read. */
const PART_BYTES = 2 ** 20;
/** A stall is found within twice this time, which is before a read that waits for memory fails. */
const STALL_CHECK_MS = 4_000;
const FILLED_SHARE_MIN = 0.95;

/** A response that is being built. */
interface Draft {
  /** Null until the first part is about to be read. */
  memory: WatchMemory | null;
  readonly chunks: Uint8Array[];
  bytes: number;
}

type Stream = Pick<BidiStream<never, WatchResponse>, 'needsDrain' | 'sendProgress' | 'writeEncoded' | 'reset'>;

export class LargeRevisions {
  /** The watch whose last fragment is still to come. etcd's clients lose events if another response comes in between. */
  fragmenting: bigint | null = null;
  readonly #call: Stream;
  readonly #member: Member;
  readonly #headers: HeaderCache;
  readonly #drafts = new Map<bigint, Draft>();
  /** The memory of the responses that the client has not yet received. */
  readonly #unsent: WatchMemory[] = [];
  #hasProgressed = false;
  #cancelStallCheck: (() => void) | null = null;

  constructor(call: Stream, member: Member, headers: HeaderCache) {
    this.#call = call;
    this.#member = member;
    this.#headers = headers;
  }

  get bytesMax(): number {
    return watchResponseBytesMax(this.#member.memoryBytes, this.#member.hasDefaultMemory);
  }

  /** Returns false if the watch must wait for memory before its next read. It is then woken. */
  reserve(id: bigint, watch: Watch): boolean {
    const draft = this.#drafts.get(id);
    if (draft === undefined) return true;
    const use = watch.request.fragment ? 'fragment' : 'revision';
    draft.memory ??= this.#member.watches.responseSlicer.reserveForWatch(use, watch.wake);
    this.#hasProgressed = true;
    if (this.#cancelStallCheck === null) this.#scheduleStallCheck();
    if (!draft.memory.mayGrow()) return false;
    draft.memory.resize(draft.bytes + PART_BYTES);
    return true;
  }

  /** Handles a part that belongs to a large revision. Returns `ordinary` for any other, which the caller must send. */
  onPart(
    id: bigint,
    watch: Watch,
    part: WatchPart & { type: 'events' },
  ): 'ordinary' | 'unfinished' | 'sent' | 'tooLarge' {
    if (part.isPartial && part.events.length === 0) return 'unfinished';
    const draft = this.#drafts.get(id);
    if (!part.isPartial && !draft?.bytes && this.fragmenting !== id) {
      this.drop(id);
      return 'ordinary';
    }
    if (!draft?.memory) {
      // Read the revision again once there is memory, so that any number of watches can wait without holding any.
      watch.nextSub = 0;
      this.#begin(id);
      return 'unfinished';
    }
    const chunk = encodeEvents(part.events);
    draft.chunks.push(chunk);
    draft.bytes += chunk.length;
    draft.memory.resize(draft.bytes);
    if (!watch.request.fragment && draft.bytes > this.bytesMax) return 'tooLarge';
    if (!watch.request.fragment && part.isPartial) return 'unfinished';

    if (part.isPartial) this.#begin(id);
    else this.#drafts.delete(id);
    this.fragmenting = part.isPartial ? id : null;
    this.#unsent.push(draft.memory);
    draft.memory.markBuilt();
    const head = this.#headers.withHeader({ ...toWatchResponse(part), watchId: id, events: [] });
    this.#call.writeEncoded([WatchResponse.encode(head), ...draft.chunks]);
    if (!this.#call.needsDrain) this.onDrain();
    return part.isPartial ? 'unfinished' : 'sent';
  }

  #begin(id: bigint): void {
    this.#drafts.set(id, { memory: null, chunks: [], bytes: 0 });
  }

  drop(id: bigint): void {
    this.#drafts.get(id)?.memory?.release();
    this.#drafts.delete(id);
    if (this.fragmenting === id) this.fragmenting = null;
  }

  onDrain(): void {
    for (const memory of this.#unsent.splice(0)) memory.release();
  }

  /** Called after all watches were dropped. */
  close(): void {
    this.#cancelStallCheck?.();
    this.onDrain();
  }

  #scheduleStallCheck(): void {
    const { sendProgress } = this.#call;
    this.#cancelStallCheck = this.#member.environment.setTimer(STALL_CHECK_MS, () => {
      this.#cancelStallCheck = null;
      if (this.#drafts.size === 0 && this.#unsent.length === 0) return;
      if (!this.#hasProgressed && this.#call.sendProgress === sendProgress && this.#holdsUpOthers())
        return this.#call.reset();
      this.#hasProgressed = false;
      this.#scheduleStallCheck();
    });
  }

  /** Without progress, a stream waits for its client, for memory, or for a shard. */
  #holdsUpOthers(): boolean {
    const { hasWaiters } = this.#member.watches.responseSlicer;
    if (this.#call.needsDrain) return hasWaiters;
    if (this.fragmenting !== null) return !this.#drafts.get(this.fragmenting)?.memory?.isWaiting();
    return hasWaiters && this.#drafts.values().some(({ memory }) => memory?.isWaiting() === false);
  }
}

/** The estimate can be several times too high for short keys. The result is then copied to a buffer of its size. */
function encodeEvents(events: readonly Event[]): Uint8Array {
  const bytes = events.reduce((sum, event) => sum + eventBytes(event), 0);
  const encoded = withExpectedSize(bytes, () => WatchResponse.encodePart({ events }));
  return encoded.length > FILLED_SHARE_MIN * encoded.buffer.byteLength ? encoded : encoded.slice();
}
