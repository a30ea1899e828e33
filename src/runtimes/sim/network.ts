import type { NodeId } from '../../kernel/address.ts';
import type { Random } from '../../kernel/random.ts';
import { withDefaults } from '../../kernel/require-options.ts';
import { type MessageEffects, NO_EFFECTS } from './aimed-faults.ts';
import { drawUs, toUs } from './delay.ts';
import type { Names } from './domains.ts';
import { bytesOf, type NetworkMessage } from './endpoint.ts';
import { DEFAULT_LINK, type LinkOptions, type LinkOverride, type Mishap, type SimulationOptions } from './options.ts';
import type { Statistics } from './statistics.ts';

/** Extra loss and latency on a link, and an optional bandwidth limit. */
export interface Degradation {
  /** Additional probability that a message is lost. */
  readonly loss: number;
  /** Latency added to every message. */
  readonly extraMs: number;
  /** Bandwidth limit. Default: the link's own bandwidth. */
  readonly bytesPerSecond?: number;
  /** Delays the fraction `share` of the messages until the true time `untilMs`. Default: none. */
  readonly hold?: { readonly share: number; readonly untilMs: number };
}

/** The state of one direction of the connection between two nodes. */
export interface Link {
  /** Whether either end is a client. Such links bypass the simulated network and its faults. */
  readonly isOutside: boolean;
  options: LinkOptions;
  /** The active partitions that cut this link. Partitions may overlap and end independently. */
  cuts: ReadonlySet<object>;
  degradations: readonly Degradation[];
  lastArrivalAt: number;
  /** True time, in microseconds, at which the link finishes transmitting its queued messages. */
  busyUntil: number;
  /** Number of connection resets. A message sent before the latest reset is lost. */
  breaks: number;
}

/** Shared empty values. A large cluster has millions of links, and most never have a fault. */
const NO_CUTS: Link['cuts'] = new Set();
const NO_DEGRADATIONS: Link['degradations'] = [];

/** The reason recorded in a trace for a message that a partition drops. */
export const CUT = 'the link is cut';

/** Number of variants that a random corruption is drawn from. It exceeds the number of fields in any message. */
const CORRUPTION_VARIANTS = 2 ** 30;

/** The simulated network. It decides whether each message is lost, duplicated or corrupted, and when it arrives. */
export class Network {
  #common: LinkOptions;
  readonly #overrides: readonly LinkOverride[];
  readonly #clients: ReadonlyMap<NodeId, unknown>;
  readonly #names: Names;
  readonly #random: Random;
  readonly #statistics: Statistics;
  readonly #links = new Map<NodeId, Map<NodeId, Link>>();
  /** `NetworkOptions.mishaps` by message sequence number, or null if they are drawn at random instead. */
  readonly #scriptedMishaps: ReadonlyMap<number, readonly Mishap[]> | null;
  /** The losses, duplications and corruptions that have occurred, whether random or scripted. */
  readonly mishaps: Mishap[] = [];
  /** Active `isolate` faults. Each returns the loss probability for a message between two nodes. */
  readonly barriers: Set<(from: NodeId, to: NodeId) => number> = new Set();
  #transmitted = 0;

  constructor(
    { network: options = {}, clients = new Map() }: Pick<SimulationOptions, 'network' | 'clients'>,
    names: Names,
    random: Random,
    statistics: Statistics,
  ) {
    this.#clients = clients;
    this.#names = names;
    this.#random = random;
    this.#statistics = statistics;
    const { links = [], mishaps, ...common } = options;
    this.#common = withDefaults(DEFAULT_LINK, common);
    this.#overrides = links;
    this.#scriptedMishaps = mishaps === undefined ? null : Map.groupBy(mishaps, ({ message }) => message);
  }

  configure(changes: Partial<LinkOptions>): void {
    this.#common = withDefaults(this.#common, changes);
    for (const [from, outgoing] of this.#links) {
      for (const [to, link] of outgoing) link.options = this.#makeLink(from, to).options;
    }
  }

  link(from: NodeId, to: NodeId): Link {
    let outgoing = this.#links.get(from);
    if (outgoing === undefined) {
      outgoing = new Map();
      this.#links.set(from, outgoing);
    }
    let link = outgoing.get(to);
    if (link === undefined) {
      link = this.#makeLink(from, to);
      outgoing.set(to, link);
    }
    return link;
  }

