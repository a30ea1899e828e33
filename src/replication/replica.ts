import { type Address, type NodeId, nodeOf } from '../kernel/address.ts';
import { equal } from '../kernel/data/equal.ts';
import { loadStored } from '../kernel/data/stored.ts';
import { type Boot, Process } from '../kernel/process.ts';
import { DamagedRowError, type Storage } from '../kernel/storage/storage.ts';
import { Acceptor } from './acceptor.ts';
import { type Ballot, compareBallots, isSameBallot } from './ballot.ts';
import { CatchUp } from './catch-up/catch-up.ts';
import { RowRepair } from './catch-up/row-repair.ts';
import { Election } from './election/election.ts';
import { FailureDetector } from './election/failure-detector.ts';
import { isLarge } from './flow-control/retry-timeout.ts';
import { assertStep } from './invariants.ts';
import { type ClockResumption, Leader } from './leader/leader.ts';
import { PassiveLearners } from './leader/passive-learners.ts';
import { Learner } from './learner.ts';
import { commandBytes, type Slot, sizeOf } from './log.ts';
import { everyone, isVoter, type Membership } from './membership/membership.ts';
import { Reconfiguration } from './membership/reconfiguration.ts';
import type {
  Accept,
  Heartbeat,
  HeartbeatAck,
  LeaderLoss,
  News,
  PaxosMessage,
  Prepare,
  PreVote,
  Promised,
  ReadIndexReply,
  Rejected,
  ReplicaOutput,
  ReplicaRecord,
  ReplicaTimer,
  Request,
  Room,
  TakeOver,
} from './messages.ts';
import { isObsoleteRecord, upgradeRecord } from './older-data.ts';
import { DEFAULT_LIMITS, LEASE_MS_MAX, type Limits, type ReadMode, type Timing } from './options.ts';
import { Quiescence } from './quiescence/quiescence.ts';
import { SoleMember } from './quiescence/sole-member.ts';
import { Reader } from './reads/reader.ts';
import { EARLY } from './role.ts';
import { replicaRecordV4 } from './schema.ts';
import type { StateMachine } from './state-machine.ts';

export interface ReplicaOptions extends Pick<Boot, 'node' | 'life'> {
  readonly timing: Timing;
  readonly limits: Limits;
  /** How linearizable reads are confirmed. Default: `lease`. */
  readonly reads?: ReadMode | undefined;
  /**
   * As the leader, asks for no leader lease, so that a successor has none to wait out. It then confirms reads with a
   * quorum, and `holdsLease` is always false. The replicas of a group may differ in this. Default: false.
   */
  readonly waivesLease?: boolean;
  /** Membership of a new group, or null for a node that joins an existing group. */
  readonly initial: Membership | null;
  /**
   * Starts a new single-member cluster from this replica's data, after a quorum is permanently lost. Default: false.
   */
  readonly forceNewCluster?: boolean;
  /** With `forceNewCluster`: the state machine's commands with which the new cluster begins. Default: none. @internal */
  readonly firstCommands?: readonly Uint8Array[] | undefined;
  /**
   * Enables quiescence: an idle group sends no heartbeats. All replicas of the group must set it, and their nodes must
   * run the node heartbeat process (`Pulse`). Default: false.
   */
  readonly rests?: boolean;
  /**
   * Once the group has this many learners, those not awaiting promotion become passive: they get periodic broadcasts of
   * chosen values instead of proposals and heartbeats. Cannot be combined with `rests`. Default: never.
   */
  readonly audienceFrom?: number;
  /**
   * Makes replicated time include the time for which the member was down. Default: it continues from the last logged
   * time. @internal
   */
  readonly resumption?: ClockResumption | undefined;
  readonly storage: Storage;
  readonly machine: StateMachine;
}

/**
 * A Multi-Paxos replica: proposer, acceptor and learner in one process ("Paxos Made Simple", Lamport, 2001, section 3;
 * "Paxos Made Live", Chandra, Griesemer, Redstone, 2007; "Paxos Made Moderately Complex", van Renesse, Altinbuken,
 * 2015).
 *
 * Each role keeps its own state in its own file. This class dispatches messages and timers to the roles, and fixes the
 * order when several roles handle the same message.
 */
export class Replica extends Process<PaxosMessage, ReplicaTimer, ReplicaRecord, ReplicaOutput> {
  /** @internal */
  readonly node: NodeId;
  /** @internal */
  readonly timing: Timing;
  /** @internal */
  readonly limits: Required<Limits>;

