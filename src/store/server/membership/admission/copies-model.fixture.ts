/**
 * A model of the checks that keep a copied data directory out of its original's cluster.
 *
 * Members a, b and c run in production. The copy of a is a', and starts in staging. A node's `cluster`, if it has one,
 * lists the three addresses of the site at which it runs. A scenario lists events, each of which happens at most once,
 * and running nodes dial each other at any time. A run ends when a copy connects with an original.
 *
 * The real `admit` makes every decision, from the options of a real start. The model supplies the network and the
 * disks, and carries out the decisions as admission.ts and the host do. Left out: relays, call-backs, paused processes,
 * copies that are given a production address, and the second for which a peer may not have saved what it has seen.
 */
import assert from 'node:assert/strict';
import type { Model } from '../../../../exports/check.ts';
import { clone } from '../../../../kernel/data/clone.ts';
import { membershipOf } from '../../../../replication/membership/membership.ts';
import type { Incarnation, LastSeen } from '../../../../runtimes/host/directory/incarnations.ts';
import type { Endpoint } from '../../../../runtimes/host/net/endpoint.ts';
import { type Greeting, type HandshakeDecision, type Hello, helloTo } from '../../../../runtimes/host/net/handshake.ts';
import type { MemberOptions } from '../../member/options.ts';
import {
  admit,
  type Decision,
  type EarlierRefusals,
  type Evidence,
  NO_REFUSALS,
  type Own,
  type Presence,
  type Remembered,
  unlistedCallerAt,
} from './admit.ts';

const CLUSTER = { cluster: 'a,b,c', clusterId: 'c1' };
const NAMES = ['a', 'b', 'c'] as const;
/** Scaled down from 64, so that two starts push an incarnation into the archive. */
const INCARNATIONS_MAX = 2;

type Name = (typeof NAMES)[number];
type Id = Name | `${Name}'`;
/** A member has one address at each site, so the site stands for the address. */
type Site = 'production' | 'staging' | 'new';

export type Event =
  /** `move` starts a member at the new site. `announce` stores a node's address in the membership. */
  | `${'copy' | 'start' | 'move' | 'announce' | 'kill' | 'close'} ${Id}`
  /** A start during which no other node can be reached. */
  | `startIsolated ${Id}`
  /** In a `write`, the first node logs a batch and acknowledges it to the second. */
  | `${'write' | 'disconnect' | 'dial'} ${Id} ${Id}`;

/** The options with which each command restarts a member, given its address and those of its site. */
export const WAYS_TO_START = {
  'serve --cluster': (_name, _at, cluster) => ({ cluster }),
  'open()': (name, at, instances) => ({
    cluster: new Map([[name, at]]),
    joins: CLUSTER.clusterId,
    kind: { type: 'instance', instances },
  }),
  'serve --peer': (_name, at) => ({ listen: at, peerAddress: at }),
  'serve --join': (name, at) => ({ cluster: new Map([[name, at]]), joins: CLUSTER.clusterId, peerAddress: at }),
  'coterie etcd': (_name, at) => ({ announces: false, peerListeners: [{ at, tls: null }] }),
} satisfies Record<string, (name: Name, at: Endpoint, site: Map<string, Endpoint>) => Partial<MemberOptions>>;

export type WayToStart = keyof typeof WAYS_TO_START;

/** The parts that a mutation test may replace: the admission decisions, and two behaviours of the host. */
export interface Implementation {
  readonly admit: typeof admit;
  readonly logsClosingBatch: boolean;
  readonly confirmsHandshakes: boolean;
}

const REAL: Implementation = { admit, logsClosingBatch: true, confirmsHandshakes: true };

export interface Scenario {
  readonly events: readonly Event[];
  /** Default: the events happen in any order. */
  readonly isOrdered?: boolean;
  /** Default: `serve --cluster`. */
  readonly way?: WayToStart;
  readonly mutant?: Partial<Implementation>;
}

interface Directory {
  readonly incarnations: Incarnation[];
  walBatches: number;
  readonly lastSeen: Record<Name, LastSeen>;
  readonly addresses: Record<Name, Site>;
  refusals: EarlierRefusals;
}

/** Ghost state: what has really happened to a node. Only the checked properties read it. */
interface Facts {
  wasRefused: boolean;
  /** The members with which it has lost its connection since it started. */
  sawLeave: Record<Name, boolean>;
  /**
   * State of the original when this copy first started. It also counts as unreachable if the copy does not know its
   * address.
   */
  originalAtFirstStart: 'running' | 'unreachable' | 'down' | null;
  /** Whether the original member has written, restarted or closed since this copy was taken. */
  isOutdated: boolean;
  /** The members that have received a message from the original since this copy was taken. */
  readonly witnesses: Record<Name, boolean>;
}

