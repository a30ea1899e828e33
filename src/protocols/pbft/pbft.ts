/**
 * A replica of "Practical Byzantine Fault Tolerance" (Castro and Liskov, 1999). Of 3f + 1 replicas, f may be faulty in
 * any way.
 *   1. The primary assigns a sequence number to a request, in a pre-prepare.
 *   2. With matching prepares from 2f backups, the request is prepared: no other request has that number in this view.
 *   3. With 2f + 1 commits it is committed: it keeps the number in all later views. Replicas execute in order and reply.
 *   4. 2f + 1 matching checkpoints make a state stable. The log is truncated there, and the watermarks advance.
 * A replica that waits too long for a request starts a view change. The next primary collects 2f + 1 view-change
 * messages, and proposes again every request that they prove to be prepared. The timeout is for the oldest waiting
 * request, as in Castro's thesis, so a primary cannot keep its view by serving only some clients.
 */
import type { Address } from '../../kernel/address.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import { Process } from '../../kernel/process.ts';
import {
  faultyMaxOf,
  isAuthentic,
  isAuthenticRequest,
  isValidCheckpoint,
  isValidNewView,
  isValidViewChange,
  latestCheckpoint,
  primaryOf,
  quorumOf,
  requestsToCarryOver,
} from './certificates.ts';
import {
  type Checkpoint,
  digestOf,
  INITIAL_CHECKPOINT,
  type Message,
  type NewView,
  NULL_DIGEST,
  type PrePrepare,
  type PreparedCertificate,
  type Request,
  type Signed,
  type StableCheckpoint,
  type Status,
  sign,
  type ViewChange,
  type Vote,
} from './messages.ts';
import { isWellFormed } from './schema.ts';

export interface Options {
  /**
   * The clients whose public keys the replicas know. They sign their requests, and replicas accept no others.
   * Default: requests are unsigned, and authentic by assumption.
   */
  readonly clients?: readonly Address[];
  /** Number of sequence numbers between checkpoints. The watermarks are two periods apart. Default: 2. */
  readonly checkpointPeriod?: number;
  /** Whether lost messages are retransmitted. The model checker's network needs no retransmission. Default: true. */
  readonly retransmits?: boolean;
  /** Time that a replica waits for a request to execute before it starts a view change. Default: 500. */
  readonly viewTimeoutMs?: number;
}

/** `impatient` is the paper's view-change timer, and `again` the retransmission timer. */
type Timer = 'impatient' | 'again';
type LogRecord = PrePrepare | PreparedCertificate | StableCheckpoint | ViewChange | NewView;

const RETRANSMIT_MS = 100;

const bySender = (a: Signed, b: Signed): number => (a.from < b.from ? -1 : 1);
const viewOf = (vote: Vote | Checkpoint): number => (vote.type === 'checkpoint' ? 0 : vote.view);

export class Replica extends Process<Message, Timer, LogRecord> {
  // Durable state.
  /** This replica's view-change message during a view change, and then the new-view message. Null in view 0. */
  viewMessage: ViewChange | NewView | null = null;
  /** The accepted pre-prepares of the current view, by sequence number. Empty during a view change. */
  log: Map<number, PrePrepare> = new Map();
  /** The certificate from the highest view, by sequence number. */
  prepared: Map<number, PreparedCertificate> = new Map();
  stable: StableCheckpoint = INITIAL_CHECKPOINT;

  // Volatile state.
  /** The last prepare, commit and checkpoint received from each replica, for the undecided sequence numbers. */
  votes: Map<string, Vote | Checkpoint> = new Map();
  committed: Map<number, PrePrepare> = new Map();
  /** The service state: the digest of the request that was executed at each sequence number. */
  executed: string[] = [];
  /** Requests that are known and not yet executed, by digest, oldest first. */
  waiting: Map<string, Request> = new Map();
  /** The latest view-change message of each replica, for views that have not begun here. */
  changes: Map<Address, ViewChange> = new Map();
  /** View changes since the oldest waiting request was last executed. Each doubles the timeout. */
  backoff = 0;
  /** The time at which each running timer expires. */
  timers: Map<Timer, number> = new Map();