  /** @internal */
  readonly acceptor: Acceptor = new Acceptor();
  /** @internal */
  readonly learner: Learner;
  /** @internal */
  readonly catchUp: CatchUp = new CatchUp();
  /** @internal */
  readonly repair: RowRepair = new RowRepair();
  /** @internal */
  readonly election: Election = new Election();
  /** @internal */
  readonly leader: Leader = new Leader();
  /** @internal */
  readonly reconfiguration: Reconfiguration = new Reconfiguration();
  /** @internal */
  readonly reader: Reader;
  /** @internal */
  readonly detector: FailureDetector;
  /** @internal */
  readonly quiescence: Quiescence | null;
  /** @internal */
  readonly soleMember: SoleMember | null;
  /** @internal */
  readonly passiveLearners: PassiveLearners | null;

  /** Null unless this replica starts a new cluster. @internal */
  readonly firstCommands: readonly Uint8Array[] | null;
  /** @internal */
  readonly waivesLease: boolean;
  /** Clock adjustment for this replica's first term as leader. It is cleared once used. @internal */
  resumption: ClockResumption | undefined;
  /** Whether this node is low on disk space. @internal */
  isLowOnSpace = false;
  /** Whether no quorum has disk space, according to the leader. Commands that need space are then refused. @internal */
  isFull = false;

  constructor(options: ReplicaOptions) {
    super();
    this.node = options.node;
    this.timing = options.timing;
    this.limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.firstCommands = options.forceNewCluster ? (options.firstCommands ?? []) : null;
    this.waivesLease = options.waivesLease ?? false;
    this.resumption = options.resumption;
    this.learner = new Learner(options);
    this.reader = new Reader(options);
    this.detector = new FailureDetector(options.timing);
    this.quiescence = options.rests ? new Quiescence() : null;
    this.soleMember = options.rests || options.machine.nextDueMs === undefined ? null : new SoleMember();
    this.passiveLearners = options.audienceFrom === undefined ? null : new PassiveLearners(options.audienceFrom);
  }

  override onMessage(from: Address, message: PaxosMessage): void {
    this.withSoundRows(() => this.handle(from, message));
  }

  /**
   * Returns the commands to propose after `Leader.proposeWhenIdle`. They are executed in the machine's current state, or
   * not at all. @internal
   */
  idleCommands(): readonly Uint8Array[] {
    return [];
  }

  private handle(from: Address, message: PaxosMessage): void {
    const { chosen, membership } = this.learner;
    const { promised } = this.acceptor;
    this.quiescence?.onMessage(from, message, this);
    this.soleMember?.onMessage(from, message, this);
    this.dispatch(from, message);
    if (this.learner.chosen !== chosen) this.onChosenAdvanced(membership);
    assertStep(this, promised, chosen);
  }

