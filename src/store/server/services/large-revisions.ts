/**
 * Sends the revisions of one watch stream that are larger than a fragment, within the budget for large responses.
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

/** Memory reserved for a part until it has been read, and the size limit of a fragment with several events. */
const PART_BYTES = 2 ** 20;
/**
 * Interval of the stall check. A stalled stream is detected within twice this time, before a read that waits for memory
 * times out.
 */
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

  /**
   * Reserves memory for a watch's next read. Returns false if the watch must wait, and wakes it once memory is
   * available.
   */
  reserve(id: bigint, watch: Watch): boolean {
    const draft = this.#drafts.get(id);
    if (draft === undefined) return true;
    const slicer = this.#member.watches.responseSlicer;
    draft.memory ??= slicer.reserveForWatch(watch.request.fragment ? 'fragment' : 'revision', watch.wake);
    if (draft.memory.use === 'revision' && slicer.useOfRevision(draft.bytes) === 'oversized') {
      draft.memory.release();
      draft.memory = slicer.reserveForWatch('oversized', watch.wake);
      // Any number of watches may be queued, so a waiting watch drops its partial response, and restarts the revision
      // when it gets memory.
      if (!draft.memory.mayGrow()) [draft.chunks.length, draft.bytes, watch.nextSub] = [0, 0, 0];
    }
    this.#noteProgress();
    if (!draft.memory.mayGrow()) return false;
    draft.memory.resize(draft.bytes + PART_BYTES);
    return true;
  }

  /** Handles a part of a large revision. Returns `ordinary` for any other part, which the caller must send itself. */
  onPart(
    id: bigint,
    watch: Watch,
    part: WatchPart & { type: 'events' },
  ): 'ordinary' | 'unfinished' | 'sent' | 'tooLarge' {
    if (part.isPartial && part.events.length === 0) return 'unfinished';
    const draft = this.#drafts.get(id);
    if (!part.isPartial && !draft?.bytes && this.fragmenting !== id) {
      this.drop(id);
      if (totalBytes(part.events) <= PART_BYTES) return 'ordinary';
      this.#sendWhole(id, watch, part);
      return 'sent';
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
    this.#send(draft.memory, [this.#withHead(id, part, part.isPartial, draft.chunks)]);
    return part.isPartial ? 'unfinished' : 'sent';
  }

  /** Sends complete revisions that one read has returned. */
  #sendWhole(id: bigint, watch: Watch, part: WatchPart & { type: 'events' }): void {
    const chunks = splitIntoFragments(part.events).map(encodeEvents);
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    const messages = watch.request.fragment ? chunks.map((chunk) => [chunk]) : [chunks];
    const slicer = this.#member.watches.responseSlicer;
    const memory = slicer.reserveForWatch(slicer.useOfRevision(bytes), watch.wake);
    memory.resize(bytes);
    this.#noteProgress();
    this.#send(
      memory,
      messages.map((message, at) => this.#withHead(id, part, at < messages.length - 1, message)),
    );
  }

  #withHead(watchId: bigint, part: WatchPart, fragment: boolean, chunks: readonly Uint8Array[]): Uint8Array[] {
    const head = this.#headers.withHeader({ ...toWatchResponse(part), watchId, fragment, events: [] });
    return [WatchResponse.encode(head), ...chunks];
  }

  #send(memory: WatchMemory, messages: readonly Uint8Array[][]): void {
    this.#unsent.push(memory);
    memory.markBuilt();
    for (const message of messages) this.#call.writeEncoded(message);
    if (!this.#call.needsDrain) this.onDrain();
  }

  #noteProgress(): void {
    this.#hasProgressed = true;
    if (this.#cancelStallCheck === null) this.#scheduleStallCheck();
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

  /** Whether this stalled stream blocks other work. It may be waiting for its client, for memory, or for a shard. */
  #holdsUpOthers(): boolean {
    const { hasWaiters } = this.#member.watches.responseSlicer;
    if (this.#call.needsDrain) return hasWaiters;
    if (this.fragmenting !== null) return !this.#drafts.get(this.fragmenting)?.memory?.isWaiting();
    return hasWaiters && this.#drafts.values().some(({ memory }) => memory?.isWaiting() === false);
  }
}

function totalBytes(events: readonly Event[]): number {
  return events.reduce((sum, event) => sum + eventBytes(event), 0);
}

/**
 * Encodes events into a buffer of the estimated size. For short keys the estimate can be several times too high, and
 * the result is then copied to a smaller buffer.
 */
function encodeEvents(events: readonly Event[]): Uint8Array {
  const encoded = withExpectedSize(totalBytes(events), () => WatchResponse.encodePart({ events }));
  return encoded.length > FILLED_SHARE_MIN * encoded.buffer.byteLength ? encoded : encoded.slice();
}

function splitIntoFragments(events: readonly Event[]): Event[][] {
  const fragments: Event[][] = [[]];
  let bytes = 0;
  for (const event of events) {
    const size = eventBytes(event);
    if (bytes > 0 && bytes + size > PART_BYTES) {
      fragments.push([]);
      bytes = 0;
    }
    fragments.at(-1)?.push(event);
    bytes += size;
  }
  return fragments;
}
