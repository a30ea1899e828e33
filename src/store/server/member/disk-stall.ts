/**
 * Cuts a member off from its peers while its disk stalls, if they can do without it.
 *
 * A member whose disk hangs still sends heartbeats, so it would stay the leader, and keep its clients. A member that is
 * cut off looks like one behind a network partition, which the replicas, the placer and the clients already handle. The
 * replicas get no other signal, so recordings replay, and peers of older releases need to know nothing.
 *
 *   1. The disk is *stalled* once it has held up work for `STALL_MS`.
 *   2. The member is cut off for as long as each of its groups has a quorum of *fit* peers: reachable, not stalled
 *      themselves, and with a much faster disk. So if all disks stall, or another member is down, it stays or returns.
 *   3. It returns as soon as its disk has caught up. Only after a relapse does it wait longer, because a disk that is
 *      too slow for the load catches up whenever the member is cut off.
 *
 * The monitor's pings go on meanwhile, and carry each member's `DiskReport`. A disk that hangs while it is idle would look
 * fit, so a member that hears of a peer's wait writes to its own log.
 */
import { type NodeId, nodeOf } from '../../../kernel/address.ts';
import { isAcceptQuorum, isPrepareQuorum } from '../../../replication/membership/membership.ts';
import type { Replica } from '../../../replication/replica.ts';
import { NODE_TICK_MS } from '../../../runtimes/host/tick.ts';
import type { DiskStatus, Reachability, StalledDisk } from '../../api/member-status.ts';
import type { MemberNode } from '../node.ts';
import type { MemberOptions } from './options.ts';
import { NO_WAITS, StallMeter, type Waits } from './stall-meter.ts';

/**
 * Wait after which the disk counts as stalled. This value leaves clients five seconds to recover, and an 8 s stall
 * isolates the member for less than a call's timeout.
 */
const STALL_MS = 4_000;
/** If the operator has set an election timeout, a stall must also last this many election timeouts. */
const STALL_ELECTION_TIMEOUTS = 2;
/**
 * A peer's disk counts as healthy ("fit") if its longest wait in the last `PEAK_WINDOW_MS` was this many times shorter
 * than the local stall.
 */
const FIT_FACTOR = 4;
const PEAK_WINDOW_MS = 15_000;
/** A stall that begins this soon after the member has rejoined its peers is a relapse, and triggers backoff. */
const RELAPSE_MS = 30_000;
/**
 * How long a member stays isolated after a repeated stall, once its disk has caught up. Each further repeat doubles it.
 */
const BACKOFF_MS = { first: 10_000, max: 60_000 };
/** Minimum disk wait that is mentioned in errors and reported to peers. */
const HOLD_UP_MS_MIN = 500;

/** The longest disk waits in the last `PEAK_WINDOW_MS`, including those still in progress. */
type PeakWaits = Pick<Waits, 'logMs' | 'flushMs'>;

/**
 * What a member reports to its peers about its disk. It is empty for a member without a disk, and for releases before
 * 0.8. Releases 0.8 and 0.9 report only the `DiskStatus`.
 */
export interface DiskReport extends Partial<DiskStatus>, Partial<PeakWaits> {
  readonly heldUpMs?: number | undefined;
  readonly stall?: Omit<StalledDisk, 'member'> | undefined;
}

interface Peers {
  reachabilityOf(peer: NodeId): Reachability;
  /** Undefined while the peer does not answer pings. */
  reportedDiskOf(peer: NodeId): DiskReport | undefined;
  /** Whether the peer's replica of the same group has been stopped. Such a peer answers pings, but does not vote. */
  isQuarantined(peer: NodeId, replica: Replica): boolean;
}

/** A disk stall. It lasts from its detection until the member may rejoin its peers. */
interface Stall {
  /** The longest disk wait during this stall. */
  longestMs: number;
  /** Whether the log has stalled, and not only a flush. */
  isInLog: boolean;
  /** For how long the disk has been caught up. */
  caughtUpMs: number;
}

export class DiskStall {
  /** The waits measured at the last tick. */
  waits: Waits = NO_WAITS;
  /** How long the member has been isolated from its peers, or 0. */
  cutOffMs = 0;
  readonly #node: MemberNode;
  readonly #peers: Peers;
  readonly #name: string;
  readonly #thresholdMs: number;
  readonly #meter = new StallMeter();
  /** The waits of the last `PEAK_WINDOW_MS`, oldest first. */
  readonly #recent: Waits[] = [];
  #stall: Stall | null = null;
  #backoffMs = 0;
  #sinceCutOffMs = Number.POSITIVE_INFINITY;

  constructor(node: MemberNode, peers: Peers, { name, timing }: MemberOptions) {
    this.#node = node;
    this.#peers = peers;
    this.#name = name;
    this.#thresholdMs = Math.max(STALL_MS, STALL_ELECTION_TIMEOUTS * (timing?.toleratedStallMs ?? 0));
  }