  private dispatch(from: Address, message: PaxosMessage): void {
    switch (message.type) {
      case 'disconnected':
        return this.election.suspect(message.node, 'disconnected', this);
      case 'silent':
        return this.quiescence?.onSilent(message, this);
      case 'wake':
        return this.passiveLearners?.broadcast([nodeOf(from)], this);
      case 'news':
        return this.onNews(from, message);
      case 'preVote':
        return this.onPreVote(from, message);
      case 'preVoteGranted':
        return this.election.onPreVoteGranted(from, message, this);
      case 'prepare':
        return this.onPrepare(from, message);
      case 'promised':
        return this.onPromised(from, message);
      case 'request':
        return this.onRequest(from, message);
      case 'accept':
        return this.onAccept(from, message);
      case 'accepted':
        return this.leader.onAccepted(from, message, this);
      case 'rejected':
        return this.onRejected(message);
      case 'heartbeat':
        return this.onHeartbeat(from, message);
      case 'promiseKept':
        if (message.chosen === this.learner.recordedChosen) this.acceptor.durablePromise = message.ballot;
        return;
      case 'heartbeatAck':
        this.leader.onHeartbeatAck(from, message);
        this.quiescence?.onHeartbeatAck(from, message, this);
        this.reader.answerConfirmed(this);
        this.reconfiguration.settle(this);
        this.leader.continueTransfer(this);
        this.reconfiguration.resume(this);
        return this.reconfiguration.advance(this);
      case 'read':
        return this.reader.onRead(from, message, this);
      case 'consult':
        return this.reader.onConsult(from, message, this);
      case 'readIndex':
        return this.reader.onReadIndex(from, message, this);
      case 'readIndexReply':
        return this.onReadIndexReply(from, message);
      case 'fetch':
        return this.serveSnapshot(() => this.catchUp.onFetch(from, message, this));
      case 'learn':
        this.yieldTo(message.ballot); // step down first, or a deposed leader would announce these values at its old ballot
        return this.catchUp.onLearn(message, nodeOf(from), this);
      case 'snapshot':
        if (nodeOf(from) !== this.catchUp.source && this.repair.expectsOffers())
          return this.repair.onSnapshot(message, nodeOf(from));
        this.catchUp.onSnapshot(message, nodeOf(from), this);
        if (this.catchUp.receiving !== null && (this.isLeader || this.election.candidacy !== null))
          this.resign('lagging');
        return;
      case 'fetchRows':
        return this.serveSnapshot(() => this.catchUp.onFetchRows(from, message, this));
      case 'snapshotRows':
        this.repair.onSnapshotRows(message, nodeOf(from), this);
        return this.catchUp.onSnapshotRows(message, nodeOf(from), this);
      case 'flushed':
        this.learner.onFlushed(message, this);
        this.catchUp.onFlushed(this);
        return this.quiescence?.releaseResources(this);
      case 'changeMembership':
        return this.reconfiguration.onChangeMembership(message, this);
      case 'room':
        return this.onRoom(message);
      case 'damaged':
        if (!message.isRead || this.isDerived(message.row)) return this.replaceRow(message.row);
        return this.isAlone ? undefined : this.repair.begin(message.row, this);
      case 'abdicate':
        return this.leader.transferLeadership(this, message.heir);
      case 'settle':
        return this.learner.onFlushTimer(this);
      case 'trim':
        return this.learner.onTrim(this);
      case 'scrub':
        return this.catchUp.receiving === null ? this.learner.machine.scrub?.(message.revision) : undefined;
      case 'truncate':
        return this.learner.onTruncate(message.through, this);
      case 'takeOver':
        return this.onTakeOver(message);
      case 'reply':
      case 'opened':
      case 'refused':
      case 'readReply':
      case 'membershipChanged':
      case 'vigil':
      case 'alive':
        return; // addressed to clients or to the node heartbeat process
      default:
        return message satisfies never;
    }
  }

  override onTimer(timer: ReplicaTimer): void {
    this.withSoundRows(() => this.handleTimer(timer));
  }

  private handleTimer(timer: ReplicaTimer): void {
    const { chosen } = this.learner;
    const { promised } = this.acceptor;
    this.quiescence?.onTimer(timer, this);
    this.soleMember?.onTimer(timer, this);
    this.dispatchTimer(timer);
    assertStep(this, promised, chosen);
  }

  private dispatchTimer(timer: ReplicaTimer): void {
    switch (timer) {
      case 'election':
        return this.election.onElectionTimer(this);
      case 'retry':
        return this.election.onRetryTimer(this);
      case 'heartbeat':
        return this.leader.onHeartbeatTimer(this);
      case 'wait':
        return this.leader.onWaitTimer(this);
      case 'tell':
        return this.leader.onAnnounceTimer(this);
      case 'news':
        return this.passiveLearners?.onBroadcastTimer(this);
      case 'execute':
        return this.onExecuteTimer();
      case 'propose':
        return this.leader.propose(this);
      case 'fetch':
        return this.catchUp.onFetchTimer(this);
      case 'repair':
        return this.repair.onRepairTimer(this);
      case 'askIndex':
        return this.reader.onReadIndexTimer(this);
      case 'answer':
        return this.reader.onAnswerTimer(this);
      case 'flush':
        this.learner.onFlushTimer(this);
        this.catchUp.onFlushTimer(this);
        this.soleMember?.onFlushTimer(this);
        return this.quiescence?.releaseResources(this);
      default:
        return timer satisfies never;
    }
  }

  // -------------------------------------------------------------------------------------------------- recovery

  override onRecord(stored: ReplicaRecord): void {
    if (isObsoleteRecord(stored)) return;
    const record = loadStored(replicaRecordV4, "a replica's record in the write-ahead log", upgradeRecord(stored));
    const { acceptor, learner } = this;
    switch (record.type) {
      case 'promised':
        acceptor.promised = record.ballot;
        break;
      case 'accepted':
        if (compareBallots(record.vote.ballot, acceptor.promised) > 0) acceptor.promised = record.vote.ballot;
        acceptor.log.put(record.vote);
        if (record.chosen > learner.recordedChosen) learner.recordedChosen = record.chosen;
        break;
      case 'base':
        acceptor.promised = record.ballot;
        acceptor.log.dropThrough(record.base);
        learner.recordedChosen = record.chosen;
        learner.membership = record.membership;
        break;
      default:
        record satisfies never;
    }
  }

