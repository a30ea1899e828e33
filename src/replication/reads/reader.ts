/**
 * Linearizable reads without a log entry: lease reads and ReadIndex (Ongaro's Raft thesis, 2014, section 6.4).
 *
 * The leader answers once it has executed every slot recovered in phase 1, and knows that it is still the leader. It
 * knows that while it holds the leader lease, or when a quorum acknowledges a heartbeat that was sent after the read
 * arrived.
 *
 * With quorum reads (`ReadMode`), only the second way counts, so no clock is trusted. One round of heartbeats confirms
 * all reads that arrived before it was sent. Reads that arrive during a round share the next one. Earlier leaders'
 * leases are still waited out, so the members of a group may differ in mode and in version.
 *
 * A follower batches its reads:
 *   1. It sends one `readIndex` for all reads that have arrived.
 *   2. The leader confirms its leadership as above, and replies with the last slot that it had started to execute.
 *   3. The follower executes up to that slot, and answers from its own state.
 *
 * The request carries the follower's promise. If that is the leader's ballot, the request says what an acknowledged
 * heartbeat would: this voter had promised no later leader when the reads arrived. So if the two are an accept quorum, as
 * with three voters, step 2 needs no heartbeats. This confirms no other read, because the request may be arbitrarily old.
 * A query that only the leader answers (`consult`) is confirmed in the same way if a follower has forwarded it.
 *
 * Invariant: no follower executes a slot before the leader has finished it. The leader answers reads from its own state
 * while it executes a long command in several steps, so a follower that finished first would show a write that the
 * leader then hides.
 *
 * A batch of reads becomes ready at once, and their rows may not be in memory. So it is answered in steps. The reads that
 * must wait are pinned to the present state, or they would see the writes that their clients sent after them.
 *
 * If the leader steps down or a message is lost, the read is refused or dropped, and the client retries. Stale reads
 * skip all of these steps.
 */

import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { renewedOften } from '../../kernel/data/renewed.ts';
import { hasWaitedForDisk } from '../../kernel/disk-waits.ts';
import { type Ballot, isSameBallot } from '../ballot.ts';
import type { Term } from '../leader/leader.ts';
import { NO_SLOT, type Slot } from '../log.ts';
import { isAcceptQuorum, isVoter } from '../membership/membership.ts';
import type { Consult, Read, ReadIndex, ReadIndexReply } from '../messages.ts';
import { leaseGapMs, type ReadMode } from '../options.ts';
import type { Replica, ReplicaOptions } from '../replica.ts';
import { EARLY, Role, refusalOfQuery } from '../role.ts';

/** A read that waits for a reply: a client's query, a leader-only query, or a follower's read index request. */
export type PendingRead =
  | { readonly type: 'query'; readonly client: Address; readonly id: number; readonly query: unknown }
  | Consult
  | { readonly type: 'index'; readonly follower: Address; readonly id: number };

type ClientRead = Extract<PendingRead, { readonly type: 'query' }>;

export const READ_INDEX_IDS_PER_BOOT: number = 2 ** 32;
/** The ids of a boot are reused after this many boots, which keeps them safe integers. No reply is that late. */
const BOOTS_PER_CYCLE = 2 ** 53 / READ_INDEX_IDS_PER_BOOT;
/** Limits how often writes split a batch of reads. A request for each write could exceed `pendingReadIndexesMax`. */
const BATCH_SPLITS_MAX = 4;

/** Returns the fields with which a `consult` or `readIndex` message asks the leader for a read mode. */
export function readModeFields(mode: ReadMode): Pick<Consult, 'needsQuorum'> {
  return mode === 'quorum' ? { needsQuorum: true } : {};
}

/** Returns a read that does not see the commands that are executed while it waits, if the state machine supports that. */
function pin(reading: ClientRead, { learner: { machine } }: Replica): ClientRead {
  const { type, client, id, query } = reading;
  return machine.pinRead === undefined ? reading : { type, client, id, query: machine.pinRead(query) };
}

