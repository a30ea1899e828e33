/**
 * Leader election: pre-vote (Ongaro's Raft thesis, 2014, section 9.6), then phase 1 of Paxos for all unchosen slots at
 * once. A candidate is elected once it has promises from a phase-1 quorum of the current membership and of every
 * membership that appears in the reported votes.
 *   1. When the election timeout fires, a voter sends `preVote`. Acceptors with an active leader do not grant it, so a
 *      node that returns from a partition cannot depose that leader.
 *   2. With a quorum of pre-votes, it persists a new ballot and sends `prepare`.
 *   3. Each acceptor promises, and reports its votes in pages and the time left on the leader lease that it granted.
 *   4. The candidate keeps the highest-ballot vote of each slot. As the leader, it proposes those values again.
 * A candidate that sees a higher ballot withdraws. If no candidate wins, each tries again after a longer, randomized
 * timeout. Unlike in Raft, the winner does not need the longest log, but it cannot win while it lacks slots that the
 * acceptors have truncated.
 *
 * On a slow link, one page takes longer than an election timeout. So each request for a new page restarts the election
 * timers of both sides. The candidate adds the time that the page may take, and meanwhile keeps the voter waiting with
 * small probes (`page-requests.ts`).
 */
import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { type Ballot, compareBallots, isSameBallot } from '../ballot.ts';
import { isLarge } from '../flow-control/retry-timeout.ts';
import { type Slot, sizeOfVotes, slotAfter, type Vote } from '../log.ts';
import { isMember, isPrepareQuorum, isVoter, type Membership } from '../membership/membership.ts';
import type { LeaderLoss, Prepare, PreVoteGranted, Promised, Rejected } from '../messages.ts';
import type { Replica } from '../replica.ts';
import { EARLY, Role } from '../role.ts';
import { PageRequests } from './page-requests.ts';

/** Each timeout is randomized up to this multiple of the minimum, so that replicas rarely campaign at the same time. */
const SPREAD = 1.5;

export interface PreCandidate {
  readonly type: 'preCandidate';
  readonly ballot: Ballot;
  /** Voters that have granted their pre-vote. */
  readonly promises: Set<NodeId>;
}

export interface Candidate {
  readonly type: 'candidate';
  readonly ballot: Ballot;
  /** Ballot of the leader that transferred leadership to this candidate, or null. */
  readonly released: Ballot | null;
  /** First slot that the candidate did not know to be chosen when it began to campaign. */
  readonly from: Slot;
  /** Voters that have promised and have reported all of their votes. */
  readonly promises: Set<NodeId>;
  /** First slot of the next page of votes, by voter. */
  readonly pages: Map<NodeId, Slot>;
  /** The reported vote with the highest ballot, by slot. */
  readonly votes: Map<Slot, Vote>;
}

export class Election extends Role {
  /** The presumed leader, which may be this node, or null if none is known. */
  leader: NodeId | null = null;
  /** Null unless this replica is campaigning. Invariant: a replica is never both a candidate and the leader. */
  candidacy: PreCandidate | Candidate | null = null;
  /** Highest round seen in a rejection. The next ballot uses `max(promised.round, roundSeen) + 1`. */
  roundSeen = 0;
  /**
   * Local time by which all leader leases that acceptors have reported will have expired. It is kept from one campaign
   * to the next because a lease may be reported only once: an acceptor of an older version reports no lease to the node
   * that sent it the last heartbeat.
   */
  leasedUntilMs: number = Number.NEGATIVE_INFINITY;
  /** Whether the election timeout was already extended once because this node stalled. */
  isTimeoutExtended = false;
  /** @internal */
  readonly pageRequests: PageRequests = new PageRequests();
  /**
   * The candidate (possibly this node) that is fetching a page of votes, with its deadline. Null if there is none.
   * @internal
   */
  paging: { readonly candidate: NodeId; readonly untilMs: number } | null = null;

