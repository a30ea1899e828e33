/**
 * Simulates the TCP transport between members, and the monitor's pings. Two members are connected once one has the
 * other's address, and the real `admit` accepts both. Relays and copied directories are not simulated.
 */
import type { NodeId } from '../../../src/kernel/address.ts';
import {
  currentIncarnation,
  type IncarnationHistory,
  type LastSeen,
} from '../../../src/runtimes/host/directory/incarnations.ts';
import type { Endpoint } from '../../../src/runtimes/host/net/endpoint.ts';
import { helloTo } from '../../../src/runtimes/host/net/handshake.ts';
import type { Reachability } from '../../../src/store/api/member-status.ts';
import type { MemberOptions } from '../../../src/store/server/member/options.ts';
import { admit, unlistedCallerAt } from '../../../src/store/server/membership/admission/admit.ts';
import type { VirtualTime } from '../../support/virtual-time.ts';

const CONNECT_MS = 5;
/** Time until a stalled peer is detected: the third unanswered ping is sent two to three seconds into a stall. */
const MISSED_PINGS_MS = 2_500;
/** For this long after its start, a member does not know whether a peer without a connection is down. */
const CONNECTING_MS = 3_000;

/** The data that a directory stores for peer handshakes. */
export interface Credentials {
  readonly node: NodeId;
  clusterId: string;
  history: IncarnationHistory;
  readonly lastSeen: Map<NodeId, LastSeen>;
}

/** The peer port of a running member. */
export interface PeerPort {
  readonly host: { readonly name: string; readonly stalledAtMs: number | null };
  readonly stored: Credentials;
  readonly options: MemberOptions;
  readonly startedAtMs: number;
  readonly connections: Map<NodeId, PeerPort>;
  /** Time at which this member detects the loss of each former connection, by peer. */
  readonly lostAtMs: Map<NodeId, number>;
  peers: ReadonlyMap<NodeId, readonly Endpoint[]>;
  removed: ReadonlySet<NodeId>;
  onRefused(code: string, reason: string): void;
}

export class PeerNetwork {
  readonly #time: VirtualTime;
  readonly #ports = new Set<PeerPort>();

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  listen(port: PeerPort): void {
    this.#ports.add(port);
    this.redial();
  }

  /** @param isSilent  whether the peers get no notice, as after a power cut */
  close(port: PeerPort, isSilent: boolean): void {
    this.#ports.delete(port);
    const silentSinceMs = port.host.stalledAtMs ?? this.#time.simulation.nowMs;
    for (const peer of port.connections.values()) {
      peer.connections.delete(port.stored.node);
      peer.lostAtMs.set(port.stored.node, silentSinceMs + (isSilent ? MISSED_PINGS_MS : 0));
    }
    port.connections.clear();
  }

  /** Reconnects the members. Call it after any change that may allow a new connection. */
  redial(): void {
    this.#time.simulation.after(CONNECT_MS, () => {
      const awake = [...this.#ports].filter(({ host }) => host.stalledAtMs === null);
      for (const caller of awake) for (const callee of awake) if (caller !== callee) dial(caller, callee);
      this.#time.wake();
    });
  }

  reachability(from: PeerPort, node: NodeId): Reachability {
    const { nowMs } = this.#time.simulation;
    const peer = from.connections.get(node);
    const lostAtMs = peer === undefined ? from.lostAtMs.get(node) : (peer.host.stalledAtMs ?? nowMs) + MISSED_PINGS_MS;
    if (lostAtMs === undefined) return nowMs - from.startedAtMs < CONNECTING_MS ? 'unknown' : 'unreachable';
    return nowMs < lostAtMs ? 'reachable' : 'unreachable';
  }
}

function dial(caller: PeerPort, callee: PeerPort): void {
  const { node } = callee.stored;
  if (caller.connections.has(node) || !caller.peers.get(node)?.some(({ host }) => host === callee.host.name)) return;
  const unlistedCaller = unlistedCallerAt(callee.options.peerAddress, caller.options);
  if (!accepts(callee, caller, { expected: null, unlistedCaller })) return;
  if (!accepts(caller, callee, { expected: node })) return;
  connect(caller, callee);
  connect(callee, caller);
}

function accepts(receiver: PeerPort, sender: PeerPort, { expected, unlistedCaller = undefined }): boolean {
  const { node } = receiver.stored;
  const greeting = { ...helloTo(node, describeSelf(sender), recordOf(node, sender).lastSeen), unlistedCaller };
  const handshake = { type: 'handshake', greeting, expected, needsProof: false } as const;
  const decision = admit(describeSelf(receiver), handshake, { recordOf: (peer) => recordOf(peer, receiver) });
  if (decision.type !== 'refuse') return true;
  if (decision.ownRefusal) receiver.onRefused(decision.ownRefusal.verdict, decision.reason);
  else if (decision.verdict) sender.onRefused(decision.verdict, decision.reason);
  return false;
}

function connect(port: PeerPort, peer: PeerPort): void {
  const { node, history } = peer.stored;
  port.connections.set(node, peer);
  port.stored.lastSeen.set(node, { starts: history.starts, incarnation: currentIncarnation(history), walBatches: 0 });
}

function describeSelf({ stored: { node, clusterId, history }, options }: PeerPort) {
  return { node, history, names: { cluster: 'service', clusterId }, options, isNew: history.starts === 1 };
}

function recordOf(peer: NodeId, { stored, peers, removed, connections, lostAtMs }: PeerPort) {
  const lastSeen = stored.lastSeen.get(peer) ?? null;
  return {
    isPeer: peers.has(peer),
    isRemoved: removed.has(peer),
    endpoints: peers.get(peer) ?? [],
    lastSeen,
    incarnation: connections.has(peer) || lostAtMs.has(peer) ? lastSeen.incarnation : null,
    isConnected: connections.has(peer),
  };
}
