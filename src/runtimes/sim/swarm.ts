import type { NodeId } from '../../kernel/address.ts';
import { exponential, logarithm } from '../../kernel/logarithm.ts';
import type { OptionTypes } from '../../kernel/options.ts';
import type { Random } from '../../kernel/random.ts';
import { requireOptions } from '../../kernel/require-options.ts';
import type { AimedFault } from './aimed-faults.ts';
import { type DirectedLink, type Fault, linksBetween, oneWay } from './faults.ts';
import { type ClockOptions, DEFAULT_LINK, type DiskOptions, type NetworkOptions } from './options.ts';

/** Bounds for the faults that `swarm` generates. */
export interface SwarmBounds {
  /** The nodes that faults may target. */
  readonly nodes: readonly NodeId[];
  /** Failure domains, each as a list of nodes. 30% of the faults target a whole domain. Default: none. */
  readonly domains?: readonly (readonly NodeId[])[];
  /** Time by which all faults have ended. Clock drift, message loss and duplication continue afterwards. */
  readonly faultsUntilMs: number;
  /** Maximum relative drift between any two clocks that the protocol tolerates, in parts per million. */
  readonly driftPpm: number;
  /** Maximum initial difference between two clocks. Default: 10,000. */
  readonly skewMs?: number;
  /** Maximum size of a clock jump. Default: 0, because jumps break leases. */
  readonly jumpMs?: number;
  /** Maximum duration of a fault. It should be several times the protocol's timeouts. Default: 5,000. */
  readonly longestMs?: number;
  /**
   * Maximum number of disks to corrupt. A node with a corrupted disk keeps running, but cannot boot again after its
   * next crash. Default: 0.
   */
  readonly rottenDisksMax?: number;
  /** Whether links deliver in order, as TCP does. Default: chosen at random for each seed. */
  readonly fifo?: boolean;
}

const BOUNDS: OptionTypes<SwarmBounds> = {
  nodes: 'array',
  domains: 'array',
  faultsUntilMs: 'number',
  driftPpm: 'number',
  skewMs: 'number',
  jumpMs: 'number',
  longestMs: 'number',
  rottenDisksMax: 'number',
  fifo: 'boolean',
};

/** Default for `SwarmBounds.longestMs`. */
export const LONGEST_FAULT_MS = 5_000;

/** The fault configuration generated for one seed. It is plain data that can be printed, saved and shrunk. */
export interface Swarm {
  readonly network: NetworkOptions;
  readonly disk: DiskOptions;
  readonly clocks: ClockOptions;
  readonly faults: readonly Fault[];
}

/**
 * The fault categories that are injected by default. A protocol uses these names to declare which faults it tolerates.
 * The model checker's `Budgets` use the same names.
 */
export const FAULT_KINDS = [
  'crashes', // node crashes, which lose all state that is not durable
  'pauses', // paused and slow nodes
  'drops', // message loss: random, or from connection resets and partitions
  'duplicates', // message duplication
  'reordering', // message reordering within a link
  'delays', // message delays above 10 ms
  'partitions', // network partitions
  'disks', // slow, stalled, full and corrupted disks
  'clocks', // clock skew, drift and jumps
] as const;
/** A fault category. See `ALL_FAULT_KINDS`. */
export type FaultKind = (typeof FAULT_KINDS)[number] | 'corruptions';
/** `FAULT_KINDS` and `corruptions`, which change a field of a message. Only a protocol that lists them gets them. */
export const ALL_FAULT_KINDS: readonly FaultKind[] = [...FAULT_KINDS, 'corruptions'];

