/**
 * Replaces a member's files with ones that lack what its replicas have swept. The member serves meanwhile.
 *   1. Remove deleted keys from the separators of each key index.
 *   2. Flush each replica past all votes that it has now, and copy the data file, which leaves out the free space.
 *   3. Truncate each replica's log, also in memory, so that no peer can fetch the old commands.
 *   4. Move the write-ahead log to a new file, checkpoint each replica there, and delete the old files.
 *   5. Restart the recording.
 */

import { errorMessage } from '../../../kernel/realms.ts';
import { type Slot, slotAfter } from '../../../replication/log.ts';
import type { Replica } from '../../../replication/replica.ts';
import type { Eraser } from '../../../runtimes/host/eraser.ts';
import type { Log } from '../../../runtimes/host/log.ts';
import { replicaName } from '../../sharding/map.ts';
import { findStore } from '../../sharding/shard/machine.ts';
import type { Maintenance } from '../maintenance/maintenance.ts';
import { groupOf, type Replicas } from '../member/replicas.ts';
import { combine, describeGroup, type LocalReplicas, type ReplicaParts } from './local-replicas.ts';
import { DONE, failed, type Pending, pending, type StepState } from './messages.ts';

const POLL_MS = 10;
/** While the data file is copied, a record is logged at this interval, to distinguish a long copy from a hung disk. */
const PROBE_MS = 500;
/** Maximum number of attempts to copy the data file. A copy is discarded if a backup begins meanwhile. */
const COPIES_MAX = 5;
/** A cleaning is abandoned once its coordinator has not polled for this long. */
const ABANDONED_MS = 60_000;

const REPLACING_LOG = pending('it was replacing its write-ahead log');

export interface CleaningParts extends ReplicaParts {
  readonly replicas: Pick<Replicas, 'all' | 'trim'>;
  readonly maintenance: Pick<Maintenance, 'copyDataFile'>;
  readonly isRecording: boolean;
  readonly onLog: Log | undefined;
}

/** A replica, and a slot beyond every slot that may hold purged data. */
interface Target {
  readonly replica: Replica;
  readonly slot: Slot;
}

export class Cleaning {
  readonly ended: Promise<void>;
  lastWait: Pending = pending('it was starting');
  readonly #parts: CleaningParts;
  readonly #local: LocalReplicas;
  #outcome: StepState | null = null;
  #askedAtMs: number;

  constructor(parts: CleaningParts, local: LocalReplicas, revision: number) {
    this.#parts = parts;
    this.#local = local;
    this.#askedAtMs = parts.environment.realNow();
    this.ended = this.#run(revision)
      .then(
        () => DONE,
        (error) => failed(errorMessage(error)),
      )
      .then((outcome) => {
        this.#outcome = outcome;
        if (outcome === DONE)
          parts.onLog?.(`has purged its files through revision ${revision}`, {
            level: 'info',
            event: 'purged',
            revision,
          });
      });
  }

  poll(): StepState {
    this.#askedAtMs = this.#parts.environment.realNow();
    return this.#outcome ?? this.lastWait;
  }