export interface Node {
  readonly id: Id;
  readonly name: Name;
  readonly directory: Directory;
  /** Null while the node is down. */
  site: Site | null;
  readonly connections: Record<Name, Id | null>;
  /** The incarnation of each member on the latest connection since this node started. */
  met: Record<Name, string | null>;
  readonly facts: Facts;
}

export interface State {
  /** Sorted by id. */
  readonly nodes: Node[];
  readonly eventsLeft: Event[];
}

export function copiesModel(scenario: Scenario): Model<State, Event> {
  const { events, isOrdered = false, way = 'serve --cluster', mutant } = scenario;
  return {
    initial: () => [{ nodes: NAMES.map(runningMember), eventsLeft: [...events] }],
    actions(state) {
      if (intrusions(state).length > 0) return [];
      const due = new Set(isOrdered ? state.eventsLeft.slice(0, 1) : state.eventsLeft);
      const dials = state.nodes.flatMap((node) =>
        dialledBy(node, state, way).map((peer): Event => `dial ${node.id} ${peer.id}`),
      );
      return [...due.values().filter((event) => isEnabled(event, state)), ...dials];
    },
    next(before, event) {
      const state = clone(before);
      if (state.eventsLeft.includes(event)) state.eventsLeft.splice(state.eventsLeft.indexOf(event), 1);
      new Transition(state, way, { ...REAL, ...mutant }).apply(event);
      return state;
    },
  };
}

/** Returns the connections between a copy and an original member. */
export function intrusions(state: State): { readonly copy: Node; readonly member: Node }[] {
  return state.nodes
    .filter(isCopy)
    .flatMap((copy) => peersOf(copy, state).flatMap((member) => (isCopy(member) ? [] : [{ copy, member }])));
}

class Transition {
  readonly #state: State;
  readonly #way: WayToStart;
  readonly #code: Implementation;

  constructor(state: State, way: WayToStart, code: Implementation) {
    this.#state = state;
    this.#way = way;
    this.#code = code;
  }

  apply(event: Event): void {
    const { type, node, peer } = parse(event, this.#state);
    assert(node !== undefined);
    const home = isCopy(node) ? 'staging' : 'production';
    if (type === 'copy') return this.#copy(node);
    if (type === 'start' || type === 'startIsolated') return this.#start(node, home, type === 'startIsolated');
    if (type === 'move') return this.#start(node, 'new', false);
    if (type === 'announce') return this.#announce(node);
    if (type === 'kill') return this.#stop(node);
    if (type === 'close') return this.#close(node);
    assert(peer !== undefined);
    if (type === 'write') this.#log(node, 1, [peer]);
    else if (type === 'dial') this.#contact(node, [peer]);
    else disconnect(node, peer);
  }

  #copy({ name, directory }: Node): void {
    this.#state.nodes.push(stoppedNode(`${name}'`, name, clone(directory)));
    this.#state.nodes.sort((one, other) => (one.id < other.id ? -1 : 1));
  }

  #start(node: Node, site: Site, isIsolated: boolean): void {
    const { id, name, directory, facts } = node;
    const twin = this.#state.nodes.find((other) => other.name === name && other.site !== null);
    const reachesTwin = !isIsolated && twin?.site === directory.addresses[name];
    const running = reachesTwin ? 'running' : 'unreachable';
    if (isCopy(node)) facts.originalAtFirstStart ??= twin === undefined ? 'down' : running;
    directory.incarnations.push({
      name: `${id}${directory.incarnations.length + 1}`,
      walBatches: directory.walBatches,
    });
    this.#outdateCopy(node);
    node.site = site;
    if (this.#probeForOriginal(node, isIsolated))
      this.#contact(node, isIsolated ? [] : dialledBy(node, this.#state, this.#way));
  }