  override onStart(): void {
    this.withSoundRows(
      () => this.start(),
      () => this.start(),
    );
  }

  private start(): void {
    this.quiescence?.subscribe({});
    this.acceptor.recoverGrant();
    this.learner.migrateRows();
    this.catchUp.recover(this);
    this.learner.recover(this);
    this.acceptor.dropOwnGrant(this);
    if (this.firstCommands !== null) this.reconfiguration.forceNewCluster(this);
    const { membership } = this.learner;
    const { electionMs, toleratedStallMs } = this.timing;
    this.detector.failed = this.acceptor.promised;
    if (membership.voters.length === 1 && isVoter(membership, this.node)) this.election.campaign(null, this);
    else if (this.acceptor.promised.round === 0)
      this.setTimer('election', electionMs / 4, electionMs); // a new group has no leader to wait for
    else if (toleratedStallMs === undefined) this.election.awaitLeader(this);
    // Like etcd's initial tick advance, so that a restarted group does not wait. Voters with a leader refuse the pre-vote.
    else this.setTimer('election', electionMs, 2 * electionMs);
  }

  // ---------------------------------------------------------------------------------------- phase 1: election

  private onPreVote(from: Address, preVote: PreVote): void {
    // Help a lagging candidate catch up. There may be no leader to do that, and the replicas that are ahead may no
    // longer be voters, so they cannot become the leader themselves.
    if (preVote.chosen < this.learner.chosen) this.catchUp.announceChosen(from, preVote.chosen, this);
    this.acceptor.onPreVote(from, preVote, this);
  }

  /** After promising a higher ballot, this replica stops leading or campaigning, and restarts its election timeout. */
  private onPrepare(from: Address, prepare: Prepare): void {
    const { acceptor, election } = this;
    const before = acceptor.promised;
    acceptor.onPrepare(from, prepare, this);
    this.yieldTo(acceptor.promised);
    if (acceptor.promised !== before) {
      election.withdraw();
      election.awaitLeader(this);
    }
    const { ballot, nextWithinMs } = prepare;
    const isCampaigning = isSameBallot(ballot, acceptor.promised) && !isSameBallot(ballot, this.detector.ballot);
    if (nextWithinMs !== undefined && isCampaigning && ballot.node !== this.node)
      election.awaitPage(ballot.node, nextWithinMs, this);
  }

  private onPromised(from: Address, promised: Promised): void {
    const elected = this.election.onPromised(from, promised, this);
    if (elected === null) return;
    this.election.withdraw();
    this.cancelTimer('election');
    this.election.setLeader(this.node, this);
    this.leader.lead(elected, this);
  }

  /** An acceptor has promised a higher ballot, so a leader or candidate with a lower ballot must step down. */
  private onRejected(rejected: Rejected): void {
    this.election.onRejected(rejected);
    this.yieldTo(rejected.promised);
  }

  private onTakeOver({ released }: TakeOver): void {
    if (this.isLeader || !isVoter(this.learner.membership, this.node)) return;
    if (compareBallots(released, this.acceptor.promised) >= 0) this.election.campaign(released, this);
  }

  // ------------------------------------------------------------------------------------- phase 2: replication

  /**
   * Handles a client command. When the group is out of disk space, only commands from clients on this node are refused.
   * A forwarded command has already passed this check on the node that forwarded it, and its client could not be sure
   * from a remote refusal that no duplicate is executed.
   */
  private onRequest(from: Address, request: Request): void {
    const { command } = request;
    if (isLarge(commandBytes(command))) this.leader.noteContact(from);
    const { machine } = this.learner;
    const isOwn = nodeOf(command.client) === this.node;
    if (this.isFull && isOwn && command.type === 'execute' && machine.takesRoom(command.body))
      return this.leader.refuse(command, 'noSpace', true);
    this.leader.onRequest(request, this);
  }