  awaitLeader(replica: Replica): void {
    const timeoutMs = replica.detector.timeoutMs + (replica.passiveLearners?.extraTimeoutMs(replica) ?? 0);
    this.isTimeoutExtended = false;
    const extraMs = Math.max(this.pagingMs, this.leader === null ? 0 : replica.detector.busyMs(this.now()));
    this.setTimer('election', extraMs + timeoutMs, extraMs + SPREAD * timeoutMs);
  }

  /**
   * Restarts the election timer, extended so that this node does not compete with `candidate` while that fetches a page
   * of votes. @internal
   */
  awaitPage(candidate: NodeId, timeoutMs: number, replica: Replica): void {
    if (timeoutMs > 0) this.paging = { candidate, untilMs: this.now() + Math.max(timeoutMs, this.pagingMs) };
    this.awaitLeader(replica);
  }

  private get pagingMs(): number {
    return this.paging === null ? 0 : Math.max(0, this.paging.untilMs - this.now());
  }

  /**
   * Returns whether this replica leads, or has recently heard from a leader other than `candidate`. If so, it grants no
   * pre-vote. A candidate that is fetching votes counts as a leader.
   */
  hasActiveLeaderOtherThan(candidate: NodeId, { detector, isLeader }: Replica): boolean {
    if (this.pagingMs > 0 && this.paging?.candidate !== candidate) return true;
    if (this.leader === null || this.leader === candidate) return false;
    return isLeader || detector.busyMs(this.now()) > 0 || this.now() - detector.heardAtMs < detector.timeoutMs;
  }

  /**
   * Starts an election early if `node` is the leader and seems to be down. A false alarm is harmless: followers that
   * still hear from the leader do not grant their pre-votes. A closed connection does not shorten `toleratedStallMs`,
   * because connections to a stalled leader close too.
   */
  suspect(node: NodeId, why: LeaderLoss, replica: Replica): void {
    if (node !== (this.paging?.candidate ?? this.leader)) return;
    if (why === 'disconnected' && replica.timing.toleratedStallMs !== undefined) return;
    this.paging = null;
    replica.quiescence?.wake(replica);
    this.loseLeader(why);
    this.setTimer('election', 0, replica.timing.heartbeatMs);
  }

  setLeader(leader: NodeId, { reader }: Replica): void {
    this.pageRequests.onLeaderFound();
    if (this.leader === leader) return;
    this.leader = leader;
    this.output({ type: 'following', leader }, EARLY);
    reader.leaderFound();
  }

  loseLeader(why: LeaderLoss): void {
    if (this.leader === null) return;
    this.output({ type: 'leaderless', why, before: this.leader }, EARLY);
    this.leader = null;
  }

  /** Handles the election timeout by starting a pre-vote. */
  onElectionTimer(replica: Replica): void {
    if (replica.isLeader) return;
    if (this.wasStalled(replica)) {
      this.isTimeoutExtended = true;
      return this.setTimer('election', 2 * replica.timing.heartbeatMs);
    }
    replica.detector.onTimeout(replica.acceptor.promised, replica.timing);
    this.loseLeader('silence');
    this.paging = null;
    this.awaitLeader(replica);
    if (!isVoter(replica.learner.membership, replica.node)) return this.wakeVoters(replica);
    this.pageRequests.onCampaignEnded();
    this.candidacy = { type: 'preCandidate', ballot: this.nextBallot(replica), promises: new Set() };
    this.onRetryTimer(replica);
  }

  /**
   * Sends `wake` to the voters after a non-voting member's election timeout. The leader may be sending it no
   * heartbeats, because the group is idle or the member is a passive learner. A voter would get the leader's attention
   * with a pre-vote, but a learner sends none.
   */
  private wakeVoters({ passiveLearners, learner: { membership }, node, quiescence }: Replica): void {
    if ((quiescence === null && !passiveLearners?.isPassive(node, membership)) || !isMember(membership, node)) return;
    for (const voter of membership.voters) this.send(this.peer(voter), { type: 'wake' }, EARLY);
  }

