import type { Address, NodeId } from '../../kernel/address.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { Effect, NodeDefinition } from '../../kernel/process.ts';
import type { AimedFault } from './aimed-faults.ts';
import type { Domains, Roles } from './domains.ts';
import type { Fault } from './faults.ts';
import type { Machine } from './machine.ts';
import type { SimulatedSpec, SimulatedWorld } from './world.ts';

/**
 * A latency distribution: `minMs` plus an exponential delay. The mean is `meanMs` before samples are capped at `maxMs`.
 */
export interface Delay {
  readonly minMs: number;
  readonly meanMs: number;
  readonly maxMs: number;
}

/** The behaviour of one direction of a link. */
export interface LinkOptions {
  /** Latency, sampled per message, so messages can be reordered. Default: 0.2 to 10 ms, with a mean of 1 ms. */
  readonly latency: Delay;
  /** Probability that a message is lost. Default: 0. */
  readonly loss: number;
  /** Probability that a message is delivered twice. Default: 0. */
  readonly duplication: number;
  /** Probability that one field of a message changes to another value of the same type. Default: 0. */
  readonly corruption?: number;
  /** Whether messages arrive in order, as over TCP. Default: false. */
  readonly fifo: boolean;
  /** Bandwidth. Messages queue while the link is busy. Default: unlimited. */
  readonly bytesPerSecond: number;
  /**
   * Capacity of the send queue. A message is dropped if more bytes than this are queued ahead of it. Default: 1 MiB.
   */
  readonly queueBytesMax: number;
}

/**
 * Overrides the options of the links that match `from` and `to`. If several overrides match, later ones take
 * precedence.
 */
export interface LinkOverride extends Partial<LinkOptions> {
  /** The sending node or domain. Default: any. */
  readonly from?: string;
  /** The receiving node or domain. Default: any. */
  readonly to?: string;
}

/** Options for all links, and overrides for specific links. */
export interface NetworkOptions extends Partial<LinkOptions> {
  /** Overrides for specific links. Default: none. */
  readonly links?: readonly LinkOverride[];
  /**
   * The exact messages to lose, duplicate or corrupt, in place of random ones. To shrink a failing run, pass a subset of
   * its `Simulation.mishaps`. Default: random, according to `loss`, `duplication` and `corruption`.
   */
  readonly mishaps?: readonly Mishap[];
}

/**
 * The loss, duplication or corruption of one message. Messages between nodes are numbered from 1 in the order of
 * sending.
 */
export interface Mishap {
  readonly message: number;
  readonly type: 'lost' | 'duplicated' | 'corrupted';
}

/** The latency, throughput and crash behaviour of every node's disk. */
export interface DiskOptions {
  /** Latency of a sync of the write-ahead log. Default: 0.1 to 5 ms, with a mean of 0.5 ms. */
  readonly sync: Delay;
  /** Latency of a storage flush. Default: 1 to 100 ms, with a mean of 10 ms. */
  readonly flush: Delay;
  /** Write throughput, which syncs and flushes share. Their latency comes on top. Default: unlimited. */
  readonly bytesPerSecond?: number;
  /**
   * Probability that a crash keeps a random prefix of the unsynced records, instead of losing them all. Default: 0.5.
   */
  readonly survival: number;
  /** Probability that the first record lost in a crash leaves a torn write in the log. Default: 0.5. */
  readonly tornWrites: number;
  /** Probability that a call of `hasWaitedForDisk` is the first of its step to return true. Default: 0. @internal */
  readonly waitChance?: number;
}

/** Bounds for the random offset and drift of each node's clock. */
export interface ClockOptions {
  /** Initial offset of every clock from true time, before skew is added. Default: 0. */
  readonly epochMs: number;
  /** Maximum initial difference between two clocks. Default: 0. */
  readonly skewMs: number;
  /** Maximum drift rate of each clock from true time, in parts per million. Default: 0. */
  readonly driftPpm: number;
}

/** The process that produced an output, and the global simulation time at which it did so. */
export interface Observed {
  readonly from: Address;
  readonly atMs: number;
}

/** Receives the steps and messages of a run, which are the events that an `AimedFault` counts. */
export interface RunObserver {
  readonly onStep: (process: Address, effects: readonly Effect[], atMs: number) => void;
  /** Called for each message that enters the network. */
  readonly onSend: (message: SentMessage, atMs: number) => void;
}

