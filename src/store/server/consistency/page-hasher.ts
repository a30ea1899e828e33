import { errorMessage } from '../../../kernel/realms.ts';
import { DamagedRowError } from '../../../kernel/storage/storage.ts';
import type { Log } from '../../../runtimes/host/log.ts';
import { until } from '../../api/calls/retry.ts';
import type { GroupId } from '../../api/shard.ts';
import { CoreReplica } from '../../sharding/core/replica.ts';
import { replicaName } from '../../sharding/map.ts';
import { GroupReplica } from '../../sharding/shard/replica.ts';
import { waitForRepair } from '../damaged-rows.ts';
import { backgroundDelay } from '../environment.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';
import { hashPage, type Page, type PageHash, SECTIONS, type StoreReplica } from './page.ts';

/** How long to wait for a replica to execute a slot that is chosen. */
export const CATCH_UP_TIMEOUT_MS = 2_000;
/** A step ends after this time, because on a cold store each row may wait for the disk. */
const STEP_MS = 1;
/**
 * Cap on a step's measured cost. A longer step was probably preempted, and must not postpone the next check for
 * minutes.
 */
const STEP_COST_MS_MAX = 10;

/** Hashes pages of this member's replicas, between the node's events. */
export class PageHasher {
  /** Total time spent on hashing. */
  busyMs = 0;
  readonly #context: MemberContext;
  readonly #onLog: Log | undefined;

  constructor(context: MemberContext, onLog: Log | undefined) {
    this.#context = context;
    this.#onLog = onLog;
  }

  /** Returns this member's replica of a group, or null if it has none that takes part in the group. */
  replicaOf(group: GroupId): StoreReplica | null {
    const { node, lifecycle } = this.#context;
    const name = replicaName(group);
    if (lifecycle.isClosing || lifecycle.failure !== null || !node.runs(name)) return null;
    const replica = node.inspect(name);
    const isLive = replica instanceof CoreReplica || (replica instanceof GroupReplica && !replica.agent.isRemoved);
    return isLive && !replica.quarantine.isActive ? replica : null;
  }

  /** Waits until the replica has executed `slot`, and returns whether it has. */
  reach(group: GroupId, slot: number): Promise<boolean> {
    const hasReached = (): boolean => (this.replicaOf(group)?.learner.chosen ?? -1) >= slot;
    return until(this.#context.environment, hasReached, {
      timeoutMs: CATCH_UP_TIMEOUT_MS,
      isCancelled: () => this.replicaOf(group) === null,
    });
  }

  /** Hashes a page. Resolves with null if the page cannot be read. Starts over after a damaged row is repaired. */
  async hash(
    group: GroupId,
    page: Page,
    stepsMax?: number,
    rowsPerStep: number = Number.POSITIVE_INFINITY,
  ): Promise<PageHash | null> {
    const { environment } = this.#context;
    const replica = this.replicaOf(group);
    if (replica === null) return null;
    // Nothing else would drop the index nodes that the check has loaded into an idle replica.
    if (page.section === SECTIONS.at(-1) && replica.learner.chosen === replica.learner.lowWater)
      replica.machine.versions.index.trim();
    let [startMs, rows] = [0, 0];
    const steps = hashPage(replica, page, stepsMax, () => {
      rows += 1;
      return rows >= rowsPerStep || environment.realNow() - startMs >= STEP_MS;
    });
    try {
      while (this.replicaOf(group) === replica) {
        [startMs, rows] = [environment.realNow(), 0];
        const step = steps.next();
        const costMs = Math.min(environment.realNow() - startMs, STEP_COST_MS_MAX);
        this.busyMs += costMs;
        if (step.done) return step.value;
        await (costMs < STEP_MS ? environment.yieldToEventLoop() : backgroundDelay(environment, costMs));
      }
    } catch (error) {
      if (error instanceof DamagedRowError)
        return (await this.#repair(group, replica, error.row)) ? this.hash(group, page, stepsMax, rowsPerStep) : null;
      this.#onLog?.(`cannot compare its replica of group ${group}: ${errorMessage(error)}`, {
        level: 'error',
        event: 'damaged',
      });
    }
    return null;
  }

  /** Starts the repair of a row, and returns whether the repair finished in time. */
  async #repair(group: GroupId, replica: StoreReplica, row: string): Promise<boolean> {
    const { node, environment } = this.#context;
    node.deliver(replicaName(group), { type: 'damaged', row, isRead: true });
    await environment.yieldToEventLoop();
    return waitForRepair(row, replica, environment, () => this.replicaOf(group) !== replica);
  }
}
