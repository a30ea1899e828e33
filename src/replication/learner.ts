import { assert } from '../kernel/assert.ts';
import { equal } from '../kernel/data/equal.ts';
import { finite, tuple } from '../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../kernel/data/stored.ts';
import { hasWaitedForDisk, setDiskWaitDetector } from '../kernel/disk-waits.ts';
import { catchDamage, type Storage, type View } from '../kernel/storage/storage.ts';
import { type Ballot, compareBallots, isSameBallot, NO_BALLOT } from './ballot.ts';
import { commandsOf } from './batch.ts';
import { NO_SLOT, type Slot, sizeOf, slotAfter, type Vote } from './log.ts';
import { isSound, type Membership, membershipOf, quorumSizes } from './membership/membership.ts';
import type { Command, Execute, Flushed, PaxosMessage, Value } from './messages.ts';
import { sessionLimitsOf, upgradeRows } from './older-data.ts';
import type { Limits } from './options.ts';
import type { Replica, ReplicaOptions } from './replica.ts';
import { EARLY, Role } from './role.ts';
import { ballotV4, membershipV4, slotV4 } from './schema.ts';
import { type FinishedExecution, Sessions } from './sessions/sessions.ts';
import type { Consequences, Moment, Outcome, StateMachine } from './state-machine.ts';

/** Key of the row that records the last slot whose effects are in the storage, like etcd's consistent index. */
const APPLIED_ROW = 'p';
/** Size of the log that stays in memory after a `trim` request, so that slightly lagging replicas need no snapshot. */
const TRIMMED_LOG_BYTES = 1024 * 1024;
/**
 * Size of the log that stays in memory although no member is known to need it. A follower keeps it in case it becomes
 * the leader of a replica that lags a little.
 */
const SPARE_LOG_BYTES = 4 * 1024 * 1024;
/** A checkpoint of the write-ahead log must free at least this many times as much as it rewrites. */
const REPEATED_PARTS = 8;
/** Execution waits for a flush to begin at this multiple of the flush threshold. A light load does not get that far. */
const OVERDUE_FACTOR = 1.25;

/**
 * The learner executes chosen values in slot order, without gaps, and periodically flushes the resulting state.
 *
 * Invariant: `log.base <= chosen` and `lowWater <= chosen`, and neither `chosen` nor `lowWater` decreases before a
 * restart. After a crash, the learner starts from the flushed state and replays the slots that the write-ahead log
 * records as chosen.
 *
 * A flush begins between two slots, once the state machine has saved its state in steps. Backpressure bounds the writes
 * that wait for it: `isFlushWaiting` until the flush begins, and `isFlushBehind` until it ends.
 */
export class Learner extends Role {
  /**
   * High-water mark: all slots up to this one are chosen and executed. It is both Raft's commit index and applied
   * index.
   */
  chosen: Slot = NO_SLOT;
  /**
   * A costly batch, or a long command such as a large range delete, runs in several steps. Between them, this is the index
   * of the first unfinished command in the batch of slot `chosen + 1`. Null if no slot is partly executed.
   */
  commandsExecuted: number | null = null;
  /** Whether the command at `commandsExecuted` has not begun. Otherwise the next step resumes it. @internal */
  isBetweenCommands = false;
  /** The last slot whose execution yielded after waiting for the disk, or null if none has. */
  private slowSlot: Slot | null = null;
  /** Slots that are known to be chosen and are being executed a page at a time, or null if there are none. */
  backlog: { readonly through: Slot; readonly ballot: Ballot | null } | null = null;
  /** Membership after slot `chosen`. A change takes effect from the slot after its own. */
  membership: Membership;
  /** Replicated time. Invariant: it never decreases. */
  timeMs = 0;
  readonly storage: Storage;
  readonly machine: StateMachine;
  readonly sessions: Sessions;

