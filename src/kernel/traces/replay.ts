import { type Address, address, type NodeId, nodeOf } from '../address.ts';
import { type Birth, processOfBirth } from '../child-processes.ts';
import { clone } from '../data/clone.ts';
import { encode } from '../data/encode.ts';
import { equalBytes } from '../data/equal.ts';
import { print } from '../data/print.ts';
import { diskWaitAsChoice } from '../disk-waits.ts';
import { type AnyProcess, type Effect, type NodeDefinition, processesOf, step } from '../process.ts';
import { errorMessage } from '../realms.ts';
import { World } from '../spec.ts';
import { MemoryStorage } from '../storage/memory-storage.ts';
import type { FoundRow } from '../storage/observed-storage.ts';
import { StorageHandle, withStorages } from '../storage/own-storage.ts';
import { RecalledStorage } from '../storage/recalled-storage.ts';
import type { Storage } from '../storage/storage.ts';
import { describeChoice } from './describe-choice.ts';
import { applyUpdates, RecordedProcess } from './recorded-state.ts';
import { restoreState } from './saved-state.ts';
import type { NodeState, NodeStep, ProcessStep, Trace, TraceStep } from './trace.ts';

/** The content of the storages at the start of a trace, by node and storage name. */
export type InitialStorages = ReadonlyMap<NodeId, ReadonlyMap<string, MemoryStorage>>;

/** The result of `replayTrace`: all steps matched, or the first step that did not. */
export type ReplayResult =
  | { readonly type: 'same'; readonly steps: number }
  | {
      readonly type: 'diverged';
      /** Index of the first differing step in `trace.steps`. Its line number in the file is `step + 2`. */
      readonly step: number;
      readonly expected: string;
      readonly found: string;
    };

/** Callbacks before and after each replayed step. The `Replay` is mutable: call `copy` to keep a snapshot. */
export interface ReplayWatcher {
  before(step: number, replay: Replay): void;
  after(step: number, replay: Replay, repeated: Repeated | null): void;
}

/** Options of `replayTrace`. */
export interface ReplayOptions {
  /** Initial content of the storages. Default: empty. */
  readonly storages?: InitialStorages;
  readonly watcher?: ReplayWatcher | null;
}

/**
 * Replays a trace on new processes, and compares each step's encoded effects with the recorded ones. Stops at the first
 * difference.
 *
 * The trace supplies all inputs, including time and random choices, so traces from real machines replay as well as
 * simulated ones. A message that was recorded as received is delivered, whether or not a step in the trace sent it.
 */
export function replayTrace(
  trace: Trace,
  definitions: ReadonlyMap<NodeId, NodeDefinition>,
  { storages, watcher }: ReplayOptions = {},
): ReplayResult {
  const replay = new Replay(definitions, storages);
  for (const [index, traced] of trace.steps.entries()) {
    watcher?.before(index, replay);
    const repeated = replay.take(traced);
    watcher?.after(index, replay, repeated);
    if (repeated === null || repeated.process instanceof RecordedProcess) continue;
    const divergence = findDivergence(traced as ProcessStep, repeated);
    if (divergence !== null) return { type: 'diverged', step: index, ...divergence };
  }
  return { type: 'same', steps: trace.steps.length };
}

/** The result of replaying one process step. */
export interface Repeated {
  /** The process after the step, or undefined if no process exists at the step's address. */
  readonly process: AnyProcess | undefined;
  readonly effects: readonly Effect[];
  /** What the handler threw, or null if it returned. The value is wrapped because null can be thrown too. */
  readonly failure: { readonly thrown: unknown } | null;
  readonly choices: Choices;
}

/**
 * The state of a system while a trace is replayed. `take` executes the next step. Copies are cheap, because processes
 * and storages are copied on write.
 */
