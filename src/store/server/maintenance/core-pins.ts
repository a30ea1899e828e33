import type { View } from '../../../kernel/storage/storage.ts';
import { timeIn } from '../../../replication/learner.ts';
import { UnavailableError } from '../../api/calls/errors.ts';
import { REPLICA } from '../../machine/process-names.ts';
import type { CorePin, MemberContext } from '../keyspace/keyspace.ts';

const PINS_MAX = 8;
const IDLE_TIMEOUT_MS = 60_000;
const IDLE_REASON = 'the member stopped or the client read nothing for a minute';
const SPACE_REASON =
  "it made the data file grow on the member's almost full disk. Free some disk space, or let a running compaction finish";

/**
 * Hands out snapshots of the core replica's storage. The storage file cannot reuse freed pages while a snapshot is
 * pinned, so their number is limited, and a snapshot that is not being read expires.
 */
export class CorePins {
  readonly #context: MemberContext;
  readonly #purpose: 'backup' | 'read';
  /** For each pinned snapshot, a function that releases it and sets the reason that its reader gets. */
  readonly #releases = new Set<(reason: string) => void>();

  constructor(context: MemberContext, purpose: 'backup' | 'read') {
    this.#purpose = purpose;
    this.#context = context;
  }

  get count(): number {
    return this.#releases.size;
  }

  releaseForSpace(): void {
    for (const release of this.#releases) release(SPACE_REASON);
  }

  /**
   * Pins the last flushed state.
   * @throws UnavailableError  if too many snapshots are pinned
   */
  pin(): CorePin {
    if (this.count >= PINS_MAX) {
      throw new UnavailableError(
        `${PINS_MAX} ${this.#purpose}s are in progress, which is the limit: wait for one to finish`,
      );
    }
    const { node, environment } = this.#context;
    const storage = node.pinsOf(REPLICA);
    const name = environment.randomBytes(16).toString('hex');
    storage.pin(name);
    let reason = IDLE_REASON;
    const release = (): void => {
      cancelExpiry();
      this.#releases.delete(releaseBecause);
      storage.unpin(name);
    };
    const releaseBecause = (why: string): void => {
      reason = why;
      release();
    };
    this.#releases.add(releaseBecause);
    let cancelExpiry = environment.setTimer(IDLE_TIMEOUT_MS, release);
    const view = (): View => {
      const pinned = storage.pinned(name);
      if (pinned === undefined) {
        throw new UnavailableError(
          `the snapshot for this ${this.#purpose} was released, because ${reason}. Start a new ${this.#purpose}`,
        );
      }
      cancelExpiry();
      cancelExpiry = environment.setTimer(IDLE_TIMEOUT_MS, release);
      return pinned;
    };
    return { timeMs: timeIn(view()), view, release };
  }
}
