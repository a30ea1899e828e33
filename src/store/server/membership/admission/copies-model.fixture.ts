/**
 * A model of the checks that keep a copied data directory out of its original's cluster.
 *
 * Members a, b and c run in production. The copy of a is a', and starts in staging. A node's `cluster` lists the three
 * addresses of the site at which it runs. A scenario lists events, each of which happens at most once, and running nodes
 * dial each other at any time. A run ends when a copy connects with an original.
 *
 * `continuesFrom` and `acceptsUnlistedCaller` are the real ones. The steps around them follow start-member.ts,
 * refuse-copy.ts and the handshake. Left out: relays, call-backs, members of 0.5, copies that are given a production
 * address, and the second for which a peer may not have saved what it has seen.
 */
import assert from 'node:assert/strict';
import type { Model } from '../../../../exports/check.ts';
import { clone } from '../../../../kernel/data/clone.ts';
import { continuesFrom, type Incarnation, type LastSeen } from '../../../../runtimes/host/directory/incarnations.ts';
import { acceptsUnlistedCaller } from '../../../../runtimes/host/net/unlisted-callers.ts';

const NAMES = ['a', 'b', 'c'] as const;
/** In place of 64, so that two starts push an incarnation into the archive. */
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

export type Safeguard =
  | 'duplicate probe'
  | 'duplicate file'
  | 'check for lost data'
  | 'lost-data file'
  | 'incarnation archive'
  | 'closing batch'
  | 'confirmation of handshakes'
  | 'check of unlisted callers';

export interface Scenario {
  readonly events: readonly Event[];
  /** Default: the events happen in any order. */
  readonly isOrdered?: boolean;
  readonly without?: Safeguard;
}

interface Directory {
  readonly incarnations: Incarnation[];
  walBatches: number;
  readonly lastSeen: Record<Name, LastSeen>;
  readonly addresses: Record<Name, Site>;
  hasRefusalFile: boolean;
}

/** What has really happened to a node. Only properties read this. */
interface Facts {
  wasRefused: boolean;
  /** The members with which it has lost its connection since it started. */
  sawLeave: Record<Name, boolean>;
  /** An original is also unreachable at an address that the copy does not have. */
  originalAtFirstStart: 'running' | 'unreachable' | 'down' | null;
  /** Whether its original has written, restarted or closed since the copy was taken. */
  isOutdated: boolean;
  /** The members that have heard from its original since then. */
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

export function copiesModel({ events, isOrdered = false, without }: Scenario): Model<State, Event> {
  return {
    initial: () => [{ nodes: NAMES.map(runningMember), eventsLeft: [...events] }],
    actions(state) {
      if (intrusions(state).length > 0) return [];
      const due = new Set(isOrdered ? state.eventsLeft.slice(0, 1) : state.eventsLeft);
      const dials = state.nodes.flatMap((node) =>
        dialledBy(node, state).map((peer): Event => `dial ${node.id} ${peer.id}`),
      );
      return [...due.values().filter((event) => isEnabled(event, state)), ...dials];
    },
    next(before, event) {
      const state = clone(before);
      if (state.eventsLeft.includes(event)) state.eventsLeft.splice(state.eventsLeft.indexOf(event), 1);
      new Transition(state, without).apply(event);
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
  readonly #without: Safeguard | undefined;

  constructor(state: State, without: Safeguard | undefined) {
    this.#state = state;
    this.#without = without;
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
    if (directory.hasRefusalFile) return;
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
    if (isIsolated) return;
    if (this.#has('duplicate probe') && reachesTwin) this.#refuse(node, 'duplicate file');
    else this.#contact(node, dialledBy(node, this.#state));
  }

  /** A caller confirms its handshakes only if no peer has found that it lacks data. */
  #contact(caller: Node, peers: readonly Node[]): void {
    const answers = peers.map((peer) => this.#handshake(caller, peer));
    const accepting = peers.filter((_, index) => answers[index] === 'accepted');
    if (answers.includes('lostData')) {
      if (!this.#has('confirmation of handshakes')) for (const peer of accepting) this.#hear(peer, caller);
      return this.#refuse(caller, 'lost-data file');
    }
    for (const peer of accepting) {
      this.#attach(caller, peer);
      this.#attach(peer, caller);
    }
  }

  #handshake(caller: Node, receiver: Node): 'accepted' | 'retry' | 'lostData' {
    assert(caller.site !== null && receiver.site !== null);
    if (this.#lacksData(receiver, caller, 'itself')) return 'retry';
    if (this.#lacksData(caller, receiver, 'peer')) return 'lostData';
    if (this.#has('check of unlisted callers') && caller.site !== receiver.site) {
      const known = {
        addresses: [receiver.site, receiver.directory.addresses[caller.name]],
        incarnation: receiver.met[caller.name],
        isConnected: receiver.connections[caller.name] !== null,
      };
      if (!acceptsUnlistedCaller({ address: caller.site, incarnation: incarnationOf(caller) }, known)) return 'retry';
    }
    return this.#lacksData(caller, receiver, 'itself') ? 'lostData' : 'accepted';
  }

  #lacksData({ name, directory: { incarnations } }: Node, peer: Node, checkedBy: 'itself' | 'peer'): boolean {
    const history = { starts: incarnations.length, incarnations: incarnations.slice(-INCARNATIONS_MAX) };
    const archived = checkedBy === 'itself' && this.#has('incarnation archive') ? incarnations : [];
    const archive = (start: number) => archived[start - 1] ?? null;
    return this.#has('check for lost data') && !continuesFrom(history, peer.directory.lastSeen[name], archive);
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
    this.#log(node, this.#has('closing batch') ? 1 : 0, peersOf(node, this.#state));
    this.#stop(node);
  }

  #refuse(node: Node, file: Safeguard): void {
    node.directory.hasRefusalFile = this.#has(file);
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

  #has(safeguard: Safeguard): boolean {
    return safeguard !== this.#without;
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

/** A node dials the members that it is not connected with, at their configured and stored addresses. */
function dialledBy({ name, site, connections, directory }: Node, { nodes }: State): Node[] {
  if (site === null) return [];
  const missing = nodes.filter((peer) => peer.name !== name && connections[peer.name] === null);
  return missing.filter((peer) => peer.site === site || peer.site === directory.addresses[peer.name]);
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
    hasRefusalFile: false,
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