/** Options of a `Simulation`. */
export interface SimulationOptions {
  /** The random seed. The same seed and options reproduce the same run exactly. */
  readonly seed: number;
  /** Node definitions by node name. */
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition>;
  /**
   * Client nodes, which are outside the system under test. Their messages are delivered reliably, their clocks have no
   * skew or drift, and faults that target `*` (all nodes) do not affect them. Default: none.
   */
  readonly clients?: ReadonlyMap<NodeId, NodeDefinition>;
  /** Latency, loss and bandwidth of the network. Default: `DEFAULT_LINK` for every link. */
  readonly network?: NetworkOptions;
  /** Disk latency, throughput and crash behaviour. Default: `DEFAULT_DISK`. */
  readonly disk?: Partial<DiskOptions>;
  /** Clock skew and drift. Default: `DEFAULT_CLOCKS`, so all clocks show true time. */
  readonly clocks?: Partial<ClockOptions>;
  /** A `Machine` subclass to run the nodes on, for example to model CPU time. Default: steps take no time. */
  readonly machine?: typeof Machine;
  /** Failure domains that faults and link overrides can name. Default: none. */
  readonly domains?: Domains;
  /** Roles that faults can name, such as `leader`. A role is resolved when the fault starts. Default: none. */
  readonly roles?: Roles;
  /** The fault schedule. Default: no faults. */
  readonly faults?: readonly Fault[];
  /** Faults that are aimed at a step or a message. Default: none. */
  readonly aimedFaults?: readonly AimedFault[];
  /** Time after which no aimed fault starts or lasts. Default: no limit. */
  readonly aimedUntilMs?: number;
  /** Observer of the run's steps and messages. Default: none. */
  readonly observer?: RunObserver;
  /** Invariants by name. Each returns null, or a description of the violation. Default: none. */
  readonly invariants?: Readonly<Record<string, (world: SimulatedWorld) => string | null>>;
  /**
   * The protocol's specification. Its invariants are checked like `invariants`, and its goals are recorded in
   * `Simulation.reached`. Its step properties are checked at every step, which costs one copy of the process per step.
   * `eventually` is ignored, so the caller must check liveness. Default: none.
   */
  readonly spec?: SimulatedSpec;
  /** Number of steps between checks of invariants and goals. They are also checked when `run` returns. Default: 1. */
  readonly checkEverySteps?: number;
  /**
   * Called with false when a node's disk fills up or the node boots with a full disk, and with true when space is free
   * again. With this handler, writes still complete on a full disk, as if the system had reserved space for cleanup.
   * Default: none, so writes stall while the disk is full.
   */
  readonly onRoom?: (node: NodeId, hasRoom: boolean) => void;
  /** Called for every output of a process. Default: outputs are discarded. */
  readonly onOutput?: (output: unknown, observed: Observed) => void;
  /**
   * Whether to copy messages and records, to detect unserializable values and messages mutated in flight. Default:
   * true.
   */
  readonly paranoid?: boolean;
  /**
   * Whether to throw a `NondeterminismError` if a process, node definition or property uses real randomness, a real
   * clock or timer, or a promise. Default: true.
   */
  readonly checkDeterminism?: boolean;
  /**
   * Whether `checkDeterminism` also executes sampled steps twice, on copies of the process, and compares the results.
   * This finds state outside the processes, such as a module-level counter, and repeats any side effect that a handler
   * has on such state. `coterie sim` turns it on. Default: false.
   */
  readonly repeatSteps?: boolean;
  /** If false, no node routes messages around broken links, whatever `NodeDefinition.relays` says. Default: true. */
  readonly relays?: boolean;
  /** Whether to record the run in `Simulation.trace`, which costs time and memory. Default: false. */
  readonly record?: boolean;
  /**
   * Name of the simulated protocol, such as its module path. It is stored in the trace so that a replay can load the
   * same node definitions. Default: the empty string.
   */
  readonly subject?: string;
  /** Plain data stored as `options` in the trace header, for use by a replay. Default: none. */
  readonly about?: unknown;
  /** Returns the command that reproduces a seed, for error messages. Default: the text `reproduce with seed N`. */
  readonly repro?: (seed: number) => string;
}

/** Default link options: low latency with reordering, and no loss, duplication or bandwidth limit. */
export const DEFAULT_LINK: LinkOptions = {
  latency: { minMs: 0.2, meanMs: 1, maxMs: 10 },
  loss: 0,
  duplication: 0,
  fifo: false,
  bytesPerSecond: Number.POSITIVE_INFINITY,
  queueBytesMax: 1 << 20,
};

/** Default disk options. */
export const DEFAULT_DISK: DiskOptions = {
  sync: { minMs: 0.1, meanMs: 0.5, maxMs: 5 },
  flush: { minMs: 1, meanMs: 10, maxMs: 100 },
  survival: 0.5,
  tornWrites: 0.5,
};

/** Default clock options: no offset, skew or drift. */
export const DEFAULT_CLOCKS: ClockOptions = { epochMs: 0, skewMs: 0, driftPpm: 0 };
