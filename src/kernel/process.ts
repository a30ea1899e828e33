import type { Address, NodeId } from './address.ts';
import { print } from './data/print.ts';
import { requireSynchronous } from './determinism/handler.ts';
import { type DiskWaitDetector, setDiskWaitDetector } from './disk-waits.ts';
import type { Storage } from './storage/storage.ts';

/**
 * A message between processes: plain data, discriminated by `type`. Do not modify a message after sending or receiving
 * it, because the sender and receivers may share the object.
 */
export interface Message {
  readonly type: string;
}

/** A timer, identified by its value. Setting a timer that equals a pending one restarts it. */
export type Timer = string | { readonly type: string };

/** An input to a process. Each event runs one handler: `onRecord`, `onStart`, `onMessage` or `onTimer`. */
export type Event<M = Message, T = Timer, R = unknown> =
  | { readonly type: 'recover'; readonly record: R } // once per durable record, in order, before `start`
  | { readonly type: 'start' }
  | { readonly type: 'message'; readonly from: Address; readonly message: M }
  | { readonly type: 'timer'; readonly timer: T };

/**
 * An action that a handler requests, by calling the `Part` method of the same name. The runtime performs the effects in
 * order after the handler returns.
 */
export type Effect<M = Message, T = Timer, R = unknown, O = unknown> =
  | { readonly type: 'send'; readonly to: Address; readonly message: M; readonly early: boolean }
  | { readonly type: 'setTimer'; readonly timer: T; readonly minMs: number; readonly maxMs: number }
  | { readonly type: 'cancelTimer'; readonly timer: T }
  | { readonly type: 'persist'; readonly record: R }
  | { readonly type: 'checkpoint'; readonly records: readonly R[] }
  | { readonly type: 'flush'; readonly done: M }
  | { readonly type: 'spawn'; readonly name: string; readonly argument: unknown }
  | { readonly type: 'retire'; readonly name: string }
  | { readonly type: 'output'; readonly output: O; readonly early: boolean };

/** What a runtime provides to a process for one step, which is the handling of one event. */
export interface StepContext {
  /** Address of the process that handles the event. */
  readonly self: Address;
  /** The node's monotonic clock, in milliseconds. The clocks of different nodes have different offsets and drift. */
  readonly now: number;
  /**
   * Returns an integer in [0, count). It is random, enumerated by the model checker, or read from a trace. `options`
   * serves only to describe the choice.
   */
  readonly choose: (count: number, options?: readonly unknown[]) => number;
  /** Default: the step never waits for the disk. @internal */
  readonly detectDiskWait?: DiskWaitDetector | undefined;
}

/** A process of any protocol. */
export type AnyProcess = Process<Message, Timer, unknown, unknown>;

/** What a `NodeDefinition` receives each time the node boots. */
export interface Boot {
  /** The node's name. */
  readonly node: NodeId;
  /**
   * The incarnation number: 1 at the first boot, and higher at every later boot. Include it in request ids and sequence
   * numbers to distinguish them from those issued before a crash.
   */
  readonly life: number;
  /**
   * Returns the storage of the named process, as of its last flush. Omit the name on a node with a single process.
   * Other processes on the node may read that storage, but not write to it.
   */
  readonly storage: (process?: string) => Storage;
}

/**
 * Creates the processes of a node. It is called at the first boot and again after every crash, and must return new
 * objects each time. Return either a single process, whose address is the node's name, or a map from names to
 * processes.
 *
 * @example
 * ```ts
 * const single: NodeDefinition = () => new Counter();
 * const several: NodeDefinition = ({ storage }) =>
 *   new Map<string, AnyProcess>([['counter', new Counter()], ['table', new Table(storage('table'))]]);
 * ```
 */
export interface NodeDefinition {
  (boot: Boot): AnyProcess | ReadonlyMap<string, AnyProcess>;
  /**
   * Creates a child process. Called when a process calls `Part.spawn`, and again at every boot until the child is
   * retired. `boot.storage()` returns the child's storage, which no other process can read.
   */
  readonly spawn?: ((boot: Boot, name: string, argument: unknown) => AnyProcess) | undefined;
  /**
   * If true, messages between this node and another such node go through other such nodes while their direct link is
   * broken. The host and the simulator do this; to the model checker it is ordinary delay. Default: false.
   */
  readonly relays?: boolean | undefined;
}

/** Calls a definition and returns its processes by name. A node's single process has the empty name. */
export function processesOf(definition: NodeDefinition, boot: Boot): ReadonlyMap<string, AnyProcess> {
  const made: unknown = definition(boot);
  if (made instanceof Map) return made;
  if (isProcess(made)) return new Map([['', made]]);
  throw new Error(
    `the definition of node '${boot.node}' must return a process (an object with an onMessage method) or a Map of processes: got ${print(made)}`,
  );
}