export const KINDS_OF: Readonly<Record<AimedFault['type'], readonly FaultKind[]>> = {
  crash: ['crashes'],
  pause: ['pauses'],
  slow: ['pauses'],
  slowReceiver: ['pauses'],
  limitMemory: ['crashes'],
  partition: ['partitions', 'drops'],
  degrade: ['delays'],
  hold: ['delays'],
  disconnect: ['drops'],
  slowDisk: ['disks'],
  stallDisk: ['disks'],
  fillDisk: ['disks'],
  rotDisk: ['disks', 'crashes'],
  driftClock: ['clocks'],
  jumpClock: ['clocks'],
  drop: ['drops'],
  delay: ['delays'],
  duplicate: ['duplicates'],
  corrupt: ['corruptions'],
};

/** Returns whether a type of fault belongs to one of the given categories. */
export function isOfKinds(type: AimedFault['type'], kinds: readonly FaultKind[]): boolean {
  return KINDS_OF[type].some((kind) => kinds.includes(kind));
}

/** Returns a copy of a fault configuration with the given fault categories disabled. */
export function withoutKinds<S extends SomeSwarm>(swarm: S, kinds: readonly FaultKind[]): S {
  const isOut = (kind: FaultKind): boolean => kinds.includes(kind);
  const calm = {
    ...(isOut('drops') && { loss: 0, queueBytesMax: Number.MAX_SAFE_INTEGER }),
    ...(isOut('duplicates') && { duplication: 0 }),
    ...(isOut('corruptions') && { corruption: 0 }),
    ...(isOut('reordering') && { fifo: true }),
    ...(isOut('delays') && { latency: DEFAULT_LINK.latency }),
  };
  const { links, ...network } = swarm.network;
  const remaining = <F extends Fault | AimedFault>(faults: readonly F[]): F[] =>
    faults
      .filter(({ type }) => !isOfKinds(type, kinds))
      .map((fault) => (fault.type === 'degrade' && isOut('drops') ? { ...fault, loss: 0 } : fault));
  return {
    ...swarm,
    network: { ...network, ...calm, ...(links && { links: links.map((link) => ({ ...link, ...calm })) }) },
    clocks: isOut('clocks') ? { ...swarm.clocks, skewMs: 0, driftPpm: 0 } : swarm.clocks,
    faults: remaining(swarm.faults),
    ...(swarm.aimedFaults && { aimedFaults: remaining(swarm.aimedFaults) }),
  };
}

/** The part of a `Swarm` that `withoutKinds` needs. */
export interface SomeSwarm {
  readonly network: NetworkOptions;
  readonly clocks: Partial<ClockOptions>;
  readonly faults: readonly Fault[];
  readonly aimedFaults?: readonly AimedFault[];
}

/**
 * Generates a random fault configuration: which fault types are enabled, how severe they are, and when they occur. This
 * is swarm testing (Groce et al., ISSTA 2012): runs that omit some fault types reach states that runs with all types
 * miss.
 */
export function swarm(random: Random, bounds: SwarmBounds): Swarm {
  requireOptions('swarm()', bounds, BOUNDS);
  return {
    network: drawNetwork(random.fork('network'), bounds),
    disk: drawDisk(random.fork('disk')),
    clocks: drawClocks(random.fork('clocks'), bounds),
    faults: drawFaults(random.fork('faults'), bounds),
  };
}

function drawNetwork(random: Random, { fifo }: SwarmBounds): NetworkOptions {
  const meanMs = logUniform(random, 0.2, 20);
  return {
    latency: { minMs: meanMs * random.between(0.1, 1), meanMs, maxMs: meanMs * logUniform(random, 2, 50) },
    loss: random.chance(0.5) ? 0 : logUniform(random, 0.001, 0.2),
    duplication: random.chance(0.5) ? 0 : logUniform(random, 0.001, 0.2),
    fifo: fifo ?? random.chance(0.3),
  };
}

function drawDisk(random: Random): DiskOptions {
  const syncMs = logUniform(random, 0.05, 10);
  const flushMs = logUniform(random, 0.5, 500);
  return {
    sync: { minMs: syncMs / 2, meanMs: syncMs, maxMs: syncMs * 20 },
    flush: { minMs: flushMs / 2, meanMs: flushMs, maxMs: flushMs * 5 },
    survival: random.pick([0, 0.5, 1]),
    tornWrites: random.pick([0, 0.5, 1]),
  };
}

