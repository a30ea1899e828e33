import { type Address, address, type NodeId, nodeOf, processOf } from '../../../kernel/address.ts';
import type { Offspring } from '../../../kernel/child-processes.ts';
import { clone } from '../../../kernel/data/clone.ts';
import { equalInOrder } from '../../../kernel/data/equal.ts';
import { hashHex } from '../../../kernel/data/hash.ts';
import { print } from '../../../kernel/data/print.ts';
import { guarded } from '../../../kernel/determinism/guard.ts';
import {
  type ArmedTimer,
  keyOf,
  Node,
  type Nursery,
  type Resident,
  type Runtime,
  type SentMessage,
  type TimerSetting,
  type Writing,
} from '../../../kernel/node.ts';
import {
  type AnyProcess,
  type Effect,
  type Event,
  type Message,
  type NodeDefinition,
  step,
} from '../../../kernel/process.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { StorageHandle, withStorages } from '../../../kernel/storage/own-storage.ts';
import { describeChoice } from '../../../kernel/traces/describe-choice.ts';
import type { TraceStep } from '../../../kernel/traces/trace.ts';
import {
  type Flush,
  type Held,
  inNormalOrder,
  type NodeState,
  type Seen,
  type SetTimer,
  type Unsynced,
} from './node-state.ts';

/** An event that can happen at a node. */
export type NodeEvent =
  | { readonly type: 'boot' }
  /** `survivors` is the number of unsynced log entries that reached the disk before the crash. */
  | { readonly type: 'crash'; readonly survivors: number }
  | { readonly type: 'deliver'; readonly message: SentMessage }
  | { readonly type: 'local'; readonly message: SentMessage }
  | { readonly type: 'timer'; readonly timer: SetTimer }
  /** The oldest unsynced log entry becomes durable. */
  | { readonly type: 'synced' }
  | { readonly type: 'flushed'; readonly flush: Flush };

/**
 * One possible result of an event at a node. An event has several if a process makes nondeterministic choices by
 * calling `choose`.
 */
export interface Branch extends Doings {
  readonly state: NodeState;
}

/**
 * The effects of an event apart from the state change: the messages sent, the externally observable events, and the
 * nondeterministic choices that processes made with `choose`.
 */
export interface Doings {
  readonly sent: readonly SentMessage[];
  readonly seen: readonly Seen[];
  readonly chosen: readonly number[];
  /** Descriptions of the chosen values. Absent if there was no choice. */
  readonly values?: readonly string[];
}

/** The disk model: writes are durable at once (`immediate`), or become durable in separate steps (`explicit`). */
export type Disk = 'immediate' | 'explicit';

/**
 * The clock model: clocks stay at 0 (`still`), or advance to the earliest due time of each timer that fires
 * (`byTimers`).
 */
export type Clocks = 'still' | 'byTimers';

export interface NodeEnvironment {
  readonly node: NodeId;
  readonly definition: NodeDefinition;
  readonly disk: Disk;
  readonly clocks: Clocks;
}

/** Enumerates every possible result of an event in a node state. Rethrows any error from a process. */
export function branches(state: NodeState, event: NodeEvent, environment: NodeEnvironment): Branch[] {
  const found: Branch[] = [];
  let plan: number[] | null = [];
  while (plan !== null) {
    const draw = new ChoiceEnumerator(plan);
    found.push(new NodeStep(state, environment, draw).run(event));
    plan = draw.next();
  }
  return found;
}

/**
 * Re-executes an event with the given choices and returns its trace steps, up to and including any step that throws.
 */
export function traceOf(
  state: NodeState,
  event: NodeEvent,
  environment: NodeEnvironment,
  { at, chosen }: { readonly at: number; readonly chosen: readonly number[] },
): TraceStep[] {
  const traced: TraceStep[] = [];
  const nodeStep = new NodeStep(state, environment, new ChoiceEnumerator(chosen), (step) =>
    traced.push({ ...step, at }),
  );
  try {
    nodeStep.run(event);
  } catch (error) {
    if (!traced.some((step) => 'process' in step && step.error !== undefined)) throw error;
  }
  return traced;
}

/**
 * Enumerates a process's nondeterministic choices across repeated executions of one event. In each execution, calls to
 * `choose` get the values of a planned list, and 0 once that list runs out. `next` returns the list for the following
 * execution, in lexicographic order.
 */
class ChoiceEnumerator {
  readonly #plan: readonly number[];
  readonly chosen: number[] = [];
  readonly values: string[] = [];
  readonly #counts: number[] = [];

  constructor(plan: readonly number[]) {
    this.#plan = plan;
  }