  /**
   * A ballot at least as high as any at which the slots in the stored state were chosen. Invariant: `chosenBallot <=
   * acceptor.promised`.
   */
  chosenBallot: Ballot = NO_BALLOT;
  /** Last slot that the write-ahead log records as chosen, as read at start-up or written by `recordVoters`. */
  recordedChosen: Slot = NO_SLOT;
  /** Low-water mark: the effects of all slots up to this one are durable in the storage. */
  lowWater: Slot = NO_SLOT;
  /** The slot of the last `truncate` request that was carried out. @internal */
  truncatedThrough: Slot = NO_SLOT;
  flushing = false;
  /** Whether a flush is due, and no slot may start before its next step. @internal */
  isFlushWaiting = false;
  bytesSinceFlush = 0;
  /** Bytes flushed since the last checkpoint of the write-ahead log. */
  bytesSinceBase = 0;
  /**
   * Number of flushes left until a `trim` request (drop caches and most of the in-memory log) is carried out, or 0 if
   * none is pending.
   */
  flushesToTrim = 0;
  /**
   * Lower flush threshold for when disk space is low. A flush starts at this size or `limits.flushBytes`, whichever is
   * smaller.
   */
  flushBytesMax: number = Number.POSITIVE_INFINITY;
  /**
   * Whether a received snapshot is loaded but not yet flushed, so that a crash would roll `chosen` back. Also true until
   * migrated rows are flushed. In both cases the flushed state is not offered as a snapshot.
   */
  adopting = false;
  /** Whether the voters or a member's peer address have changed since `recordVoters` last ran. */
  hasNewVoters = false;

  constructor({ initial, storage, machine, limits }: ReplicaOptions) {
    super();
    if (initial !== null && !isSound(initial)) {
      const { prepare, accept } = quorumSizes(initial);
      throw new RangeError(
        'the quorums of the two phases must intersect: each size must be from 1 to the number of voters, and their sum must ' +
          `exceed it (got prepare ${prepare}, accept ${accept} and ${initial.voters.length} voters)`,
      );
    }
    this.membership = initial ?? membershipOf([]);
    this.storage = storage;
    this.machine = machine;
    this.sessions = new Sessions(storage, limits);
  }

  /**
   * Last chosen slot, for use in log records and acknowledgements. It is 0 while a received snapshot is not yet
   * flushed, because a crash would then roll `chosen` back.
   */
  get durablyChosen(): Slot {
    return this.adopting ? NO_SLOT : this.chosen;
  }

  /** Last slot whose execution has started. Clients may already have replies for some of its commands. */
  get lastStartedSlot(): Slot {
    return this.commandsExecuted === null ? this.chosen : slotAfter(this.chosen);
  }

  /** Whether some chosen slots are still waiting for their next execution step. @internal */
  get isExecuting(): boolean {
    return this.commandsExecuted !== null || this.backlog !== null;
  }

  /** Whether a slot is partly executed, and one of its steps has waited for the disk. @internal */
  get isWaitingForDisk(): boolean {
    return this.commandsExecuted !== null && this.slowSlot === this.lastStartedSlot;
  }

  /** Whether the next slot can be executed now. If not, the `execute` timer will fire when it can. @internal */
  get mayStartSlot(): boolean {
    return this.commandsExecuted === null && !this.isFlushWaiting;
  }

  /**
   * Returns whether slots up to `through` must be fetched from a peer. False while local execution is still in
   * progress.
   */
  lacks(through: Slot): boolean {
    return this.chosen < through && !this.isExecuting;
  }

  /**
   * After a change of voters, logs that the change is chosen, and makes the next heartbeat acknowledgement wait until
   * that record is durable. The leader relies on those acknowledgements to report the change as done, after which the
   * removed member is shut down. A crash must not bring the old voters back after that. A new address is logged
   * too, because a starting member uses the addresses before it hears from a leader.
   */
  recordVoters(replica: Replica): void {
    if (!this.hasNewVoters || this.adopting) return;
    this.hasNewVoters = false;
    this.recordChosen(replica);
  }

  /** Logs that the executed slots are chosen, so that a restart executes them again without a leader. @internal */
  recordChosen({ acceptor }: Replica): void {
    const vote = acceptor.log.get(this.chosen);
    if (vote === undefined || this.adopting) return; // the slot is flushed, or is being flushed
    this.persist({ type: 'accepted', vote, chosen: this.chosen });
    this.recordedChosen = this.chosen;
    acceptor.durablePromise = NO_BALLOT;
  }