function drawClocks(random: Random, { driftPpm, skewMs = 10_000 }: SwarmBounds): ClockOptions {
  return {
    epochMs: 0,
    skewMs: random.chance(0.3) ? 0 : random.between(0, skewMs),
    driftPpm: random.chance(0.3) ? 0 : ownDrift(driftPpm),
  };
}

function drawFaults(random: Random, bounds: SwarmBounds): Fault[] {
  const types = typesWithin(bounds).filter(() => random.chance(0.5));
  const faults = types.flatMap((type) => {
    const own = random.fork(type);
    const meanGapMs = logUniform(own, bounds.faultsUntilMs / 20, bounds.faultsUntilMs);
    return own.times(meanGapMs, bounds.faultsUntilMs).flatMap((atMs) => {
      const fault = drawFault(own, type, atMs, bounds);
      return fault.type === 'crash' ? [...stallBefore(own, fault), fault] : [fault];
    });
  });
  faults.sort((a, b) => a.atMs - b.atMs);
  return keepRottenDisks(faults, bounds);
}

/** Drops `rotDisk` faults that would corrupt more than `rottenDisksMax` disks. */
function keepRottenDisks(faults: readonly Fault[], { rottenDisksMax = 0 }: SwarmBounds): Fault[] {
  const rotten = new Set<NodeId>();
  return faults.filter((fault) => {
    if (fault.type !== 'rotDisk' || fault.nodes.every((node) => rotten.has(node))) return true;
    if (rotten.size >= rottenDisksMax) return false;
    for (const node of fault.nodes) rotten.add(node);
    return true;
  });
}

/**
 * The fault types that are generated at random. `hold` (delaying messages until a set time) is excluded: it is useful
 * only when timed to coincide with elections, so systems with leaders schedule it themselves.
 */
type DrawnType = Exclude<Fault['type'], 'hold'>;

function typesWithin({ nodes, driftPpm, jumpMs = 0, rottenDisksMax = 0 }: SwarmBounds): DrawnType[] {
  const types: DrawnType[] = ['crash', 'pause', 'slowDisk', 'stallDisk'];
  if (nodes.length > 1) types.push('partition', 'degrade');
  if (driftPpm > 0) types.push('driftClock');
  if (jumpMs > 0) types.push('jumpClock');
  types.push('slow', 'fillDisk');
  if (nodes.length > 1) types.push('disconnect');
  if (rottenDisksMax > 0) types.push('rotDisk');
  types.push('slowReceiver', 'limitMemory');
  return types;
}

function drawFault(random: Random, type: DrawnType, atMs: number, bounds: SwarmBounds): Fault {
  const { faultsUntilMs, longestMs = LONGEST_FAULT_MS, jumpMs = 0 } = bounds;
  const size = (min: number, max: number): number => logUniform(random, min, max);
  const nodes = (): NodeId[] => someOf(random, bounds);
  const during = { atMs, forMs: Math.min(size(longestMs / 1000, longestMs), faultsUntilMs - atMs) };
  switch (type) {
    case 'crash':
    case 'pause':
    case 'stallDisk':
    case 'fillDisk':
      return { type, ...during, nodes: nodes() };
    case 'slowDisk':
      return { type, ...during, nodes: nodes(), factor: size(2, 200) };
    case 'partition':
      return { type, ...during, links: drawCut(random, bounds) };
    case 'degrade': {
      const loss = random.pick([0, 0.1, 0.5, 0.9]);
      const degraded = { type, ...during, links: drawCut(random, bounds), loss, extraMs: size(1, 1000) };
      return random.chance(0.7) ? degraded : { ...degraded, bytesPerSecond: size(10_000, 1_000_000) };
    }
    case 'disconnect':
      return { type, atMs, links: drawCut(random, bounds) };
    case 'slow': {
      const slow = { type, ...during, nodes: nodes(), stepMs: size(0.1, 20) };
      return random.chance(0.5) ? { ...slow, bytesPerSecond: size(100_000, 100_000_000) } : slow;
    }
    case 'slowReceiver':
      return { type, ...during, nodes: nodes(), bytesPerSecond: size(10_000, 10_000_000) };
    case 'limitMemory':
      return { type, ...during, nodes: nodes(), bytesMax: Math.round(size(200, 1e6)) };
    case 'rotDisk':
      return { type, atMs, nodes: [random.pick(bounds.nodes)] };
    case 'driftClock': {
      const most = ownDrift(bounds.driftPpm);
      return { type, atMs, nodes: nodes(), driftPpm: random.between(-most, most) };
    }
    case 'jumpClock':
      return { type, atMs, nodes: nodes(), byMs: random.between(-jumpMs, jumpMs) };
    default:
      return type satisfies never;
  }
}