  private onAccept(from: Address, accept: Accept): void {
    if (!this.catchUp.hasRoomFor(accept.value, this)) return; // the leader will resend it
    if (!this.acceptor.onAccept(from, accept, this)) return;
    this.follow(nodeOf(from));
    if (!this.isLeader && isSameBallot(accept.ballot, this.detector.ballot) && isLarge(sizeOf(accept.value))) {
      this.detector.onLargeProposal(this.now(), this.timing, accept.busyMs);
      this.election.awaitLeader(this);
    }
    this.learnThrough(accept.ballot, accept.chosen, nodeOf(from));
  }

  private onHeartbeat(from: Address, heartbeat: Heartbeat): void {
    if (!this.acceptor.onHeartbeat(from, heartbeat)) return;
    const { ballot, beat, sentAtMs, leaseMs = LEASE_MS_MAX, chosen } = heartbeat;
    if (ballot.node !== this.node) this.quiescence?.wake(this, true);
    if (heartbeat.isCutOff && !this.detector.isDelayed(heartbeat, this.now(), this.timing)) this.yieldTo(ballot);
    else this.noteActiveLeader(nodeOf(from), heartbeat);
    this.learnThrough(ballot, chosen, nodeOf(from));
    this.learner.recordVoters(this);
    const isPromiseDurable = isSameBallot(this.acceptor.durablePromise, ballot);
    const { isLowOnSpace, learner } = this;
    const ack: HeartbeatAck = {
      type: 'heartbeatAck',
      ballot,
      beat,
      sentAtMs,
      leaseMs,
      chosen: learner.durablyChosen,
      isShort: isLowOnSpace,
      ...(this.quiescence?.followHeartbeat(heartbeat, this) && { rests: true }),
    };
    this.send(from, ack, { early: isPromiseDurable });
    if (!isPromiseDurable) this.send(this.self, { type: 'promiseKept', ballot, chosen: learner.recordedChosen });
  }

  private noteActiveLeader(leader: NodeId, heartbeat: Heartbeat): void {
    this.detector.onHeartbeat(heartbeat, heartbeat.ballot.node === this.node, this.now(), this.timing);
    this.isFull = heartbeat.isFull;
    this.follow(leader);
    if (this.election.leader === leader && !this.isLeader) this.election.awaitLeader(this);
  }

  private onNews(from: Address, news: News): void {
    if (!this.acceptor.onNews(from, news, this)) return;
    this.isFull = news.isFull;
    this.follow(nodeOf(from));
    this.learnThrough(news.ballot, news.chosen, nodeOf(from));
    this.election.awaitLeader(this);
  }

  private onReadIndexReply(from: Address, reply: ReadIndexReply): void {
    this.reader.onReadIndexReply(reply);
    this.learnThrough(reply.ballot, reply.index, nodeOf(from));
    this.reader.answerExecuted(this);
  }

  /** Handles the announcement by the leader of `ballot` that every slot up to `through` is chosen. */
  private learnThrough(ballot: Ballot, through: Slot, leader: NodeId): void {
    this.learner.executeThrough(through, ballot, this);
    if (this.catchUp.receiving === null) this.catchUp.fetchMissing(leader, through, this);
    else if (this.catchUp.source === null) this.catchUp.fetchFrom(leader, this);
  }

  private onExecuteTimer(): void {
    const { chosen, membership } = this.learner;
    this.catchUp.adopt(this);
    this.learner.continueExecuting(this);
    this.catchUp.continueFetching(this);
    this.leader.executeChosen(this);
    if (this.learner.chosen !== chosen) this.onChosenAdvanced(membership);
  }

  /** Runs after `chosen` has advanced: refills the pipeline and answers the reads that were waiting. */
  private onChosenAdvanced(before: Membership): void {
    const { chosen, membership } = this.learner;
    const hasChanged = membership !== before && !equal(membership, before);
    if (hasChanged) this.output({ type: 'members', membership }, EARLY);
    this.reader.answerExecuted(this);
    if (!this.isLeader) return;
    this.leader.releaseChosenProposals(chosen);
    this.leader.answerQueuedCopies(this);
    // Send a heartbeat now, so that a new member finds the leader and a removed member learns of its removal.
    if (hasChanged) this.leader.sendHeartbeat(this.affectedMembers(before, membership), this);
    this.leader.propose(this);
    this.leader.announceChosenSoon(this);
    this.reader.answerConfirmed(this);
  }

  private affectedMembers(before: Membership, after: Membership): Set<NodeId> {
    const staying = new Set(after.learners);
    const gone = before.learners.filter((node) => !staying.has(node));
    return new Set([...this.participants(before), ...this.participants(after), ...gone]);
  }

