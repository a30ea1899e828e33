/**
 * Chooses the member that serves a worker's stream. The choice affects only speed. It is fastest if all clients choose
 * the same member, because a queue then has a single dispatcher.
 */
import { type Address, address } from '../../../kernel/address.ts';
import type { View } from '../../api/calls/native-messages.ts';
import type { Clock } from '../kv/clock.ts';

/** How long a member is deprioritized after a stream to it has failed. */
export const AVOID_MS = 15_000;

export class QueuePlacement {
  readonly #clock: Pick<Clock, 'now'>;
  /** The latest view of each connected member. */
  readonly #views = new Map<Address, View>();
  readonly #failedAtMs = new Map<Address, number>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  onView(member: Address, view: View): void {
    this.#views.set(member, view);
    for (const [failed, atMs] of this.#failedAtMs)
      if (this.#clock.now() - atMs >= AVOID_MS) this.#failedAtMs.delete(failed);
  }

  setMembers(connected: readonly Address[]): void {
    for (const member of this.#views.keys()) if (!connected.includes(member)) this.#views.delete(member);
  }

  onFailed(member: Address): void {
    this.#failedAtMs.set(member, this.#clock.now());
  }

  /**
   * Whether the worker must run its own dispatcher, because no member with a leader serves queues (they are too old, or
   * audit writes).
   */
  get needsOwnDispatcher(): boolean {
    const working = [...this.#views.values()].filter(({ leader }) => leader !== null);
    return working.length > 0 && !working.some(({ servesQueues }) => servesQueues);
  }

  /**
   * Returns the best member that has a leader, if there is one.
   * @param shardLeader  the leader of the queue's shard. Default: the cluster's leader
   */
  choose(shardLeader: Address | null): Address | undefined {
    const preferred = shardLeader ?? this.#leader();
    const failedAtMs = (member: Address): number => this.#failedAtMs.get(member) ?? Number.MIN_SAFE_INTEGER;
    const members = [...this.#views.keys()].filter((member) => this.#isUsable(member)).sort();
    return members.sort(
      (a, b) => failedAtMs(a) - failedAtMs(b) || Number(b === preferred) - Number(a === preferred),
    )[0];
  }

  /**
   * Whether a stream should move to another member. If its member has a leader, it moves only to the preferred member.
   */
  shouldLeave(member: Address, shardLeader: Address | null): boolean {
    if (!this.#isUsable(member)) return this.needsOwnDispatcher || this.choose(shardLeader) !== undefined;
    const preferred = this.#views.get(member)?.isGrown ? shardLeader : this.#leader();
    return preferred !== null && preferred !== member && this.#isUsable(preferred) && !this.#failedAtMs.has(preferred);
  }

  #isUsable(member: Address): boolean {
    const view = this.#views.get(member);
    return view?.servesQueues === true && view.leader !== null;
  }

  /**
   * Returns the leader of the highest round, because a paused or partitioned member still reports the leader of an
   * earlier round.
   */
  #leader(): Address | null {
    let latest: View | null = null;
    for (const view of this.#views.values())
      if (view.leader !== null && (latest === null || view.round > latest.round)) latest = view;
    return latest?.leader ? address(latest.leader) : null;
  }
}