  /**
   * Runs the duplicate-member probes, and returns whether the node may proceed. It does not listen yet, so no probe
   * finds the node itself.
   */
  #probeForOriginal(node: Node, isIsolated: boolean): boolean {
    const reachable = isIsolated ? [] : this.#state.nodes.filter((other) => other !== node);
    const found = new Map<string, Presence>();
    for (;;) {
      const decision = this.#decide(node, { type: 'probes', found });
      if (decision.type !== 'probe') return decision.type === 'proceed';
      const runs = reachable.some(({ name, site }) => name === decision.node && site === decision.at.host);
      found.set(decision.node, runs ? 'running' : 'absent');
    }
  }

  /** Performs a caller's handshakes with its peers. The caller confirms them only if it is not rejected. */
  #contact(caller: Node, peers: readonly Node[]): void {
    const answers = peers.map((peer) => this.#handshake(caller, peer));
    const accepting = peers.filter((_, index) => answers[index]?.type === 'accept');
    if (!this.#code.confirmsHandshakes) for (const peer of accepting) this.#hear(peer, caller);
    const [refusal] = answers.flatMap((answer) => (answer.type === 'refuse' && answer.ownRefusal) || []);
    if (refusal !== undefined)
      return this.#refuse(caller, { [refusal.verdict]: { clusterId: CLUSTER.clusterId, by: refusal.by } });
    const names = new Set(accepting.map(({ name }) => name));
    if (this.#decide(caller, { type: 'answers', accepting: names }).type === 'stop') return;
    for (const peer of accepting) {
      this.#attach(caller, peer);
      this.#attach(peer, caller);
    }
  }

  /** Returns the caller's decision on the receiver's reply. */
  #handshake(caller: Node, receiver: Node): HandshakeDecision {
    const unlistedCaller = unlistedCallerAt(addressOf(receiver.name, receiver.site), this.#own(caller).options);
    const hello = { ...this.#hello(caller, receiver), ...(unlistedCaller !== undefined && { unlistedCaller }) };
    const decision = this.#receive(receiver, hello, null);
    const reply: Greeting =
      decision.type === 'refuse'
        ? { ...CLUSTER, type: 'refused', reason: decision.reason, verdict: decision.verdict, clientAddress: '' }
        : this.#hello(receiver, caller);
    return this.#receive(caller, reply, receiver.name);
  }

  #hello(from: Node, to: Node): Hello {
    return helloTo(to.name, this.#own(from), from.directory.lastSeen[to.name]);
  }

  #receive(node: Node, greeting: Greeting, expected: Name | null): HandshakeDecision {
    const handshake = { type: 'handshake', greeting, expected, needsProof: false } as const;
    return this.#code.admit(this.#own(node), handshake, this.#remembered(node));
  }

  #decide(node: Node, evidence: Evidence): Decision {
    const decision = this.#code.admit(this.#own(node), evidence, this.#remembered(node));
    if (decision.type !== 'stop') return decision;
    const duplicate = decision.code === 'duplicateMember' ? decision.record : null;
    this.#refuse(node, duplicate === null ? {} : { duplicate });
    return decision;
  }

  #own({ name, site, directory: { incarnations } }: Node): Own {
    const listed = new Map(NAMES.map((each) => [each, addressOf(each, site)]));
    const given = WAYS_TO_START[this.#way](name, addressOf(name, site), listed);
    return {
      node: name,
      names: CLUSTER,
      history: { starts: incarnations.length, incarnations: incarnations.slice(-INCARNATIONS_MAX) },
      archive: (start) => incarnations[start - 1] ?? null,
      options: { name, directory: name, cluster: null, ...given },
      isNew: false,
    };
  }

  #remembered(node: Node): Remembered {
    const { addresses, refusals, lastSeen } = node.directory;
    const stored = new Map(NAMES.map((name) => [name, { peer: addressOf(name, addresses[name]), client: '' }]));
    return {
      membership: membershipOf(NAMES, null, stored),
      hasLoggedRemoval: false,
      refusals,
      recordOf: (peer) => {
        const name = NAMES.find((each) => each === peer) ?? assert.fail(`${peer} is not a member`);
        return {
          isPeer: true,
          isRemoved: false,
          endpoints: sitesToDial(node, name, this.#way).map((site) => addressOf(name, site)),
          lastSeen: lastSeen[name],
          incarnation: node.met[name],
          isConnected: node.connections[name] !== null,
        };
      },
    };
  }

  #attach(node: Node, peer: Node): void {
    const replaced = find(node.connections[peer.name], this.#state);
    if (replaced !== undefined) replaced.connections[node.name] = null;
    node.connections[peer.name] = peer.id;
    node.met[peer.name] = incarnationOf(peer);
    if (!isCopy(peer)) node.facts.sawLeave[peer.name] = false;
    this.#hear(node, peer);
  }

  #hear(node: Node, from: Node): void {
    const { incarnations, walBatches } = from.directory;
    node.directory.lastSeen[from.name] = { starts: incarnations.length, incarnation: incarnationOf(from), walBatches };
    const copy = find(`${from.id}'`, this.#state);
    if (copy?.facts.isOutdated) copy.facts.witnesses[node.name] = true;
  }

  #announce(node: Node): void {
    assert(node.site !== null);
    for (const { directory } of [node, ...peersOf(node, this.#state)]) directory.addresses[node.name] = node.site;
  }

  #log(node: Node, batches: number, recipients: readonly Node[]): void {
    node.directory.walBatches += batches;
    this.#outdateCopy(node);
    for (const peer of recipients) this.#hear(peer, node);
  }

  #close(node: Node): void {
    this.#log(node, this.#code.logsClosingBatch ? 1 : 0, peersOf(node, this.#state));
    this.#stop(node);
  }

  #refuse(node: Node, refusal: Partial<EarlierRefusals>): void {
    node.directory.refusals = { ...node.directory.refusals, ...refusal };
    node.facts.wasRefused = true;
    this.#stop(node);
  }

  #stop(node: Node): void {
    for (const peer of peersOf(node, this.#state)) disconnect(node, peer);
    node.site = null;
    node.met = byName(() => null);
    node.facts.sawLeave = byName(() => false);
  }

  #outdateCopy(original: Node): void {
    const copy = find(`${original.id}'`, this.#state);
    if (copy !== undefined) copy.facts.isOutdated = true;
  }
}