  readonly replicas: readonly Address[];
  readonly clients: readonly Address[] | null;
  readonly quorum: number;
  readonly checkpointPeriod: number;
  readonly retransmits: boolean;
  readonly viewTimeoutMs: number;

  constructor(replicas: readonly Address[], options: Options = {}) {
    super();
    const { clients = null, checkpointPeriod = 2, retransmits = true, viewTimeoutMs = 500 } = options;
    if (!Number.isInteger(checkpointPeriod) || checkpointPeriod < 1) {
      throw new RangeError(`checkpointPeriod must be a positive integer: got ${checkpointPeriod}`);
    }
    this.replicas = replicas;
    this.clients = clients;
    this.quorum = quorumOf(replicas);
    this.checkpointPeriod = checkpointPeriod;
    this.retransmits = retransmits;
    this.viewTimeoutMs = viewTimeoutMs;
  }

  override onStart(): void {
    this.updateTimers();
  }

  override onMessage(from: Address, message: Message): void {
    if (!isWellFormed(message)) return;
    if ('signature' in message && !isAuthentic(this, message)) return;
    switch (message.type) {
      case 'request':
        this.onRequest(from, message.request);
        break;
      case 'pre-prepare':
        this.onPrePrepare(message);
        break;
      case 'prepare':
      case 'commit':
      case 'checkpoint':
        this.onVote(message);
        break;
      case 'stable-checkpoint':
        if (isValidCheckpoint(this, message)) this.makeStable(message);
        break;
      case 'view-change':
        this.onViewChange(message);
        break;
      case 'new-view':
        if (!this.hasBegun(message.view) && isValidNewView(this, message)) this.enterView(message);
        break;
      case 'status':
        this.onStatus(from, message);
        break;
      case 'reply':
        break;
      default:
        message satisfies never;
    }
    this.assignSequenceNumbers();
    this.updateTimers();
  }

  override onTimer(timer: Timer): void {
    this.timers.delete(timer);
    if (timer === 'again') this.retransmit();
    else this.startViewChange(this.view + 1);
    this.assignSequenceNumbers();
    this.updateTimers();
  }

  /** Applies a change of the durable state, both when it happens and during recovery. */
  override onRecord(record: LogRecord): void {
    switch (record.type) {
      case 'pre-prepare':
        this.log.set(record.sequence, record);
        break;
      case 'prepared':
        this.prepared.set(record.prePrepare.sequence, record);
        break;
      case 'stable-checkpoint':
        this.stable = record;
        this.executed = [...record.state, ...this.executed.slice(record.state.length)];
        break;
      case 'view-change':
        // Without pre-prepares, the replica neither votes nor counts votes in the views that it has left.
        this.viewMessage = record;
        this.log.clear();
        this.changes.set(record.from, record);
        break;
      case 'new-view':
        this.viewMessage = record;
        this.log = new Map(record.prePrepares.map((each) => [each.sequence, each]));
        break;
      default:
        record satisfies never;
    }
    this.collectGarbage();
  }

  // Normal case (section 4.2).

  private onRequest(from: Address, request: Request): void {
    if (!isAuthenticRequest(this, request)) return;
    if (this.executed.includes(digestOf(request))) {
      this.reply(request);
      return;
    }
    this.waiting.set(digestOf(request), request);
    if (from === request.client && this.primary !== this.self) this.send(this.primary, { type: 'request', request });
  }

  private assignSequenceNumbers(): void {
    if (this.isChanging || this.primary !== this.self) return;
    const assigned = new Set([...this.log.values()].map(({ request }) => digestOf(request)));
    for (const [digest, request] of this.waiting) {
      const sequence = Math.max(this.lowWatermark, ...this.log.keys()) + 1;
      if (assigned.has(digest) || !this.isBetweenWatermarks(sequence)) continue;
      const prePrepare = sign(this.self, { type: 'pre-prepare', view: this.view, sequence, request });
      this.write(prePrepare);
      this.multicast(prePrepare);
    }
  }

