/**
 * Plans a dispatch step: a function without I/O that turns the dispatcher's reads into one conditional write.
 *
 *     if   each worker's key is unchanged, and each completed job is still held by its worker
 *     then complete those jobs, and write the workers' receipts and the totals
 *          if   the queue is not paused, and the groups' pauses and the jobs to admit and to claim are unchanged
 *          then admit the next jobs of groups with a free slot, and claim jobs
 *          else request a check of the groups whose slots the completions have freed
 *
 * Any read may be stale, so these compares alone guarantee that a job has one holder, however many dispatchers there
 * are.
 */
import type { Completion } from '../../../api/calls/queue-messages.ts';
import type { Compare, Operation, TxnRequest } from '../../../api/kv_pb.ts';
import type { Clock } from '../../../client/kv/clock.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { guards } from '../../../client/kv/transact/commit-if.ts';
import type { Reservation } from '../../rate-limiter/permits.ts';
import { inChunks } from '../batches.ts';
import { type Admission, admit, afterCheck, enqueue, type GroupsRead } from '../records/group-admissions.ts';
import { requestCheck, volunteerForRepair } from '../records/groups.ts';
import { type Claim, claimJob, claimKey, completeJob, receiptFor } from '../records/job-claims.ts';
import { isUnchanged, type JobKeys, priorityAt } from '../records/job-keys.ts';
import { type Candidate, isNotOvertaken, type QueueHead, toCandidate } from '../records/queue-head.ts';
import type { ThroughputCounter } from '../records/throughput.ts';
import { type Assignment, type AssignmentRules, assignJobs, type Taker } from './assign-jobs.ts';
import type { AttachedWorker } from './attached-worker.ts';
import { arePausesUnchanged, isInPausedGroup, type PausedGroups } from './paused-groups.ts';

/** Maximum number of compares and checked groups that fit etcd's limit on operations. A larger step uses `guards`. */
const UNGUARDED_COMPARES_MAX = 80;

/** The job completions to commit in a step, by worker, with the lease to which the worker's receipt is attached. */
export type Completions = Map<AttachedWorker, { readonly lease: bigint; readonly list: readonly Completion[] }>;

export interface StepInput {
  readonly completions: Completions;
  /** The result of polling the queue, or null if the step only completes jobs. */
  readonly read: QueueRead | null;
  readonly takers: readonly Taker[];
}

/** The groups that a step checks for a job to admit, and the step's limits. */
export interface GroupChecks extends GroupsRead {
  /** The groups that have a stored request for a check. The others are checked because the step frees a slot. */
  readonly requestedGroups: ReadonlySet<string>;
  readonly pausedGroups: PausedGroups;
  /** Maximum number of jobs to admit. It is at least the number of groups. */
  readonly admissionsMax: number;
  /** Maximum number of jobs to admit or to claim. */
  readonly jobsMax: number;
}

/** The result of a dispatcher's poll for jobs. */
export interface QueueRead extends GroupChecks, Pick<AssignmentRules, 'permitsFor' | 'isLeftToOtherHost'> {
  readonly head: QueueHead;
  /** Whether the store recently rejected a state change of this job. */
  isRefused(key: string): boolean;
  /** Whether another dispatcher has the first turn to claim this job. */
  isLeftToOthers(key: string): boolean;
}

export interface Step {
  /** The step's transaction, or null if there is nothing to write. */
  readonly txn: TxnRequest | null;
  /**
   * The nested transaction that admits or claims jobs, or null. It is the last operation of `txn`, and its last results
   * are the claimed jobs' values.
   */
  readonly moves: Moves | null;
  /** The assignment of jobs to workers, or null if the step did not poll the queue. */
  readonly assignment: Assignment | null;
  /** The workers whose keys the step compares. */
  readonly workers: readonly AttachedWorker[];
}