function disconnect(node: Node, peer: Node): void {
  node.connections[peer.name] = null;
  peer.connections[node.name] = null;
  node.facts.sawLeave[peer.name] = true;
  peer.facts.sawLeave[node.name] = true;
}

function isEnabled(event: Event, state: State): boolean {
  const { type, node, peer } = parse(event, state);
  if (node === undefined) return false;
  if (type === 'copy') return true;
  if (type === 'start' || type === 'startIsolated' || type === 'move') return node.site === null;
  if (type === 'kill' || type === 'close') return node.site !== null;
  if (type === 'announce') return peersOf(node, state).length > 0; // two of three are a majority
  return peer !== undefined && node.connections[peer.name] === peer.id;
}

/** A node dials the members that it is not connected with. */
function dialledBy(node: Node, { nodes }: State, way: WayToStart): Node[] {
  if (node.site === null) return [];
  const missing = nodes.filter(({ name }) => name !== node.name && node.connections[name] === null);
  return missing.filter(({ name, site }) => sitesToDial(node, name, way).includes(site));
}

function sitesToDial({ site, directory }: Node, peer: Name, way: WayToStart): (Site | null)[] {
  return listsCluster(way) ? [site, directory.addresses[peer]] : [directory.addresses[peer]];
}

export function listsCluster(way: WayToStart): boolean {
  return way === 'serve --cluster' || way === 'open()';
}

function addressOf(name: Name, site: Site | null): Endpoint {
  assert(site !== null, `${name} has no address while it is down`);
  return { host: site, port: 1 + NAMES.indexOf(name) };
}

export function peersOf({ connections }: Node, { nodes }: State): Node[] {
  return nodes.filter(({ id, name }) => connections[name] === id);
}

export function isCopy({ id, name }: Node): boolean {
  return id !== name;
}

function incarnationOf({ directory }: Node): string {
  return directory.incarnations.at(-1)?.name ?? assert.fail('every directory has been started');
}

function parse(event: Event, state: State) {
  const [type, node, peer] = event.split(' ');
  return { type, node: find(node, state), peer: find(peer, state) };
}

function find(id: string | null | undefined, { nodes }: State): Node | undefined {
  return nodes.find((node) => node.id === id);
}

function runningMember(name: Name): Node {
  const directory: Directory = {
    incarnations: [{ name: `${name}1`, walBatches: 0 }],
    walBatches: 0,
    lastSeen: byName((peer) => ({ starts: 1, incarnation: `${peer}1`, walBatches: 0 })),
    addresses: byName(() => 'production'),
    refusals: NO_REFUSALS,
  };
  return {
    ...stoppedNode(name, name, directory),
    site: 'production',
    connections: byName((peer) => (peer === name ? null : peer)),
    met: byName((peer) => (peer === name ? null : `${peer}1`)),
  };
}

function stoppedNode(id: Id, name: Name, directory: Directory): Node {
  const facts: Facts = {
    wasRefused: false,
    sawLeave: byName(() => false),
    originalAtFirstStart: null,
    isOutdated: false,
    witnesses: byName(() => false),
  };
  return { id, name, directory, site: null, connections: byName(() => null), met: byName(() => null), facts };
}

function byName<T>(create: (name: Name) => T): Record<Name, T> {
  return { a: create('a'), b: create('b'), c: create('c') };
}