  private onPrePrepare(prePrepare: PrePrepare): void {
    const { from, view, sequence, request } = prePrepare;
    if (this.isChanging || view !== this.view || from !== this.primary) return;
    if (!this.isBetweenWatermarks(sequence) || this.log.has(sequence) || !isAuthenticRequest(this, request)) return;
    this.write(prePrepare);
    this.prepare(prePrepare);
  }

  private prepare(prePrepare: PrePrepare): void {
    const { request } = prePrepare;
    if (request !== null && !this.executed.includes(digestOf(request))) this.waiting.set(digestOf(request), request);
    for (const vote of this.ownPrepares(prePrepare)) this.multicast(vote);
    this.advance(prePrepare);
  }

  private onVote(vote: Vote | Checkpoint): void {
    const { type, sequence, from } = vote;
    if (from === this.self || !this.isBetweenWatermarks(sequence) || this.isObsolete(vote)) return;
    const key = `${type} ${sequence} ${from}`;
    // Anyone can replay a vote, which must not displace its sender's vote for a later view.
    if (viewOf(vote) < viewOf(this.votes.get(key) ?? vote)) return;
    this.votes.set(key, vote);
    const prePrepare = this.log.get(sequence);
    if (type === 'checkpoint') this.tryToStabilize(sequence);
    else if (prePrepare !== undefined) this.advance(prePrepare);
  }

  /** Evaluates the paper's predicates `prepared` and `committed-local`. */
  private advance(prePrepare: PrePrepare): void {
    if (!this.isPrepared(prePrepare)) {
      // The pre-prepare is the primary's vote, so a prepare from the primary does not count.
      const received = this.votesFor('prepare', prePrepare).filter(({ from }) => from !== prePrepare.from);
      const prepares = [...received, ...this.ownPrepares(prePrepare)].sort(bySender);
      if (prepares.length + 1 < this.quorum) return;
      this.write({ type: 'prepared', prePrepare, prepares });
      this.multicast(this.vote('commit', prePrepare));
    }
    if (this.votesFor('commit', prePrepare).length + 1 < this.quorum) return;
    this.committed.set(prePrepare.sequence, prePrepare);
    this.collectGarbage();
    this.execute();
  }

  private execute(): void {
    for (let next = this.nextCommitted; next !== undefined; next = this.nextCommitted) {
      const { request, sequence } = next;
      // A faulty primary, or two views, may have given one request several sequence numbers. Only the first counts.
      if (request === null || this.executed.includes(digestOf(request))) this.executed.push(NULL_DIGEST);
      else {
        this.executed.push(digestOf(request));
        this.reply(request);
        this.stopWaitingFor(digestOf(request));
      }
      if (sequence % this.checkpointPeriod === 0) {
        this.multicast(this.ownCheckpoint(sequence));
        this.tryToStabilize(sequence);
      }
    }
  }

  /** Only progress on the oldest request restarts the view-change timer, and only within a view. */
  private stopWaitingFor(digest: string): void {
    const [oldest] = this.waiting.keys();
    this.waiting.delete(digest);
    if (digest !== oldest || this.isChanging) return;
    this.backoff = 0;
    this.stopTimer('impatient');
  }

  /** The service is an append-only list, and an operation returns the list up to itself. */
  private reply(request: Request): void {
    const result = this.executed.slice(0, this.executed.indexOf(digestOf(request)) + 1).join(', ');
    this.send(request.client, { type: 'reply', view: this.view, number: request.number, result });
  }

  // Checkpoints and garbage collection (section 4.3).

  private tryToStabilize(sequence: number): void {
    const own = this.ownCheckpoint(sequence);
    const matching = [...this.votes.values()].filter(
      (vote): vote is Checkpoint =>
        vote.type === 'checkpoint' && vote.sequence === own.sequence && vote.digest === own.digest,
    );
    const proof = [...matching, own].sort(bySender);
    if (proof.length < this.quorum) return;
    this.makeStable({ type: 'stable-checkpoint', state: this.executed.slice(0, sequence), proof });
  }