  get #isAbandoned(): boolean {
    return this.#parts.environment.realNow() - this.#askedAtMs > ABANDONED_MS;
  }

  async #run(revision: number): Promise<void> {
    const { node, replicas } = this.#parts;
    // A restart may have undone part of the deletion of compacted history.
    await this.#until(() => this.#local.findUnswept(revision));
    const swept = replicas.all;
    for (const replica of swept) await this.#scrub(replica, revision);
    // Flush through a new slot, so that the flush includes the index. Start from the log's end, because a vote for a
    // deposed leader may lie beyond the chosen slots.
    const targets = swept.map((replica) => ({ replica, slot: slotAfter(replica.acceptor.log.last) }));
    await this.#untilAll(targets, (target) => this.#flush(target));
    const eraser = node.eraser ?? null;
    if (eraser !== null) await this.#copyDataFile(eraser);
    await this.#untilAll(targets, (target) => this.#truncate(target));
    if (eraser === null) return;
    await this.#replaceLog(eraser, targets);
    // The new recording file starts with the replicas' state, so drop their caches first.
    if (this.#parts.isRecording) await replicas.trim();
    this.#throwIfStopped();
    eraser.restartRecording();
  }

  async #scrub(replica: Replica, revision: number): Promise<void> {
    const { node, environment } = this.#parts;
    const group = groupOf(replica);
    while (this.#runs(replica)) {
      const scrubbed = findStore(replica.learner.machine)?.versions.scrubbed;
      if (scrubbed?.revision === revision && scrubbed.next === null) return;
      this.lastWait = pending(`${describeGroup(group)} was rewriting its index`, scrubbed?.leaves);
      node.deliver(replicaName(group), { type: 'scrub', revision });
      await (replica.catchUp.receiving === null ? environment.yieldToEventLoop() : environment.sleep(POLL_MS));
      this.#throwIfStopped();
    }
  }

  #flush({ replica, slot }: Target): Pending | null {
    const { chosen, lowWater } = replica.learner;
    if (lowWater >= slot) return null;
    const group = groupOf(replica);
    if (chosen < slot) this.#local.wake(group);
    else this.#parts.node.deliver(replicaName(group), { type: 'settle' });
    const usual = chosen < slot ? 'waiting for its leader' : 'flushing';
    const activity = replica.isLowOnSpace ? 'waiting for disk space' : usual;
    return pending(`${describeGroup(group)} was ${activity}`, Math.min(chosen, slot));
  }

  #truncate({ replica, slot }: Target): Pending | null {
    if (replica.learner.truncatedThrough === slot) return null;
    const group = groupOf(replica);
    this.#parts.node.deliver(replicaName(group), { type: 'truncate', through: slot });
    return pending(`${describeGroup(group)} was truncating its log`, replica.catchUp.position?.next);
  }

  async #copyDataFile(eraser: Eraser): Promise<void> {
    const { node, environment, maintenance } = this.#parts;
    const pinned = pending('a backup, a long read or a lagging member was reading its data file');
    await this.#until(() => (eraser.hasRetiredStorage() ? pending('it was deleting a replica') : null));
    for (let copies = 0; copies < COPIES_MAX; copies += 1) {
      await this.#until(() => (eraser.isPinned ? pinned : null));
      const original = eraser.dataFile;
      const copy = maintenance.copyDataFile().catch((error) => {
        throw new Error(`it cannot copy its data file: ${errorMessage(error)}`);
      });
      while (!(await endsWithin(copy, PROBE_MS, environment))) {
        this.#throwIfStopped();
        node.probeLog();
        this.lastWait = eraser.isPinned ? pinned : pending('it was copying its data file', node.logPositions.durable);
      }
      if (eraser.dataFile !== original) return;
    }
    throw new Error(`a backup or a long read began during each of ${COPIES_MAX} copies of its data file`);
  }

  async #replaceLog({ log }: Eraser, targets: readonly Target[]): Promise<void> {
    const { node } = this.#parts;
    // A record that is still queued could otherwise be written to the new file.
    await this.#untilLogIsDurable();
    log.beginErasure();
    await this.#until(async () => {
      node.probeLog();
      return (await log.leaveOldFiles()) ? null : REPLACING_LOG;
    });
    await this.#until(async () => {
      if (await log.removeOldFiles()) return null;
      await this.#checkpoint(targets);
      return REPLACING_LOG;
    });
  }

  /**
   * Checkpoints every replica, including those that have started since the flush. Returns once the checkpoints are
   * durable.
   */
  async #checkpoint(targets: readonly Target[]): Promise<void> {
    const { node, replicas, environment } = this.#parts;
    const slots = new Map(targets.map(({ replica, slot }) => [replica, slot]));
    for (const replica of replicas.all) {
      const through = slots.get(replica) ?? replica.acceptor.log.base;
      node.deliver(replicaName(groupOf(replica)), { type: 'truncate', through });
    }
    await environment.sleep(POLL_MS);
    await this.#untilLogIsDurable();
  }

  #untilLogIsDurable(): Promise<void> {
    const { node } = this.#parts;
    const { written } = node.logPositions;
    return this.#until(() => (node.logPositions.durable < written ? REPLACING_LOG : null));
  }

  /**
   * Whether the replica still runs on this member. A replica that has left needs no cleaning, because its records and
   * rows are deleted.
   */
  #runs(replica: Replica): boolean {
    const { node } = this.#parts;
    const name = replicaName(groupOf(replica));
    return node.runs(name) && node.inspect(name) === replica;
  }

  #untilAll(targets: readonly Target[], poll: (target: Target) => Pending | null): Promise<void> {
    return this.#until(() => combine(targets.filter(({ replica }) => this.#runs(replica)).map(poll)));
  }

  async #until(poll: () => Pending | null | Promise<Pending | null>): Promise<void> {
    for (;;) {
      this.#throwIfStopped();
      const wait = await poll();
      if (wait === null) return;
      this.lastWait = wait;
      await this.#parts.environment.sleep(POLL_MS);
    }
  }

  #throwIfStopped(): void {
    if (this.#parts.lifecycle.isStopped) throw new Error('it has stopped');
    if (this.#isAbandoned) throw new Error('it has lost contact with the member that coordinates the purge');
  }
}

/** Returns whether `work` has finished after at most `delayMs`. Rejects if it fails meanwhile. */
export function endsWithin(
  work: Promise<unknown>,
  delayMs: number,
  environment: ReplicaParts['environment'],
): Promise<boolean> {
  const late = Promise.withResolvers<boolean>();
  const cancelTimer = environment.setTimer(delayMs, () => late.resolve(false));
  return Promise.race([work.then(() => true), late.promise]).finally(cancelTimer);
}
