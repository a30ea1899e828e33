import { type Address, address, type NodeId, nodeOf, processOf } from '../../kernel/address.ts';
import {
  type ArmedTimer,
  keyOf,
  Node,
  type Resident,
  type Runtime,
  type SentMessage,
  type TimerSetting,
  type Writing,
} from '../../kernel/node.ts';
import type { AnyProcess, Effect, Message, NodeDefinition } from '../../kernel/process.ts';
import { Replay } from '../../kernel/traces/replay.ts';
import type { ProcessStep, TraceStep } from '../../kernel/traces/trace.ts';
import type { SetTimer } from '../../runtimes/check/process/node-state.ts';

/** Number of steps between the player's snapshots. Other steps are reached by replaying from the previous snapshot. */
export const SNAPSHOT_INTERVAL = 1_000;

/** The values that `choose` returned in each step that has been replayed. A trace has only their positions. */
export const chosenValues: WeakMap<TraceStep, readonly string[]> = new WeakMap();

type RunningTimer = ArmedTimer & SetTimer;

/**
 * A process's persisted records as an immutable linked list, newest first, so that snapshots share their common tail.
 */
export interface Written {
  readonly record: unknown;
  readonly before: Written | null;
}

/**
 * The state of the whole system after some steps of a trace. `replay` holds the state of the processes. Timers,
 * messages within a node and storage are tracked by feeding the trace's recorded effects to one kernel `Node` per node.
 * Traces do not record when writes are synced, so every write counts as durable immediately.
 */
export class Scene implements Runtime<RunningTimer> {
  readonly replay: Replay;
  /**
   * Messages in flight between processes of the same node. The arrays are replaced, never mutated, so copies can share
   * them.
   */
  readonly local: Map<NodeId, readonly SentMessage[]>;
  readonly written: Map<Address, Written | null>;
  /** For each process, the notifications that it will receive when its pending flushes complete. */
  readonly flushes: Map<Address, readonly Message[]>;
  readonly #nodes = new Map<NodeId, Node<RunningTimer>>();
  /** The recorded effects of the step being applied. */
  #effects: readonly Effect[] = [];

  constructor(replay: Replay, original?: Scene) {
    this.replay = replay;
    this.flushes = new Map(original?.flushes);
    this.local = new Map(original?.local);
    this.written = new Map(original?.written);
  }

  copy(): Scene {
    const copy = new Scene(this.replay.copy(), this);
    for (const { id, residents } of this.#nodes.values()) {
      const node = copy.#node(id);
      for (const { name, process, timers } of residents.values()) node.settle(name, process).timers = new Map(timers);
    }
    return copy;
  }

  /** Returns a node's pending timers. Each process's timers are in the order in which they were set. */
  timersAt(node: NodeId): RunningTimer[] {
    return [...this.#node(node).residents.values()].flatMap(({ timers }) => [...timers.values()]);
  }

  take(step: TraceStep): void {
    if ('node' in step && step.type === 'boot') {
      // After a gap in a recording, the timers and local messages from before the gap are no longer pending.
      if (this.replay.isUp(step.node)) this.#crash(step.node);
      for (const { name } of this.replay.births(step.node)) this.#forget(step.node, name);
      for (const at of this.written.keys()) if (nodeOf(at) === step.node) this.written.delete(at);
    }
    const repeated = this.replay.take(step);
    const process = repeated?.process;
    if (repeated !== null && 'choices' in step && step.choices.length > 0)
      chosenValues.set(step, repeated.choices.values);
    if ('process' in step && process !== undefined) this.#give(step, process);
    else if ('node' in step && step.type === 'crash') this.#crash(step.node);
    else if ('node' in step && step.type === 'completeFlush') this.#completeFlush(step.node, step.storage);
    else if ('node' in step && step.type === 'retire') this.#forget(step.node, step.name);
  }

  #give({ process: at, event, effects }: ProcessStep, process: AnyProcess): void {
    const node = this.#node(nodeOf(at));
    const resident = node.residents.get(processOf(at)) ?? node.settle(processOf(at), process);
    if (event.type === 'message' && nodeOf(event.from) === node.id) {
      const local = this.local.get(node.id) ?? [];
      const index = local.findIndex(({ from, to }) => from === event.from && to === at);
      if (index !== -1) this.local.set(node.id, local.toSpliced(index, 1));
      // A message from a process to itself that is not in the local queue is a flush notification. A process without
      // storage gets that notification directly, with no flush step in the trace, so remove the pending flush here.
      else if (event.from === at) this.flushes.set(at, (this.flushes.get(at) ?? []).slice(1));
    }
    // Rebuild the log from the records that a process recovers. A crash may have lost the last writes, or a child
    // process's retirement.
    if (event.type === 'recover') this.write(resident, { type: 'persist', record: event.record });
    if (event.type === 'timer') resident.timers.delete(keyOf(event.timer));
    this.#effects = effects;
    node.give(resident, event);
  }