  /** Truncates the log. A replica that is behind the checkpoint adopts its state. */
  private makeStable(stable: StableCheckpoint): void {
    if (stable.state.length <= this.lowWatermark) return;
    this.onRecord(stable);
    const view = this.viewMessage === null ? [] : [this.viewMessage];
    this.checkpoint([stable, ...view, ...this.log.values(), ...this.prepared.values()]);
    for (const digest of stable.state) this.stopWaitingFor(digest);
    this.execute();
  }

  private collectGarbage(): void {
    for (const entries of [this.log, this.prepared, this.committed]) {
      for (const sequence of entries.keys()) if (sequence <= this.lowWatermark) entries.delete(sequence);
    }
    for (const entries of [this.votes, this.changes] as Map<string, Message>[]) {
      for (const [key, message] of entries) if (this.isObsolete(message)) entries.delete(key);
    }
  }

  // View changes (sections 4.4 and 4.5.2).

  private startViewChange(view: number): void {
    const certificates = [...this.prepared.values()];
    const viewChange = sign(this.self, { type: 'view-change', view, stable: this.stable, certificates });
    this.write(viewChange);
    this.multicast(viewChange);
    this.backoff += 1;
    this.stopTimer('impatient');
    this.tryToAnnounceView();
  }

  private onViewChange(viewChange: ViewChange): void {
    const { from, view } = viewChange;
    if (this.hasBegun(view) || view <= (this.changes.get(from)?.view ?? 0)) return;
    if (!isValidViewChange(this, viewChange)) return;
    this.changes.set(from, viewChange);
    // One of f + 1 replicas is correct, so faulty replicas alone cannot force a view change.
    const later = [...this.changes.values()].map((change) => change.view).filter((each) => each > this.view);
    if (later.length > faultyMaxOf(this.replicas)) this.startViewChange(Math.min(...later));
    else this.tryToAnnounceView();
  }

  private tryToAnnounceView(): void {
    const { view } = this;
    const viewChanges = [...this.changes.values()].filter((change) => change.view === view).sort(bySender);
    if (this.primary !== this.self || viewChanges.length < this.quorum) return;
    const prePrepares = requestsToCarryOver(viewChanges).map((each) =>
      sign(this.self, { type: 'pre-prepare', view, ...each }),
    );
    const newView = sign(this.self, { type: 'new-view', view, viewChanges, prePrepares });
    this.enterView(newView);
    this.multicast(newView);
  }

  private enterView(newView: NewView): void {
    this.makeStable(latestCheckpoint(newView.viewChanges));
    this.write(newView);
    for (const prePrepare of this.log.values()) this.prepare(prePrepare);
  }

  // Retransmission, which the paper leaves out. It follows the status messages of Castro's thesis.

  /**
   * The primary may never have seen the request that this replica is timing, for example if a faulty replica showed it
   * only to backups. Without the relay, that would depose a correct primary.
   */
  private retransmit(): void {
    this.multicast(this.status(true));
    const [request] = this.waiting.values();
    if (request !== undefined) this.send(this.primary, { type: 'request', request });
  }

  private status(wantsStatus: boolean): Status {
    const { view, isChanging, lowWatermark } = this;
    const committed = [...this.log.values()].filter((each) => this.isCommitted(each)).map(({ sequence }) => sequence);
    return { type: 'status', view, isChanging, lowWatermark, committed, wantsStatus };
  }

  private onStatus(peer: Address, status: Status): void {
    const missing: Message[] = status.wantsStatus ? [this.status(false)] : [];
    if (status.lowWatermark < this.lowWatermark) missing.push(this.stable);
    const period = this.checkpointPeriod;
    for (let sequence = this.lowWatermark + period; sequence <= this.executed.length; sequence += period) {
      missing.push(this.ownCheckpoint(sequence));
    }
    const lacksView = status.view < this.view || (status.view === this.view && status.isChanging);
    if (this.viewMessage !== null && lacksView) missing.push(this.viewMessage);
    const uncommitted = [...this.log.values()].filter(
      ({ view, sequence }) => view === status.view && !status.committed.includes(sequence),
    );
    for (const prePrepare of uncommitted) {
      missing.push(prePrepare, ...this.ownPrepares(prePrepare));
      if (this.isPrepared(prePrepare)) missing.push(this.vote('commit', prePrepare));
    }
    for (const message of missing) this.send(peer, message);
  }