  // ---------------------------------------------------------------------------------------------- recovery

  /** Converts rows of an older layout, which `recover` then flushes at once. @internal */
  migrateRows(): void {
    const bytes = upgradeRows(this.storage);
    this.bytesSinceFlush += bytes;
    if (bytes > 0) this.adopting = true;
  }

  /** Loads the last flushed state, and replays the later slots that the write-ahead log records as chosen. */
  recover(replica: Replica): void {
    const { acceptor, limits } = replica;
    const { log } = acceptor;
    const isUntouched = acceptor.promised.round === 0 && log.last === NO_SLOT && !this.storage.get(APPLIED_ROW);
    catchDamage(
      () => {
        this.reload(replica);
        if (replica.catchUp.receiving === null) while (!this.machine.reload());
      },
      (error) => replica.catchUp.postponeLoad(error, replica),
    );
    // A flush can become durable before the write-ahead log record of an earlier promise does.
    if (compareBallots(this.chosenBallot, acceptor.promised) > 0) acceptor.promised = this.chosenBallot;
    if (this.chosen < log.base) {
      if (this.chosen === NO_SLOT && replica.catchUp.damage !== null)
        throw new Error('the row that records the last executed slot is damaged. Use the data of another member');
      throw new Error(
        `the storage ends at slot ${this.chosen}, but the write-ahead log starts after slot ${log.base}: ` +
          'the storage was lost or replaced by an older copy. Replace this member, or restore from a backup',
      );
    }
    this.lowWater = this.chosen;
    log.dropThrough(this.chosen);
    if (isUntouched && this.membership.voters.length > 0) acceptor.writeBase(replica);
    this.executeRecorded(replica);
    this.setTimer('flush', this.adopting ? 0 : limits.flushMs);
  }

  /** Executes all slots up to `recordedChosen` without yielding. */
  executeRecorded(replica: Replica): void {
    setDiskWaitDetector(undefined); // otherwise one wait would make every later row and command a step of its own
    do {
      this.continueExecuting(replica);
      this.executeThrough(this.recordedChosen, null, replica);
      this.isFlushWaiting = false;
    } while (this.isExecuting);
  }

  private reload({ catchUp }: Replica): void {
    const row = this.storage.get(APPLIED_ROW);
    if (row !== undefined)
      [this.chosen, this.timeMs, this.membership, this.chosenBallot] = decodeRow(appliedRowV4, APPLIED_ROW, row);
    if (catchUp.receiving !== null) return; // the session rows are not valid until the snapshot is complete
    this.sessions.limits = sessionLimitsOf(this.membership, this.sessions.limits);
    this.sessions.reload();
  }

  // --------------------------------------------------------------------------------------------- execution

  /**
   * Executes slots up to `through`, as long as the local vote is known to be the chosen value. After `pageBytesMax` of
   * values, it leaves the rest to a timer so that other work can run.
   *
   * @param ballot  ballot of the leader that announced `through` as chosen. A leader proposes one value per slot, so a
   *   local vote at that ballot is the chosen value. Null during recovery, when the write-ahead log records the votes
   *   as chosen.
   */
  executeThrough(through: Slot, ballot: Ballot | null, replica: Replica): void {
    let bytes = 0;
    let hasExecuted = false;
    while (this.chosen < through && replica.catchUp.receiving === null) {
      const vote = replica.acceptor.log.get(slotAfter(this.chosen));
      if (vote === undefined) return;
      if (ballot !== null && !isSameBallot(vote.ballot, ballot)) return;
      if (!this.mayStartSlot || bytes >= replica.limits.pageBytesMax || (hasExecuted && hasWaitedForDisk())) {
        if (through > this.lastStartedSlot) this.backlog = { through, ballot };
        if (this.mayStartSlot) this.setTimer('execute', 0);
        return;
      }
      bytes += sizeOf(vote.value);
      this.execute(vote, replica);
      hasExecuted = true;
    }
  }

