import { type Address, address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import { print } from '../../kernel/data/print.ts';
import type { Timer } from '../../kernel/process.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import { withStorages } from '../../kernel/storage/own-storage.ts';
import { Replay } from '../../kernel/traces/replay.ts';
import type { ProcessStep, Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { CLIENTS, nodesInTrace, type Protocol } from './protocol.ts';
import { TracedWorld } from './traced-world.ts';

/**
 * Maximum trace length, in steps, for which process states are compared before and after each step. Comparing needs a
 * copy of the state per step. For a longer trace, every step is assumed to change state, and every process to be
 * involved in the violation.
 */
const COMPARED_STEPS_MAX = 3_000;

/**
 * Returns the indexes of the steps that causally precede the violation at the end of a run ("happened before"; Lamport,
 * 1978). Causality follows messages, timers, log records and state changes. Returns null if the violation is not tied
 * to a single step, as with a liveness or linearizability failure.
 */
export function causalPast(property: string, trace: Trace, protocol: Protocol): ReadonlySet<number> | null {
  const { steps } = trace;
  const last = steps.findLastIndex((step) => 'process' in step);
  if (last === -1) return null;
  const invariant = protocol.spec.invariants?.[property];
  const ofSteps = protocol.spec.steps?.[property];
  if (invariant === undefined && ofSteps === undefined && property !== THROWN) return null;
  const run = steps.length <= COMPARED_STEPS_MAX ? replayed(steps, protocol) : null;
  const causes = new CausalGraph(steps, run?.changed ?? new Set(steps.keys()));
  if (property === THROWN) return causes.pastOf([last]);
  const check: PropertyCheck = (before, after) => invariant?.(after) ?? ofSteps?.(before, after) ?? null;
  const involved = run === null ? [...causes.lastChanges.keys()] : findInvolvedProcesses(run, check);
  return causes.pastOf([last, ...involved.flatMap((at) => causes.lastChanges.get(at) ?? [])]);
}

/** Name of the implicit property that is violated when a process throws. */
export const THROWN = 'noProcessThrows';

interface Replayed {
  /** Indexes of the steps that changed a process or its storage. */
  readonly changed: ReadonlySet<number>;
  /** For each process, the snapshots taken just before each of its changes, including its creation. */
  readonly earlier: ReadonlyMap<Address, readonly Replay[]>;
  readonly beforeLast: Replay;
  readonly end: Replay;
}

function replayed(steps: readonly TraceStep[], protocol: Protocol): Replayed {
  const changed = new Set<number>();
  const earlier = new Map<Address, Replay[]>();
  const end = new Replay(nodesInTrace(protocol));
  let beforeLast = end;
  for (const [index, step] of steps.entries()) {
    const before = end.copy();
    end.take(step);
    if ('process' in step) beforeLast = before;
    const at = 'process' in step ? step.process : 'birth' in step ? address(step.node, step.birth.name) : null;
    if (at === null) continue;
    if (equal(before.process(at), end.process(at)) && equal(before.storages.get(at), end.storages.get(at))) continue;
    changed.add(index);
    const moments = earlier.get(at) ?? [];
    moments.push(before);
    earlier.set(at, moments);
  }
  return { changed, earlier, beforeLast, end };
}

/**
 * Checks a property against the system's states before and after the last step. Returns the violation, or null if it
 * holds.
 */
type PropertyCheck = (before: TracedWorld, after: TracedWorld) => string | null;

/**
 * Finds the processes involved in a violation. A process is not involved if the same violation remains when the process
 * is rolled back to each of its earlier states. Rolling back is used instead of removing the process, because a removal
 * could itself break an invariant, such as that a leader exists.
 */
function findInvolvedProcesses({ earlier, beforeLast, end }: Replayed, check: PropertyCheck): Address[] {
  const undone = new Map<Address, Replay>();
  const evaluate = (): string | null => {
    const storage = (at: Address): MemoryStorage => (undone.get(at) ?? end).storages.get(at) ?? new MemoryStorage();
    try {
      return withStorages(storage, () => check(worldWith(undone, beforeLast), worldWith(undone, end)));
    } catch (error) {
      return String(error);
    }
  };
  const violation = evaluate();
  // A property that keeps state between evaluations may pass when evaluated only on the final state. The rollback test
  // then says nothing, so treat every process as involved.
  if (violation === null) return [...earlier.keys()];
  const involved: Address[] = [];
  for (const [at, moments] of earlier) {
    const isIrrelevant = moments.toReversed().every((moment) => {
      undone.set(at, moment);
      return evaluate() === violation;
    });
    if (isIrrelevant) continue;
    undone.delete(at);
    involved.push(at);
  }
  return involved;
}

/**
 * Returns the state of all processes at `moment`, except that each process in `undone` is rolled back to the earlier
 * snapshot given there.
 */
function worldWith(undone: ReadonlyMap<Address, Replay>, moment: Replay): TracedWorld {
  const processes = new Map(moment.processes());
  for (const [at, then] of undone) {
    const process = then.process(at);
    if (process === undefined) processes.delete(at);
    else processes.set(at, process);
  }
  return new TracedWorld({
    nowMs: moment.nowMs,
    processes: () => processes,
    process: (at) => processes.get(at),
    clockMs: (node) => moment.clockMs(node),
    during: (use) => use(),
  });
}

class CausalGraph {
  /** Index of the last step that changed each process. */
  readonly lastChanges = new Map<Address, number>();
  readonly #steps: readonly TraceStep[];
  readonly #changed: ReadonlySet<number>;
  readonly #causes = new Map<number, number[]>();
  /** Indexes of the steps that sent the messages in flight, keyed by sender, receiver and content. */
  readonly #inFlight = new Map<string, number[]>();
  /** Maps each step that loses, duplicates, delays or corrupts a message to the step that sent the message. */
  readonly #senders = new Map<number, number>();
  /**
   * Index of each node's last crash step. Counterexamples always include that step, because it explains a missing
   * process or lost state.
   */
  readonly #lastCrashes = new Map<NodeId, number>();
  readonly #timers = new Map<string, number>();
  readonly #spawns = new Map<Address, number>();
  /** Index of each process's last flush, which determines the storage content that its next incarnation sees. */
  readonly #flushes = new Map<Address, number>();
  readonly #records = new Map<string, number>();

  constructor(steps: readonly TraceStep[], changed: ReadonlySet<number>) {
    this.#steps = steps;
    this.#changed = changed;
    for (const [index, step] of steps.entries()) {
      if ('process' in step) this.#onStep(index, step);
      else if ('reason' in step) this.#onFate(index, step);
      else if (step.type === 'crash') this.#onCrash(index, step.node);
    }
  }

  pastOf(ends: readonly number[]): ReadonlySet<number> {
    const past = new Set<number>();
    const open = [...ends];
    for (let index = open.pop(); index !== undefined; index = open.pop()) {
      if (past.has(index)) continue;
      past.add(index);
      open.push(...(this.#causes.get(index) ?? []));
    }
    for (const [fate, sender] of this.#senders) if (past.has(sender)) past.add(fate);
    for (const index of this.#restartsWithin(past)) past.add(index);
    for (const index of this.#lastCrashes.values()) past.add(index);
    return past;
  }

  #onStep(index: number, { process, event, effects }: ProcessStep): void {
    const causes = [this.lastChanges.get(process)];
    if (event.type === 'message') causes.push(this.#take(keyOf(event.from, process, event.message)));
    if (event.type === 'start') causes.push(this.#spawns.get(process), this.#flushes.get(process));
    if (event.type === 'timer') causes.push(this.#timers.get(keyOf(process, event.timer)));
    if (event.type === 'recover') causes.push(this.#records.get(keyOf(process, event.record)));
    this.#causes.set(
      index,
      causes.filter((cause) => cause !== undefined),
    );
    for (const effect of effects) {
      if (effect.type === 'send') this.#put(keyOf(process, effect.to, effect.message), index);
      if (effect.type === 'output') this.#put(keyOf(process, CLIENTS, effect.output), index);
      if (effect.type === 'spawn') this.#spawns.set(address(nodeOf(process), effect.name), index);
      if (effect.type === 'retire') this.lastChanges.set(address(nodeOf(process), effect.name), index);
      if (effect.type === 'flush') this.#flushes.set(process, index);
      if (effect.type === 'persist') this.#records.set(keyOf(process, effect.record), index);
      if (effect.type === 'checkpoint')
        for (const record of effect.records) this.#records.set(keyOf(process, record), index);
      if (effect.type === 'setTimer' && !this.#isRearmed(index, event, effect.timer)) {
        this.#timers.set(keyOf(process, effect.timer), index);
      }
    }
    const isRecreated = event.type === 'start' && (this.#lastCrashes.has(nodeOf(process)) || this.#spawns.has(process));
    if (isRecreated || this.#changed.has(index)) this.lastChanges.set(process, index);
  }

  /**
   * Returns whether the step handled a timer and set the same timer again without changing any state. The next firing
   * is then attributed to the step that first set the timer.
   */
  #isRearmed(index: number, event: ProcessStep['event'], timer: Timer): boolean {
    return event.type === 'timer' && equal(event.timer, timer) && !this.#changed.has(index);
  }

  #onFate(index: number, { at, type, from, to, message, corrupted }: Extract<TraceStep, { reason: string }>): void {
    const key = keyOf(from, to, message);
    const senders = this.#inFlight.get(key) ?? [];
    // Identical messages may be in flight. If the newest was sent at this instant, the fault was injected on sending
    // and applies to that one. Otherwise the message was lost in transit, and it is taken to be the oldest.
    const isNew = this.#steps[senders.at(-1) ?? 0]?.at === at;
    const sender = isNew ? senders.at(-1) : senders[0];
    if (sender === undefined) return;
    this.#senders.set(index, sender);
    if (type === 'duplicated') senders.push(sender);
    if (type === 'lost' || type === 'corrupted') senders.splice(isNew ? -1 : 0, 1);
    if (corrupted !== undefined) this.#put(keyOf(from, to, corrupted), sender);
  }

  #onCrash(index: number, node: NodeId): void {
    this.#lastCrashes.set(node, index);
    for (const at of this.lastChanges.keys()) if (nodeOf(at) === node) this.lastChanges.delete(at);
  }

  #put(key: string, index: number): void {
    const senders = this.#inFlight.get(key);
    if (senders === undefined) this.#inFlight.set(key, [index]);
    else senders.push(index);
  }

  #take(key: string): number | undefined {
    return this.#inFlight.get(key)?.shift();
  }

  /** Returns the crash and boot steps that lie between two steps of the same node in the causal past. */
  #restartsWithin(past: ReadonlySet<number>): number[] {
    const nodeAt = (index: number): NodeId | null => {
      const step = this.#steps[index];
      if (step === undefined) return null;
      return 'process' in step ? nodeOf(step.process) : null;
    };
    const indexes = [...past].sort((a, b) => a - b);
    return this.#steps.flatMap((step, index) => {
      if (!('node' in step) || (step.type !== 'crash' && step.type !== 'boot')) return [];
      const isBetween =
        indexes.some((other) => other < index && nodeAt(other) === step.node) &&
        indexes.some((other) => other > index && nodeAt(other) === step.node);
      return isBetween ? [index] : [];
    });
  }
}

function keyOf(...parts: readonly unknown[]): string {
  return parts.map((part) => print(part)).join(' ');
}