  /** Returns whether the timer fired late. Then this node was stalled, and heartbeats may be waiting in its sockets. */
  private wasStalled({ detector }: Replica): boolean {
    return (
      this.leader !== null && !this.isTimeoutExtended && this.now() - detector.heardAtMs > SPREAD * detector.timeoutMs
    );
  }

  onPreVoteGranted(from: Address, { ballot, pageBytes }: PreVoteGranted, replica: Replica): void {
    const { candidacy } = this;
    if (candidacy?.type !== 'preCandidate' || !isSameBallot(candidacy.ballot, ballot)) return;
    candidacy.promises.add(nodeOf(from));
    if (pageBytes !== undefined) this.pageRequests.firstPageBytes.set(nodeOf(from), pageBytes);
    if (isPrepareQuorum(replica.learner.membership, candidacy.promises)) this.campaign(null, replica);
  }

  /** Phase 1a. The ballot is persisted before it is sent, so that this node cannot use it again after a crash. */
  campaign(released: Ballot | null, replica: Replica): void {
    if (replica.catchUp.receiving !== null) return this.awaitLeader(replica); // cannot lead with a partly received snapshot
    const ballot = this.nextBallot(replica);
    replica.acceptor.promise(ballot);
    this.noteLease(replica.acceptor.leaseLeftMs(released)); // in case a crash lost `leasedUntilMs`
    const candidate: Candidate = {
      type: 'candidate',
      ballot,
      released,
      from: slotAfter(replica.learner.chosen),
      promises: new Set(),
      pages: new Map(),
      votes: new Map(),
    };
    this.candidacy = candidate;
    this.awaitLeader(replica);
    for (const voter of replica.learner.membership.voters) this.requestFirstPage(voter, candidate, replica);
    this.setTimer('retry', replica.timing.retryMs);
  }

  private nextBallot({ acceptor, node }: Replica): Ballot {
    return { round: Math.max(acceptor.promised.round, this.roundSeen) + 1, node };
  }

  /** Sends `preVote` or `prepare` to each voter that has not replied. */
  onRetryTimer(replica: Replica): void {
    const { membership, chosen } = replica.learner;
    const { candidacy } = this;
    if (candidacy === null) return;
    const voters = candidacy.type === 'candidate' ? electors(candidacy, membership) : membership.voters;
    for (const voter of voters) {
      if (candidacy.promises.has(voter)) continue;
      if (candidacy.type === 'preCandidate')
        this.send(this.peer(voter), { type: 'preVote', ballot: candidacy.ballot, chosen });
      else this.repeatRequest(voter, candidacy, replica);
    }
    this.setTimer('retry', replica.timing.retryMs);
  }

  private requestFirstPage(voter: NodeId, candidate: Candidate, replica: Replica): void {
    const ownBytes = replica.acceptor.pageBytesFrom(candidate.from, replica);
    const bytes = this.pageRequests.expectedFirstPageBytes(voter, ownBytes);
    if (isLarge(bytes)) this.requestPage(voter, bytes, candidate, replica);
    else this.sendPrepare(voter, candidate);
  }

  /** Requests a voter's next page of votes, of about `bytes`, and restarts the election timers of both sides. */
  private requestPage(voter: NodeId, bytes: number, candidate: Candidate, replica: Replica): void {
    const isSlow = isLarge(bytes) && voter !== replica.node;
    const pageTimeoutMs = isSlow ? this.pageRequests.begin(voter, bytes, replica.timing.retryMs, this.now()) : 0;
    this.awaitPage(replica.node, pageTimeoutMs, replica);
    this.sendPrepare(voter, candidate, { nextWithinMs: isSlow ? probeGapMs(replica) : 0 });
  }

  /** Repeats the request to a voter. While a large page may still be on its way, sends a probe instead. */
  private repeatRequest(voter: NodeId, candidate: Candidate, replica: Replica): void {
    const { pageRequests } = this;
    if (!pageRequests.requests.has(voter)) return this.sendPrepare(voter, candidate);
    const probe = pageRequests.tryRepeat(voter, this.now()) ? {} : { from: pageRequests.nextProbe() };
    this.sendPrepare(voter, candidate, { ...probe, nextWithinMs: probeGapMs(replica) });
  }

