/** Tracks a watch's position. A new stream resumes from it, so that no change is lost or repeated. */
import { toByteString } from '../../api/byte-string.ts';
import { refuse } from '../../api/refusal.ts';
import { RefusedError } from './errors.ts';

/** Keys are cut to this length, so that a checkpoint fits into an HTTP header. */
const CHECKPOINT_KEY_BYTES_MAX = 256;

/** An immutable snapshot of a watch's position. */
export interface Checkpoint {
  /** Whether the watch is reading the existing keys, reading them again after a compaction, or following events. */
  readonly phase: 'initial' | 'reread' | 'events';
  /** First revision whose events have not all been delivered, or 0 if unknown. Keys are read at the revision before. */
  readonly revision: number;
  /**
   * In phase `events`, the number of delivered events of `revision`. In phase `initial`, the number of delivered keys
   * from `key` on.
   */
  readonly count: number;
  /** The last key that `count` includes, as a byte string, truncated to `CHECKPOINT_KEY_BYTES_MAX`. */
  readonly key: string;
}

export const CLOSED_STORE_ADVICE =
  'History also ages while an embedded store is closed, so open one that stops for long with `keepHistory: { revisions }`';

/** The history that a watch needs is compacted. */
export class WatchCompactedError extends RefusedError {
  /** First revision that the watch has not delivered. */
  readonly nextRevision: number;
  /** The watch cannot start before this revision. */
  readonly oldestRevision: number;

  /**
   * @param lost  `previous` if only the previous values of revision `next` are known to be compacted, and not its
   * events
   */
  constructor(next: number, oldest: number, lost: 'events' | 'previous' = 'events') {
    const { code, message } = refuse('compacted');
    const problem =
      lost === 'events'
        ? `the watch needs revision ${next}, but history before revision ${oldest} is compacted`
        : `the watch needs the previous values of revision ${next}, but they are compacted`;
    const remedy = 'read the current keys and watch from their revision plus one, or start again with `initial: true`';
    super(code, `${message}: ${problem}; ${remedy}. ${CLOSED_STORE_ADVICE}`);
    this.nextRevision = next;
    this.oldestRevision = oldest;
  }
}

export function startOf(phase: Checkpoint['phase'], revision: number): Checkpoint {
  return { phase, revision, count: 0, key: '' };
}

export class WatchPosition {
  #checkpoint: Checkpoint;
  /** Number of already delivered keys or events that the current stream will resend, and that must be skipped. */
  #repeats = 0;

  constructor(checkpoint: Checkpoint) {
    this.#checkpoint = checkpoint;
  }

  get checkpoint(): Checkpoint {
    return this.#checkpoint;
  }

  get repeats(): number {
    return this.#repeats;
  }

  enter(phase: Checkpoint['phase'], revision: number): void {
    this.#checkpoint = startOf(phase, revision);
  }

  /** Called before each stream. A read of keys starts at the result's `key`, and a stream of events at its `revision`. */
  beginStream(): Checkpoint {
    this.#repeats = this.#checkpoint.count;
    return this.#checkpoint;
  }

  /** Moves past an existing key. Returns false if it was delivered before. */
  passKey(wholeKey: Uint8Array): boolean {
    if (this.#repeats > 0) {
      this.#repeats -= 1;
      return false;
    }
    const last = this.#checkpoint;
    const key = truncate(wholeKey);
    this.#checkpoint = { ...last, key, count: key === last.key ? last.count + 1 : 1 };
    return true;
  }

  /**
   * Advances past an event. Returns false if it was delivered before.
   * @param isLast  whether the event is known to be the last of its revision, so that the position can move to the next
   * revision
   */
  passEvent(revision: number, key: Uint8Array, isLast: boolean): boolean {
    const last = this.#checkpoint;
    if (this.#repeats > 0) {
      this.#repeats -= 1;
      if (revision !== last.revision || (this.#repeats === 0 && truncate(key) !== last.key)) throw this.#lostEvents();
      return false;
    }
    const count = revision === last.revision ? last.count + 1 : 1;
    if (isLast) this.enter('events', revision + 1);
    else this.#checkpoint = { phase: 'events', revision, count, key: truncate(key) };
    return true;
  }

  /** Called when the stream has sent all events up to and including `revision`. */
  passRevision(revision: number): void {
    if (revision < this.#checkpoint.revision) return;
    if (this.#repeats > 0) throw this.#lostEvents();
    this.enter('events', revision + 1);
  }

  /**
   * Returns the error for a resumed revision whose events differ from those delivered. Every member sends a revision's
   * events in the same order, even across shards. But an older etcd drops the deletes of the revision at which it
   * compacts, and the count would then skip events that were never delivered.
   */
  #lostEvents(): WatchCompactedError {
    const { revision } = this.#checkpoint;
    return new WatchCompactedError(revision, revision + 1);
  }
}

function truncate(key: Uint8Array): string {
  return toByteString(key.length > CHECKPOINT_KEY_BYTES_MAX ? key.subarray(0, CHECKPOINT_KEY_BYTES_MAX) : key);
}