/** Checks the shape instead of using `instanceof`, to accept processes from another copy of this package. */
function isProcess(made: unknown): made is AnyProcess {
  return typeof made === 'object' && made !== null && 'onMessage' in made;
}

/** Options of `send` and `output`. */
export interface Departure {
  /**
   * If true, the message or output leaves at once, without waiting for the process's earlier log records to be durable.
   * Default: false.
   */
  readonly early: boolean;
}

const HELD: Departure = { early: false };

interface Frame {
  readonly context: StepContext;
  effects: Effect[];
}

// The context and collected effects of the running handler, or null between handlers. One global is enough, because
// handlers are synchronous. Keeping it out of the process object leaves that object plain data, which can be cloned,
// compared, hashed and printed.
let frame: Frame | null = null;

function currentFrame(): Frame {
  if (frame === null)
    throw new Error(
      'a process acts only while a runtime steps it: call this method inside a handler, such as onStart or onMessage',
    );
  return frame;
}

function addEffect(effect: Effect): void {
  const current = currentFrame();
  // Most handlers request one effect. An array literal allocates one slot for it, whereas V8 would allocate 17 on a
  // push to an empty array.
  if (current.effects.length === 0) current.effects = [effect];
  else current.effects.push(effect);
}

/** Returns the address of the process whose handler is running, or null between steps. */
export function acting(): Address | null {
  return frame === null ? null : frame.context.self;
}

/**
 * Delivers one event to a process and returns the effects that it requested, in order, without performing them.
 * Runtimes call this, and it also serves to unit-test a process.
 */
export function step(process: AnyProcess, event: Event, context: StepContext): Effect[] {
  if (frame !== null) throw new Error('step() must not be called while another step is running');
  frame = { context, effects: [] };
  setDiskWaitDetector(context.detectDiskWait);
  try {
    let returned: unknown;
    switch (event.type) {
      case 'message':
        returned = process.onMessage(event.from, event.message);
        break;
      case 'timer':
        returned = process.onTimer(event.timer);
        break;
      case 'start':
        returned = process.onStart();
        break;
      case 'recover':
        returned = process.onRecord(event.record);
        if (frame.effects.length > 0)
          throw new Error('onRecord must only restore state: send messages, set timers and persist in onStart');
        break;
      default:
        event satisfies never;
    }
    if (returned !== undefined) requireSynchronous(process, event, returned);
    return frame.effects;
  } finally {
    frame = null;
    setDiskWaitDetector(undefined);
  }
}

/**
 * The base class of `Process`. It provides the methods that handlers call, such as `send`, `setTimer` and `persist`,
 * which throw if called outside a handler.
 *
 * Extend `Part` directly to split a process into roles, such as proposer and acceptor, and keep each part in a field of
 * the process. A part's calls count as calls by the process whose handler is running. Parts must not keep references to
 * each other, because cloning duplicates an object that is referenced twice: pass the other part as an argument
 * instead.
 */
export abstract class Part<M extends Message, T extends Timer = never, R = never, O = never> {
  /** This process's address. */
  protected get self(): Address {
    return currentFrame().context.self;
  }

  /**
   * Returns the node's monotonic clock in milliseconds. It is constant during a step. Other nodes' clocks have
   * different offsets and drift.
   */
  protected now(): number {
    return currentFrame().context.now;
  }

  /**
   * Makes a nondeterministic choice. The host and the simulator pick an option at random, and the model checker
   * explores all of them. Use this instead of `Math.random`.
   */
  protected choose<X>(options: readonly X[]): X {
    if (options.length === 0) throw new Error('choose() was called with an empty array: it needs at least one option');
    const index = options.length === 1 ? 0 : currentFrame().context.choose(options.length, options);
    return options[index] as X;
  }

  /**
   * Sends a message. The network may lose, delay, duplicate or reorder it. Within a node, delivery is reliable and in
   * order, but still asynchronous.
   *
   * The message is held back until all records that this process persisted before it are durable. Pass `{ early: true
   * }` to send it without waiting.
   */
  protected send(to: Address, message: M, { early }: Departure = HELD): void {
    addEffect({ type: 'send', to, message, early });
  }

  /**
   * Calls `onTimer(timer)` once, after a delay between `minMs` and `maxMs` on this node's clock. Setting a timer that
   * is already pending restarts it. A crash cancels all timers.
   * @param maxMs  default: `minMs`. Use a range for randomized timeouts
   */
  protected setTimer(timer: T, minMs: number, maxMs: number = minMs): void {
    if (!(Number.isFinite(minMs) && minMs >= 0 && maxMs >= minMs)) {
      throw new Error(`a timer needs 0 <= minMs <= maxMs, and a finite minMs: got ${minMs}, ${maxMs}`);
    }
    addEffect({ type: 'setTimer', timer, minMs, maxMs });
  }