  /**
   * Resumes execution that was interrupted to let other work run: first a partly executed command, then the chosen
   * slots that are still waiting.
   */
  continueExecuting(replica: Replica): void {
    if (this.commandsExecuted !== null) {
      const vote = replica.acceptor.log.get(slotAfter(this.chosen));
      assert(vote !== undefined, () => `the partly executed slot ${this.chosen + 1} must be in the log`);
      this.execute(vote, replica);
    }
    if (this.commandsExecuted !== null || this.backlog === null) return;
    const { through, ballot } = this.backlog;
    this.backlog = null;
    this.executeThrough(through, ballot, replica);
  }

  private execute({ slot, value }: Vote, replica: Replica): void {
    assert(slot === this.chosen + 1, () => `slots must be executed in order (got ${slot} after ${this.chosen})`);
    switch (value.type) {
      case 'noop':
        break;
      case 'membership':
        this.hasNewVoters ||= value.membership.voters.length !== this.membership.voters.length;
        this.hasNewVoters ||= hasMovedMember(this.membership, value.membership);
        this.setMembership(value.membership, slot, replica);
        break;
      case 'listener':
        this.setMembership(replica.reconfiguration.afterListener(value.change, this), slot, replica);
        break;
      case 'tick':
      case 'due':
      case 'packed':
      case 'commands':
        this.commandsExecuted = this.executeTimed(slot, value, replica);
        if (this.commandsExecuted === null) break;
        if (hasWaitedForDisk()) this.slowSlot = slot;
        return this.setTimer('execute', 0);
      default:
        value satisfies never;
    }
    this.assertMidCommand(false);
    this.chosen = slot;
    this.noteWritten(Math.max(sizeOf(value), this.machine.takeWrittenBytes?.() ?? 0), replica);
    this.isFlushWaiting ||= this.isFlushOverdue(replica.limits);
    if (value.type === 'due') this.requestMoreDue(replica);
    // A lagging follower executes many slots in a row, and the next may hold a write that was sent after these reads.
    if (replica.reader.awaiting.length > 0) replica.reader.answerExecuted(replica);
  }

  /**
   * Proposes more of the state machine's own commands if it has a backlog. Keeps only one such slot in flight, so that
   * client commands get the other slots.
   */
  private requestMoreDue({ leader }: Replica): void {
    if (leader.term === null || this.machine.hasMoreDue?.() !== true) return;
    for (const [slot, { value }] of leader.term.proposals) if (slot > this.chosen && value.type === 'due') return;
    leader.proposeDueSoon();
  }

  private setMembership(membership: Membership, slot: Slot, { leader }: Replica): void {
    leader.onMembershipChange(this.membership, membership, slot);
    this.membership = membership;
  }

  /**
   * Runs one step of a slot: the machine's background work if that is due, and then the commands. Returns null when the
   * slot is done, or else the index of the first unfinished command.
   */
  private executeTimed(slot: Slot, value: TimedValue, { isAlone, isLeader }: Replica): number | null {
    const { machine } = this;
    const isFirstStep = this.commandsExecuted === null;
    if (isFirstStep) {
      // A value recovered from an earlier leader can follow a later leader's value in the log, and carry an older time.
      this.timeMs = Math.max(this.timeMs, value.timeMs);
      this.sessions.expire(this.timeMs);
    }
    const at = { slot, timeMs: this.timeMs, principal: '', isAlone };
    const wakes = isFirstStep ? machine.wakeAtMs() <= at.timeMs : machine.isMidWake;
    if (wakes) this.emitConsequences(machine.wake(at), isLeader);
    if (machine.isMidWake) {
      this.isBetweenCommands = true;
      return 0;
    }
    if (value.type === 'tick') return null;
    if (value.type === 'due') return this.executeDue(at, value.commands, isLeader);
    return this.executeCommands(at, commandsOf(value), isLeader);
  }

  /**
   * Executes commands that the state machine issued itself (`StateMachine.due`), which have no client session. Returns
   * null when all are done, or else the index of the command that needs another step.
   */
  private executeDue(at: Moment, commands: readonly Uint8Array[], isLeader: boolean): number | null {
    for (const [index, command] of commands.entries()) {
      if (index < (this.commandsExecuted ?? 0)) continue;
      const isResumed = this.isResumed(index);
      if (!isResumed && this.yieldsBeforeCommand(index)) return index;
      if (this.step(command, isResumed, at, isLeader) === null) return index;
    }
    return null;
  }