  // Timers and output.

  /** During a view change the timeout starts only with 2f + 1 view-change messages, so no replica runs ahead alone. */
  private updateTimers(): void {
    const expectsProgress = this.isChanging ? this.changes.size >= this.quorum : this.waiting.size > 0;
    this.runTimer('impatient', expectsProgress, this.viewTimeoutMs * 2 ** this.backoff);
    const isBusy =
      this.isChanging || this.waiting.size > 0 || [...this.log.values()].some((each) => !this.isCommitted(each));
    this.runTimer('again', this.retransmits && isBusy, RETRANSMIT_MS);
  }

  private runTimer(timer: Timer, isNeeded: boolean, delayMs: number): void {
    if (!isNeeded) this.stopTimer(timer);
    else if (!this.timers.has(timer)) {
      this.timers.set(timer, this.now() + delayMs);
      this.setTimer(timer, delayMs);
    }
  }

  private stopTimer(timer: Timer): void {
    if (this.timers.delete(timer)) this.cancelTimer(timer);
  }

  private write(record: LogRecord): void {
    this.onRecord(record);
    this.persist(record);
  }

  private multicast(message: Message): void {
    for (const replica of this.replicas.filter((each) => each !== this.self)) this.send(replica, message);
  }

  private vote(type: Vote['type'], { view, sequence, request }: PrePrepare): Vote {
    return sign(this.self, { type, view, sequence, digest: digestOf(request) });
  }

  /** One prepare at a backup, and none at the primary. */
  private ownPrepares(prePrepare: PrePrepare): Vote[] {
    return prePrepare.from === this.self ? [] : [this.vote('prepare', prePrepare)];
  }

  private ownCheckpoint(sequence: number): Checkpoint {
    const state = this.executed.slice(0, sequence);
    return sign(this.self, { type: 'checkpoint', sequence: state.length, digest: hashHex(state) });
  }

  // Predicates.

  get view(): number {
    return this.viewMessage?.view ?? 0;
  }

  get isChanging(): boolean {
    return this.viewMessage?.type === 'view-change';
  }

  get lowWatermark(): number {
    return this.stable.state.length;
  }

  private get primary(): Address {
    return primaryOf(this.replicas, this.view);
  }

  private get nextCommitted(): PrePrepare | undefined {
    return this.committed.get(this.executed.length + 1);
  }

  /** Whether the message can have no effect, now or later. */
  isObsolete(message: Message): boolean {
    switch (message.type) {
      case 'pre-prepare':
      case 'prepare':
      case 'commit': {
        const isDecided = message.type === 'commit' ? this.isCommitted(message) : this.isPrepared(message);
        return isDecided || message.view < this.view || message.sequence <= this.lowWatermark;
      }
      case 'checkpoint':
        return message.sequence <= this.lowWatermark;
      case 'view-change':
        return this.hasBegun(message.view);
      default:
        return false;
    }
  }

  /** Whether this replica has entered `view`, or has moved past it. */
  private hasBegun(view: number): boolean {
    return view < this.view || (view === this.view && !this.isChanging);
  }

  private isBetweenWatermarks(sequence: number): boolean {
    return sequence > this.lowWatermark && sequence <= this.lowWatermark + 2 * this.checkpointPeriod;
  }

  private isPrepared({ view, sequence }: PrePrepare | Vote): boolean {
    return this.prepared.get(sequence)?.prePrepare.view === view;
  }

  private isCommitted({ view, sequence }: PrePrepare | Vote): boolean {
    return this.committed.get(sequence)?.view === view;
  }

  private votesFor(type: Vote['type'], { view, sequence, request }: PrePrepare): Vote[] {
    const digest = digestOf(request);
    return [...this.votes.values()].filter(
      (vote): vote is Vote =>
        vote.type === type && vote.view === view && vote.sequence === sequence && vote.digest === digest,
    );
  }
}
