/**
 * Routes messages around a broken link, through other members. It combines the indirect probes of SWIM with source
 * routing. The host and the simulator both run this class, below the processes and after the output rule.
 *
 *   1. A message to a peer starts a check of the link, unless one is running: a `ping`, which the peer answers with a
 *      `pong`. A check lasts at least `CHECK_TICKS`, and a link without traffic is never checked.
 *   2. If repeated pings get no answer, the node also pings through a few other members. Each forwards the ping directly,
 *      and along its own route to the peer if it has one, so a route can have several hops.
 *   3. A pong returns the way that its ping came. The first to arrive sets the route of all messages to the peer, and
 *      the peer replies along the same route.
 *   4. Later checks ping along the route and directly. A direct pong ends the detour.
 *
 * On a congested link, pings and pongs queue behind large messages. A detour would only congest two more links. So while
 * large messages arrive from a peer, the node keeps waiting for that peer's pong, and sends it pongs unasked.
 *
 * Every message takes exactly one route, so a process sees only delay, reordering and loss. A peer that is down answers
 * no ping, so no message to it is relayed, and it costs one round of pings per `UNREACHABLE_TICKS`.
 */
import type { NodeId } from './address.ts';
import { assert } from './assert.ts';

/** The nodes that a packet visits, from its sender to its receiver. No node occurs twice. */
export type Route = readonly NodeId[];

export interface Probe {
  readonly type: 'ping' | 'pong';
  readonly route: Route;
}

/** What a runtime provides to `Routes`. */
export interface RouteRuntime {
  /** Lists the other members that may relay. */
  relays(): readonly NodeId[];
  /** Sends a probe over the direct link to `next`. */
  sendProbe(next: NodeId, probe: Probe): void;
  /** Calls `Routes.onTick` once, after this delay. */
  scheduleTick(delayMs: number): void;
  /** Called when messages to a peer take a new route, or the direct link if `route` is null. */
  onRoute(peer: NodeId, route: Route | null): void;
}

/** Time is counted in ticks, which stop while this node is stalled, so that its own stall is not blamed on a link. */
const TICK_MS = 100;
const CHECK_TICKS = 5;
/** Ticks without a pong after which other routes are tried. Each tick resends the ping, so loss alone rarely does that. */
const TIMEOUT_TICKS = 7;
/** Ticks without a pong after which a peer counts as unreachable. */
const SEARCH_END_TICKS = 16;
/** Length of a check of an unreachable peer, which has only one round of pings. */
const UNREACHABLE_TICKS = 10;
const RELAYS_PER_SEARCH = 3;
const ROUTE_NODES_MAX = 8;

interface Check {
  ticks: number;
  isAnswered: boolean;
}

export class Routes {
  readonly #node: NodeId;
  readonly #runtime: RouteRuntime;
  readonly #checks = new Map<NodeId, Check>();
  /** Routes to the peers whose direct link is broken. */
  readonly #detours = new Map<NodeId, Route>();
  readonly #unreachable = new Set<NodeId>();
  /** The peers from which large messages have been arriving since the last tick. */
  readonly #busy = new Set<NodeId>();
  #isTickScheduled = false;
  /** Rotates the searches through all relays. */
  #relaysTried = 0;

  constructor(node: NodeId, runtime: RouteRuntime) {
    this.#node = node;
    this.#runtime = runtime;
  }