  get peaks(): PeakWaits {
    const peakOf = (kind: keyof PeakWaits): number => Math.max(0, ...this.#recent.map((waits) => waits[kind]));
    return { logMs: peakOf('logMs'), flushMs: peakOf('flushMs') };
  }

  /** The part of the `DiskReport` that concerns stalls. */
  get report(): DiskReport {
    const { status, heldUpMs } = this;
    return {
      ...this.peaks,
      heldUpMs,
      ...(status && { stall: { stalledMs: status.stalledMs, isCutOff: status.isCutOff } }),
    };
  }

  /** Null unless the disk is stalled, or the member is still cut off. */
  get status(): StalledDisk | null {
    if (this.#stall === null) return null;
    return { member: this.#name, stalledMs: this.#stall.longestMs, isCutOff: this.#node.isCutOff };
  }

  /** Duration of the current disk wait, if it is long enough to explain a timeout. Otherwise 0. */
  get heldUpMs(): number {
    const waitMs = this.#stall?.longestMs ?? this.waits.diskMs;
    return waitMs < HOLD_UP_MS_MIN ? 0 : waitMs;
  }

  /** Whether further ticks are needed, even if the node is idle. */
  get needsTicks(): boolean {
    return this.#stall !== null || this.#meter.isMeasuring;
  }

  /**
   * @param replicas  all replicas of this member, beginning with the core's
   * @param isReclaiming  whether the storage is being defragmented
   */
  onTick(replicas: readonly Replica[], isReclaiming: boolean): void {
    if (this.#isProbeNeeded(replicas)) this.#node.probeLog();
    this.waits = this.#meter.onTick(this.#node.logPositions, replicas, isReclaiming);
    if (this.#recent.push(this.waits) > PEAK_WINDOW_MS / NODE_TICK_MS) this.#recent.shift();
    this.#sinceCutOffMs = this.#node.isCutOff ? 0 : this.#sinceCutOffMs + NODE_TICK_MS;
    this.#updateStall();
    const stall = this.#stall;
    this.#node.isCutOff = stall !== null && this.#isDispensable(replicas, stall);
    this.cutOffMs = this.#node.isCutOff ? this.cutOffMs + NODE_TICK_MS : 0;
    // Drop held messages: a leaderless replica resends its pre-vote forever, also to itself, and they would pile up
    // behind a hung log.
    if (this.#node.isCutOff) this.#node.dropHeld((to, { type }) => nodeOf(to) !== this.#name || type === 'preVote');
  }

  /**
   * Whether to probe the disk with a log write: a stalled peer may soon rely on this member, and an idle log does not
   * reveal a hung disk.
   */
  #isProbeNeeded([core]: readonly Replica[]): boolean {
    const { voters = [], learners = [] } = core?.learner.membership ?? {};
    const waitsMs = [...voters, ...learners].map((peer) => this.#peers.reportedDiskOf(peer)?.heldUpMs ?? 0);
    const longestMs = Math.max(0, ...waitsMs);
    if (longestMs === 0 || FIT_FACTOR * this.peaks.logMs >= longestMs) return false;
    const { written, durable } = this.#node.logPositions;
    return written <= durable;
  }

  #updateStall(): void {
    const { diskMs, logMs } = this.waits;
    if (diskMs >= this.#thresholdMs) this.#stall ??= this.#beginStall();
    const stall = this.#stall;
    if (stall === null) return;
    stall.longestMs = Math.max(stall.longestMs, diskMs);
    stall.isInLog ||= logMs >= this.#thresholdMs;
    stall.caughtUpMs = diskMs === 0 ? stall.caughtUpMs + NODE_TICK_MS : 0;
    // A member that was not isolated keeps writing, so its disk may never catch up completely.
    const isOver = this.#node.isCutOff ? stall.caughtUpMs > this.#backoffMs : diskMs < this.#thresholdMs / 2;
    if (isOver) this.#stall = null;
  }

  #beginStall(): Stall {
    const isRelapse = this.#sinceCutOffMs < RELAPSE_MS;
    this.#backoffMs = isRelapse ? Math.min(2 * this.#backoffMs || BACKOFF_MS.first, BACKOFF_MS.max) : 0;
    return { longestMs: 0, isInLog: false, caughtUpMs: 0 };
  }

  /**
   * Whether every group has a healthy quorum without this member. Ignores newly created replicas, which know no voters
   * yet and on which no group depends.
   */
  #isDispensable(replicas: readonly Replica[], stall: Stall): boolean {
    const known = replicas.filter(({ learner }) => learner.membership.voters.length > 0);
    return known.length > 0 && known.every((replica) => this.#hasFitQuorum(replica, stall));
  }

  #hasFitQuorum(replica: Replica, stall: Stall): boolean {
    const { membership } = replica.learner;
    const fit = { has: (node: NodeId) => this.#isFit(node, stall) && !this.#peers.isQuarantined(node, replica) };
    return isPrepareQuorum(membership, fit) && isAcceptQuorum(membership, fit);
  }

  #isFit(peer: NodeId, { longestMs, isInLog }: Stall): boolean {
    if (peer === this.#name || this.#peers.reachabilityOf(peer) !== 'reachable') return false;
    const report = this.#peers.reportedDiskOf(peer);
    if (report === undefined || report.stall !== undefined) return false;
    const { logMs = 0, flushMs = 0 } = report;
    // A healthy flush can take seconds, so it does not show that the peer's disk is as bad as a stalled log.
    return FIT_FACTOR * Math.max(logMs, isInLog ? 0 : flushMs) < longestMs;
  }
}