/** The nested transaction of a step that checks groups, and admits and claims jobs. The completions commit even if it fails. */
interface Moves {
  readonly txn: TxnRequest;
  readonly claims: readonly (Claim & { readonly worker: AttachedWorker })[];
  readonly reservation: Reservation | null;
  /**
   * The items into which a step is split if the store rejects it. A claim of a waiting job is identified by the job's
   * key, and a group admission or check by the prefix of the group's requests.
   */
  readonly items: readonly string[];
  /** Whether some group may still have both a free slot and a blocked job after this step. */
  readonly mayAdmitMore: boolean;
  /** False if the step only checks groups, and neither admits nor claims a job. */
  readonly hasJobs: boolean;
}

export function planStep(clock: Clock, keys: JobKeys, totals: ThroughputCounter, input: StepInput): Step {
  const { completions, read, takers } = input;
  const conditions: Compare[] = [];
  const writes: Operation[] = [];
  const freed = new Map<string, FreedSlots>();
  let completedCount = 0;
  for (const [{ hello }, { lease, list }] of completions) {
    for (const completion of list) {
      const { id, token, group } = completion;
      conditions.push(compare.createRevision(claimKey(keys, hello.name, completion)).equals(token));
      writes.push(...completeJob(keys, hello.name, completion));
      if (group !== null) freed.set(group, { count: (freed.get(group)?.count ?? 0) + 1, id, worker: hello.name });
    }
    const last = list.at(-1);
    if (last !== undefined) writes.push(op.put(keys.stepReceipt(hello.name), receiptFor(last), { lease }));
    completedCount += list.length;
  }
  if (completedCount > 0) writes.push(...totals.count('completed', completedCount, clock.date().getTime()));

  const { assignment = null, moves = null } = read === null ? {} : planMoves(clock, keys, read, takers, freed);
  const checked = new Set(read?.groups.map(({ name }) => name));
  for (const group of freed.keys()) if (!checked.has(group)) writes.push(...requestFor(keys, freed, group));
  const workers = [...new Set([...completions.keys(), ...(moves?.claims.map(({ worker }) => worker) ?? [])])];
  if (writes.length === 0 && moves === null) return { txn: null, moves, assignment, workers };

  for (const { hello } of workers) conditions.push(compare.modRevision(keys.worker(hello.name)).equals(hello.revision));
  const last = moves === null ? [] : [moves.txn];
  const txn =
    conditions.length + (moves?.txn.compares.length ?? 0) + checked.size <= UNGUARDED_COMPARES_MAX
      ? op.txn({ compares: conditions, success: [...inChunks(writes), ...last] })
      : op.txn({ success: [op.txn({ success: guards(conditions) }), op.txn({ success: inChunks(writes) }), ...last] });
  return { txn, moves, assignment, workers };
}

/** The slots of one group that a step's completions free, with the last of those jobs and its worker. */
interface FreedSlots {
  readonly count: number;
  readonly id: string;
  readonly worker: string;
}

function requestFor(keys: JobKeys, freed: ReadonlyMap<string, FreedSlots>, group: string): Operation[] {
  const slots = freed.get(group);
  return slots === undefined ? [] : [requestCheck(keys, group, slots.id, slots.worker)];
}