  private sendPrepare(
    voter: NodeId,
    candidate: Candidate,
    fields: Partial<Pick<Prepare, 'from' | 'nextWithinMs'>> = {},
  ): void {
    const { ballot, pages, released } = candidate;
    const from = pages.get(voter) ?? candidate.from;
    this.send(this.peer(voter), { type: 'prepare', ballot, from, released, waits: true, ...fields });
  }

  /** Records one page of a promise. Returns the candidate if it is now elected, otherwise null. */
  onPromised(
    from: Address,
    { ballot, from: first, votes, complete, leaseLeftMs = 0 }: Promised,
    replica: Replica,
  ): Candidate | null {
    const { membership } = replica.learner;
    const { candidacy } = this;
    if (candidacy?.type !== 'candidate' || !isSameBallot(candidacy.ballot, ballot)) return null;
    const { pages, promises } = candidacy;
    const voter = nodeOf(from);
    if (this.pageRequests.tryRepeatOvertaken(voter, first, this.now())) this.sendPrepare(voter, candidacy);
    if (first !== (pages.get(voter) ?? candidacy.from) || promises.has(voter)) return null;
    this.noteLease(leaseLeftMs);
    this.pageRequests.onPage(voter, sizeOfVotes(votes), this.now());
    for (const vote of votes) keepHighest(candidacy.votes, vote);
    const end = votes.at(-1);
    if (complete || end === undefined) promises.add(voter);
    else {
      pages.set(voter, slotAfter(end.slot));
      this.requestPage(voter, Math.max(sizeOfVotes(votes), replica.limits.pageBytesMax), candidacy, replica);
    }
    if (this.isElected(candidacy, membership)) return candidacy;
    const isContacted = (node: NodeId) =>
      promises.has(node) || pages.has(node) || this.pageRequests.requests.has(node) || isVoter(membership, node);
    for (const elector of electors(candidacy, membership))
      if (!isContacted(elector)) this.requestFirstPage(elector, candidacy, replica);
    return null;
  }

  /**
   * Records that an earlier leader's lease may last another `leftMs`, which this node must wait out if elected. The
   * time counts from the receipt of the promise, because the message delay is unknown (failover rule 1).
   */
  protected noteLease(leftMs: number): void {
    if (leftMs > 0) this.leasedUntilMs = Math.max(this.leasedUntilMs, this.now() + leftMs);
  }

  protected isElected(candidate: Candidate, membership: Membership): boolean {
    return memberships(candidate, membership).every((each) => isPrepareQuorum(each, candidate.promises));
  }

  onRejected({ promised }: Rejected): void {
    if (promised.round > this.roundSeen) this.roundSeen = promised.round;
  }

  withdraw(): void {
    this.candidacy = null;
    this.paging = null;
    this.pageRequests.onCampaignEnded();
    this.cancelTimer('retry');
  }
}

/** Returns the time between a candidate's probes, with a margin for a late timer. */
function probeGapMs({ timing }: Replica): number {
  return Math.ceil(timing.retryMs + timing.heartbeatMs);
}

function keepHighest(votes: Map<Slot, Vote>, vote: Vote): void {
  const known = votes.get(vote.slot);
  if (known === undefined || compareBallots(vote.ballot, known.ballot) > 0) votes.set(vote.slot, vote);
}

/**
 * Returns the current membership and those in the reported votes. The candidate needs a quorum in each, because a value
 * that follows a membership change may have been chosen by the new voters alone.
 */
function memberships({ votes }: Candidate, present: Membership): Membership[] {
  const found = [...votes.values()].map(({ value }) => (value.type === 'membership' ? [value.membership] : []));
  return [present, ...found.flat()];
}

function electors(candidate: Candidate, present: Membership): Set<NodeId> {
  return new Set(memberships(candidate, present).flatMap(({ voters }) => voters));
}
