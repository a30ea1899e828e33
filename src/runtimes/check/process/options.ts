import type { Address, NodeId } from '../../../kernel/address.ts';
import type { AnyProcess, Message, NodeDefinition } from '../../../kernel/process.ts';
import type { Seen } from './node-state.ts';
import type { Clocks, Disk } from './node-stepper.ts';
import type { CheckedWorld } from './world.ts';

/** Limits on the number of faults and timer events in one run. */
export interface Budgets {
  /** Maximum number of dropped messages. Default: 0. */
  readonly drops?: number;
  /** Maximum number of duplicated messages. Default: 0. */
  readonly duplicates?: number;
  /**
   * Maximum number of corrupted messages. A corruption changes one field, other than the message's `type`, to another
   * value of the same type. Default: 0.
   */
  readonly corruptions?: number;
  /** Maximum number of node crashes. A crashed node may restart at any later time, or never. Default: 0. */
  readonly crashes?: number;
  /**
   * Maximum number of network partitions. Each is one of the splits listed in `SystemOptions.cuts`, and may heal at any
   * time. Default: 0.
   */
  readonly partitions?: number;
  /** Maximum number of timers that fire, over all nodes. Default: unlimited. */
  readonly timers?: number;
}

/** A message from outside the model, such as a client request. */
export interface Input {
  readonly to: Address;
  /** Sender address. Default: `outside`. */
  readonly from?: Address;
  readonly message: Message;
}

/**
 * How the network delivers messages. The drops and duplicates that `Budgets` allows come on top of this.
 * - `multiset`: delivers each message once, in any order.
 * - `fifo`: delivers each message once, in order for each pair of processes.
 * - `set`: delivers each message any number of times, in any order. This includes unlimited loss and duplication.
 */
export type Network = 'multiset' | 'fifo' | 'set';

/**
 * Defines a history variable: folds the observable events of a run into plain data that properties can read as
 * `world.history`. The value is part of the state.
 */
export interface HistoryFold<H> {
  readonly start: H;
  readonly next: (history: H, seen: Seen) => H;
}

/** @internal */
export interface Quiescence {
  /** Returns true for a message that may circulate forever from this state on. */
  readonly except?: (message: Message, world: CheckedWorld<unknown>) => boolean;
  /** The types of the timers that are part of passing a message on, and so must die out too. */
  readonly timers?: readonly string[];
}

/** The system to check: its nodes, inputs, environment and fault budgets, and the state-space reductions to apply. */
export interface SystemOptions {
  /** Node definitions by node name. */
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition>;
  /** Messages from outside. Each is delivered once per run. At most 30. Default: none. */
  readonly inputs?: readonly Input[];
  /**
   * Whether inputs arrive in any order or in the listed order. In both cases they may arrive at any time. Default:
   * `any`.
   */
  readonly inputOrder?: 'any' | 'listed';
  /** Limits on faults and timers per run. Default: no faults, and unlimited timers. */
  readonly budgets?: Budgets;
  /** The network model. Default: `multiset`. */
  readonly network?: Network;
  /**
   * The disk model. Default: `immediate`.
   * - `immediate`: log records and flushes are durable before the step ends.
   * - `explicit`: each becomes durable in a separate step. A crash loses those that are not durable yet, together with
   *   the messages and outputs that wait for them.
   */
  readonly disk?: Disk;
  /**
   * What `now()` returns. Default: `still`.
   * - `still`: always 0. Time affects only the order in which timers fire.
   * - `byTimers`: a timer that fires advances its node's clock to at least its earliest due time. This can make the
   *   state space infinite, so set `budgets.timers`.
   */
  readonly clocks?: Clocks;
  /**
   * Models a synchronous system: timers fire only while no message is in flight, so timeouts detect failures
   * accurately. Default: false, so any message may be delayed past any timeout.
   */
  readonly timely?: boolean;
  /**
   * Requires that messages die out while no timer, input or fault adds to them. Default: they may circulate forever.
   * @internal
   */
  readonly quiescent?: true | Quiescence;
  /**
   * The faults whose consequences `prune` cuts off, so that a verdict must not count them as tried. Default: none.
   * @internal
   */
  readonly prunedFaults?: readonly (keyof Budgets)[];
  /** A process that receives the outputs of all other nodes as messages. Default: none. */
  readonly listener?: Address;
  /** The nodes that may crash, within `budgets.crashes`. Default: all nodes. */
  readonly crashing?: readonly NodeId[];
  /**
   * The possible partitions. Each lists the nodes on one side. Default: one partition per node, which isolates that
   * node.
   */
  readonly cuts?: readonly (readonly NodeId[])[];
  /** Groups of interchangeable nodes, for symmetry reduction. Cannot be combined with `eventually`. Default: none. */
  readonly symmetric?: readonly (readonly NodeId[])[];
  /**
   * Names of fields (in processes, messages or the history) whose arrays, maps, sets or objects have no meaningful
   * order. States that differ only in that order are merged, unless the model has `eventually` properties. Default:
   * none.
   */
  readonly unordered?: readonly string[];
  /**
   * Returns true if the receiver will ignore the message in every future state, such as a message from an old term.
   * Obsolete messages are removed, which can shrink the state space greatly. The checker throws if it finds that such a
   * message has an effect. Ignored if `budgets` allows corruptions, which could give such a message an effect. Default: no message is obsolete.
   */
  obsolete?(message: Message, receiver: AnyProcess): boolean;
  /**
   * Whether to deduplicate equal node states. A search needs this to terminate. A caller that only follows a single run
   * can turn it off to avoid hashing large states. Default: true.
   */
  readonly merge?: boolean;
  /**
   * Whether to skip actions and orderings that no property can observe, which lowers the state count and never changes
   * the verdict. Default: true.
   * - If messages can be delayed indefinitely anyway, message losses and deliveries with no effect are skipped.
   * - If no crash can happen between disk events, only one order of those events is explored.
   */
  readonly reduce?: boolean;
}

/** Options of `processModel`: the system and its properties. A protocol's `Spec` can be spread into this object. */
export interface ProcessModelOptions<H> extends SystemOptions {
  /** A history variable that properties can read. Default: none. */
  readonly history?: HistoryFold<H>;
  /** Invariants, as in `Properties.invariants`. Default: none. */
  readonly invariants?: Readonly<Record<string, (world: CheckedWorld<H>) => string | null>>;
  /**
   * Step properties, as in `Properties.steps`. Note that `before` does not show the earlier content of a process's
   * storage: both arguments show the content after the step. Default: none.
   */
  readonly steps?: Readonly<Record<string, (before: CheckedWorld<H>, after: CheckedWorld<H>) => string | null>>;
  /** Reachability goals, as in `Properties.goals`. Default: none. */
  readonly goals?: Readonly<Record<string, (world: CheckedWorld<H>) => boolean>>;
  /**
   * Liveness properties, as in `Properties.eventually`. The checker assumes that faults need never happen, and that any
   * other action which stays enabled is eventually taken (weak fairness). Default: none.
   */
  readonly eventually?: Readonly<Record<string, (world: CheckedWorld<H>) => boolean>>;
  /** Values to observe in terminal states, as in `Properties.outcomes`. Default: none. */
  readonly outcomes?: Readonly<Record<string, (world: CheckedWorld<H>) => string>>;
  /** Returns true for a state that should be checked but not expanded. Default: no state is pruned. */
  readonly prune?: (world: CheckedWorld<H>) => boolean;
}