  /** Returns whether an earlier step began the command at `index` of the current slot. */
  private isResumed(index: number): boolean {
    return index === this.commandsExecuted && !this.isBetweenCommands;
  }

  /** Decides whether this step ends before the next command, and records that for `isResumed`. */
  private yieldsBeforeCommand(index: number): boolean {
    const isFirstOfStep = index === this.commandsExecuted;
    this.isBetweenCommands = (this.machine.shouldYield?.() ?? false) || (!isFirstOfStep && hasWaitedForDisk());
    return this.isBetweenCommands;
  }

  /** Runs one step of a command of the current slot. Returns null if it needs another step. */
  private step(command: Uint8Array, isResumed: boolean, at: Moment, isLeader: boolean): Outcome | null {
    this.assertMidCommand(isResumed);
    const executed = this.machine.apply(command, at);
    if (executed === null) return null;
    this.emitConsequences(executed, isLeader);
    return executed.outcome;
  }

  /**
   * Asserts that the state machine agrees on whether a command is partly executed. Otherwise it would run the rest of
   * one command in place of another, or run a command twice.
   */
  private assertMidCommand(expected: boolean): void {
    const { isMidCommand = expected } = this.machine;
    assert(
      isMidCommand === expected,
      expected ? 'a resumed command must be partly executed' : 'no command may be partly executed between commands',
    );
  }

  /**
   * Counts written bytes, and schedules a flush once there are enough. The flush runs from a timer because it captures
   * all writes up to the end of the running handler, which could otherwise include part of a slot.
   */
  noteWritten(bytes: number, { limits }: Replica): void {
    this.bytesSinceFlush += bytes;
    const isDue = this.isFlushWaiting || this.bytesSinceFlush >= this.flushThresholdBytes(limits);
    if (isDue && !this.flushing) this.setTimer('flush', 0);
  }

  /** Returns whether writes are accumulating faster than the state machine can save its state for the next flush. */
  private isFlushOverdue(limits: Limits): boolean {
    return !this.flushing && this.bytesSinceFlush >= OVERDUE_FACTOR * this.flushThresholdBytes(limits);
  }

  private flushThresholdBytes({ flushBytes }: Limits): number {
    return Math.min(flushBytes, this.flushBytesMax);
  }

  /**
   * Returns whether the writes that wait for the running flush exceed their limit. The leader then holds back clients'
   * commands until the flush ends. Those writes are in memory, and the storage may be slower than the log.
   */
  isFlushBehind(limits: Limits): boolean {
    return this.flushing && this.bytesSinceFlush >= leaderUnflushedBytesMax(limits);
  }

  /**
   * Whether the writes buffered behind the running flush have reached the largest flush that the free disk space
   * allows. @internal
   */
  get isNextFlushFull(): boolean {
    return this.flushing && this.bytesSinceFlush >= this.flushBytesMax;
  }

  /**
   * Returns whether client commands must wait for the running flush (backpressure). When disk space is low, a flush may
   * never finish. So the deletes that are still admitted then wait only when the memory limit is reached. @internal
   */
  holdsBackCommands({ limits, isLowOnSpace }: Replica): boolean {
    return this.isFlushBehind(limits) || (this.isNextFlushFull && !isLowOnSpace);
  }

  /**
   * Like `isFlushBehind`, for a follower, which then drops proposals. That can stall the whole log, so with equally slow
   * disks the leader must reach its limit first, even if its flush began later. @internal
   */
  isFlushFarBehind(limits: Limits): boolean {
    const bytesMax = 2 * limits.flushBytes + Math.max(limits.queueBytesMax, leaderUnflushedBytesMax(limits));
    return this.flushing && this.bytesSinceFlush >= bytesMax;
  }

