import type { NodeId } from '../../kernel/address.ts';
import { invalidArgument } from '../../kernel/require-options.ts';
import { faultProblem } from './check-options.ts';
import { EVERY_NODE } from './domains.ts';
import type { Slowness } from './machine.ts';
import type { Degradation } from './network.ts';
import type { Simulation } from './simulation.ts';

/** One direction of the connection between two nodes. */
export type DirectedLink = readonly [from: NodeId, to: NodeId];

type Of<Type extends string, More> = { readonly type: Type; readonly atMs: number } & More;
type Nodes = { readonly nodes: readonly NodeId[] };
type Links = { readonly links: readonly DirectedLink[] };
type ForATime = { readonly forMs: number };

/**
 * A fault to inject at the true time `atMs`. A fault with `forMs` ends after that duration. Faults are plain data, so a
 * schedule can be printed, saved and shrunk. Targets are names of nodes, domains or roles, or `*` for all nodes.
 */
export type Fault =
  | Of<'crash', Nodes & ForATime>
  | Of<'pause', Nodes & ForATime>
  | Of<'partition', Links & ForATime>
  /** Adds loss and latency to the links, and optionally limits their bandwidth. */
  | Of<'degrade', Links & ForATime & Omit<Degradation, 'hold'>>
  /**
   * Delays the fraction `share` (0 to 1) of the messages on the links until the fault ends. Other messages overtake the
   * delayed ones, unless the link is FIFO.
   */
  | Of<'hold', Links & ForATime & { readonly share: number }>
  /** Resets connections: only the messages now in flight on these links are lost. */
  | Of<'disconnect', Links>
  | Of<'slow', Nodes & ForATime & Slowness>
  /** Limits the rate at which the nodes receive from each peer. The excess queues at the sender. */
  | Of<'slowReceiver', Nodes & ForATime & { readonly bytesPerSecond: number }>
  /** Kills a node when its queued messages exceed `bytesMax`. The node restarts a second later. */
  | Of<'limitMemory', Nodes & ForATime & { readonly bytesMax: number }>
  /** Multiplies the latency of syncs and flushes by `factor`. */
  | Of<'slowDisk', Nodes & ForATime & { readonly factor: number }>
  | Of<'stallDisk', Nodes & ForATime>
  /** Fills the disk. Syncs and flushes stall until the fault ends, unless the simulation has an `onRoom` handler. */
  | Of<'fillDisk', Nodes & ForATime>
  /** Corrupts durable data (bit rot). The node detects this at its next boot and never starts again. */
  | Of<'rotDisk', Nodes>
  | Of<'driftClock', Nodes & { readonly driftPpm: number }>
  | Of<'jumpClock', Nodes & { readonly byMs: number }>;

/**
 * Returns the links between nodes of different groups, in both directions. Cutting them fully partitions the groups.
 */
export function linksBetween(...groups: readonly (readonly NodeId[])[]): DirectedLink[] {
  return groups.flatMap((group) =>
    groups.filter((other) => other !== group).flatMap((other) => oneWay({ from: group, to: other })),
  );
}

/** Returns the links from one set of nodes to another, without the reverse links, for an asymmetric partition. */
export function oneWay({
  from,
  to,
}: {
  readonly from: readonly NodeId[];
  readonly to: readonly NodeId[];
}): DirectedLink[] {
  return from.flatMap((sender) =>
    to.filter((receiver) => receiver !== sender).map((receiver): DirectedLink => [sender, receiver]),
  );
}

/** Returns the time at which the last fault ends, or 0 if there are no faults. */
export function lastFaultEndsAtMs(faults: readonly Fault[]): number {
  return faults.reduce((latest, fault) => Math.max(latest, fault.atMs + ('forMs' in fault ? fault.forMs : 0)), 0);
}

/** Adds a fault to a simulation's schedule. Throws if `fault.atMs` is in the past. */
export function scheduleFault(world: Simulation, fault: Fault): void {
  const problem = faultProblem(fault, { atMs: 'number' });
  if (problem !== null) throw invalidArgument(problem);
  world.at(fault.atMs, () => startFault(world, fault));
}

