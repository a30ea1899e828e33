import type { Address, NodeDefinition, NodeId } from '../../kernel/index.ts';
import type { Domains, Roles } from './domains.ts';
import type { Fault } from './faults.ts';
import type { Machine } from './machine.ts';
import type { SimulatedSpec, SimulatedWorld } from './world.ts';

/** A random length is at least `minMs`, on average `meanMs`, and has an exponential tail that ends at `maxMs`. */
export interface Delay {
  readonly minMs: number;
  readonly meanMs: number;
  readonly maxMs: number;
}

/** Says how one direction of a link behaves. */
export interface LinkOptions {
  /** Is drawn for each message, so messages overtake each other where it varies. Default 0.2 to 10 ms, 1 on average. */
  readonly latency: Delay;
  /** A message is lost with this chance. Default 0. */
  readonly loss: number;
  /** A message arrives twice with this chance. Default 0. */
  readonly duplication: number;
  /** Keeps messages in order, as TCP does. Default false. */
  readonly fifo: boolean;
  /** No more than this fits through; messages wait for those before them. By default any amount does, at once. */
  readonly bytesPerSecond: number;
  /** A message is lost if it would have to wait behind more bytes than this. Default 1 MiB. */
  readonly queueBytesMax: number;
}

/** Overrides the options of the links that it matches; an end that is not named matches every node. Later ones win. */
export interface LinkOverride extends Partial<LinkOptions> {
  /** Names a node, or a domain. */
  readonly from?: string;
  readonly to?: string;
}

export interface NetworkOptions extends Partial<LinkOptions> {
  readonly links?: readonly LinkOverride[];
  /**
   * These messages are lost or duplicated, and no others. By default chance decides, and `Simulation.mishaps` tells
   * what it did, so that a run can be repeated with fewer of them.
   */
  readonly mishaps?: readonly Mishap[];
}

/** A mishap happens to one message; messages are numbered from 1 as they are sent between nodes. */
export interface Mishap {
  readonly message: number;
  readonly type: 'lost' | 'duplicated';
}

export interface DiskOptions {
  /** A sync of the write-ahead log takes this long. Default 0.1 to 5 ms, 0.5 on average. */
  readonly sync: Delay;
  /** The flush of a storage takes this long. Default 1 to 100 ms, 10 on average. */
  readonly flush: Delay;
  /** A crash leaves some of the records that were not yet durable with this chance. Default 0.5. */
  readonly survival: number;
  /** The first record lost in a crash leaves a torn piece behind with this chance. Default 0.5. */
  readonly tornWrites: number;
}

export interface ClockOptions {
  /** Every clock starts this far ahead of true time, plus its skew. Default 0. */
  readonly epochMs: number;
  /** The clocks of two nodes differ by at most this much at the start. Default 0. */
  readonly skewMs: number;
  /** A clock gains or loses at most this many millionths. Default 0. */
  readonly driftPpm: number;
}

/** Tells whose an output is, and when it came. */
export interface Observed {
  readonly from: Address;
  readonly atMs: number;
}

export interface SimulationOptions {
  /** The same seed and options give the same run, byte for byte. */
  readonly seed: number;
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition>;
  /**
   * These nodes are outside of the system, and use it: nothing happens to them nor to messages from them and to them,
   * their clocks show true time, and `*` does not name them.
   */
  readonly clients?: ReadonlyMap<NodeId, NodeDefinition>;
  readonly network?: NetworkOptions;
  readonly disk?: Partial<DiskOptions>;
  readonly clocks?: Partial<ClockOptions>;
  /** Nodes run on this subclass, if their steps are to take time. */
  readonly machine?: typeof Machine;
  /** Names what shares a rack, a power unit or a data centre, and so fails together. */
  readonly domains?: Domains;
  /** Faults may use these names for whoever plays a part when the fault begins: `leader`, for one. */
  readonly roles?: Roles;
  /** These go wrong, each at its time. */
  readonly faults?: readonly Fault[];
  /** These must hold after every step. */
  readonly invariants?: Readonly<Record<string, (world: SimulatedWorld) => string | null>>;
  /**
   * Is the protocol's own specification: its invariants are checked like `invariants`, its goals noted when reached,
   * its step invariants checked at every step (which costs a copy of the process at each). `eventually` is not looked
   * at: whether a run gets somewhere in the end is for its caller to ask.
   */
  readonly spec?: SimulatedSpec;
  /** Checks invariants and goals after every this many steps, and at the end of a run. Default 1. */
  readonly checkEverySteps?: number;
  /**
   * Hears when a disk is full and when it has room again, and of each start of a node with a full one. Who heeds that keeps
   * some room for what frees room; without it, what is written waits.
   */
  readonly onRoom?: (node: NodeId, hasRoom: boolean) => void;
  readonly onOutput?: (output: unknown, observed: Observed) => void;
  /** Copies messages and records, and finds those that the codec refuses, and messages changed under way. Default true. */
  readonly paranoid?: boolean;
  /** Records the run as a trace; costs time and memory. Default false. */
  readonly record?: boolean;
  /** Names the nodes' definitions in the trace, for whoever replays it. */
  readonly subject?: string;
  /** Holds what else they need to know, as plain data: the `options` of the trace's header. */
  readonly about?: unknown;
  /** Returns the command that runs a seed again, for messages of failure. */
  readonly repro?: (seed: number) => string;
}

export const DEFAULT_LINK: LinkOptions = {
  latency: { minMs: 0.2, meanMs: 1, maxMs: 10 },
  loss: 0,
  duplication: 0,
  fifo: false,
  bytesPerSecond: Number.POSITIVE_INFINITY,
  queueBytesMax: 1 << 20,
};

export const DEFAULT_DISK: DiskOptions = {
  sync: { minMs: 0.1, meanMs: 0.5, maxMs: 5 },
  flush: { minMs: 1, meanMs: 10, maxMs: 100 },
  survival: 0.5,
  tornWrites: 0.5,
};

export const DEFAULT_CLOCKS: ClockOptions = { epochMs: 0, skewMs: 0, driftPpm: 0 };