export class Reader extends Role {
  /**
   * At the leader: reads that wait until slot `index` is executed and leadership is confirmed, either by the leader
   * lease or by a quorum's acknowledgement of heartbeat number `beat`. @internal
   */
  unconfirmed: { readonly index: Slot; readonly beat: number; readonly reading: PendingRead }[] = [];
  /** At a follower: reads for which no read index has been requested yet. @internal */
  batched: PendingRead[] = [];
  /**
   * At a follower: number of read index requests sent early, ahead of a forwarded write, since the last `askIndex`
   * timer. @internal
   */
  batchSplits = 0;
  /** At a follower: reads that wait for their read index, by request id. @internal */
  requested: Map<number, PendingRead[]> = new Map();
  /** At a follower: reads that wait for `chosen >= index`. @internal */
  awaiting: { readonly index: Slot; readonly readings: readonly PendingRead[] }[] = [];
  /** Reads that are pinned to a state and wait only for a time slice in which to run, oldest first. @internal */
  ready: ClientRead[] = [];
  /** Ids are unique across restarts, so that a late reply from before a crash cannot match a new request. @internal */
  nextReadIndexId: number;
  /** @internal */
  readonly mode: ReadMode;
  /**
   * At the leader: whether a member has requested quorum reads in this term. If so, all reads are confirmed by a
   * quorum. @internal
   */
  isQuorumRequested = false;
  /** At the leader: number of the heartbeat that began the last round of confirmation in this term, or 0. @internal */
  roundBeat = 0;

  constructor({ life, reads = 'lease' }: ReplicaOptions) {
    super();
    this.mode = reads;
    this.nextReadIndexId = (life % BOOTS_PER_CYCLE) * READ_INDEX_IDS_PER_BOOT;
  }

  onRead(client: Address, { id, query, consistency }: Read, replica: Replica): void {
    const reading: PendingRead = { type: 'query', client, id, query };
    if (replica.catchUp.receiving !== null)
      this.refuseRead(reading); // an incomplete snapshot cannot be read
    else if (consistency === 'stale') this.answer(reading, replica.learner.chosen, replica);
    else if (replica.isLeader) this.confirm(reading, replica);
    else if (replica.election.leader === null) this.refuseRead(reading);
    else if (this.batched.push(reading) === 1) this.setTimer('askIndex', 0);
  }

  onConsult(from: Address, consult: Consult, replica: Replica): void {
    const { leader } = replica.election;
    const { promised } = replica.acceptor;
    this.noteReadMode(consult, replica);
    if (replica.isLeader) this.confirm(consult, replica, this.isConfirmedByPromise(from, consult, replica));
    else if (leader === null || leader === replica.node) this.refuseRead(consult);
    else this.send(this.peer(leader), { ...consult, promised, ...readModeFields(this.mode) }, EARLY);
  }

  /** Records whether a member's request asks for quorum reads. Must be called before that request is confirmed. */
  noteReadMode({ needsQuorum }: Consult | ReadIndex, { isLeader }: Replica): void {
    if (needsQuorum === true && isLeader) this.isQuorumRequested = true;
  }

  /** Returns whether the leader may answer a read now, without a round of heartbeats. */
  isConfirmedByLease(replica: Replica): boolean {
    if (!this.trustsLease(replica)) return false;
    return replica.waivesLease ? replica.leader.hasRecentQuorum(this.now(), replica) : replica.holdsLease(this.now());
  }

  /**
   * Returns whether reads may rely on the leader lease. A sole voter is a quorum by itself, so it can rely on its own
   * acknowledgement with any clock, and without a grant.
   */
  protected trustsLease({ learner: { membership }, node, waivesLease }: Replica): boolean {
    if (this.mode === 'lease' && !waivesLease && !this.isQuorumRequested) return true;
    return membership.voters.length === 1 && membership.voters[0] === node;
  }

  /**
   * Answers a read at the leader now, or queues it until the leader has executed enough and confirmed its leadership.
   */
  private confirm(reading: PendingRead, replica: Replica, isConfirmed = false): void {
    const { term } = replica.leader;
    if (term === null) return this.refuseRead(reading);
    const { lastStartedSlot: begun } = replica.learner;
    const index = Math.max(begun, term.recoveredThrough) as Slot;
    const isCurrent = this.canAnswer(reading, index, term, replica);
    if (isCurrent && (isConfirmed || this.isConfirmedByLease(replica))) return this.answer(reading, index, replica);
    const beat = this.confirmingBeat(term);
    const previous = this.unconfirmed.at(-1);
    // The confirmation will prove that this replica led when the read arrived, so the present state is recent enough.
    this.unconfirmed.push({
      index,
      beat,
      reading: isCurrent && reading.type === 'query' ? pin(reading, replica) : reading,
    });
    if (previous?.beat !== beat && this.needsRounds(replica)) this.scheduleRound(replica);
    else if (previous === undefined) this.setTimer('heartbeat', 0);
  }

  /** Returns the first heartbeat that can confirm a read which arrives now. One that was already sent cannot. */
  protected confirmingBeat(term: Term): number {
    return term.beat + 1;
  }

  /**
   * Returns whether reads need extra heartbeat rounds, because the regular heartbeats do not maintain a usable lease.
   */
  private needsRounds(replica: Replica): boolean {
    return !this.trustsLease(replica) || leaseGapMs(replica.timing) > 0;
  }

