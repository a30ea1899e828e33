import type { NodeId } from '../../../../kernel/address.ts';
import { NO_SLOT } from '../../../../replication/log.ts';
import type { Host } from '../../../../runtimes/host/host.ts';
import { formatEndpoint } from '../../../../runtimes/host/net/endpoint.ts';
import { describeCluster, LOST_DATA_REMEDY, type Refusal } from '../../../../runtimes/host/net/handshake.ts';
import { until } from '../../../api/calls/retry.ts';
import type { RunningMember } from '../../member/member.ts';
import type { MemberOptions } from '../../member/options.ts';
import {
  admit,
  clusterFlagOf,
  type Decision,
  type Duplicate,
  type EarlierRefusals,
  type Evidence,
  type ForeignPeer,
  NO_REFUSALS,
  type Own,
  type PeerRefusal,
  type Presence,
  type Remembered,
  type Stop,
  unlistedCallerAt,
} from './admit.ts';
import { EmptyLogGate } from './empty-log.ts';
import { DuplicateMemberError, explainRemoval, ForeignClusterError, LostDataError, RemovedError } from './errors.ts';
import { probeMember } from './probe.ts';
import { DUPLICATE, LOST_DATA, REMOVED, RefusalFile } from './refusal-file.ts';

/** How long a starting member waits for peers that neither answer nor refuse the connection. */
const PEER_ANSWER_MS_MAX = 2_000;