  /**
   * Returns the effects that the trace recorded for the current step, for the kernel to apply. Effects that start or
   * stop a child process (`spawn`, `retire`) are left out, because the trace has separate, later steps for them. Here
   * they only decide whether messages to that child are kept.
   */
  handle(resident: Resident<RunningTimer>): readonly Effect[] {
    const node = nodeOf(resident.address);
    const isThere = new Map<Address, boolean>();
    let kept: Effect[] = [];
    for (const effect of this.#effects) {
      if (effect.type === 'spawn') isThere.set(address(node, effect.name), true);
      else if (effect.type === 'retire') {
        const gone = address(node, effect.name);
        isThere.set(gone, false);
        kept = kept.filter((each) => each.type !== 'send' || each.to !== gone);
        this.local.set(node, this.local.get(node)?.filter(({ to }) => to !== gone) ?? []);
      }
      // In a trace from a real cluster member, some local addresses belong to the host program and not to a process.
      // Messages to those addresses are dropped.
      else if (effect.type !== 'send' || (isThere.get(effect.to) ?? this.replay.process(effect.to))) kept.push(effect);
    }
    return kept;
  }

  write({ address: at }: Resident<RunningTimer>, entry: Writing): number {
    const records = entry.type === 'persist' ? [entry.record] : entry.records;
    const last = entry.type === 'persist' ? (this.written.get(at) ?? null) : null;
    this.written.set(
      at,
      records.reduce<Written | null>((before, record) => ({ record, before }), last),
    );
    return 0;
  }

  flush({ address: at }: Resident<RunningTimer>, done: Message): void {
    this.flushes.set(at, [...(this.flushes.get(at) ?? []), done]);
  }

  arm({ name, address: at }: Resident<RunningTimer>, key: string, { timer, minMs, maxMs }: TimerSetting): RunningTimer {
    return { key, timer, process: name, minMs, maxMs, dueMs: this.replay.clockMs(nodeOf(at)) + minMs };
  }

  disarm(): void {}

  send({ address: from }: Pick<Resident, 'address'>, to: Address, message: Message): void {
    const node = nodeOf(to);
    if (node === nodeOf(from)) this.local.set(node, [...(this.local.get(node) ?? []), { from, to, message }]);
  }

  output(): void {}

  #node(id: NodeId): Node<RunningTimer> {
    const node = this.#nodes.get(id) ?? new Node(id, this);
    this.#nodes.set(id, node);
    return node;
  }

  #forget(node: NodeId, name: string): void {
    this.#node(node).residents.delete(name);
    for (const kept of [this.flushes, this.written]) kept.delete(address(node, name));
  }

  #completeFlush(node: NodeId, storage: string): void {
    const process = address(node, this.replay.births(node).find((birth) => birth.storage === storage)?.name ?? storage);
    const [done, ...later] = this.flushes.get(process) ?? [];
    this.flushes.set(process, later);
    if (done !== undefined) this.send({ address: process }, process, done);
  }

  #crash(node: NodeId): void {
    this.#node(node).crash();
    for (const at of this.flushes.keys()) if (nodeOf(at) === node) this.flushes.delete(at);
    this.local.delete(node);
  }
}

/** Gives random access to a run's states, by replaying from periodic snapshots. */
export class Player {
  readonly definitions: ReadonlyMap<NodeId, NodeDefinition>;
  readonly #copies: Scene[];

  constructor(definitions: ReadonlyMap<NodeId, NodeDefinition>) {
    this.definitions = definitions;
    this.#copies = [new Scene(new Replay(definitions))];
  }

  /** Returns the system's state after the first `at` steps, as a copy that the caller may modify. */
  sceneAt(steps: readonly TraceStep[], at: number): Scene {
    const copies = this.#copies;
    let index = Math.min(Math.floor(at / SNAPSHOT_INTERVAL), copies.length - 1);
    const scene = (copies[index] as Scene).copy();
    for (let next = index * SNAPSHOT_INTERVAL; next < at; next += 1) {
      scene.take(steps[next] as TraceStep);
      if ((next + 1) % SNAPSHOT_INTERVAL !== 0) continue;
      index += 1;
      copies[index] ??= scene.copy();
    }
    return scene;
  }

  /** Returns a player for a branch that shares the first `at` steps, reusing the snapshots up to there. */
  branch(at: number): Player {
    const player = new Player(this.definitions);
    player.#copies.splice(0, 1, ...this.#copies.slice(0, Math.floor(at / SNAPSHOT_INTERVAL) + 1));
    return player;
  }
}