  /** Cancels a pending timer. Does nothing if the timer is not set. */
  protected cancelTimer(timer: T): void {
    addEffect({ type: 'cancelTimer', timer });
  }

  /**
   * Appends a record to the node's write-ahead log. After a crash, the record is passed to `onRecord`.
   *
   * The call does not block. Instead, the *output rule* applies: the process's later messages and outputs are held back
   * until the record is durable, unless they are marked `early`. So "persist, then reply" is safe as written.
   */
  protected persist(record: R): void {
    addEffect({ type: 'persist', record });
  }

  /**
   * Atomically replaces all of this process's log records with `records`, so that the log can be truncated. As with
   * `persist`, later messages and outputs are held back until the checkpoint is durable.
   */
  protected checkpoint(records: readonly R[]): void {
    addEffect({ type: 'checkpoint', records });
  }

  /**
   * Starts making this process's `Storage` durable, including all writes up to the end of this step. The flush is
   * atomic and runs in the background. When it completes, the process receives `done` as a message from itself. A crash
   * before then reverts the storage to the previous flush.
   */
  protected flush(done: M): void {
    addEffect({ type: 'flush', done });
  }

  /**
   * Starts a child process on this node, unless a child of that name exists. `NodeDefinition.spawn` creates it from
   * `argument`, which must be plain data. The child starts at once, with no records and an empty storage, and is
   * recreated after every crash until it is retired. The spawn is written to the log, and later messages and outputs of
   * both the caller and the child are held back until it is durable.
   */
  protected spawn(name: string, argument: unknown): void {
    addEffect({ type: 'spawn', name, argument });
  }

  /**
   * Stops a child process on this node, if it exists, and deletes its records and storage. The retirement is written to
   * the log, and the caller's later messages and outputs are held back until it is durable. A crash before then brings
   * the child back intact. A child may retire itself: its held-back messages and its remaining effects are then
   * dropped.
   */
  protected retire(name: string): void {
    addEffect({ type: 'retire', name });
  }

  /**
   * Emits a value to the code outside the protocol, such as a reply to a caller or a notification for an observer. As
   * with `send`, the value is held back until this process's earlier log records are durable, unless `early` is set.
   */
  protected output(output: O, { early }: Departure = HELD): void {
    addEffect({ type: 'output', output, early });
  }
}

/**
 * A participant in a protocol: a deterministic state machine that handles one event at a time. The same class runs
 * unchanged on real machines, in the simulator, in the model checker and in the browser.
 *
 * - Keep all state as plain data in ordinary fields: primitives, `Uint8Array`, arrays, `Map`, `Set`, plain objects, and
 *   instances of classes that follow the same rule. `#private` fields and closures cannot be cloned.
 * - Handlers are synchronous, and act only through the inherited methods such as `send`, `setTimer` and `persist`. They
 *   must not use `Date`, `Math.random` or I/O: the same events must always produce the same effects. The model
 *   checker and the simulator throw a `NondeterminismError` for code that breaks this rule.
 * - A crash loses all fields. Only log records (`persist`) and flushed `Storage` survive.
 * - The insertion order of maps, sets and objects is part of the state. The model checker treats different orders as
 *   different states, unless the field is declared `unordered`.
 *
 * @typeParam M  the messages that the process sends and receives
 * @typeParam T  its timers
 * @typeParam R  the records that it persists
 * @typeParam O  its outputs
 *
 * @example
 * ```ts
 * type CounterMessage = { type: 'increment' } | { type: 'value'; value: number };
 *
 * class Counter extends Process<CounterMessage, never, number> {
 *   value = 0;
 *
 *   override onMessage(from: Address, message: CounterMessage): void {
 *     if (message.type !== 'increment') return;
 *     this.value += 1;
 *     this.persist(this.value);
 *     this.send(from, { type: 'value', value: this.value }); // sent once the record is durable
 *   }
 *
 *   override onRecord(value: number): void {
 *     this.value = value;
 *   }
 * }
 * ```
 */
export abstract class Process<M extends Message, T extends Timer = never, R = never, O = never> extends Part<
  M,
  T,
  R,
  O
> {
  /** Called once per boot, after all durable records have been passed to `onRecord`. */
  onStart(): void {}

  /** Handles a message. It may be a duplicate, or arrive out of order. */
  abstract onMessage(from: Address, message: M): void;

  /** Handles a timer that was set with `setTimer`. */
  onTimer(_timer: T): void {}

  /**
   * Restores state from a log record. Called at boot for each durable record, oldest first. It must not send, set
   * timers or cause any other effect: do that in `onStart`.
   */
  onRecord(_record: R): void {}
}
