import type { Address, AnyProcess, Message, NodeDefinition, NodeId } from '../../../kernel/index.ts';
import type { Seen } from './node-state.ts';
import type { Clocks, Disk } from './node-stepper.ts';
import type { CheckedWorld } from './world.ts';

/** Each fault may happen this many times in one run. None does by default. */
export interface Budgets {
  readonly drops?: number;
  readonly duplicates?: number;
  /** Each is followed by a restart at any later time, or never. */
  readonly crashes?: number;
  /** Each cuts the network in two, along one of the `cuts`, until it heals at any later time. */
  readonly partitions?: number;
  /** So many timers may fire, all together; no bound by default. */
  readonly timers?: number;
}

/** An input is a message from outside of the model. */
export interface Input {
  readonly to: Address;
  /** It comes from this address, by default that of no one. */
  readonly from?: Address;
  readonly message: Message;
}

/**
 * Says what the network between nodes may do with messages that are neither dropped nor duplicated:
 * - `multiset`: delivers each copy that was sent once, in any order. The default.
 * - `fifo`: delivers each once, in order for each pair of processes.
 * - `set`: delivers what was sent any number of times from then on, in any order: so loses and duplicates without budget.
 */
export type Network = 'multiset' | 'fifo' | 'set';

/** Folds what an observer sees of a run into a plain value that properties can ask about. It is part of the state. */
export interface HistoryFold<H> {
  readonly start: H;
  readonly next: (history: H, seen: Seen) => H;
}

export interface SystemOptions {
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition>;
  /** Each is given once. */
  readonly inputs?: readonly Input[];
  /** Inputs come in any order and at any time, or at any time in the order listed. By default `any`. */
  readonly inputOrder?: 'any' | 'listed';
  readonly budgets?: Budgets;
  readonly network?: Network;
  /**
   * `immediate`: records and flushes are durable before the step ends. `explicit`: each becomes durable in a step of
   * its own; a crash loses those that have not, and what the output rule holds for them. By default immediate.
   */
  readonly disk?: Disk;
  /**
   * Says what `now()` shows. `still`: always 0; time has no place in the search but in the order of timers. `byTimers`:
   * a timer that fires takes its node's clock at least to its shortest length after it was set, and nothing else moves
   * it; there may be no end of states then: limit the timers. By default still.
   */
  readonly clocks?: Clocks;
  /**
   * Messages are fast and timers are long: one fires only while nothing is on its way. That is a synchronous system, on
   * which timeouts can tell who is down. By default false: any message may be late.
   */
  readonly timely?: boolean;
  /** This process is told what the other nodes put out, in a message from whoever did. By default nobody is. */
  readonly listener?: Address;
  /** These nodes may crash, if crashes are budgeted. By default all. */
  readonly crashing?: readonly NodeId[];
  /** Each is one side of a partition; the other nodes are the other. By default each node on its own. */
  readonly cuts?: readonly (readonly NodeId[])[];
  /** The nodes of each group are interchangeable. This does not go with `eventually`. */
  readonly symmetric?: readonly (readonly NodeId[])[];
  /**
   * Names the fields of processes, messages and the history that hold arrays, maps, sets or plain objects whose order
   * means nothing, neither to a process nor to a property: states that differ only in it are one, but for `eventually`.
   * Any other order tells states apart.
   */
  readonly unordered?: readonly string[];
  /**
   * Says that a process will ignore a message from now on, whatever happens, such as one of an old term. What is
   * obsolete is left out of the state, so that there are far fewer. A declaration that turns out wrong is refused.
   */
  obsolete?(message: Message, receiver: AnyProcess): boolean;
  /**
   * Recognises equal states of a node, which a search needs: else it would find no end. A caller that only goes from
   * one state to another need not look at all of a large one. By default true.
   */
  readonly merge?: boolean;
  /**
   * Leaves out what no property could tell: losses and deliveries that change nothing, if messages may come late
   * anyway; and any order but one of a disk's work with the rest, where no crash can come between. Every verdict stays
   * the same; counts get smaller. By default true.
   */
  readonly reduce?: boolean;
}

/** Says what the model is of, and what must hold of it: a protocol's `Spec` can be spread into it. */
export interface ProcessModelOptions<H> extends SystemOptions {
  readonly history?: HistoryFold<H>;
  readonly invariants?: Readonly<Record<string, (world: CheckedWorld<H>) => string | null>>;
  /** Storages that processes hold show what they hold after the step. */
  readonly steps?: Readonly<Record<string, (before: CheckedWorld<H>, after: CheckedWorld<H>) => string | null>>;
  readonly goals?: Readonly<Record<string, (world: CheckedWorld<H>) => boolean>>;
  readonly eventually?: Readonly<Record<string, (world: CheckedWorld<H>) => boolean>>;
  readonly outcomes?: Readonly<Record<string, (world: CheckedWorld<H>) => string>>;
  /** Says that the search need not go on from here. */
  readonly prune?: (world: CheckedWorld<H>) => boolean;
}
