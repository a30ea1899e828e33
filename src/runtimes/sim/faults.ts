import type { NodeId } from '../../kernel/index.ts';
import { EVERY_NODE } from './domains.ts';
import type { Slowness } from './machine.ts';
import type { Degradation } from './network.ts';
import type { Simulation } from './simulation.ts';

export type DirectedLink = readonly [from: NodeId, to: NodeId];

type Of<Type extends string, More> = { readonly type: Type; readonly atMs: number } & More;
type Nodes = { readonly nodes: readonly NodeId[] };
type Links = { readonly links: readonly DirectedLink[] };
type ForATime = { readonly forMs: number };

/**
 * A fault begins at a time and, `forMs` later, is over. It is plain data: a run's faults can be printed, saved, and
 * left out one by one while the run still fails. What it happens to is named by node, domain or role, or as `*`: every
 * node.
 */
export type Fault =
  | Of<'crash', Nodes & ForATime>
  | Of<'pause', Nodes & ForATime>
  | Of<'partition', Links & ForATime>
  /** The links lose more, delay more, and perhaps let less through. */
  | Of<'degrade', Links & ForATime & Omit<Degradation, 'hold'>>
  /** This share of the messages is held back, and delivered when the fault ends. Others overtake them, unless the link is FIFO. */
  | Of<'hold', Links & ForATime & { readonly share: number }>
  /** Connections break: what is under way on these links is lost, and only that. */
  | Of<'disconnect', Links>
  | Of<'slow', Nodes & ForATime & Slowness>
  /** A node reads no more than this from each other node: the rest waits at the sender. */
  | Of<'slowReceiver', Nodes & ForATime & { readonly bytesPerSecond: number }>
  /** A node is killed when the messages that wait in it are larger than this together, and starts again a second later. */
  | Of<'limitMemory', Nodes & ForATime & { readonly bytesMax: number }>
  /** Syncs and flushes take this many times as long. */
  | Of<'slowDisk', Nodes & ForATime & { readonly factor: number }>
  | Of<'stallDisk', Nodes & ForATime>
  /** Nothing more can be written: a node that tries stops, and starts again when there is room. */
  | Of<'fillDisk', Nodes & ForATime>
  /** Bits of what is durable rot. The node finds out when it next starts, and refuses to, for ever. */
  | Of<'rotDisk', Nodes>
  | Of<'driftClock', Nodes & { readonly driftPpm: number }>
  | Of<'jumpClock', Nodes & { readonly byMs: number }>;

/** Makes every direction between nodes of different groups: a two-way partition, or one of more parts. */
export function linksBetween(...groups: readonly (readonly NodeId[])[]): DirectedLink[] {
  return groups.flatMap((group) =>
    groups.filter((other) => other !== group).flatMap((other) => oneWay({ from: group, to: other })),
  );
}

/** Makes the directions from some nodes to others, but not back. */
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

/** Finds when the last fault of a schedule is over. */
export function lastFaultEndsAtMs(faults: readonly Fault[]): number {
  return faults.reduce((latest, fault) => Math.max(latest, fault.atMs + ('forMs' in fault ? fault.forMs : 0)), 0);
}

export function scheduleFault(world: Simulation, fault: Fault): void {
  world.at(fault.atMs, () => begin(world, named(world, fault)));
}

/** Resolves all names in a fault to nodes: roles change hands, so this is done when it begins. */
function named<F extends Fault>({ names }: Simulation, fault: F): F {
  return 'links' in fault
    ? { ...fault, links: names.links(fault.links) }
    : { ...fault, nodes: names.nodes(fault.nodes) };
}

function begin(world: Simulation, fault: Fault): void {
  switch (fault.type) {
    case 'crash':
      for (const node of fault.nodes) crashFor(world, node, fault.forMs);
      return;
    case 'pause':
      for (const node of fault.nodes) {
        if (world.isUp(node)) world.pause(node, fault.forMs);
      }
      return;
    case 'partition': {
      const cut = world.partition(fault.links);
      world.after(fault.forMs, () => world.heal(cut));
      return;
    }
    case 'degrade':
      world.after(fault.forMs, world.degrade(fault.links, fault));
      return;
    case 'hold': {
      const hold = { share: fault.share, untilMs: world.nowMs + fault.forMs };
      world.after(fault.forMs, world.degrade(fault.links, { loss: 0, extraMs: 0, hold }));
      return;
    }
    case 'disconnect':
      world.disconnect(fault.links);
      return;
    case 'slow':
      for (const node of fault.nodes) world.after(fault.forMs, world.slow(node, fault));
      return;
    case 'slowReceiver': {
      const links = world.names.links(fault.nodes.map((node) => [EVERY_NODE, node]));
      world.after(fault.forMs, world.degrade(links, { loss: 0, extraMs: 0, bytesPerSecond: fault.bytesPerSecond }));
      return;
    }
    case 'limitMemory':
      for (const node of fault.nodes) world.after(fault.forMs, world.limitMemory(node, fault.bytesMax));
      return;
    case 'slowDisk':
      for (const node of fault.nodes) world.after(fault.forMs, world.slowDisk(node, fault.factor));
      return;
    case 'stallDisk':
      for (const node of fault.nodes) world.stallDisk(node, fault.forMs);
      return;
    case 'fillDisk':
      for (const node of fault.nodes) world.after(fault.forMs, world.fillDisk(node));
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

/** Takes a node down for a while, unless it is down already, or somebody restarts it before. */
function crashFor(world: Simulation, node: NodeId, ms: number): void {
  if (!world.isUp(node)) return;
  world.crash(node);
  const life = world.life(node);
  world.after(ms, () => {
    if (!world.isUp(node) && world.life(node) === life) world.restart(node);
  });
}