  private onRoom({ isShort: isLowOnSpace, flushBytesMax }: Room): void {
    if (this.isLeader && this.learner.isNextFlushFull) this.setTimer('propose', 0); // commands may no longer have to wait
    this.learner.flushBytesMax = flushBytesMax;
    if (isLowOnSpace === this.isLowOnSpace) return;
    this.isLowOnSpace = isLowOnSpace;
    this.quiescence?.wake(this);
    if (this.isLeader) this.setTimer('heartbeat', 0); // announce the change at once
    // Use the local disk's state if there is no leader to announce the group's, or no other voter.
    if (this.isLeader ? this.isAlone : this.election.leader === null) this.isFull = isLowOnSpace;
  }

  // ---------------------------------------------------------------------------------------------- damaged storage

  /** Whether this group has fewer than two voters, so that no peer can replace a damaged row. */
  get isAlone(): boolean {
    return this.learner.membership.voters.length < 2;
  }

  /**
   * Runs `step`. If it reads a damaged storage row, abandons it, starts the repair and runs `afterwards`. The repair
   * fetches a snapshot from a peer, which has both the row and the effects of the abandoned work. Rethrows the error if
   * no repair is possible. Work that only reads uses `RowRepair.tryRead` within `step`, and keeps the state valid.
   */
  protected withSoundRows(step: () => void, afterwards: () => void = () => undefined): void {
    for (let next = step; ;) {
      try {
        return next();
      } catch (error) {
        if (!(error instanceof DamagedRowError) || (this.isAlone && !this.isDerived(error.row))) throw error;
        next = () => {
          this.replaceRow(error.row);
          afterwards();
        };
      }
    }
  }

  /**
   * Serves a snapshot request, and withdraws the offer if a row is damaged. A pinned snapshot keeps its damaged rows,
   * so the receiver's retry must get a new snapshot.
   */
  private serveSnapshot(serve: () => void): void {
    if (!this.repair.tryRead(serve, this)) this.catchUp.withdrawOffer(this.learner);
  }

  private isDerived(row: string): boolean {
    return row.startsWith(this.learner.machine.derived);
  }

  /** @internal */
  replaceRow(row: string): void {
    if (this.isDerived(row)) {
      this.learner.machine.derive();
      return this.output({ type: 'damaged', row }, EARLY);
    }
    if (this.isAlone) return;
    this.repair.pending.delete(row);
    this.catchUp.replaceRow(row, this);
    if (this.isLeader || this.election.candidacy !== null) this.resign('lagging');
  }

  // ---------------------------------------------------------------------------------------- leading and following

  get isLeader(): boolean {
    return this.leader.term !== null;
  }

  /** Returns the members that receive proposals and heartbeats: all except passive learners. */
  participants(membership: Membership = this.learner.membership): NodeId[] {
    return this.passiveLearners?.activeMembers(membership) ?? everyone(membership);
  }

  /**
   * Returns whether the group may become quiescent. A subclass returns false while it has work that needs heartbeats.
   */
  mayRest(): boolean {
    return this.learner.machine.mayRest?.() ?? true;
  }

  /**
   * Returns whether this replica holds the leader lease at `nowMs` of its own clock, and so may serve reads locally.
   */
  holdsLease(nowMs: number): boolean {
    return this.leader.holdsLease(nowMs, this);
  }

  /** Becomes a follower of `leader`, whose ballot the acceptor has just accepted. */
  private follow(leader: NodeId): void {
    const { election } = this;
    const isElecting = election.candidacy !== null || election.paging !== null;
    if (leader === this.node || (election.leader === leader && !this.isLeader && !isElecting)) return;
    this.standDown();
    election.setLeader(leader, this);
    election.awaitLeader(this);
  }

  private yieldTo(ballot: Ballot): void {
    const own = this.leader.term ?? this.election.candidacy;
    if (own !== null && compareBallots(ballot, own.ballot) > 0) this.resign('outvoted');
  }

  /** Stops leading or campaigning, and waits for another leader. */
  resign(why: LeaderLoss): void {
    this.standDown();
    this.election.loseLeader(why);
    this.election.awaitLeader(this);
  }

  private standDown(): void {
    this.election.withdraw();
    if (!this.isLeader) return;
    this.leader.stepDown();
    this.reconfiguration.finish('the leader stepped down, and the change may still take effect: ask again');
    this.reader.stepDown();
  }
}