function planMoves(
  clock: Clock,
  keys: JobKeys,
  read: QueueRead,
  takers: readonly Taker[],
  freed: ReadonlyMap<string, FreedSlots>,
): Pick<Step, 'assignment' | 'moves'> {
  const { head, groups } = read;
  const admissions: Admission[] = [];
  const claimable: Admission[] = [];
  const writes: Operation[] = [];
  const items: string[] = [];
  let mayAdmitMore = false;
  for (const [index, group] of groups.entries()) {
    const isPaused = read.pausedGroups?.has(group.name) ?? false;
    const freeSlots = isPaused ? 0 : group.freeSlots + (freed.get(group.name)?.count ?? 0);
    // Reserve one admission for each later group, or the first groups could fill every step.
    const room = read.admissionsMax - items.length - (groups.length - 1 - index);
    const admitted = admit(clock, keys, head, group, Math.min(freeSlots, room));
    const mayHaveJob = group.hasMore || admitted.length < group.blocked.length;
    const left = !mayHaveJob ? 'noJob' : admitted.length >= freeSlots ? 'noSlot' : 'both';
    mayAdmitMore ||= left === 'both';
    const hasRequest = read.requestedGroups.has(group.name);
    writes.push(...afterCheck(keys, group, left, hasRequest, requestFor(keys, freed, group.name)));
    admissions.push(...admitted);
    // If the group changed after the queue head was read, an earlier admitted job may be waiting unseen, and must start
    // first.
    if (group.lastRevision <= head.revision) claimable.push(...admitted.filter(({ state }) => state === 'waiting'));
    items.push(...Array<string>(Math.max(1, admitted.length)).fill(keys.groupRequests(group.name)));
  }

  // Taking turns with other dispatchers only saves requests. With mixed priorities it is skipped, because a stream of
  // urgent jobs could then starve the others.
  const hasOnePriority = priorityOf(keys, head.waiting[0]) === priorityOf(keys, head.waiting.at(-1));
  const assignment = assignJobs(inQueueOrder(keys, head, claimable), takers, head.hasMore, {
    waitingMax: read.jobsMax - items.length,
    permitsFor: read.permitsFor,
    isLeftToOtherHost: read.isLeftToOtherHost,
    dedications: head.dedications,
    isPassedOver: (job) =>
      isInPausedGroup(read.pausedGroups, job) ||
      read.isRefused(job.keyText) ||
      (hasOnePriority && read.isLeftToOthers(job.keyText)),
  });
  if (groups.length === 0 && assignment.jobs.length === 0) return { assignment, moves: null };

  const nowMs = clock.date().getTime();
  const claims = assignment.jobs.map(({ job, worker }) => ({ ...claimJob(keys, job, worker.hello, nowMs), worker }));
  const claimed = new Set(assignment.jobs.map(({ job }) => job));
  const waiting = [...claimed].filter(({ isBlocked }) => !isBlocked);
  const compares = [compare.version(keys.paused).equals(0), ...[...admissions, ...waiting].map(isUnchanged)];
  const groupNames = [...groups.map(({ name }) => name), ...waiting.flatMap(({ progress }) => progress.group ?? [])];
  compares.push(...arePausesUnchanged(keys, read.pausedGroups, groupNames));
  const lastWaiting = waiting.at(-1);
  if (lastWaiting !== undefined) compares.push(...isNotOvertaken(keys, lastWaiting, head, nowMs));
  for (const job of admissions) writes.push(job.slot, ...(claimed.has(job) ? [] : enqueue(keys, job)));
  for (const claim of claims) writes.push(...claim.writes);

  const reservation = assignment.permits?.reserve(assignment.jobs.filter(({ isLimited }) => isLimited).length) ?? null;
  if (reservation !== null) {
    compares.push(reservation.compare);
    writes.push(...reservation.operations);
  }
  if (!read.hasCheckedKey) writes.push(volunteerForRepair(keys, takers[0]?.worker.hello.name ?? ''));
  const txn = op.txn({
    compares,
    // Put the reads last, because a read between writes is more expensive.
    success: [...inChunks(writes), ...inChunks(claims.map((claim) => claim.read))],
    failure: inChunks(groups.flatMap(({ name }) => requestFor(keys, freed, name))),
  });
  items.push(...waiting.map(({ keyText }) => keyText));
  const hasJobs = admissions.length + claims.length > 0;
  return { assignment, moves: { txn, claims, reservation, items, mayAdmitMore, hasJobs } };
}

/** Merges waiting and newly admitted jobs in queue order. Omits admitted jobs that an unread waiting job might precede. */
function* inQueueOrder(keys: JobKeys, head: QueueHead, admissions: readonly Admission[]): Generator<Candidate> {
  // Sort in descending order, so that the next job is at the end of the array.
  const admitted = admissions.toSorted((a, b) => (a.ownerOrTime < b.ownerOrTime ? 1 : -1));
  for (const kv of head.waiting) {
    const job = toCandidate(keys, kv);
    yield* admitted.splice(admitted.findLastIndex(({ ownerOrTime }) => ownerOrTime >= job.ownerOrTime) + 1).reverse();
    yield job;
  }
  if (!head.hasMore) yield* admitted.reverse();
}

function priorityOf(keys: JobKeys, kv: QueueHead['waiting'][number] | undefined): number {
  return kv === undefined ? 0 : priorityAt(keys.parse(kv.keyText).ownerOrTime);
}