  /**
   * Executes a batch. The leader replies without waiting for its own disk, because chosen values are durable on a
   * quorum. Returns null when the batch is done, or else the index of the command that needs another step.
   */
  protected executeCommands(at: Moment, commands: readonly Command[], isLeader: boolean): number | null {
    let moment = at;
    for (let index = this.commandsExecuted ?? 0; index < commands.length; index += 1) {
      const command = commands[index] as Command;
      if (command.type === 'open') {
        const session = this.sessions.open(at.timeMs, command.isSecret ? command.nonce : null);
        if (isLeader) this.send(command.client, { type: 'opened', nonce: command.nonce, session }, EARLY);
        continue;
      }
      const { principal } = command;
      if (principal !== moment.principal) moment = { ...at, principal };
      const isResumed = this.isResumed(index);
      if (!isResumed && this.yieldsBeforeCommand(index)) return index;
      const run = () => this.step(command.body, isResumed, moment, isLeader);
      const result = isResumed ? this.sessions.resume(command, run) : this.sessions.execute(command, at.timeMs, run);
      if (result.type === 'unfinished') return index;
      if (isLeader) this.reply(command, result);
    }
    return null;
  }

  /** @internal */
  reply(command: Execute, result: FinishedExecution): void {
    if (result.type === 'refused') return this.refuse(command, result.reason, result.reason === 'sessionExpired');
    const { client, session, sequence, principal, body } = command;
    const reply = this.machine.answer(body, result.outcome, principal);
    this.send(client, { type: 'reply', session, sequence, reply }, EARLY);
  }

  private emitConsequences({ messages, damaged }: Consequences, isLeader: boolean): void {
    if (damaged !== undefined) this.output({ type: 'damaged', row: damaged }, EARLY);
    if (isLeader) for (const { to, message } of messages) this.send(to, message as PaxosMessage, EARLY);
  }

  // -------------------------------------------------------------------------------------- the low-water mark

  /**
   * Handles a request to drop the caches and most of the in-memory log. Only flushed slots can be dropped, so this
   * takes two flushes: many more slots may be chosen during the first flush, but only a few during the shorter second
   * one.
   */
  onTrim(replica: Replica): void {
    this.flushesToTrim = 2;
    this.onFlushTimer(replica);
  }

  private trim({ acceptor }: Replica): void {
    this.flushesToTrim = 0;
    acceptor.log.shrink(this.lowWater, TRIMMED_LOG_BYTES);
    this.machine.trim();
    this.output({ type: 'trimmed' }, EARLY);
  }

  /**
   * Drops the flushed slots up to `through` from the log. A peer that lacks any of them then needs a snapshot.
   * @internal
   */
  onTruncate(through: Slot, replica: Replica): void {
    if (through > this.lowWater || this.adopting || replica.catchUp.receiving !== null) return;
    replica.acceptor.log.dropThrough(through);
    const recovered = replica.leader.term?.recovered;
    for (const slot of recovered?.keys() ?? []) if (slot <= through) recovered?.delete(slot);
    replica.acceptor.writeBase(replica, { isForced: true });
    this.truncatedThrough = through;
  }

  /** Flushes the executed state to the storage, so that the log up to `chosen` can be dropped. */
  onFlushTimer(replica: Replica): void {
    const { catchUp, limits } = replica;
    this.setTimer('flush', limits.flushMs);
    this.resumeExecution();
    if (this.flushing) return;
    // The last part of a snapshot is accepted only between flushes, so skip empty flushes, which could postpone it
    // forever.
    if (this.bytesSinceFlush === 0 && catchUp.lacksOnlyMetadata(this)) return;
    if (catchUp.receiving !== null) return this.beginFlush(this.lowWater); // flush the snapshot rows received so far
    if (this.commandsExecuted !== null) {
      this.isFlushWaiting = true; // a flush must not include part of a slot
      return;
    }
    if (this.chosen === this.lowWater && this.bytesSinceFlush === 0) {
      if (this.flushesToTrim > 0) this.trim(replica);
      return;
    }
    if (this.machine.save()) return this.flushSavedState(replica);
    this.isFlushWaiting = this.isFlushOverdue(limits);
    this.setTimer('flush', 0);
  }

