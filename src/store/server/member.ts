import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { readdirSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import {
  type Address,
  type AnyProcess,
  address,
  type Boot,
  DamagedRowError,
  hash,
  type Message,
  type NodeDefinition,
  type NodeId,
  nodeOf,
  processesOf,
  processOf,
} from '../../kernel/index.ts';
import {
  type Call,
  type CallOutcome,
  type Cancel,
  DEFAULT_TIMING,
  isMember,
  isPeerMessage,
  type Membership,
  type MembershipChange,
  membershipOf,
  type Outcome,
  type PaxosMessage,
  PULSE,
  type Query,
  type Question,
  Replica,
  type ReplicaOutput,
  type Room,
  type Timing,
} from '../../protocols/index.ts';
import { FORMAT } from '../../runtimes/host/format.ts';
import {
  type ClusterNames,
  describeCluster,
  type Endpoint,
  formatEndpoint,
  Host,
  ownerOf,
  type Refusal,
} from '../../runtimes/host/index.ts';
import type { Log } from '../../runtimes/host/log.ts';
import type { StoreRefusal, StoreRequest } from '../api/command_pb.ts';
import type { Operation, OperationResponse } from '../api/kv_pb.ts';
import type { WatchCreate } from '../api/watch_pb.ts';
import { CoreMachine } from '../groups/core/machine.ts';
import { ROUTER } from '../groups/map.ts';
import { growingNode } from '../groups/node.ts';
import type { Job } from '../groups/router/jobs.ts';
import { isDerived, type Told, type Unfinished } from '../machine/machine.ts';
import { GATEWAY, type GatewayMessage, messageOf, REPLICA } from '../machine/node.ts';
import type { Slices } from '../machine/past.ts';
import { TRUSTED } from '../machine/principal.ts';
import { HISTORY_COMPACTED, refuse, refuseDamaged } from '../machine/refusal.ts';
import { EVERYTHING, range } from '../machine/requests.ts';
import { isReadOnly, isRepeatable, takesRoom } from '../machine/validate.ts';
import type { Watch, WatchPart } from '../machine/watches.ts';
import {
  AnswerGoneError,
  type CallOptions,
  type Guest,
  type GuestListener,
  type Member,
  type MemberDescription,
  type MemberStatus,
  type PinnedState,
  type ResponseTo,
  UnavailableError,
} from './api.ts';
import { Calls, withLeaseId } from './calls.ts';
import { describeEvent, fieldsOf } from './describe-event.ts';
import { DiskRoom } from './disk-room.ts';
import { isMonitorMessage, MONITOR, Monitor } from './monitoring/monitor.ts';
import { type Answer, Operator } from './operator.ts';
import { checkPeerPort, type Security } from './security.ts';
import { Thrift } from './thrift.ts';
import { Turns } from './turns.ts';
import { assertKnownToAll, isUpgraded, upgradeWhenAllCan } from './upgrade.ts';
import { Upkeep, type UpkeepOptions } from './upkeep.ts';

const TIMEOUT_DEFAULT_MS = 5_000;
const CATCH_UP_MS_MAX = 1_000;
const OPERATOR = 'operator';
/** The heir is elected in much less, if there is one; but a new leader first waits out a lease, of a second at most. */
const HANDOVER_MS_MAX = 1_500;
/** Less of the log is executed again sooner than a flush is done. */
const SETTLED_BYTES_MIN = 256 * 1024;
/** A disk that takes longer is waited for no more: the log has everything. */
const SETTLE_MS_MAX = 3_000;
const LOOK_MS = 10;
/** A member that was removed has so long to say what others need: who leads now, for example. */
const FAREWELL_MS = 500;
/** Large answers under way take so much memory in all, and wait for room beyond it. */
const ANSWER_BYTES_MAX = 512 * 1024 * 1024;
/** A caller hears within this time that there is no room for its answer. */
const ROOM_PATIENCE_MS = 10_000;
/** A member that answered it has executed everything that was answered before. */
const LINEARIZABLE_READ = { type: 'query', query: range(EVERYTHING.key), consistency: 'linearizable' } as const;

export interface MemberOptions extends Security, Omit<UpkeepOptions, 'onLog'> {
  readonly name: NodeId;
  /** It is made if it is not there. Null for a member that keeps all in memory, and is gone with it. */
  readonly directory: string | null;
  /**
   * Says where each member listens for the others, this one too, when the cluster begins; null for a store that begins with
   * one. Later the cluster itself knows, and this only helps to find the others.
   */
  readonly cluster: ReadonlyMap<NodeId, Endpoint> | null;
  /** The cluster is there already, and has taken this member in. */
  readonly joins?: string;
  /** The others are lost for good: this member begins a new cluster with its data. */
  readonly forceNewCluster?: boolean;
  /** This member listens for the others here, if that is not its address in the cluster (behind a proxy, say). */
  readonly listen?: Endpoint;
  /** Only its data are wanted: it does not listen where the others look for it. */
  readonly isOffline?: boolean;
  /** The others find it here; by default as in the cluster, or where it listens. */
  readonly peerAddress?: Endpoint;
  /** This member serves clients here, for member lists; empty if nowhere. */
  readonly clientAddress?: string;
  readonly timing?: Partial<Timing>;
  /** The tokens that this member gives out expire after this time: five minutes by default. */
  readonly tokenTtlMs?: number | undefined;
  /** This member's inputs are recorded there, in no more than so many bytes, so that they can be repeated. */
  readonly recording?: { readonly directory: string; readonly bytesMax: number };
  /**
   * False for a member that is there for this process only: it does not keep the process going. One that listens for
   * others does, as any server. Default true.
   */
  readonly keepProcess?: boolean;
  /** Takes the connections of clients that come to where this member listens for the others. */
  readonly onClient?: (socket: Socket) => void;
  /** Is given what the host has to say of connections: a line each. */
  readonly onLog?: Log;
  /** The member stopped by itself: its disk failed, or a process found its state impossible. */
  readonly onFailed?: (error: Error) => void;
}

/**
 * Starts a member of a store in this process.
 * @throws errors of the host: the directory is another's, in use, damaged or not writable; the address is in use
 */
export async function startMember(options: MemberOptions): Promise<Member> {
  const { name, cluster } = options;
  const voters = cluster === null ? [name] : [...cluster.keys()].sort();
  if (!voters.includes(name)) {
    throw new RangeError(`the cluster has no member '${name}': it names ${voters.join(', ')}`);
  }
  const listen = options.listen ?? cluster?.get(name) ?? null;
  if (listen !== null) await checkPeerPort(options, listen, options.peerAddress ?? cluster?.get(name));
  let running: RunningMember | null = null;
  const calls = new Calls<Told | Unfinished>();
  const failure: { error: Error | null } = { error: null };
  const fail = (error: Error): void => {
    if (failure.error !== null) return;
    failure.error = error;
    calls.failAll(`member ${name} has stopped`);
    running?.wakeWatches();
    options.onFailed?.(error);
  };
  const foreign = new Set<NodeId>();
  const operator = new EventEmitter().setMaxListeners(0);
  const owner = options.directory === null ? null : await ownerOf(options.directory);
  const hasBegun = options.joins !== undefined || (owner !== null && owner.clusterId !== '');
  const host = await Host.open({
    node: name,
    cluster: voters.join(','),
    ...(options.joins === undefined ? {} : { clusterId: options.joins }),
    leaves: options.forceNewCluster ?? false,
    directory: options.directory,
    definition: definitionOf(options, voters, hasBegun),
    listen,
    tls: options.tls,
    peersOnly: true,
    accepts: (message, to) => (to === MONITOR ? isMonitorMessage(message) : isPeerMessage(message)),
    peers: new Map([...(cluster ?? [])].filter(([node]) => node !== name)),
    onOutput: (process, output) => {
      if (process === GATEWAY || process === ROUTER) calls.settle(output as CallOutcome);
      if (process === OPERATOR) operator.emit(String((output as Answer).id), output);
      if (process === REPLICA) running?.onReplica(output as ReplicaOutput);
    },
    onGuest: (guest, from, message) =>
      isMonitorMessage(message)
        ? running?.monitor.onMessage(nodeOf(from), message)
        : running?.onGuest(guest, from, message as PaxosMessage),
    onFatal: fail,
    mayWait: (to, message) => running?.mayWait(to, message) ?? false,
    onDisconnected: (peer) => running?.onDisconnected(peer),
    ...(options.clientAddress === undefined ? {} : { door: options.clientAddress }),
    onRefused: (refusal) =>
      fail(refusal.verdict === 'removed' ? new RemovedError(name) : new LostDataError(name, refusal)),
    // Clients are given all members of --cluster: they must not find two clusters there.
    onForeign: (peer, names) => {
      if (running === null || names.clusterId === '') return; // the peer comes again
      if (!running.counts(peer)) return;
      foreign.add(peer);
      if (!running.hasBegun || running.isMajority(foreign)) fail(new ForeignClusterError(name, peer, names));
    },
    ...(options.keepProcess === undefined ? {} : { keepProcess: options.keepProcess }),
    ...(options.onLog === undefined ? {} : { onLog: options.onLog }),
    ...(options.recording === undefined
      ? {}
      : {
          recording: {
            ...options.recording,
            subject: 'store',
            processes: [REPLICA, GATEWAY],
            onFull: () => running?.trim(),
          },
        }),
    ...(options.onClient === undefined ? {} : { onClient: options.onClient }),
  });
  running = new RunningMember(options, host, { calls, operator }, fail, failure);
  running.meet();
  if (options.recording !== undefined) running.trim();
  try {
    if (!options.isOffline) await running.listen();
  } catch (error) {
    await running.close();
    throw error;
  }
  return running;
}

function definitionOf(
  {
    name,
    cluster,
    listen,
    peerAddress,
    clientAddress: client = '',
    timing = {},
    forceNewCluster = false,
  }: MemberOptions,
  voters: string[],
  hasBegun: boolean,
): NodeDefinition {
  const to = { peer: peerAddress ?? cluster?.get(name) ?? listen ?? null, client };
  const addresses = new Map(voters.map((node) => [node, { peer: cluster?.get(node) ?? null, client: '' }]));
  const initial = hasBegun ? null : { ...membershipOf(voters, null, addresses.set(name, to)), format: FORMAT };
  const store = growingNode({ initial, timing, forceNewCluster, leavesLongAnswers: true });
  const operator = new Operator(address(name, REPLICA), { type: 'move', node: name, to });
  const definition = (boot: Boot): ReadonlyMap<string, AnyProcess> =>
    new Map<string, AnyProcess>([...processesOf(store, boot), [OPERATOR, operator]]);
  return Object.assign(definition, store);
}

class RunningMember implements Member {
  readonly name: string;
  readonly monitor: Monitor;
  readonly auth: Member['auth'];
  readonly tokenTtlMs: number | undefined;
  readonly #options: MemberOptions;
  readonly #host: Host;
  readonly #thrift = new Thrift();
  readonly #calls: Calls<Told | Unfinished>;
  readonly #guests = new Map<string, GuestListener>();
  readonly #operator: EventEmitter;
  readonly #fail: (error: Error) => void;
  readonly #failure: { readonly error: Error | null };
  /** The others are here, or were: who has left may still have to hear of it. */
  readonly #peers = new Map<NodeId, readonly Endpoint[]>();
  readonly #room: DiskRoom | null;
  readonly #upkeep: Upkeep;
  readonly #stopUpgrade: () => void;
  #nextChange = 1;
  #knowsUsers = false;
  readonly #turns: Turns;
  readonly #watchTurns: Turns = new Turns();
  #closing: Promise<void> | null = null;

  constructor(
    options: MemberOptions,
    host: Host,
    { calls, operator }: { readonly calls: Calls<Told | Unfinished>; readonly operator: EventEmitter },
    fail: (error: Error) => void,
    failure: { readonly error: Error | null },
  ) {
    this.name = options.name;
    this.#options = options;
    this.#host = host;
    this.auth = this.#machine().auth;
    this.tokenTtlMs = options.tokenTtlMs;
    this.#calls = calls;
    this.monitor = new Monitor({
      host,
      onLog: options.onLog,
      room: () => this.#room,
      replica: () => this.#replica(),
      machine: () => this.#machine(),
    });
    calls.onFailedWrite = () => {
      this.monitor.calls.failedWrites += 1;
    };
    this.#operator = operator;
    this.#fail = fail;
    this.#failure = failure;
    this.#stopUpgrade = upgradeWhenAllCan(host, this.#replica(), (change) =>
      host.deliver(REPLICA, { type: 'changeMembership', client: address(this.name, REPLICA), id: 0, change }),
    );
    this.#upkeep = new Upkeep({ member: this, host, replica: this.#replica(), machine: this.#machine() }, options);
    this.#turns = new Turns({ bytesMax: ANSWER_BYTES_MAX, patienceMs: ROOM_PATIENCE_MS });
    const { directory, onLog = () => undefined } = options;
    const tell = (room: Room): void => host.deliver(REPLICA, room);
    const { acceptor, learner } = this.#replica();
    const unflushed = (): number => acceptor.log.bytesAbove(learner.lowWater);
    this.#room = directory === null ? null : new DiskRoom(directory, unflushed, tell, onLog);
  }

  /** Tells whether this member's cluster has an id. */
  get hasBegun(): boolean {
    return this.#replica().learner.membership.cluster !== '';
  }

  get isGrown(): boolean {
    return this.#machine().isGrown;
  }

  get knowsUsers(): boolean {
    return this.#knowsUsers;
  }

  /** Tells whether another node is a member, as far as is known here. */
  counts(node: NodeId): boolean {
    return isMember(this.#replica().learner.membership, node);
  }

  isMajority(nodes: ReadonlySet<NodeId>): boolean {
    const { voters } = this.#replica().learner.membership;
    return 2 * voters.filter((node) => nodes.has(node)).length > voters.length;
  }

  /** Has the replica keep little in memory, so that its state is soon written down. */
  trim(): void {
    this.#host.deliver(REPLICA, { type: 'trim' });
  }

  onDisconnected(node: NodeId): void {
    for (const process of [REPLICA, PULSE]) this.#host.deliver(process, { type: 'disconnected', node });
  }

  onReplica(output: ReplicaOutput): void {
    if (output.type === 'trimmed') return this.#host.record();
    this.monitor.onReplica(output);
    const { timing, onLog } = this.#options;
    const { voters, learners } = this.#replica().learner.membership;
    const isItself = output.type === 'following' && output.leader === this.name; // which its election has said
    const isNews = voters.length + learners.length === 1 ? output.type === 'damaged' : !isItself;
    if (isNews) onLog?.(describeEvent(output, { ...DEFAULT_TIMING, ...timing }), fieldsOf(output));
    if (output.type === 'following') this.#leaderFound(address(output.leader, REPLICA));
    if (output.type !== 'leading') this.meet();
    for (const guest of this.#guests.values()) guest.onChange();
  }

  #leaderFound(leader: Address): void {
    const { round } = this.#replica().acceptor.promised;
    for (const process of [OPERATOR, GATEWAY]) this.#host.deliver(process, { type: 'leaderFound', leader, round });
  }

  /** A member of a cluster that was not told where to listen does so where the others look for it. */
  async listen(): Promise<void> {
    const { addresses } = this.#replica().learner.membership;
    const at = addresses.get(this.name)?.peer ?? null;
    if (this.#host.endpoint !== null || at === null || addresses.size === 1) return;
    await checkPeerPort(this.#options, at);
    await this.#host.listen(at);
    this.#options.onLog?.(`listens for the other members at ${formatEndpoint(at)}, where they look for it`, {
      level: 'info',
      event: 'listening',
    });
  }

  /** The members are known, or others. Each is looked for where it says that it is, and where the operator says so. */
  meet(): void {
    const { membership } = this.#replica().learner;
    const { cluster, addresses, removed } = membership;
    this.#knowsUsers ||= isMember(membership, this.name) && this.#replica().catchUp.receiving === null;
    if (cluster !== '') this.#host.identify(cluster);
    if (cluster !== '' && isUpgraded(membership)) this.#host.upgrade();
    for (const [node, { peer }] of addresses) if (peer !== null) this.#peers.set(node, [peer]);
    for (const [node, peer] of this.#options.cluster ?? []) {
      const [known] = this.#peers.get(node) ?? [];
      if (cluster === '' || isMember(membership, node))
        this.#peers.set(node, known === undefined ? [peer] : [peer, known]);
    }
    this.#host.setPeers(this.#peers, new Set(removed));
    if (removed.includes(this.name) && !this.#replica().isLeader) {
      setTimeout(FAREWELL_MS, undefined, { ref: false }).then(() => this.#fail(new RemovedError(this.name)));
    }
  }

  async changeMembers(
    change: MembershipChange,
    { timeoutMs = TIMEOUT_DEFAULT_MS }: Pick<CallOptions, 'timeoutMs'> = {},
  ): Promise<string | null> {
    this.#assertRunning();
    const id = this.#nextChange;
    this.#nextChange += 1;
    const answered = once(this.#operator, String(id));
    this.#host.deliver(OPERATOR, { type: 'ask', id, change, timeoutMs });
    const [{ refused, attempts }] = (await answered) as [Answer];
    // The first of several copies may have been the one that changed it.
    return attempts > 1 && isMade(change, this.#replica().learner.membership) ? null : refused;
  }

  async call<Request extends StoreRequest>(
    request: Request,
    { signal, timeoutMs = TIMEOUT_DEFAULT_MS, ...options }: CallOptions = {},
  ): Promise<ResponseTo<Request> | StoreRefusal> {
    if (request.type === 'leaseGrant' && request.id === 0n) {
      const { encoded: _, ...others } = options;
      return this.call(withLeaseId(request), { ...others, timeoutMs, ...(signal && { signal }) });
    }
    if (this.#upkeep.needsAlarm && takesRoom(request)) await this.#upkeep.raiseAlarm();
    this.#assertRunning();
    signal?.throwIfAborted();
    const message = messageOf(request, { ...options, isLong: this.#machine().isLongToRead(request) });
    if (message.type === 'refused') return message;
    if (message.type === 'call') assertKnownToAll(request, this.#replica().learner.membership);
    const isCores = !this.isGrown || request.type === 'auth' || request.type === 'setAlarm';
    let answer = isCores ? await this.#send(message, timeoutMs, signal) : null;
    if (answer === null || (answer.type === 'refused' && answer.code === 'moved')) {
      const job = { type: 'request', request, principal: options.principal ?? TRUSTED } as const;
      answer = await this.run<Told>(job, { timeoutMs, ...(signal && { signal }) });
    }
    return this.#finish(request, answer, { ...options, timeoutMs, ...(signal === undefined ? {} : { signal }) });
  }

  async run<Reply>(job: Job, { signal, timeoutMs = TIMEOUT_DEFAULT_MS }: CallOptions = {}): Promise<Reply> {
    this.#assertRunning();
    signal?.throwIfAborted();
    return this.#calls.start(
      job.type === 'request' ? isRepeatable(job.request) : job.type !== 'order',
      signal,
      (id) => this.#host.deliver(ROUTER, { type: 'route', id, job, timeoutMs }),
      (id) => this.#host.deliver(ROUTER, { type: 'cancel', id }),
    ) as Promise<Reply>;
  }

  async catchUp(timeoutMs: number = CATCH_UP_MS_MAX): Promise<boolean> {
    if (this.#failure.error !== null || this.#closing !== null) return false;
    return this.#send(LINEARIZABLE_READ, timeoutMs).then(
      () => true,
      () => false,
    );
  }

  #send(message: GatewayMessage, timeoutMs: number, signal?: AbortSignal): Promise<Told | Unfinished> {
    return this.#calls.start(
      message.type !== 'call',
      signal,
      (id) => this.#toGateway({ ...message, id, timeoutMs }),
      (id) => this.#toGateway({ type: 'cancel', id }),
    );
  }

  /** Tells a long answer from this member's own copy of the store, while it does everything else. */
  async #finish<Request extends StoreRequest>(
    request: Request,
    answer: Told | Unfinished,
    { signal, ended, timeoutMs = TIMEOUT_DEFAULT_MS }: CallOptions,
  ): Promise<ResponseTo<Request> | StoreRefusal> {
    if (answer.type !== 'unfinished' && answer.type !== 'answerGone') return answer as ResponseTo<Request>;
    const isRead = isReadOnly(request);
    let why = HISTORY_COMPACTED;
    if (answer.type === 'unfinished') {
      try {
        const told = await this.#tell(request, answer.outcome, timeoutMs, signal, ended);
        if (told.type !== 'answerGone') return told as ResponseTo<Request>;
      } catch (thrown) {
        if (thrown instanceof DamagedRowError && isRead && this.#replica().isAlone) return refuseDamaged(thrown);
        const error = thrown instanceof DamagedRowError ? this.#replaceRow(thrown) : thrown;
        if (isRead || signal?.aborted || !(error instanceof UnavailableError)) throw error;
        why = error.message.replace(/^not executed: /, '');
      }
    }
    if (isRead) return refuse('compacted');
    throw new AnswerGoneError(answer.type === 'answerGone' ? answer.revision : (answer.outcome[0] ?? 0), why);
  }

  #replaceRow({ row, message }: DamagedRowError): UnavailableError {
    this.#host.deliver(REPLICA, { type: 'damaged', row });
    return new UnavailableError(`not executed: ${message}`);
  }

  async #tell(
    request: StoreRequest,
    outcome: Outcome,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    ended: Promise<void> | undefined,
  ): Promise<Told> {
    const machine = this.#machine();
    if (machine.isGrown) return this.run({ type: 'tell', request, outcome }, { timeoutMs, ...(signal && { signal }) });
    const [revision = 0] = outcome;
    const told = () => this.#turns.run(this.#whileRunning(machine.tell(request, outcome)), signal, ended);
    if (machine.versions.revision < revision) await this.#send(LINEARIZABLE_READ, timeoutMs, signal);
    const isMadeUp = machine.versions.revision < revision || (outcome[1] ?? 0) > machine.versions.rows;
    if (isMadeUp) return { type: 'answerGone', revision };
    try {
      return await told();
    } catch (error) {
      if (!(error instanceof DamagedRowError) || !isDerived(error)) throw error;
      this.#replaceRow(error);
      await this.#send(LINEARIZABLE_READ, timeoutMs, signal); // answered when the index is made again
      return told();
    }
  }

  *#whileRunning<T>(slices: Slices<T>): Slices<T> {
    for (;;) {
      this.#assertRunning();
      if (this.#replica().catchUp.receiving !== null) {
        throw new UnavailableError(`not executed: member ${this.name} lags and is being sent what it lacks`);
      }
      const { done, value } = slices.next();
      if (done) return value;
      yield value;
    }
  }

  tell(request: Operation, outcome: Outcome, options: CallOptions = {}): Promise<OperationResponse | StoreRefusal> {
    this.#assertRunning();
    return this.#finish(request, { type: 'unfinished', outcome }, options);
  }

  admit(listener: GuestListener): Guest | null {
    const { learner } = this.#replica();
    if (!this.#knowsUsers || !isUpgraded(learner.membership)) return null;
    const name = randomBytes(6).toString('base64url'); // an answer may come for a guest of an earlier life
    const from = address(this.name, name);
    this.#guests.set(name, listener);
    return {
      address: from,
      // A member of the last release may have been the one to begin the cluster since.
      send: (message) => isUpgraded(learner.membership) && this.#fromGuest(from, message),
      isLongToRead: (request) => this.#machine().isLongToRead(request),
      queuedEvents: () => this.#host.queuedEvents,
      leave: () => this.#guests.delete(name),
    };
  }

  #fromGuest(from: Address, message: PaxosMessage): void {
    const command = message.type === 'request' && this.#upkeep.needsAlarm ? message.command : null;
    if (command?.type === 'execute' && this.#machine().takesRoom(command.body))
      void this.#upkeep.raiseAlarm().then(() => this.#host.deliver(REPLICA, message, from));
    else this.#host.deliver(REPLICA, message, from);
  }

  onGuest(name: string, from: Address, message: PaxosMessage): void {
    this.#guests.get(name)?.onMessage(from, message);
  }

  #assertRunning(): void {
    if (this.#failure.error === null && this.#closing === null) return;
    throw new UnavailableError(`not executed: member ${this.name} is ${this.#closing ? 'closed' : 'stopped'}`);
  }

  #toGateway(message: Call | Query | Question | Cancel): void {
    this.#host.deliver(GATEWAY, message);
  }

  openWatch(request: WatchCreate, wake: () => void): Watch {
    this.#assertRunning();
    return this.#machine().openWatch(request, wake);
  }

  async readWatch(watch: Watch): Promise<WatchPart> {
    const slices = this.#whileRunning(this.#machine().readWatch(watch));
    if (watch.arrived === null) return this.#watchTurns.run(slices);
    const { done, value } = slices.next();
    if (done) return value;
    throw new Error('what has arrived is read at once');
  }

  closeWatch(watch: Watch): void {
    this.#machine().closeWatch(watch);
  }

  wakeWatches(): void {
    this.#machine().wakeWatches();
  }

  status(): MemberStatus {
    const replica = this.#replica();
    const { acceptor, learner, election } = replica;
    const { membership } = learner;
    const { revision, compactRevision, bytes } = this.#machine().stats();
    const { leader } = election;
    const { directory } = this.#options;
    return {
      clusterId: BigInt(`0x0${membership.cluster || (this.#options.joins ?? '')}`),
      memberId: idOf(membership.cluster, this.name),
      name: this.name,
      members: [
        ...membership.voters.map((node) => describe(node, false, membership)),
        ...membership.learners.map((node) => describe(node, true, membership)),
      ],
      removed: membership.removed,
      leader,
      leaderId: leader === null ? 0n : idOf(membership.cluster, leader),
      round: acceptor.promised.round,
      chosenSlot: learner.chosen,
      appliedSlot: learner.chosen,
      revision,
      compactRevision,
      isFull: replica.isFull || this.#machine().alarms.length > 0,
      alarms: this.#machine().alarms,
      quotaBytes: this.#options.quotaBytes ?? 0,
      // Asked of the disk by those only who want to know: every failed call looks at the status, and health all the time.
      get storageBytes() {
        return directory === null ? bytes : Math.max(bytesBelow(join(directory, 'storage')), bytes);
      },
      storageBytesInUse: bytes,
      sessions: learner.sessions.sessions.size,
      sessionBytes: learner.sessions.bytes,
      answerBytes: this.#turns.bytes,
    };
  }

  #machine(): CoreMachine {
    const { machine } = this.#replica().learner;
    if (!(machine instanceof CoreMachine)) throw new Error('a member executes a store');
    return machine;
  }

  mayWait(to: Address, { type }: Message): boolean {
    if (type !== 'accept' || processOf(to) !== REPLICA) return false;
    return this.#thrift.mayWait(nodeOf(to), this.#replica().leader.term?.proposals);
  }

  #replica(): Replica {
    const replica = this.#host.inspect(REPLICA);
    if (!(replica instanceof Replica)) throw new Error('a member has a replica');
    return replica;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  reclaim(): Promise<void> {
    this.#assertRunning();
    return this.#upkeep.reclaim();
  }

  async pin(): Promise<PinnedState> {
    this.#assertRunning();
    await this.#send(LINEARIZABLE_READ, TIMEOUT_DEFAULT_MS);
    return this.#upkeep.pin();
  }

  async handOver(heir?: NodeId): Promise<void> {
    const hasHeir = () => this.#replica().learner.membership.voters.length > 1;
    if (this.#failure.error !== null || !this.#replica().isLeader || !hasHeir()) return;
    this.#host.deliver(REPLICA, { type: 'abdicate', ...(heir === undefined ? {} : { heir }) });
    const untilMs = performance.now() + HANDOVER_MS_MAX;
    const isUnderWay = () => [null, this.name].includes(this.#replica().election.leader);
    do await setTimeout(LOOK_MS);
    while (this.#failure.error === null && isUnderWay() && performance.now() < untilMs);
  }

  /** Makes what is executed durable where the next start takes it up, and need not execute it again. */
  async #settle(): Promise<void> {
    const { chosen, bytesSinceFlush } = this.#replica().learner;
    if (bytesSinceFlush < SETTLED_BYTES_MIN) return;
    const untilMs = performance.now() + SETTLE_MS_MAX;
    while (this.#failure.error === null && this.#replica().learner.lowWater < chosen && performance.now() < untilMs) {
      this.#host.deliver(REPLICA, { type: 'settle' });
      await setTimeout(LOOK_MS);
    }
  }

  /** A leader hands over first, so that the others need not wait for its lease to run out. */
  async #close(): Promise<void> {
    this.#stopUpgrade();
    this.#room?.close();
    this.#upkeep.close();
    this.monitor.close();
    await this.handOver();
    await this.#settle();
    await this.#host.close();
    this.#calls.failAll(`member ${this.name} was closed`);
  }
}

function isMade(change: MembershipChange, { voters, learners }: Membership): boolean {
  const { type, node } = change;
  if (type === 'remove') return !voters.includes(node) && !learners.includes(node);
  return type === 'promote' ? voters.includes(node) : type !== 'move' && learners.includes(node);
}

/** The others can't count on what this member promised, and take no more from it. */
export class LostDataError extends Error {
  readonly code = 'lostData';
  /** Finds where a member serves clients that can take in a new one; empty if none does. */
  readonly door: string;

  constructor(member: NodeId, { by, door, reason }: Refusal) {
    super(`member "${member}" has stopped, as "${by}" refuses it: ${reason}`);
    this.door = door;
  }
}

class RemovedError extends Error {
  readonly code = 'removed';

  constructor(member: NodeId) {
    super(
      `member "${member}" has stopped: it was removed from its cluster. Delete its data; to have this machine in the cluster ` +
        "again, start it on another directory with 'npx coterie serve --join HOST:PORT'",
    );
  }
}

class ForeignClusterError extends Error {
  readonly code = 'foreignCluster';

  constructor(member: NodeId, peer: NodeId, names: ClusterNames) {
    super(
      `member "${member}" has stopped: "${peer}", which --cluster names as well, belongs to ${describeCluster(names)}, ` +
        `and "${member}" does not. To become a member there, start it on an empty directory, with --join in place of --cluster`,
    );
  }
}

function describe(name: NodeId, learner: boolean, { cluster, addresses }: Membership): MemberDescription {
  const { peer = null, client = '' } = addresses.get(name) ?? {};
  const peerAddress = peer === null ? '' : `${peer.host}:${peer.port}`;
  return { id: idOf(cluster, name), name, peerAddress, clientAddress: client, learner };
}

function bytesBelow(directory: string): number {
  const names = readdirSync(directory, { encoding: 'utf8', recursive: true });
  const files = names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false }));
  return files.reduce((bytes, file) => bytes + (file?.isFile() ? file.size : 0), 0);
}

/** Makes a stable id of 63 bits that is not 0, as etcd's clients want for clusters and members. */
function idOf(...names: readonly string[]): bigint {
  const { high, low } = hash(names);
  const id = ((BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)) & 0x7fff_ffff_ffff_ffffn;
  return id === 0n ? 1n : id;
}
