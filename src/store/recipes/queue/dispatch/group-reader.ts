/** Chooses the job groups that a dispatch step checks, and reads their jobs and pause state. */
import { LIMITS } from '../limits.ts';
import { type GroupsRead, readGroups } from '../records/group-admissions.ts';
import { groupsIn } from '../records/groups.ts';
import type { StateKey } from '../records/job-keys.ts';
import type { QueueHead } from '../records/queue-head.ts';
import type { AttachedWorker } from './attached-worker.ts';
import type { DispatchContext } from './dispatch-context.ts';
import {
  isInPausedGroup,
  jobsWithGroup,
  type PausedGroups,
  readPausedGroups,
  returnPausedJobs,
} from './paused-groups.ts';
import type { QueueWatch } from './queue-watch.ts';
import type { RefusedItems } from './refused-items.ts';
import type { GroupChecks, QueueRead } from './step.ts';

const NO_GROUPS: GroupsRead = { groups: [], hasCheckedKey: true };

/** Inputs of one poll for jobs. */
interface Look {
  /** The workers with a free slot. */
  readonly workers: readonly AttachedWorker[];
  /** Number of jobs that these workers can take in this step. */
  readonly wanted: number;
  readonly roomInStep: number;
  /** The groups of the jobs that the step completes. */
  readonly freedGroups: readonly string[];
}

type Outcome =
  | { readonly type: 'read'; readonly checks: GroupChecks; readonly hasMore: boolean }
  /** Waiting jobs were moved back to their paused groups, so the queue head that was read is stale. */
  | { readonly type: 'returned'; readonly count: number };

export class GroupReader {
  readonly #context: DispatchContext;
  readonly #watch: QueueWatch;
  readonly #refused: RefusedItems;
  #afterGroup: string | null = null;
  /**
   * Whether to read the groups' pause keys. Set after a conflict involving groups, and cleared when a read finds no
   * paused group.
   */
  #mayHavePausedGroups = false;

  constructor(context: DispatchContext, watch: QueueWatch, refused: RefusedItems) {
    this.#context = context;
    this.#watch = watch;
    this.#refused = refused;
  }

  /**
   * Cursor into the groups' check requests: the next page starts after this group, or at the start if null. This serves
   * groups round-robin in key order.
   */
  get afterGroup(): string | null {
    return this.#afterGroup;
  }

  async read(head: QueueHead, { workers, wanted, roomInStep, freedGroups }: Look): Promise<Outcome> {
    const grouped = this.#mayHavePausedGroups ? jobsWithGroup(this.#context.keys, head) : [];
    const readsPauses = this.#mayHavePausedGroups && grouped.length + head.requests.length + freedGroups.length > 0;
    // With paused groups, each job may need a second compare for its group's pause, so only half as many jobs fit.
    const jobsMax = readsPauses ? Math.min(roomInStep, Math.ceil(LIMITS.batchJobs / 2)) : roomInStep;
    // Up to half of the step is reserved for claims of jobs that are already waiting.
    const admissionsMax = jobsMax - Math.min(wanted, head.waiting.length, Math.floor(jobsMax / 2));
    const { requested, hasNextPage } = this.#takeRequests(head, admissionsMax);
    const names = [...new Set([...requested, ...freedGroups.filter((group) => !this.#isRefused(group))])];
    const checked = names.slice(0, admissionsMax);

    const pausedGroups = readsPauses ? await this.#readPausedGroups(checked, grouped) : null;
    const paused = grouped.filter((job) => isInPausedGroup(pausedGroups, job));
    if (paused.length > 0 && (await this.#returnPausedJobs(paused))) return { type: 'returned', count: paused.length };

    const groups = checked.length === 0 ? NO_GROUPS : await this.#readGroups(checked, workers);
    return {
      type: 'read',
      checks: { ...(groups ?? NO_GROUPS), requestedGroups: new Set(requested), pausedGroups, admissionsMax, jobsMax },
      hasMore: groups !== null && (hasNextPage || names.length > checked.length),
    };
  }

  onConflict({ head, groups }: QueueRead): void {
    this.#mayHavePausedGroups ||= groups.length > 0 || jobsWithGroup(this.#context.keys, head).length > 0;
  }

  /**
   * Returns the groups with pending check requests, and advances the cursor, which wraps around after the last page.
   */
  #takeRequests({ requests }: QueueHead, countMax: number): { requested: string[]; hasNextPage: boolean } {
    const prefix = this.#context.keys.groupRequests();
    const own = requests.filter(({ keyText }) => !this.#watch.isLeftToOthers(keyText));
    const all = groupsIn(own, prefix).filter((group) => !this.#isRefused(group));
    const requested = all.slice(0, countMax);
    const isLastPage = requested.length === all.length && requests.length < LIMITS.pageKeys;
    const hasNextPage = isLastPage ? this.#afterGroup !== null : requested.length > 0;
    this.#afterGroup = isLastPage ? null : (requested.at(-1) ?? groupsIn(requests, prefix).at(-1) ?? null);
    return { requested, hasNextPage };
  }

  #isRefused(group: string): boolean {
    return this.#refused.has(this.#context.keys.groupRequests(group));
  }

  async #readPausedGroups(names: readonly string[], jobs: readonly StateKey[]): Promise<PausedGroups> {
    const groups = new Set([...names, ...jobs.flatMap(({ progress }) => progress.group ?? [])]);
    const paused = await readPausedGroups(this.#context.store, this.#context.keys, [...groups]);
    this.#mayHavePausedGroups = paused !== null;
    return paused;
  }

  /**
   * Moves waiting jobs back to their paused groups. Resolves with false if the store rejects that, and the step then
   * skips the jobs.
   */
  async #returnPausedJobs(jobs: readonly StateKey[]): Promise<boolean> {
    const { store, keys, tasks } = this.#context;
    return (await tasks.runIfReady('returnPaused', () => returnPausedJobs(store, keys, jobs))) !== null;
  }

  /** Reads the named groups. Resolves with null if the read fails, or is in backoff after an earlier failure. */
  #readGroups(names: readonly string[], workers: readonly AttachedWorker[]): Promise<GroupsRead | null> {
    const { store, keys, tasks } = this.#context;
    const given = workers.flatMap(({ hello }) => hello.groupConcurrency ?? []);
    const concurrency = given.length === 0 ? undefined : given.reduce((a, b) => Math.min(a, b));
    return tasks.runIfReady('readGroups', () => readGroups(store, keys, names, concurrency));
  }
}