  private resumeExecution(): void {
    if (!this.isFlushWaiting) return;
    this.isFlushWaiting = false;
    this.setTimer('execute', 0);
  }

  private flushSavedState(replica: Replica): void {
    this.sessions.save();
    const applied: Applied = [this.chosen, this.timeMs, this.membership, replica.acceptor.promised];
    this.storage.set(APPLIED_ROW, encodeStored(appliedRowV4, applied));
    if (this.flushesToTrim === 1) this.trim(replica);
    else if (this.flushesToTrim > 1) this.flushesToTrim -= 1;
    this.beginFlush(this.chosen);
  }

  onFlushed({ chosen }: Flushed, replica: Replica): void {
    assert(
      this.adopting || chosen >= this.lowWater,
      () => `the last flushed slot must not decrease (went from ${this.lowWater} to ${chosen})`,
    );
    if (replica.isLeader && (this.isFlushBehind(replica.limits) || this.isNextFlushFull)) {
      // propose the machine's own commands now: by the next heartbeat, waiting clients may have filled another flush
      this.requestMoreDue(replica);
      this.setTimer('propose', 0);
    }
    this.flushing = false;
    this.adopting = false;
    if (chosen === this.lowWater) return;
    this.lowWater = chosen;
    if (this.flushesToTrim > 0) this.setTimer('flush', 0);
    replica.acceptor.log.shrink(replica.leader.executedByAll(chosen, this.membership), SPARE_LOG_BYTES);
    replica.acceptor.log.shrink(chosen, replica.limits.retainedBytes);
    // A checkpoint of the write-ahead log rewrites the votes of all unflushed slots. Skip it until those are small
    // compared with the data flushed since the last checkpoint.
    if (replica.acceptor.log.bytesAbove(chosen) * REPEATED_PARTS > this.bytesSinceBase) return;
    this.bytesSinceBase = 0;
    replica.acceptor.writeBase(replica);
  }

  /** Continues from a complete snapshot, which the state machine has already loaded. */
  adoptSnapshot(replica: Replica): void {
    this.reload(replica);
    this.adopting = true;
    this.resumeExecution();
    this.beginFlush(this.chosen);
  }

  private beginFlush(chosen: Slot): void {
    this.flushing = true;
    this.bytesSinceBase += this.bytesSinceFlush;
    this.bytesSinceFlush = 0;
    this.flush({ type: 'flushed', chosen });
  }
}

type TimedValue = Extract<Value, { readonly timeMs: number }>;

type Applied = [chosen: Slot, timeMs: number, membership: Membership, ballot: Ballot];
const appliedRowV4 = tuple<Applied>(slotV4, finite, membershipV4, ballotV4);

/**
 * Makes the state machine's data in `storage` the initial state of a new cluster, for example after a restore. The data
 * counts as the state after slot 1. No log has that slot, so every member that joins receives a snapshot.
 */
export function foundOn(storage: Storage, membership: Membership, timeMs: number): void {
  storage.set(APPLIED_ROW, encodeStored(appliedRowV4, [slotAfter(NO_SLOT), timeMs, membership, NO_BALLOT]));
}

/** Returns the replicated time of the last slot included in a storage view. */
export function timeIn(view: View): number {
  const row = view.get(APPLIED_ROW);
  return row === undefined ? 0 : decodeRow(appliedRowV4, APPLIED_ROW, row)[1];
}

/** Returns the last slot included in the storage view that is pinned under `name`, or null if there is no such view. */
export function pinnedThrough(storage: Storage, name: string): Slot | null {
  const row = storage.pinned(name)?.get(APPLIED_ROW);
  return row === undefined ? null : decodeRow(appliedRowV4, APPLIED_ROW, row)[0];
}

function leaderUnflushedBytesMax({ flushBytes, queueBytesMax, retainedBytes }: Limits): number {
  return 2 * flushBytes + Math.min(queueBytesMax, retainedBytes);
}

function hasMovedMember(before: Membership, { addresses }: Membership): boolean {
  return [...before.addresses].some(
    ([node, { peer }]) => addresses.has(node) && !equal(peer, addresses.get(node)?.peer),
  );
}