/** Starts a fault now, and schedules its end. */
export function startFault(world: Simulation, fault: Fault): void {
  const forMs = 'forMs' in fault ? fault.forMs : 0;
  if (world.isLive) world.statistics.liveFaults += 1;
  beginFault(world, named(world, fault), (end) => world.after(forMs, end), forMs);
}

/**
 * Resolves the names in a fault's targets to nodes. This happens only when the fault starts, because a role such as
 * `leader` can move between nodes during the run.
 */
export function named<F extends Fault>({ names }: Simulation, fault: F): F {
  return 'links' in fault
    ? { ...fault, links: names.links(fault.links) }
    : { ...fault, nodes: names.nodes(fault.nodes) };
}

/**
 * Starts a fault whose targets are node names, and passes each function that ends a part of it to `endLater`.
 * @param pauseMs  length of a pause, which ends by itself so that pauses can overlap. Default: until it is ended.
 */
export function beginFault(
  world: Simulation,
  fault: Fault,
  endLater: (end: () => void) => void,
  pauseMs: number = Number.POSITIVE_INFINITY,
): void {
  switch (fault.type) {
    case 'crash':
      for (const node of fault.nodes) if (world.isUp(node)) endLater(crash(world, node));
      return;
    case 'pause':
      for (const node of fault.nodes) {
        if (!world.isUp(node)) continue;
        world.pause(node, pauseMs);
        if (pauseMs === Number.POSITIVE_INFINITY) endLater(() => world.resume(node));
      }
      return;
    case 'partition': {
      const cut = world.partition(fault.links);
      endLater(() => world.heal(cut));
      return;
    }
    case 'degrade': {
      const { loss, extraMs, bytesPerSecond } = fault;
      endLater(world.degrade(fault.links, { loss, extraMs, ...(bytesPerSecond !== undefined && { bytesPerSecond }) }));
      return;
    }
    case 'hold': {
      const hold = { share: fault.share, untilMs: world.nowMs + fault.forMs };
      endLater(world.degrade(fault.links, { loss: 0, extraMs: 0, hold }));
      return;
    }
    case 'disconnect':
      world.disconnect(fault.links);
      return;
    case 'slow': {
      const { stepMs, bytesPerSecond = Number.POSITIVE_INFINITY } = fault;
      for (const node of fault.nodes) endLater(world.slow(node, { stepMs, bytesPerSecond }));
      return;
    }
    case 'slowReceiver': {
      const links = world.names.links(fault.nodes.map((node) => [EVERY_NODE, node]));
      endLater(world.degrade(links, { loss: 0, extraMs: 0, bytesPerSecond: fault.bytesPerSecond }));
      return;
    }
    case 'limitMemory':
      for (const node of fault.nodes) endLater(world.limitMemory(node, fault.bytesMax));
      return;
    case 'slowDisk':
      for (const node of fault.nodes) endLater(world.slowDisk(node, fault.factor));
      return;
    case 'stallDisk':
      for (const node of fault.nodes) world.stallDisk(node, fault.forMs);
      return;
    case 'fillDisk':
      for (const node of fault.nodes) endLater(world.fillDisk(node));
      return;
    case 'rotDisk':
      for (const node of fault.nodes) world.rotDisk(node);
      return;
    case 'driftClock':
      for (const node of fault.nodes) world.driftClock(node, fault.driftPpm);
      return;
    case 'jumpClock':
      for (const node of fault.nodes) world.jumpClock(node, fault.byMs);
      return;
    default:
      fault satisfies never;
  }
}

/** Crashes a running node. Returns a function that restarts it, unless something else has restarted it by then. */
function crash(world: Simulation, node: NodeId): () => void {
  world.crash(node);
  const incarnation = world.life(node);
  return () => {
    if (!world.isUp(node) && world.life(node) === incarnation) world.restart(node);
  };
}
