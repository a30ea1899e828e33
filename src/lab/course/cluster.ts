import type { NodeId } from '../../kernel/address.ts';
import type { Random } from '../../kernel/random.ts';
import type { DirectedLink, Fault } from '../../runtimes/sim/faults.ts';
import type { LinkOptions } from '../../runtimes/sim/options.ts';
import type { Body } from './lab.ts';

/** A message that one node of the solution sent to another, whether or not it arrived. */
export interface ObservedMessage {
  readonly atMs: number;
  readonly from: NodeId;
  readonly to: NodeId;
  /** The body as JSON text. Tests may measure it, or search it for a value that a client wrote. */
  readonly json: string;
}

/** The behaviour of every link between nodes. Requests and replies are always delivered at once. */
export type NetworkConditions = Partial<Pick<LinkOptions, 'latency' | 'loss' | 'duplication' | 'corruption'>>;

/** Milliseconds that the handout states, or a sum of such bounds with its explanation, which a failure then shows. */
export type Deadline = number | { readonly ms: number; readonly because: string };

/** What the model checker explores. Any message may be delayed forever, so losses and partitions need no budget. */
export interface SearchOptions {
  /** Requests by node. Each may be sent at any time after the node's previous reply. At most 30 in all. Default: none. */
  readonly requests?: Readonly<Record<NodeId, readonly Body[]>>;
  /** Maximum number of timers that fire in a run. They fire at any time, however long they are. Default: 0. */
  readonly timers?: number;
  /** The nodes whose timers may fire. Default: all. */
  readonly timersAt?: readonly NodeId[];
  /** Maximum number of duplicated messages in a run. Default: 0. */
  readonly duplicates?: number;
  /** Maximum number of corrupted messages in a run. Default: 0. */
  readonly corruptions?: number;
  /** Maximum number of crashes in a run. Default: 0. */
  readonly crashes?: number;
  /** The nodes that may crash. Default: all. */
  readonly crashing?: readonly NodeId[];
  /** Whether a node that is down may restart. Default: true. */
  readonly restarts?: boolean;
  /** Whether messages on a link may arrive. Default: on every link, even if it is cut in the simulation. */
  readonly delivers?: (from: NodeId, to: NodeId) => boolean;
  /** Number of states after which the breadth-first search stops. */
  readonly states: number;
  /** Number of random walks that follow the breadth-first search, to reach deeper states. Default: 0. */
  readonly walks?: number;
  /** Maximum number of steps in a walk. Default: 60. */
  readonly depth?: number;
}

/**
 * The solution's nodes in a simulation, as a test's `run` function sees them. All times are virtual. A method that
 * finds a violation throws `TestFailure`, which ends the run.
 *
 * Every run checks that replies are well formed and linearizable, that messages go to allowed nodes, and that the
 * program neither fails nor floods.
 */
export interface Cluster {
  /** The number of this run, from 1. Give low seeds small workloads, so that the first counterexample is short. */
  readonly seed: number;
  readonly random: Random;
  readonly nowMs: number;
  /** All messages between nodes so far, oldest first. */
  readonly messages: readonly ObservedMessage[];
  /** Number of requests that have been answered, without status queries. */
  readonly completed: number;

  /**
   * Queues requests for a node, and returns at once. Each is sent `gapMs` (default: 0) after the reply to the one before.
   * Shrinking may leave out any of them.
   */
  submit(node: NodeId, requests: readonly Body[], gapMs?: number): void;
  /** Queues one request that shrinking keeps, and returns at once. */
  begin(node: NodeId, request: Body): void;
  /** Sends a request after those that are queued for the node, and returns the reply. Each must take at most `withinMs`. */
  perform(node: NodeId, request: Body, withinMs: Deadline): Body;
  /** Like `perform`, for a status query, which is left out of the history. */
  query(node: NodeId, request: Body, withinMs: Deadline): Body;
  /**
   * Runs until the given nodes (default: all) have answered all their requests. Fails if one request waits for more than
   * `withinMs`, counted from this call at the earliest.
   */
  finish(withinMs: Deadline, nodes?: readonly NodeId[]): void;
  /** Discards the queued requests that have not been sent. */
  stopSubmitting(): void;
  /** Whether a node has a queued or unanswered request. */
  isBusy(node: NodeId): boolean;

  runFor(ms: number): void;
  /** Runs until `condition` is true, for at most `withinMs`. It is evaluated after every step. Returns whether it is true. */
  runUntil(condition: () => boolean, withinMs: number): boolean;

  /** Crashes those of the nodes that are up. They lose their state and timers, and keep their records. */
  crash(...nodes: readonly NodeId[]): void;
  /** Restarts those of the nodes that are down. */
  restart(...nodes: readonly NodeId[]): void;
  isUp(node: NodeId): boolean;
  /** Cuts the links between different groups, in both directions. Nodes that are in no group reach everyone. */
  partition(...groups: readonly (readonly NodeId[])[]): void;
  /** Cuts the links between these nodes and all others. */
  isolate(...nodes: readonly NodeId[]): void;
  /** Cuts links in one direction. */
  cut(links: readonly DirectedLink[]): void;
  /** Repairs all cut links. */
  heal(): void;
  /** Sets the network's behaviour from now on. What is left out has its default: 1 to 5 ms of latency, and no faults. */
  setNetwork(conditions: NetworkConditions): void;
  /** Schedules faults, each `atMs` from now. Shrinking may leave out any of them. */
  inject(faults: readonly Fault[]): void;
  /**
   * Delivers a copy of each of these elements of `messages`, in order, `afterMs` (default: 0) from now, and returns at
   * once. A copy arrives even if the original was lost or its link is cut. Shrinking may leave out any of them.
   */
  redeliver(messages: readonly ObservedMessage[], afterMs?: number): void;
  /**
   * Keeps the nodes' timers from firing until `releaseTimers`, also after a restart. The nodes still handle messages.
   * @internal
   */
  holdTimers(...nodes: readonly NodeId[]): void;
  /**
   * Lets held timers run on from where they stopped.
   * @internal
   */
  releaseTimers(...nodes: readonly NodeId[]): void;

  /** Size of a running node's state, as JSON. */
  stateBytes(node: NodeId): number;
  /** Size of a node's records, as JSON. */
  diskBytes(node: NodeId): number;
  /** Fails the run with the property `cost` if `value` exceeds `limit`. The report shows the highest value either way. */
  requireAtMost(what: string, value: number, limit: number): void;
  fail(property: string, message: string): never;

  /**
   * Model checks from the current state, with the messages that are in flight. It checks safety only. The simulation
   * does not advance, so the test can go on from the same state.
   */
  search(options: SearchOptions): void;
}