  private scheduleRound(replica: Replica): void {
    if (this.isRoundDue(replica)) this.setTimer('askIndex', 0);
  }

  /**
   * Returns whether a read waits for a heartbeat that is not sent yet, and no round is in flight. If a round is lost, the
   * next regular heartbeat replaces it.
   */
  private isRoundDue(replica: Replica): boolean {
    const { term } = replica.leader;
    if (term === null || (this.unconfirmed.at(-1)?.beat ?? 0) <= term.beat || !this.needsRounds(replica)) return false;
    return this.roundBeat === 0 || this.isConfirmedByQuorum(this.roundBeat, replica);
  }

  private startRound(term: Term, replica: Replica): void {
    replica.leader.sendHeartbeat(replica.learner.membership.voters, replica);
    this.roundBeat = term.beat;
  }

  protected isConfirmedByQuorum(beat: number, { leader, learner }: Replica): boolean {
    return leader.isAcknowledged(learner.membership, (progress) => progress.beat >= beat);
  }

  /**
   * Returns whether the leader has executed enough slots to answer a read. A follower gets a read index only once the
   * leader has finished executing that slot, so the follower cannot show a write before the leader does.
   */
  protected canAnswer(reading: PendingRead, index: Slot, { recoveredThrough }: Term, replica: Replica): boolean {
    const { chosen, machine, membership } = replica.learner;
    switch (reading.type) {
      case 'query':
        return chosen >= recoveredThrough;
      case 'index':
        return chosen >= index;
      case 'consult':
        if (!replica.leader.settleDue(replica)) return false;
        if (machine.prepareConsult?.(reading.question, this.now(), membership.format) !== false) return true;
        replica.leader.proposeDueSoon();
        return false;
      default:
        return reading satisfies never;
    }
  }

  /** Answers the queued reads that are ready. Called when `chosen` advances or a heartbeat is acknowledged. */
  answerConfirmed(replica: Replica): void {
    const { term } = replica.leader;
    if (term === null || term.isWaiting || this.unconfirmed.length === 0) return;
    const isConfirmedByLease = this.isConfirmedByLease(replica);
    this.unconfirmed = this.unconfirmed.filter(({ index, beat, reading }) => {
      const isConfirmed = isConfirmedByLease || this.isConfirmedByQuorum(beat, replica);
      if (!isConfirmed || !this.canAnswer(reading, index, term, replica)) return true;
      this.answerInBatch(reading, index, replica);
      return false;
    });
    this.scheduleRound(replica);
  }

  /** Refuses the reads that were waiting for this replica to confirm its leadership. */
  stepDown(): void {
    for (const { reading } of this.unconfirmed) this.refuseRead(reading);
    this.unconfirmed = [];
    this.isQuorumRequested = false;
    this.roundBeat = 0;
  }

  /** Answers one read of a batch, or defers it to a later step if the current step has already waited for the disk. */
  private answerInBatch(reading: PendingRead, index: Slot, replica: Replica): void {
    const mayWait = reading.type === 'query' && replica.learner.machine.pinRead !== undefined;
    if (!mayWait || (this.ready.length === 0 && !hasWaitedForDisk())) return this.answer(reading, index, replica);
    if (this.ready.push(pin(reading, replica)) === 1) this.setTimer('answer', 0);
  }

  onAnswerTimer(replica: Replica): void {
    if (replica.catchUp.receiving !== null) return this.refuseReady();
    let count = 0;
    try {
      for (const reading of this.ready) {
        count += 1;
        this.answer(reading, replica.learner.chosen, replica);
        if (hasWaitedForDisk()) break;
      }
    } finally {
      // Remove the answered reads only now, because a damaged index row throws and aborts the step.
      this.ready.splice(0, count);
      if (this.ready.length > 0) this.setTimer('answer', 0);
    }
  }

  /** Refuses the pinned reads, because the state that they would read is not valid. @internal */
  refuseReady(): void {
    for (const reading of this.ready.splice(0)) this.refuseRead(reading);
  }

  private answer(reading: PendingRead, index: Slot, replica: Replica): void {
    const {
      acceptor,
      learner: { machine },
    } = replica;
    const { id } = reading;
    if (reading.type === 'index') {
      return this.send(reading.follower, { type: 'readIndexReply', id, ballot: acceptor.promised, index }, EARLY);
    }
    const isQuery = reading.type === 'query';
    // If the read hits a damaged row, no reply is sent. The client's retry is answered after the repair.
    replica.repair.tryRead(() => {
      const reply = isQuery ? machine.read(reading.query) : machine.consult(reading.question, this.now());
      this.send(reading.client, { type: 'readReply', id, reply }, EARLY);
    }, replica);
  }

