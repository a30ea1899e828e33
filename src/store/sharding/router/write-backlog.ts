/**
 * Paces the writes that a copy has held back (`write-credits.ts`). They have used up part of their timeout. If they were
 * all sent when the copy ends, they would time out in the group's queue, with an unknown outcome. Here they can still be
 * refused as not executed. Large writes on slow links are paced too, for the reason given in `send-window.ts`.
 *
 * A router has a window of such writes in flight per group. While any wait, new writes queue behind them. Only
 * single-shard writes take part, because a transaction could occupy the window while it waits for another group.
 */
import { Part } from '../../../kernel/process.ts';
import { isLarge } from '../../../replication/retry-timeout.ts';
import type { GroupId } from '../../api/shard.ts';
import type { Router } from './router.ts';

/** Size of the window, in pages. By default that is as much as a leader replicates at once. */
const WINDOW_PAGES = 4;
/** If replies take longer than this, other routers share the group's capacity, and the window shrinks in proportion. */
const SLOW_REPLY_MS = 1_250;

interface QueuedWrite {
  readonly root: number;
  readonly group: GroupId;
  readonly bytes: number;
}

interface WriteQueue {
  /** By the id of the effect that waits, oldest first. */
  readonly waiting: Map<number, QueuedWrite>;
  inFlightBytes: number;
}

export class WriteBacklog extends Part<never, 'admit'> {
  readonly queues: Map<GroupId, WriteQueue> = new Map();
  /** The admitted writes that their group has yet to answer, by top-level task. */
  readonly inFlight: Map<number, QueuedWrite> = new Map();

  hasWaiting(group: GroupId): boolean {
    return (this.queues.get(group)?.waiting.size ?? 0) > 0;
  }

  /** Maps the id of each effect that waits to the time that its write will then take, or to 0 if it is small. */
  listWaiting({ links }: Router): Map<number, number> {
    const writes = [...this.queues.values()].flatMap(({ waiting }) => [...waiting]);
    return new Map(writes.map(([id, { group, bytes }]) => [id, isLarge(bytes) ? links.measuredTransferMs(group) : 0]));
  }

  add(id: number, write: QueuedWrite): void {
    const queue = this.queues.get(write.group) ?? { waiting: new Map(), inFlightBytes: 0 };
    this.queues.set(write.group, queue);
    if (queue.waiting.set(id, write).size === 1) this.setTimer('admit', 0);
  }

  /** Called when a top-level task has got a reply to a command, or has ended. */
  release(root: number): void {
    const write = this.inFlight.get(root);
    const queue = write && this.queues.get(write.group);
    if (write === undefined || queue === undefined) return;
    this.inFlight.delete(root);
    queue.inFlightBytes -= write.bytes;
    if (queue.waiting.size > 0) this.setTimer('admit', 0);
    else if (queue.inFlightBytes === 0) this.queues.delete(write.group);
  }

  /** The writes for a group that is down go on to wait for its leader, so that their errors name the group. */
  admit(router: Router): void {
    for (const [group, queue] of this.queues) {
      const slowdown = Math.max(1, router.links.measuredTransferMs(group) / SLOW_REPLY_MS);
      const windowBytes = (WINDOW_PAGES * router.limits.historyPageBytesMax) / slowdown;
      const admitted: number[] = [];
      for (const [id, write] of queue.waiting) {
        if (router.findWaiter(id) !== null) {
          if (queue.inFlightBytes >= windowBytes && !router.isDown(group)) break;
          queue.inFlightBytes += write.bytes;
          this.inFlight.set(write.root, write);
          admitted.push(id);
        }
        queue.waiting.delete(id);
      }
      if (queue.waiting.size + queue.inFlightBytes === 0) this.queues.delete(group);
      for (const id of admitted) router.settle(id, null);
    }
  }
}
