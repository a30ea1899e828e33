import {
  type Address,
  type AnyProcess,
  address,
  equal,
  MemoryStorage,
  type NodeId,
  nodeOf,
  type ProcessStep,
  print,
  Replay,
  type Timer,
  type Trace,
  type TraceStep,
  withStorages,
} from '../../kernel/index.ts';
import type { SimulatedWorld } from '../../runtimes/sim/index.ts';
import { nodesInTrace, type Protocol } from './protocol.ts';
import { TracedWorld } from './traced-world.ts';

/** Only shorter runs tell whether a step changed its process, as it takes a copy of the process at each. */
const COMPARED_STEPS_MAX = 3_000;

/**
 * The steps of a run that led to the violation at its end, by their indexes: those from which messages, timers, records
 * and changes of a process's state lead to what is wrong ("happened before"; Lamport, 1978). Null if what is wrong is
 * not wrong with one instant: something never came, or a history is not linearizable.
 */
export function stepsThatLedTo(property: string, trace: Trace, protocol: Protocol): ReadonlySet<number> | null {
  const { steps } = trace;
  const last = steps.findLastIndex((step) => 'process' in step);
  if (last === -1) return null;
  const isCompared = steps.length <= COMPARED_STEPS_MAX;
  const changed = new Set<number>();
  const end = new Replay(nodesInTrace(protocol));
  const beginnings = new Map<Address, Replay>();
  for (const [index, step] of steps.entries()) {
    if ('process' in step && !beginnings.has(step.process)) beginnings.set(step.process, end.copy());
    const before = isCompared ? end.copy() : null;
    end.take(step);
    if ('process' in step && (before === null || !isAlike(step.process, before, end))) changed.add(index);
  }
  const invariant = protocol.spec.invariants?.[property];
  const isOfOneStep = property === THROWN || Object.hasOwn(protocol.spec.steps ?? {}, property);
  if (invariant === undefined && !isOfOneStep) return null;
  const causes = new Causes(steps, changed);
  const culprits = invariant === undefined ? [] : culpritsIn(end, beginnings, invariant);
  const ends = culprits.flatMap((at) => causes.lastChanges.get(at) ?? []);
  return causes.pastOf(ends.length === 0 ? [last] : ends);
}

/** A run violates this if a process throws. */
export const THROWN = 'noProcessThrows';

function isAlike(at: Address, one: Replay, other: Replay): boolean {
  return equal(one.process(at), other.process(at)) && equal(one.storages.get(at), other.storages.get(at));
}

/**
 * Finds the processes that have a part in what is wrong. One has none if the invariant says the same with that process
 * as it was before its first step. To leave it out would not do: an invariant may ask that somebody leads, or has a copy.
 */
function culpritsIn(
  end: Replay,
  beginnings: ReadonlyMap<Address, Replay>,
  invariant: (world: SimulatedWorld) => string | null,
): Address[] {
  const undone = new Map<Address, Replay>();
  const process = (at: Address): AnyProcess | undefined => end.process(at) && (undone.get(at) ?? end).process(at);
  const world = new TracedWorld({
    nowMs: end.nowMs,
    process,
    processes: () => [...end.processes()].map(([at, last]) => [at, process(at) ?? last]),
    clockMs: (node) => end.clockMs(node),
    during: (use) => withStorages((at) => (undone.get(at) ?? end).storages.get(at) ?? new MemoryStorage(), use),
  });
  const wrong = verdictOf(world, invariant);
  const culprits: Address[] = [];
  for (const [at, beginning] of beginnings) {
    undone.set(at, beginning);
    if (verdictOf(world, invariant) === wrong) continue;
    undone.delete(at);
    culprits.push(at);
  }
  return culprits;
}

function verdictOf(world: TracedWorld, invariant: (world: SimulatedWorld) => string | null): string | null {
  try {
    return world.during(() => invariant(world));
  } catch (error) {
    return String(error);
  }
}

class Causes {
  /** Finds the last step that changed each process. */
  readonly lastChanges = new Map<Address, number>();
  readonly #steps: readonly TraceStep[];
  readonly #changed: ReadonlySet<number>;
  readonly #causes = new Map<number, number[]>();
  /** Finds the steps that sent what is under way, by receiver and content. */
  readonly #underWay = new Map<string, number[]>();
  /** Finds the step that sent what is lost, duplicated or delayed. */
  readonly #senders = new Map<number, number>();
  /** Finds the last crash of each node: whatever is missing at the end, or has forgotten, is so because of it. */
  readonly #lastCrashes = new Map<NodeId, number>();
  readonly #timers = new Map<string, number>();
  readonly #spawns = new Map<Address, number>();
  /** Finds the last step in which each process flushed: a later life finds its storage as that left it. */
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
      if (effect.type === 'spawn') this.#spawns.set(address(nodeOf(process), effect.name), index);
      if (effect.type === 'flush') this.#flushes.set(process, index);
      if (effect.type === 'persist') this.#records.set(keyOf(process, effect.record), index);
      if (effect.type === 'checkpoint')
        for (const record of effect.records) this.#records.set(keyOf(process, record), index);
      if (effect.type === 'setTimer' && !this.#isAgain(index, event, effect.timer)) {
        this.#timers.set(keyOf(process, effect.timer), index);
      }
    }
    const isMadeAnew = event.type === 'start' && this.#lastCrashes.has(nodeOf(process));
    if (isMadeAnew || this.#changed.has(index)) this.lastChanges.set(process, index);
  }

  /** A timer that does nothing but set itself again leads back to who set it first. */
  #isAgain(index: number, event: ProcessStep['event'], timer: Timer): boolean {
    return event.type === 'timer' && equal(event.timer, timer) && !this.#changed.has(index);
  }

  #onFate(index: number, { at, type, from, to, message }: Extract<TraceStep, { reason: string }>): void {
    const key = keyOf(from, to, message);
    const senders = this.#underWay.get(key) ?? [];
    // Chance strikes a message as it is sent; what is lost on its way was sent before others like it.
    const isNew = this.#steps[senders.at(-1) ?? 0]?.at === at;
    const sender = isNew ? senders.at(-1) : senders[0];
    if (sender === undefined) return;
    this.#senders.set(index, sender);
    if (type === 'duplicated') senders.push(sender);
    if (type === 'lost') senders.splice(isNew ? -1 : 0, 1);
  }

  #onCrash(index: number, node: NodeId): void {
    this.#lastCrashes.set(node, index);
    for (const at of this.lastChanges.keys()) if (nodeOf(at) === node) this.lastChanges.delete(at);
  }

  #put(key: string, index: number): void {
    const senders = this.#underWay.get(key);
    if (senders === undefined) this.#underWay.set(key, [index]);
    else senders.push(index);
  }

  #take(key: string): number | undefined {
    return this.#underWay.get(key)?.shift();
  }

  /** Returns the crashes of nodes that had a part in it before and after, and the boots that ended them. */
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