  private refuseRead(reading: PendingRead): void {
    if (reading.type === 'index') return; // the follower's clients will retry
    const { client, id } = reading;
    this.send(client, refusalOfQuery(id), EARLY);
  }

  // ----------------------------------------------------------------------------------------- reads at a follower

  leaderFound(): void {
    if (this.batched.length > 0) this.setTimer('askIndex', 0);
  }

  /** Sends one read index request, or at the leader one round of heartbeats, for the whole batch of reads. */
  onReadIndexTimer(replica: Replica): void {
    this.batchSplits = 0;
    const { term } = replica.leader;
    if (term === null) return this.requestReadIndex(replica);
    for (const reading of this.batched.splice(0)) this.confirm(reading, replica);
    if (this.isRoundDue(replica)) this.startRound(term, replica);
  }

  /**
   * Requests the read index of the batched reads before a later write is forwarded, so that they do not see that write.
   * @internal
   */
  beforeForwardingWrite(replica: Replica): void {
    if (this.batched.length === 0 || this.batchSplits >= BATCH_SPLITS_MAX) return;
    this.batchSplits += 1;
    this.requestReadIndex(replica);
  }

  private requestReadIndex({ election: { leader }, acceptor: { promised }, limits }: Replica): void {
    if (leader === null || this.batched.length === 0) return;
    const id = this.nextReadIndexId;
    this.nextReadIndexId += 1;
    this.requested = renewedOften(this.requested, id).set(id, this.batched);
    this.batched = [];
    // Clients retry after a timeout, so the oldest unanswered request can be dropped.
    const [oldest = id] = this.requested.keys();
    if (this.requested.size > limits.pendingReadIndexesMax) this.requested.delete(oldest);
    this.send(this.peer(leader), { type: 'readIndex', id, promised, ...readModeFields(this.mode) }, EARLY);
  }

  onReadIndex(follower: Address, request: ReadIndex, replica: Replica): void {
    this.noteReadMode(request, replica);
    const isConfirmed = this.isConfirmedByPromise(follower, request, replica);
    this.confirm({ type: 'index', follower, id: request.id }, replica, isConfirmed);
  }

  /** Returns whether the promise in a follower's request confirms that request, in place of a round of heartbeats. */
  private isConfirmedByPromise(follower: Address, { promised }: Consult | ReadIndex, replica: Replica): boolean {
    if (promised === undefined) return false;
    return this.leadsWith(promised, replica) && this.formsQuorumWith(nodeOf(follower), replica);
  }

  /** Returns whether this replica leads with `ballot`, has promised no higher one, and has waited out earlier leases. */
  protected leadsWith(ballot: Ballot, { leader: { term }, acceptor }: Replica): boolean {
    if (term === null || term.isWaiting) return false;
    return isSameBallot(ballot, term.ballot) && isSameBallot(ballot, acceptor.promised);
  }

  /** Returns whether this replica and `follower` are voters and an accept quorum, in a membership that is not changing. */
  protected formsQuorumWith(follower: NodeId, { node, learner: { membership }, reconfiguration }: Replica): boolean {
    if (reconfiguration.pending !== null || reconfiguration.slot !== NO_SLOT) return false;
    const has = (voter: NodeId): boolean => voter === node || voter === follower;
    return isVoter(membership, node) && isVoter(membership, follower) && isAcceptQuorum(membership, { has });
  }

  onReadIndexReply({ id, index }: ReadIndexReply): void {
    const readings = this.requested.get(id);
    if (readings === undefined) return;
    this.requested.delete(id);
    this.awaiting.push({ index, readings });
  }

  /** Refuses the reads that wait for their index to be executed, so that their clients try another replica. */
  private refuseAwaiting(): void {
    for (const { readings } of this.awaiting.splice(0)) for (const reading of readings) this.refuseRead(reading);
  }

  /** Answers the reads whose read index this follower has executed. */
  answerExecuted(replica: Replica): void {
    // While a snapshot is being received, the storage holds a mix of two states.
    if (replica.catchUp.receiving !== null) return this.refuseAwaiting();
    const { chosen } = replica.learner;
    if (!this.awaiting.some(({ index }) => index <= chosen)) return;
    const ready = this.awaiting.filter(({ index }) => index <= chosen);
    this.awaiting = this.awaiting.filter(({ index }) => index > chosen);
    for (const { index, readings } of ready)
      for (const reading of readings) this.answerInBatch(reading, index, replica);
  }
}