  /**
   * Sends a message at the time `now`. Calls `arrive` with the arrival time of each copy and returns null. If the
   * message is lost, returns the reason instead.
   */
  transmit(
    link: Link,
    now: number,
    message: NetworkMessage,
    arrive: (message: NetworkMessage, link: Link, at: number, isCopy: boolean) => void,
    { isDropped, delayUs, copyAfterUs }: MessageEffects = NO_EFFECTS,
  ): string | null {
    const { latency, duplication } = link.options;
    this.#transmitted += 1;
    if (link.cuts.size > 0) {
      this.#statistics.cut += 1;
      return CUT;
    }
    // Draw the loss, latency and duplication even for a message that will be lost. Shrinking a failing run removes
    // individual losses, and that must not change the random values that later messages get.
    const isLost = this.#isLost(link);
    const latencyUs = drawUs(latency, this.#random);
    const isDuplicated = this.#happens(duplication);
    if (this.#applyMishap('lost', isLost) || isDropped) {
      this.#statistics.lost += 1;
      return 'the network loses it';
    }
    const sent = this.#sent(link, now, message);
    if (sent === null) return 'too many bytes wait for the link already';
    if (delayUs > 0) this.#statistics.held += 1;
    const due = this.#released(link, sent) + latencyUs + delayUs;
    arrive(message, link, this.#arrival(link, due), false);
    if (this.#applyMishap('duplicated', isDuplicated)) {
      this.#statistics.duplicated += 1;
      arrive(message, link, this.#arrival(link, sent + drawUs(latency, this.#random)), true);
    }
    if (copyAfterUs !== null) {
      this.#statistics.duplicated += 1;
      arrive(message, link, this.#arrival(link, due + copyAfterUs), true);
    }
    return null;
  }

  /** Decides whether the next message to be transmitted is corrupted. Returns the variant of the corruption, or null. */
  drawCorruption({ options: { corruption = 0 } }: Link): number | null {
    const variant = corruption > 0 ? this.#random.integer(CORRUPTION_VARIANTS) : 0;
    return this.#applyMishap('corrupted', this.#happens(corruption), this.#transmitted + 1) ? variant : null;
  }

  isIsolated(from: NodeId, to: NodeId): boolean {
    if (this.barriers.size === 0) return false;
    for (const lossBetween of this.barriers) if (this.#happens(lossBetween(from, to))) return true;
    return false;
  }

  #applyMishap(type: Mishap['type'], byChance: boolean, message: number = this.#transmitted): boolean {
    const scripted = this.#scriptedMishaps;
    const occurs = scripted === null ? byChance : scripted.get(message)?.some((each) => each.type === type) === true;
    if (occurs) this.mishaps.push({ message, type });
    return occurs;
  }

  /** Returns the time at which the link finishes transmitting the message, or null if the link's queue is full. */
  #sent(link: Link, now: number, message: NetworkMessage): number | null {
    const bytesPerSecond = bandwidth(link);
    if (bytesPerSecond === Number.POSITIVE_INFINITY) return now;
    const usPerByte = 1e6 / bytesPerSecond;
    const begins = Math.max(now, link.busyUntil);
    if (begins - now > link.options.queueBytesMax * usPerByte) {
      this.#statistics.overflowed += 1;
      return null;
    }
    if (begins > now) this.#statistics.queued += 1;
    link.busyUntil = begins + Math.ceil(bytesOf(message) * usPerByte);
    return link.busyUntil;
  }

  /**
   * Returns the time at which a message starts to travel to its receiver. This is `sent`, the end of its transmission,
   * unless a `hold` fault delays the message until that fault ends.
   */
  #released(link: Link, sent: number): number {
    for (const { hold } of link.degradations) {
      if (hold === undefined || !this.#happens(hold.share)) continue;
      this.#statistics.held += 1;
      return Math.max(sent, toUs(hold.untilMs));
    }
    return sent;
  }

  /** Returns the number of bytes queued on a node's outgoing links. */
  queuedBytes(from: NodeId, now: number): number {
    let bytes = 0;
    for (const link of this.#links.get(from)?.values() ?? []) {
      const bytesPerSecond = bandwidth(link);
      const waitUs = Math.max(0, link.busyUntil - now);
      if (bytesPerSecond < Number.POSITIVE_INFINITY) bytes += (waitUs * bytesPerSecond) / 1e6;
    }
    return Math.round(bytes);
  }

  /**
   * Discards the messages that a killed node still had queued for sending, by resetting each outgoing connection that
   * has a queue.
   */
  forgetQueued(from: NodeId, now: number): void {
    for (const link of this.#links.get(from)?.values() ?? []) {
      if (link.busyUntil <= now) continue;
      link.busyUntil = now;
      link.breaks += 1;
    }
  }

  eachLink(visit: (link: Link) => void): void {
    for (const outgoing of this.#links.values()) {
      for (const link of outgoing.values()) visit(link);
    }
  }

  /** Returns the links that are currently cut. */
  cuts(): (readonly [from: NodeId, to: NodeId])[] {
    return [...this.#links].flatMap(([from, outgoing]) =>
      [...outgoing].filter(([, { cuts }]) => cuts.size > 0).map(([to]) => [from, to] as const),
    );
  }

  #isLost(link: Link): boolean {
    if (this.#happens(link.options.loss)) return true;
    for (const { loss } of link.degradations) {
      if (this.#happens(loss)) return true;
    }
    return false;
  }

  /** Returns true with the given probability. Skips the random draw for 0, the usual case for loss and duplication. */
  #happens(chance: number): boolean {
    return chance > 0 && this.#random.chance(chance);
  }

  /** Returns the actual arrival time: the sampled time `drawn`, adjusted for extra latency and for FIFO order. */
  #arrival(link: Link, drawn: number): number {
    let at = drawn;
    for (const { extraMs } of link.degradations) at += toUs(extraMs);
    if (at >= link.lastArrivalAt) {
      link.lastArrivalAt = at;
    } else if (link.options.fifo) {
      return link.lastArrivalAt;
    } else {
      this.#statistics.reordered += 1;
    }
    return at;
  }

  #makeLink(from: NodeId, to: NodeId): Link {
    const isOf = (node: NodeId, name: string | undefined): boolean =>
      name === undefined || this.#names.nodes([name]).includes(node);
    const matching = this.#overrides.filter((override) => isOf(from, override.from) && isOf(to, override.to));
    const options = matching.reduce<LinkOptions>(withDefaults, this.#common);
    const isOutside = this.#clients.has(from) || this.#clients.has(to);
    const faults = { cuts: NO_CUTS, degradations: NO_DEGRADATIONS, breaks: 0 };
    return { isOutside, options, ...faults, lastArrivalAt: 0, busyUntil: 0 };
  }
}

function bandwidth({ options, degradations }: Link): number {
  let least = options.bytesPerSecond;
  for (const { bytesPerSecond = least } of degradations) least = Math.min(least, bytesPerSecond);
  return least;
}
