import type { NodeId } from '../../kernel/address.ts';
import { beginFault, type Fault } from './faults.ts';
import type { Simulation } from './simulation.ts';

/** A stalled disk and a held message are scheduled for a fixed time, so those faults cannot be prolonged. */
export function canLast(fault: Fault): boolean {
  return 'forMs' in fault && fault.type !== 'hold' && fault.type !== 'stallDisk';
}

/** The part of a fault that affects one node, or one direction of a link. */
export interface FaultPart {
  readonly fault: Fault;
  /** The node, or both ends of the link. */
  readonly nodes: readonly NodeId[];
}

/** Faults that ignore their `forMs`, and stay in force until they are healed node by node and link by link. */
export class LastingFaults {
  readonly #world: Simulation;
  #active: (FaultPart & { readonly end: () => void })[] = [];

  constructor(world: Simulation) {
    this.#world = world;
  }

  get active(): readonly FaultPart[] {
    return this.#active;
  }

  schedule(fault: Fault): void {
    this.#world.at(fault.atMs, () => {
      if (this.#world.isLive) this.#world.statistics.liveFaults += 1;
      for (const part of this.#split(fault))
        beginFault(this.#world, part.fault, (end) => this.#active.push({ ...part, end }));
    });
  }

  /** Ends the faults that `isHealed` selects. */
  heal(isHealed: (part: FaultPart) => boolean = () => true): void {
    const healed = this.#active.filter(isHealed);
    this.#active = this.#active.filter((part) => !healed.includes(part));
    for (const { end } of healed) end();
  }

  #split(fault: Fault): FaultPart[] {
    const { names } = this.#world;
    if ('links' in fault)
      return names.links(fault.links).map((link) => ({ fault: { ...fault, links: [link] }, nodes: link }));
    return names.nodes(fault.nodes).map((node) => ({ fault: { ...fault, nodes: [node] }, nodes: [node] }));
  }
}