export class Replay extends World {
  /** Time of the latest step, in milliseconds on the run's global clock. */
  nowMs = 0;
  readonly #definitions: ReadonlyMap<NodeId, NodeDefinition>;
  readonly #processes = new Map<Address, AnyProcess>();
  readonly #storages = new Map<Address, MemoryStorage>();
  readonly #spawnRecords = new Map<Address, Birth>();
  readonly #incarnations = new Map<NodeId, number>();
  /** Offset of each node's clock from `nowMs` at the node's latest step, in milliseconds. */
  readonly #clocks = new Map<NodeId, number>();
  /**
   * The processes and storages that this replay does not share with any of its copies. They can be modified in place,
   * whereas all others must be cloned first.
   */
  #own = new WeakSet<object>();

  constructor(definitions: ReadonlyMap<NodeId, NodeDefinition>, storages: InitialStorages = new Map()) {
    super();
    this.#definitions = definitions;
    for (const [node, byName] of storages) {
      for (const [name, storage] of byName) this.#storages.set(address(node, name), storage);
    }
  }

  /** Returns an independent copy at the same step. */
  copy(): Replay {
    const copy = new Replay(this.#definitions);
    copy.nowMs = this.nowMs;
    for (const [at, process] of this.#processes) copy.#processes.set(at, process);
    for (const [at, storage] of this.#storages) copy.#storages.set(at, storage);
    for (const [at, birth] of this.#spawnRecords) copy.#spawnRecords.set(at, birth);
    for (const [node, life] of this.#incarnations) copy.#incarnations.set(node, life);
    for (const [node, ahead] of this.#clocks) copy.#clocks.set(node, ahead);
    this.#own = new WeakSet();
    return copy;
  }

  override processes(): Iterable<readonly [Address, AnyProcess]> {
    return this.#processes;
  }

  override process(at: Address): AnyProcess | undefined {
    return this.#processes.get(at);
  }

  /** The storages by address. A storage that was never accessed may be absent. */
  get storages(): ReadonlyMap<Address, MemoryStorage> {
    return this.#storages;
  }

  /** Returns the spawn records of a node's child processes. For a node that is down, those at the time of the crash. */
  births(node: NodeId): Birth[] {
    return [...this.#spawnRecords].filter(([at]) => nodeOf(at) === node).map(([, birth]) => birth);
  }

  /** Returns the node's incarnation number: how many times it has booted in this trace. */
  life(node: NodeId): number {
    return this.#incarnations.get(node) ?? 0;
  }

  /** Returns the node's local clock, in milliseconds. */
  clockMs(node: NodeId): number {
    return this.nowMs + (this.#clocks.get(node) ?? 0);
  }

  /** Returns whether the node has a running process. */
  isUp(node: NodeId): boolean {
    return this.#processes.keys().some((at) => nodeOf(at) === node);
  }

  /**
   * Runs `use` with the processes' storage handles resolved to this replay's storages. Needed to read a storage through
   * a process.
   */
  during<T>(use: () => T): T {
    return withStorages(
      (owner, how) => this.lend(owner, how === 'write' ? this.#owned(owner) : this.#storage(owner)),
      use,
    );
  }

  /** Hook for subclasses to wrap a storage before a process uses it. */
  protected lend(_owner: Address, storage: Storage): Storage {
    return storage;
  }

  /** Replays one step. Returns its result for a process step, and null for any other kind. */
  take(traced: TraceStep | Omit<ProcessStep, 'effects'>): Repeated | null {
    this.nowMs = traced.at;
    if ('process' in traced) return this.#run(traced);
    if ('node' in traced) this.#applyNodeStep(traced);
    return null;
  }

  #run({
    at,
    process: address,
    event,
    choices: recorded,
    now = at,
    found = [],
    updates = [],
  }: Omit<ProcessStep, 'effects'>): Repeated {
    const choices = new Choices(recorded);
    const shared = this.#processes.get(address);
    for (const row of found) this.#addFoundRow(nodeOf(address), row);
    if (shared === undefined) return { process: shared, effects: [], failure: null, choices };
    this.#clocks.set(nodeOf(address), now - at);
    const process = this.#own.has(shared) ? shared : this.#markOwned(clone(shared));
    this.#processes.set(address, process);
    if (process instanceof RecordedProcess) applyUpdates(process, updates);
    // Clone a recovered log record, because the process may keep and modify it, which would otherwise alter the trace.
    const given = event.type === 'recover' ? clone(event) : event;
    try {
      const context = { self: address, now, choose: choices.next, detectDiskWait: choices.detectDiskWait };
      const effects = this.during(() => step(process, given, context));
      return { process, effects, failure: null, choices };
    } catch (thrown) {
      return { process, effects: [], failure: { thrown }, choices };
    }
  }

  #applyNodeStep(traced: NodeStep): void {
    switch (traced.type) {
      case 'boot':
        this.#boot(traced);
        break;
      case 'crash':
        this.#crash(traced.node);
        break;
      case 'spawn':
        if (traced.isNew) this.#storages.delete(address(traced.node, traced.birth.storage));
        this.#restoreStorages(traced.node, traced.state);
        this.#spawn(traced.node, traced.birth, traced.state);
        break;
      case 'retire':
        this.#processes.delete(address(traced.node, traced.name));
        this.#spawnRecords.delete(address(traced.node, traced.name));
        break;
      case 'beginFlush':
        this.#owned(address(traced.node, traced.storage)).beginFlush();
        break;
      case 'completeFlush':
        this.#owned(address(traced.node, traced.storage)).completeFlush();
        break;
      default:
        traced satisfies never;
    }
  }

  #addFoundRow(node: NodeId, row: FoundRow): void {
    const storage = this.#owned(address(node, row.storage));
    if (storage instanceof RecalledStorage) storage.find(row);
  }

  #boot({ node, state }: Extract<NodeStep, { type: 'boot' }>): void {
    const life = this.life(node) + 1;
    this.#incarnations.set(node, life);
    // After a gap in a recording, a node boots without a crash, and may have retired processes in the meantime.
    for (const at of this.#processes.keys()) if (nodeOf(at) === node) this.#processes.delete(at);
    this.#restoreStorages(node, state);
    const storage = (of = ''): Storage => new StorageHandle(address(node, of));
    const processes = this.during(() => processesOf(this.#definition(node), { node, life, storage }));
    for (const [name, made] of processes) this.#install(address(node, name), made, state?.processes[name]);
    for (const { name } of this.births(node)) this.#spawnRecords.delete(address(node, name));
    for (const birth of state?.births ?? []) this.#spawn(node, birth, state);
  }

  #spawn(node: NodeId, birth: Birth, state: NodeState | undefined): void {
    const find = (of: string, storage: string): Storage => new StorageHandle(address(node, of), address(node, storage));
    const made = this.during(() =>
      processOfBirth(this.#definition(node), birth, { node, life: this.life(node) }, find),
    );
    this.#spawnRecords.set(address(node, birth.name), birth);
    this.#install(address(node, birth.name), made, state?.processes[birth.name]);
  }

  #definition(node: NodeId): NodeDefinition {
    const definition = this.#definitions.get(node);
    if (definition === undefined)
      throw new Error(`the trace boots node '${node}', but no definition was given for that node`);
    return definition;
  }

  #restoreStorages(node: NodeId, state: NodeState | undefined): void {
    for (const [name, each] of Object.entries(state?.storages ?? {})) {
      this.#storages.set(address(node, name), this.#markOwned(new RecalledStorage(each)));
    }
  }

  #install(at: Address, made: AnyProcess, saved: unknown): void {
    this.#processes.set(at, this.#markOwned(saved === undefined ? made : restoreState(made, saved)));
  }

  #crash(node: NodeId): void {
    for (const at of this.#processes.keys()) if (nodeOf(at) === node) this.#processes.delete(at);
    for (const at of this.#storages.keys()) if (nodeOf(at) === node) this.#owned(at).crash();
  }

  #storage(owner: Address): MemoryStorage {
    const storage = this.#storages.get(owner);
    if (storage !== undefined) return storage;
    const made = this.#markOwned(new MemoryStorage());
    this.#storages.set(owner, made);
    return made;
  }

  #owned(owner: Address): MemoryStorage {
    const storage = this.#storage(owner);
    if (this.#own.has(storage)) return storage;
    const copy = this.#markOwned(clone(storage));
    this.#storages.set(owner, copy);
    return copy;
  }

  #markOwned<T extends object>(made: T): T {
    this.#own.add(made);
    return made;
  }
}

/** How a replayed step differs from the recorded one, as text for people. */
export interface Divergence {
  readonly expected: string;
  readonly found: string;
}

/** Returns how a replayed step differs from the trace, or null if it does not. */
function findDivergence(traced: ProcessStep, repeated: Repeated): Divergence | null {
  return divergedBefore(traced, repeated) ?? compare(traced.effects, repeated.effects);
}

/**
 * Compares a replayed step with the recorded one on everything except its effects: whether the process exists, what its
 * handler threw, and which random choices it asked for. Returns null if they match.
 */
export function divergedBefore(
  traced: Omit<ProcessStep, 'effects'>,
  { process, failure, choices }: Repeated,
): Divergence | null {
  if (process === undefined) {
    return { expected: `a process at ${traced.process}`, found: 'none: its node is down, or has no such process' };
  }
  const error = failure === null ? undefined : errorMessage(failure.thrown);
  if (error !== traced.error) return { expected: describeEnding(traced.error), found: describeEnding(error) };
  return choices.divergence();
}

/** Returns the message of an error, or any other thrown value as text. */
export function messageOf(thrown: unknown): string {
  return errorMessage(thrown);
}

/** Feeds the recorded choices to a step, and detects when the step asks for different ones. */
class Choices {
  /** Descriptions of the values that were chosen. */
  readonly values: string[] = [];
  readonly #recorded: readonly number[];
  #drawn = 0;
  #impossible: Divergence | null = null;

  constructor(recorded: readonly number[]) {
    this.#recorded = recorded;
  }

  readonly next = (count: number, options?: readonly unknown[]): number => {
    const choice = this.#recorded[this.#drawn];
    this.#drawn += 1;
    if (choice !== undefined && choice >= 0 && choice < count) {
      this.values.push(describeChoice(choice, options));
      return choice;
    }
    this.#impossible ??= {
      expected: choice === undefined ? `${this.#recorded.length} choices` : `choice ${choice} of more options`,
      found: `choice number ${this.#drawn}, of ${count} options`,
    };
    return 0;
  };

  readonly detectDiskWait = (check: number): boolean => {
    const hasWaited = this.#recorded[this.#drawn] === diskWaitAsChoice(check);
    if (hasWaited) this.#drawn += 1;
    return hasWaited;
  };

  divergence(): Divergence | null {
    if (this.#impossible !== null || this.#drawn === this.#recorded.length) return this.#impossible;
    return { expected: `${this.#recorded.length} choices`, found: `${this.#drawn} choices` };
  }
}

function compare(recorded: readonly Effect[], effects: readonly Effect[]): Divergence | null {
  for (let index = 0; index < Math.max(effects.length, recorded.length); index += 1) {
    const expected = recorded[index];
    const found = effects[index];
    if (expected !== undefined && found !== undefined && equalBytes(encode(expected), encode(found))) continue;
    return { expected: nth(index, expected), found: nth(index, found) };
  }
  return null;
}

function describeEnding(error: string | undefined): string {
  return error === undefined ? 'no error' : `error: ${error}`;
}

function nth(index: number, effect: Effect | undefined): string {
  return effect === undefined ? 'no further effect' : `effect ${index + 1}: ${print(effect)}`;
}