/**
 * With probability 0.5, returns a disk stall that ends at the given crash. A crash loses only unsynced log records, and
 * the stall lets such records accumulate.
 */
function stallBefore(random: Random, { atMs, nodes }: Extract<Fault, { type: 'crash' }>): Fault[] {
  const forMs = Math.min(atMs, logUniform(random, 1, 1000));
  return random.chance(0.5) ? [{ type: 'stallDisk', atMs: atMs - forMs, forMs, nodes }] : [];
}

/** Fraction of the faults that target a whole failure domain, if any domains are defined. */
const DOMAIN_SHARE = 0.3;

function drawDomain(random: Random, { domains = [] }: SwarmBounds): readonly NodeId[] | null {
  return domains.length > 0 && random.chance(DOMAIN_SHARE) ? random.pick(domains) : null;
}

/** Picks fault targets: a domain, or else one node, all nodes or a random subset, with equal probability. */
function someOf(random: Random, bounds: SwarmBounds): NodeId[] {
  const domain = drawDomain(random, bounds);
  if (domain !== null) return [...domain];
  const { nodes } = bounds;
  const count = random.pick([1, nodes.length, 1 + random.integer(nodes.length)]);
  return random.shuffle([...nodes]).slice(0, count);
}

/** Picks the links of a partition: a symmetric split, a one-way split in either direction, or a random set of links. */
function drawCut(random: Random, bounds: SwarmBounds): DirectedLink[] {
  const { nodes } = bounds;
  const [left, right] = drawSides(random, bounds);
  switch (random.integer(4)) {
    case 0:
      return linksBetween(left, right);
    case 1:
      return oneWay({ from: left, to: right });
    case 2:
      return oneWay({ from: right, to: left });
    default: {
      const all = linksBetween(...nodes.map((node) => [node]));
      const some = all.filter(() => random.chance(0.3));
      return some.length > 0 ? some : all;
    }
  }
}

/** Picks the two sides of a partition: a domain and the rest, or else a random subset (often one node) and the rest. */
function drawSides(random: Random, bounds: SwarmBounds): readonly [readonly NodeId[], readonly NodeId[]] {
  const { nodes } = bounds;
  const domain = drawDomain(random, bounds);
  const others = nodes.filter((node) => domain?.includes(node) === false);
  if (domain !== null && others.length > 0) return [domain, others];
  const order = random.shuffle([...nodes]);
  const at = random.chance(0.5) ? 1 : 1 + random.integer(nodes.length - 1);
  return [order.slice(0, at), order.slice(at)];
}

/** Returns the drift allowed for each clock, so that a fast and a slow clock diverge by at most `boundPpm`. */
function ownDrift(boundPpm: number): number {
  return boundPpm / (2 + boundPpm / 1e6);
}

export function logUniform(random: Random, min: number, max: number): number {
  return exponential(random.between(logarithm(min), logarithm(max)));
}