  readonly choose = (count: number, options?: readonly unknown[]): number => {
    const index = this.#plan[this.chosen.length] ?? 0;
    this.chosen.push(index);
    this.values.push(describeChoice(index, options));
    this.#counts.push(count);
    return index;
  };

  next(): number[] | null {
    for (let last = this.chosen.length - 1; last >= 0; last -= 1) {
      const index = (this.chosen[last] ?? 0) + 1;
      if (index < (this.#counts[last] ?? 0)) return [...this.chosen.slice(0, last), index];
    }
    return null;
  }
}

/**
 * A kernel timer, with a reference (`set`) to its entry in `NodeState.timers`. The timer's string key is kept out of
 * the node state, because symmetry reduction could not rename node names embedded in that string.
 */
interface Armed extends ArmedTimer {
  readonly set: SetTimer;
}

/** Executes one event on a node state, using copy-on-write so that the original state is unchanged. */
class NodeStep implements Runtime<Armed> {
  readonly #environment: NodeEnvironment;
  readonly #choices: ChoiceEnumerator;
  readonly #record: ((step: TraceStep) => void) | null;
  readonly #node: Node<Armed>;
  readonly #sent: SentMessage[] = [];
  readonly #seen: Seen[] = [];
  #now: number;
  #up: boolean;
  #incarnation: number | null;
  #local: readonly SentMessage[];
  #records: ReadonlyMap<string, readonly unknown[]>;
  #unsynced: readonly Unsynced[];
  #flushes: readonly Flush[];
  #storages: ReadonlyMap<string, MemoryStorage>;
  /** Storages that this step has already copied and may modify. */
  readonly #copies = new Set<MemoryStorage>();
  /** Timers set during this step. */
  readonly #newTimers = new Set<SetTimer>();

  constructor(
    state: NodeState,
    environment: NodeEnvironment,
    draw: ChoiceEnumerator,
    record: ((step: TraceStep) => void) | null = null,
  ) {
    this.#environment = environment;
    this.#choices = draw;
    this.#record = record;
    this.#now = state.now;
    this.#up = state.up;
    this.#incarnation = state.lives;
    this.#local = state.local;
    this.#records = state.records;
    this.#unsynced = state.unsynced;
    this.#flushes = state.flushes;
    this.#storages = state.storages;
    this.#node = new Node(
      environment.node,
      this,
      environment.definition.spawn === undefined ? null : this.#createSpawner(),
    );
    if (state.offspring !== undefined) this.#node.offspring = clone(state.offspring);
    for (const [name, process] of state.processes) this.#node.settle(name, process);
    for (const set of state.timers) {
      const key = keyOf(set.timer);
      this.#resident(set.process)?.timers.set(key, { key, timer: set.timer, set });
    }
    for (const { process, after, effect } of state.held) {
      const resident = this.#resident(process);
      if (resident !== undefined) this.#node.hold(resident, after, effect);
    }
    for (const [index, { process }] of state.unsynced.entries()) {
      const resident = this.#resident(process);
      if (resident !== undefined) resident.written = index + 1;
    }
    if (state.written === undefined) return;
    for (const resident of this.#node.residents.values()) resident.written = state.written.get(resident.name) ?? 0;
  }

  #createSpawner(): Nursery<Armed> {
    const { node, definition } = this.#environment;
    return {
      definition,
      storage: (process, storage) => new StorageHandle(address(node, process), address(node, storage)),
      storages: () => this.#storages.keys(),
      erase: (storage) => {
        this.#storages = new Map([...this.#storages].filter(([name]) => name !== storage));
      },
      onSpawned: (_, birth, isNew) => this.#record?.({ at: 0, node, type: 'spawn', birth, isNew }),
      onRetired: ({ name, address: at }) => {
        this.#local = this.#local.filter(({ to }) => to !== at);
        this.#record?.({ at: 0, node, type: 'retire', name });
      },
    };
  }

  run(event: NodeEvent): Branch {
    const synced = this.#withStorages(() => this.#applyEvent(event));
    const { chosen, values } = this.#choices;
    const branch = { state: this.#state(synced), sent: this.#sent, seen: this.#seen, chosen };
    return chosen.length === 0 ? branch : { ...branch, values };
  }

  /** Applies an event. Returns the number of unsynced log entries that it made durable. */
  #applyEvent(event: NodeEvent): number {
    switch (event.type) {
      case 'boot':
        this.#boot();
        return 0;
      case 'crash':
        this.#crash(event.survivors);
        return 0;
      case 'deliver':
        this.#deliver(event.message);
        return 0;
      case 'local':
        this.#local = withoutFirst(this.#local, event.message);
        this.#deliver(event.message);
        return 0;
      case 'timer':
        this.#fire(event.timer);
        return 0;
      case 'synced':
        this.#syncOldest();
        this.#node.release(1);
        return 1;
      case 'flushed':
        this.#flushes = withoutFirst(this.#flushes, event.flush);
        this.#completeFlush(event.flush);
        return 0;
      default:
        return event satisfies never;
    }
  }

  #state(synced: number): NodeState {
    const processes = new Map<string, AnyProcess>();
    const timers: SetTimer[] = [];
    const held: Held[] = [];
    for (const resident of this.#node.residents.values()) {
      const { name } = resident;
      processes.set(name, resident.process);
      for (const { set } of resident.timers.values()) this.#insertTimer(set, timers);
      for (const { after, effect } of resident.held) held.push({ process: name, after: after - synced, effect });
    }
    return {
      now: this.#now,
      up: this.#up,
      lives: this.#incarnation,
      processes,
      timers: inNormalOrder(timers, (timer) => `${timer.process}/${hashHex(timer)}`),
      local: inQueueOrder(this.#local),
      records: this.#records,
      unsynced: this.#unsynced,
      held,
      flushes: this.#flushes,
      storages: this.#storages,
      ...(this.#node.offspring !== null && this.#childrenState(this.#node.offspring, synced)),
    };
  }

  /**
   * Returns the child-process bookkeeping for the new node state. A node state numbers log entries from the first
   * unsynced entry, so this subtracts `synced`, the number of entries that became durable in this step, from every
   * entry number.
   */
  #childrenState(children: Offspring, synced: number): Pick<NodeState, 'offspring' | 'written'> {
    const left = (entry: number): number => Math.max(0, entry - synced);
    const remains = children.remains.map(({ after, storage }) => ({ after: left(after), storage }));
    return {
      offspring: { ...children, written: left(children.written), remains },
      written: new Map(this.#node.residents.values().map(({ name, written }) => [name, left(written)])),
    };
  }

  #boot(): void {
    const { node, definition } = this.#environment;
    this.#record?.({ at: 0, node, type: 'boot' });
    this.#up = true;
    const lives = this.#incarnation;
    this.#incarnation = null;
    const found = {
      life: () => this.#nextIncarnation(lives),
      storage: (process: string) => new StorageHandle(address(node, process)),
      records: new Map([...this.#records].map(([name, records]) => [name, clone(records)])),
    };
    this.#node.boot(definition, found);
    for (const resident of [...this.#node.residents.values()]) this.#node.give(resident, { type: 'start' });
  }

  #nextIncarnation(lives: number | null): number {
    const { node } = this.#environment;
    if (lives === null)
      throw new Error(
        `the definition of node '${node}' read 'life' (its boot count) at this boot but not at an earlier one; read it at every boot or never, because the checker counts boots only for nodes that read it`,
      );
    this.#incarnation = lives + 1;
    return this.#incarnation;
  }

  #crash(survivors: number): void {
    this.#record?.({ at: 0, node: this.#environment.node, type: 'crash' });
    for (let count = 0; count < survivors; count += 1) this.#syncOldest();
    this.#node.crash();
    this.#up = false;
    this.#local = [];
    this.#unsynced = [];
    this.#flushes = [];
    for (const name of this.#storages.keys()) this.#storage(name).crash();
  }

  #deliver({ from, to, message }: SentMessage): void {
    const resident = this.#resident(processOf(to));
    if (resident !== undefined) this.#node.give(resident, { type: 'message', from, message });
  }

  #fire(set: SetTimer): void {
    const resident = this.#resident(set.process);
    const armed = resident?.timers.get(keyOf(set.timer));
    if (resident === undefined || armed === undefined || !this.#node.take(resident, armed)) return;
    this.#now = Math.max(this.#now, set.dueMs);
    this.#node.give(resident, { type: 'timer', timer: set.timer });
  }

  handle(resident: Resident<Armed>, event: Event): readonly Effect[] {
    resident.process = clone(resident.process);
    const context = { self: resident.address, now: this.#now, choose: this.#choices.choose };
    const drawn = this.#choices.chosen.length;
    const traced = { at: 0, now: this.#now, process: context.self, event };
    try {
      const given = event.type === 'message' ? { ...event, message: clone(event.message) } : event;
      const effects = guarded(() => step(resident.process, given, context));
      if (event.type === 'message' && given.type === 'message' && !equalInOrder(given.message, event.message)) {
        throw new Error(
          `${context.self} modified a received message to ${print(given.message)}; messages are shared with the sender, so modify a copy`,
        );
      }
      this.#record?.({ ...traced, choices: this.#choices.chosen.slice(drawn), effects });
      return effects;
    } catch (error) {
      const message = errorMessage(error);
      this.#record?.({ ...traced, choices: this.#choices.chosen.slice(drawn), effects: [], error: message });
      throw error;
    }
  }

  write({ name }: Resident<Armed>, entry: Writing): number {
    this.#unsynced = [...this.#unsynced, { process: name, entry }];
    if (this.#environment.disk === 'explicit') return this.#unsynced.length;
    this.#syncOldest();
    return 0;
  }

  flush({ name, storage }: Resident<Armed>, done: Message): void {
    const flush = { process: name, done, ...(storage !== name && { storage }) };
    if (this.#storages.has(storage)) {
      this.#record?.({ at: 0, node: this.#environment.node, type: 'beginFlush', storage });
      this.#storage(storage).beginFlush();
    }
    if (this.#environment.disk === 'explicit') this.#flushes = [...this.#flushes, flush];
    else this.#completeFlush(flush);
  }

  arm({ name }: Resident<Armed>, key: string, { timer, minMs, maxMs }: TimerSetting): Armed {
    const dueMs = this.#environment.clocks === 'byTimers' ? this.#now + minMs : 0;
    const set = { process: name, timer, minMs, maxMs, dueMs };
    this.#newTimers.add(set);
    return { key, timer, set };
  }

  /** Timers set in the same step start together, so a shorter timer is ordered before a longer one. */
  #insertTimer(set: SetTimer, timers: SetTimer[]): void {
    const isLonger = (other: SetTimer): boolean =>
      this.#newTimers.has(other) && other.process === set.process && set.maxMs < other.minMs;
    const longer = this.#newTimers.has(set) ? timers.findIndex(isLonger) : -1;
    timers.splice(longer === -1 ? timers.length : longer, 0, set);
  }

  disarm(): void {}

  send({ address: from }: Resident<Armed>, to: Address, message: Message): void {
    if (nodeOf(to) !== this.#environment.node) this.#sent.push({ from, to, message });
    else if (this.#node.offspring === null || this.#node.residents.has(processOf(to))) {
      this.#local = [...this.#local, { from, to, message }];
    }
  }

  output({ address: at }: Resident<Armed>, output: unknown): void {
    this.#seen.push({ type: 'output', at, output });
  }

  /** Makes the oldest unsynced entry durable. All processes of a node share one log. */
  #syncOldest(): void {
    const [oldest, ...younger] = this.#unsynced;
    if (oldest === undefined) return;
    this.#unsynced = younger;
    const { process, entry } = oldest;
    const before = this.#records.get(process) ?? [];
    const after = entry.type === 'persist' ? [...before, clone(entry.record)] : clone(entry.records);
    this.#records = withEntry(this.#records, process, after);
  }

  #completeFlush({ process, done, storage = process }: Flush): void {
    if (this.#storages.has(storage)) {
      this.#record?.({ at: 0, node: this.#environment.node, type: 'completeFlush', storage });
      this.#storage(storage).completeFlush();
    }
    if (this.#resident(process)?.storage !== storage) return;
    const self = address(this.#environment.node, process);
    this.#local = [...this.#local, { from: self, to: self, message: done }];
  }

  #withStorages<T>(use: () => T): T {
    return withStorages((owner, how) => {
      const name = processOf(owner);
      return how === 'write' ? this.#storage(name) : (this.#storages.get(name) ?? new MemoryStorage());
    }, use);
  }

  /** Returns a writable copy of a storage, copying it on first use in this step. */
  #storage(process: string): MemoryStorage {
    const known = this.#storages.get(process);
    if (known !== undefined && this.#copies.has(known)) return known;
    const storage = known === undefined ? new MemoryStorage() : clone(known);
    this.#copies.add(storage);
    this.#storages = withEntry(this.#storages, process, storage);
    return storage;
  }

  #resident(name: string): Resident<Armed> | undefined {
    return this.#node.residents.get(name);
  }
}

/**
 * Returns a copy of the map with one entry set. Keys stay sorted, so that insertion order does not distinguish states.
 */
function withEntry<T>(entries: ReadonlyMap<string, T>, name: string, value: T): ReadonlyMap<string, T> {
  const all = new Map(entries).set(name, value);
  return entries.has(name) ? all : new Map([...all].sort(([a], [b]) => compare(a, b)));
}

function withoutFirst<T>(items: readonly T[], item: T): readonly T[] {
  const index = items.indexOf(item);
  return index === -1 ? items : items.toSpliced(index, 1);
}

/**
 * Sorts messages by sender and receiver, so that equivalent states compare equal. Messages with the same sender and
 * receiver keep their order, which is the only order that a process can observe.
 */
function inQueueOrder(messages: readonly SentMessage[]): readonly SentMessage[] {
  return messages.length < 2 ? messages : messages.toSorted((a, b) => compare(a.from, b.from) || compare(a.to, b.to));
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
