import type { NodeId } from '../../../../kernel/address.ts';
import { equal } from '../../../../kernel/data/equal.ts';
import { everyone, isMember, type Membership, REMOVED_MAX } from '../../../../replication/membership/membership.ts';
import { type Endpoint, parseEndpoint, splitScheme } from '../../../../runtimes/host/net/endpoint.ts';
import { possibleAddresses } from '../../../api/instance-names.ts';
import { checkPeerAddress } from '../../../machine/member-checks.ts';
import { clusterFormat } from '../../keyspace/cluster-format.ts';
import type { MemberContext } from '../../keyspace/keyspace.ts';
import { instancesOf } from '../../member/kind.ts';
import type { MemberOptions } from '../../member/options.ts';
import { RemovedError } from './errors.ts';

/** How long a removed member keeps running, so that its last messages, such as redirects to the new leader, get out. */
const REMOVAL_GRACE_MS = 500;
/** How long a member that starts as removed has to learn from the log that it was added again. */
const REJOIN_GRACE_MS = 5_000;

/** Keeps the node's peer connections in step with the core's replicated membership. */
export class Peers {
  readonly #context: MemberContext;
  /** Addresses from the member's options. */
  readonly #configured: ReadonlyMap<NodeId, Endpoint>;
  readonly #instances: ReadonlyMap<string, Endpoint> | undefined;
  readonly #storedAtStart: Membership['addresses'];
  /** While true, the node is given no peers, so that the member can first check that it is not a duplicate. */
  #isHeld: boolean;
  /** Addresses to try for each peer. Recently removed members stay, because they may not have learned of their removal yet. */
  readonly #addresses = new Map<NodeId, readonly Endpoint[]>();

  /** Nodes that a disaster recovery has declared lost. Their logs may contradict ours, so they get no grace period. */
  readonly #lost = new Set<NodeId>();
  #graceMs = REJOIN_GRACE_MS;

  constructor(context: MemberContext, { cluster, kind }: MemberOptions, isHeld: boolean) {
    this.#context = context;
    this.#configured = cluster ?? new Map();
    this.#instances = instancesOf(kind);
    this.#storedAtStart = context.core.learner.membership.addresses;
    this.#isHeld = isHeld;
  }

  release(): void {
    this.#isHeld = false;
    this.sync();
  }

  /** Adds members that this member's own copy of the membership may lack. */
  add(members: ReadonlyMap<NodeId, Endpoint>): void {
    for (const [name, at] of members) if (!this.#addresses.has(name)) this.#addresses.set(name, [at]);
    this.sync();
  }

  disconnect(lost: readonly NodeId[]): void {
    for (const name of lost) this.#lost.add(name);
    this.sync();
  }

  /** Applies the current membership. Each peer is tried at its configured address and at the one that it advertises. */
  sync(): void {
    if (this.#isHeld) return;
    const { node, core } = this.#context;
    const { membership } = core.learner;
    const { cluster: clusterId, addresses, removed } = membership;
    if (clusterId !== '') {
      node.identify(clusterId);
      node.upgrade(clusterFormat(membership));
    }
    for (const [name, { peer, advertised }] of addresses) {
      const others = advertised?.peerUrls.slice(1).flatMap((url) => parseEndpoint(splitScheme(url).rest) ?? []) ?? [];
      if (peer !== null && checkPeerAddress(peer) === null)
        this.#addresses.set(name, [...this.#withInstances(name, peer), ...others]);
    }
    for (const [name, configured] of this.#configured) {
      if (clusterId !== '' && !isMember(membership, name)) continue;
      const known = this.#addresses.get(name) ?? [];
      this.#addresses.set(name, [configured, ...known.filter((at) => at !== configured)]);
    }
    const listed = new Set([...everyone(membership), ...removed]);
    if (removed.length >= REMOVED_MAX)
      for (const name of this.#addresses.keys()) if (!listed.has(name)) this.#addresses.delete(name);
    for (const name of this.#lost) this.#addresses.delete(name);
    node.setPeers(this.#addresses, new Set(removed));
    if (!removed.includes(node.node)) this.#graceMs = REMOVAL_GRACE_MS;
    else if (!core.isLeader) this.#stopIfStillRemoved();
  }

  /** Returns a peer's stored address and those of the instances that may run it. The more recent information comes first. */
  #withInstances(name: NodeId, stored: Endpoint): Endpoint[] {
    if (this.#instances === undefined) return [stored];
    const possible = possibleAddresses(name, everyone(this.#context.core.learner.membership), this.#instances);
    const further = possible.filter((at) => !equal(at, stored));
    const isOutdated = further.length === possible.length && equal(stored, this.#storedAtStart.get(name)?.peer);
    return isOutdated ? [...further, stored] : [stored, ...further];
  }

  /**
   * Stops this member at the end of the grace period after its removal. If it was added back in the meantime it keeps
   * running, because it may already be a voter again.
   */
  #stopIfStillRemoved(): void {
    const { node, core, lifecycle, environment } = this.#context;
    environment.setTimer(this.#graceMs, () => {
      if (core.learner.membership.removed.includes(node.node)) lifecycle.fail(new RemovedError(node.node));
    });
  }
}