/** Gathers the evidence for `admit` from sockets and files, and carries out its decisions, for as long as a member runs. */
export class Admission {
  readonly #member: RunningMember<Host>;
  readonly #options: MemberOptions;
  readonly #isNew: boolean;
  readonly #files: {
    readonly duplicate: RefusalFile<Duplicate>;
    readonly lostData: RefusalFile<PeerRefusal>;
    readonly removed: RefusalFile<PeerRefusal>;
  };
  readonly #gate: EmptyLogGate | null;
  #refusals: EarlierRefusals = NO_REFUSALS;
  /** Keyed by name and address. */
  readonly #foreignPeers = new Map<string, ForeignPeer>();
  /** Null until the member is rejected. Resolves once the rejection is persisted and the member has failed. */
  #stopping: Promise<void> | null = null;

  /** @param member  a member that has neither listened nor dialed yet */
  constructor(member: RunningMember<Host>, options: MemberOptions, isNew: boolean) {
    this.#member = member;
    this.#options = options;
    this.#isNew = isNew;
    this.#files = {
      duplicate: new RefusalFile(DUPLICATE, member.node.guard, options.onLog),
      lostData: new RefusalFile(LOST_DATA, member.node.guard, options.onLog),
      removed: new RefusalFile(REMOVED, member.node.guard, options.onLog),
    };
    const initialMembers = this.#own.names.clusterId === '' ? clusterFlagOf(options) : null;
    const gate = initialMembers === null ? null : new EmptyLogGate(member, initialMembers);
    this.#gate = gate;
    member.awaitedMembers = () => gate?.awaited ?? [];
    member.node.handshakes.policy = {
      ...(gate !== null && { gate }),
      admit: (local, peer) => admit({ ...local, options, isNew }, peer, this.#remembered),
      unlistedCallerAt: (at) => unlistedCallerAt(at, options),
      onRefused: (refusal) => this.#onRefused(refusal),
      onForeign: (node, names, at) => this.#onForeign({ node, names, at }),
    };
  }

  /**
   * Probes for a running member with the same identity. Must finish before this member listens, or a probe of its
   * stored address could reach this member itself.
   * @throws DuplicateMemberError
   */
  async probeForOriginal(): Promise<void> {
    // Capture the membership now: a sole voter commits its new address during the probes, which would hide the stored
    // address.
    const { membership } = this.#remembered;
    await this.#loadRefusals();
    const found = new Map<NodeId, Presence>();
    for (;;) {
      const decision = this.#decide({ type: 'probes', found }, { ...this.#remembered, membership });
      if (decision.type !== 'probe') return this.#throwIfStopped();
      found.set(decision.node, await probeMember(decision, this.#own.names, this.#options.tls?.credentials ?? null));
    }
  }

  /**
   * Dials all peers, and handles no message from them until they have had the chance to reject this member. Members
   * that a disaster recovery has removed could otherwise form a quorum among themselves.
   * @throws the errors of errors.ts
   */
  async askPeers(): Promise<void> {
    const { node, lifecycle, environment } = this.#member;
    this.#member.connectPeers();
    const peers = await node.contactPeers(PEER_ANSWER_MS_MAX);
    this.#decide({ type: 'answers', accepting: peers });
    await this.#throwIfStopped();
    await this.#forgetRefusals(peers.size > 0);
    node.releaseMessages();
    void this.#gate?.reportWait();
    // `Peers` stops the member unless it soon learns that it was added again.
    await until(environment, () => !this.#remembered.hasLoggedRemoval || lifecycle.failure !== null);
    await this.#throwIfStopped();
  }

  /**
   * Skips admission and stays disconnected, for offline tools. The directory still records the cluster id from the log.
   */
  stayOffline(): void {
    this.#member.node.isolate();
    this.#member.connectPeers();
  }

  async refusalSaved(): Promise<void> {
    await this.#stopping;
  }

  get #own(): Own {
    const { node, core } = this.#member;
    const { own } = node.handshakes;
    // After a crash, only one of the log and the directory's identity may have the cluster's id.
    const clusterId = core.learner.membership.cluster || own.names.clusterId || this.#options.joins || '';
    return { ...own, names: { ...own.names, clusterId }, options: this.#options, isNew: this.#isNew };
  }

  get #remembered(): Remembered {
    const { name, node, core } = this.#member;
    const { membership } = core.learner;
    const hasLoggedRemoval = membership.removed.includes(name) && !core.isLeader;
    return { ...node.handshakes.records, membership, hasLoggedRemoval, refusals: this.#refusals };
  }

  async #loadRefusals(): Promise<void> {
    const { clusterId } = this.#own.names;
    this.#refusals = {
      duplicate: await this.#files.duplicate.load(clusterId),
      lostData: await this.#files.lostData.load(clusterId),
      removed: await this.#files.removed.load(clusterId),
    };
  }

  /**
   * @param isAccepted  whether a peer has accepted the member. If it runs on a copied directory, it has then replaced
   * the original
   */
  async #forgetRefusals(isAccepted: boolean): Promise<void> {
    const { duplicate, lostData, removed } = this.#refusals;
    // Start all deletions at once, so that none can remove a rejection that arrives and is saved meanwhile.
    await Promise.all([
      lostData !== null && this.#files.lostData.delete(),
      removed !== null && this.#files.removed.delete(),
      duplicate !== null && isAccepted && this.#files.duplicate.delete(),
    ]);
  }

  /** Calls `admit`, and stops the member if that is the decision. */
  #decide(evidence: Evidence, remembered: Remembered = this.#remembered): Decision {
    const decision = admit(this.#own, evidence, remembered);
    if (decision.type === 'stop') this.#onStop(decision);
    return decision;
  }

  #onStop(stop: Stop): void {
    const { node, names } = this.#own;
    const { duplicate, lostData } = this.#files;
    switch (stop.code) {
      case 'duplicateMember':
        return this.#stop(new DuplicateMemberError(node, stop.reason, duplicate.path), async () => {
          if (stop.record !== null) await duplicate.save(stop.record);
        });
      case 'lostData': {
        const refusal = { by: stop.by, reason: `it has lost data: ${LOST_DATA_REMEDY}`, door: '' };
        return this.#stop(new LostDataError(this.#member.core, refusal, lostData.path));
      }
      case 'removed':
        return this.#stop(new RemovedError(node));
      case 'foreignCluster': {
        const [own, other] = [describeCluster(names), describeCluster(stop.peer.names)];
        const isNew = names.clusterId === '' && this.#member.core.acceptor.log.last === NO_SLOT;
        return this.#stop(new ForeignClusterError(node, own, isNew, stop.peer.node, other));
      }
    }
  }

  #onRefused(refusal: Refusal): void {
    const { verdict, by } = refusal;
    const { node, names } = this.#own;
    const { clusterId } = names;
    const error = verdict === 'lostData' ? new LostDataError(this.#member.core, refusal) : new RemovedError(node);
    this.#stop(error, async () => {
      if (verdict === 'lostData' || clusterId !== '') await this.#files[verdict].save({ clusterId, by });
    });
  }

  #onForeign(peer: ForeignPeer): void {
    for (const [key, { node }] of this.#foreignPeers)
      if (this.#member.node.isConnected(node)) this.#foreignPeers.delete(key);
    this.#foreignPeers.set(`${peer.node} ${formatEndpoint(peer.at)}`, peer);
    this.#decide({ type: 'foreignPeers', found: [...this.#foreignPeers.values()] });
  }

  /**
   * Isolates the member immediately, because its owner may be slow to close it. Only the first rejection is recorded.
   */
  #stop(error: Error, remember: () => Promise<void> = async () => {}): void {
    this.#member.node.isolate();
    this.#stopping ??= remember().then(() => this.#member.lifecycle.fail(error));
  }

  async #throwIfStopped(): Promise<void> {
    await this.#stopping;
    const { lifecycle, core } = this.#member;
    if (lifecycle.failure !== null) throw explainRemoval(lifecycle.failure, core, this.#options.directory);
  }
}