  /** Returns the route for a message that is about to be sent, or null for the direct link. */
  select(peer: NodeId): Route | null {
    if (!this.#checks.has(peer)) this.#startCheck(peer);
    return this.detourTo(peer);
  }

  detourTo(peer: NodeId): Route | null {
    return this.#detours.size === 0 ? null : (this.#detours.get(peer) ?? null);
  }

  /** Drops all state about a node that is no longer a peer. */
  forget(peer: NodeId): void {
    for (const table of [this.#checks, this.#detours, this.#unreachable, this.#busy]) table.delete(peer);
  }

  onProbe({ type, route }: Probe): void {
    const next = nextHop(route, this.#node);
    if (next !== null) return this.#forward(next, { type, route });
    const back = route.toReversed();
    if (type === 'ping') this.#send({ type: 'pong', route: back });
    else if (route.length > 2) this.#onDetourFound(back);
    else this.#onAnswer(receiverOf(back), null);
  }

  /** Handles the arrival of a relayed message. Its sender has found the direct link broken, so replies avoid it too. */
  onRelayed(route: Route): void {
    const back = route.toReversed();
    if (this.#checks.get(receiverOf(back))?.isAnswered !== true) this.#onAnswer(receiverOf(back), back);
  }

  /** Notes that the direct link from a peer is busy, and has just delivered a large message or a part of one. */
  onLinkBusy(peer: NodeId): void {
    this.#busy.add(peer);
    this.#scheduleTick();
  }

  onTick(): void {
    this.#isTickScheduled = false;
    for (const peer of this.#busy) {
      const check = this.#checks.get(peer);
      if (check?.isAnswered === false) check.ticks = Math.min(check.ticks, 1);
      this.#send({ type: 'pong', route: [this.#node, peer] });
    }
    this.#busy.clear();
    for (const [peer, check] of this.#checks) {
      check.ticks += 1;
      if (!this.#continueCheck(peer, check)) this.#checks.delete(peer);
    }
    if (this.#checks.size > 0) this.#scheduleTick();
  }

  #startCheck(peer: NodeId): void {
    this.#checks.set(peer, { ticks: 0, isAnswered: false });
    this.#scheduleTick();
    this.#ping(peer);
    if (this.#unreachable.has(peer)) this.#search(peer);
  }

  /** Returns false if the check is over. */
  #continueCheck(peer: NodeId, { ticks, isAnswered }: Check): boolean {
    if (isAnswered) return ticks < CHECK_TICKS;
    if (this.#unreachable.has(peer)) return ticks < UNREACHABLE_TICKS;
    if (ticks >= SEARCH_END_TICKS) {
      this.#unreachable.add(peer);
      this.#setDetour(peer, null);
      return false;
    }
    // The first tick can come right after the first ping, because all checks share one timer.
    if (ticks > 1) this.#ping(peer);
    if (ticks >= TIMEOUT_TICKS && (ticks - TIMEOUT_TICKS) % 2 === 0) this.#search(peer);
    return true;
  }

  #ping(peer: NodeId): void {
    this.#send({ type: 'ping', route: [this.#node, peer] });
    const route = this.detourTo(peer);
    if (route !== null) this.#send({ type: 'ping', route });
  }

  #search(peer: NodeId): void {
    const relays = this.#runtime.relays().filter((node) => node !== peer && !this.#detours.has(node));
    const start = this.#relaysTried % Math.max(1, relays.length);
    this.#relaysTried += RELAYS_PER_SEARCH;
    for (const relay of [...relays.slice(start), ...relays.slice(0, start)].slice(0, RELAYS_PER_SEARCH))
      this.#send({ type: 'ping', route: [this.#node, relay, peer] });
  }

  #forward(next: NodeId, probe: Probe): void {
    this.#runtime.sendProbe(next, probe);
    const detour = probe.type === 'ping' && next === receiverOf(probe.route) ? this.detourTo(next) : null;
    if (detour === null) return;
    const route = [...probe.route.slice(0, -2), ...detour];
    if (isRoute(route)) this.#send({ type: 'ping', route });
  }

  #send(probe: Probe): void {
    const next = nextHop(probe.route, this.#node);
    if (next !== null) this.#runtime.sendProbe(next, probe);
  }

  #onDetourFound(route: Route): void {
    if (this.#checks.get(receiverOf(route))?.isAnswered === false) this.#onAnswer(receiverOf(route), route);
  }

  #onAnswer(peer: NodeId, route: Route | null): void {
    const check = this.#checks.get(peer);
    if (check !== undefined) check.isAnswered = true;
    this.#unreachable.delete(peer);
    this.#setDetour(peer, route);
  }

  #setDetour(peer: NodeId, route: Route | null): void {
    if (route?.join('/') === this.#detours.get(peer)?.join('/')) return;
    if (route === null) this.#detours.delete(peer);
    else this.#detours.set(peer, route);
    this.#runtime.onRoute(peer, route);
  }

  #scheduleTick(): void {
    if (!this.#isTickScheduled) this.#runtime.scheduleTick(TICK_MS);
    this.#isTickScheduled = true;
  }
}

/** Returns the node that follows `node` on a route, or null if the route ends there. */
export function nextHop(route: Route, node: NodeId): NodeId | null {
  return route[route.indexOf(node) + 1] ?? null;
}

/** Returns whether the nodes form a route: at least two, not too many, and without a loop. */
export function isRoute(nodes: readonly NodeId[]): boolean {
  return nodes.length >= 2 && nodes.length <= ROUTE_NODES_MAX && new Set(nodes).size === nodes.length;
}

function receiverOf(route: Route): NodeId {
  const receiver = route.at(-1);
  assert(receiver !== undefined, 'a route must not be empty');
  return receiver;
}
