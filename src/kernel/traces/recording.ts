import { type Address, address, type NodeId, processOf } from '../address.ts';
import { digest } from '../data/digest.ts';
import { print } from '../data/print.ts';
import type { Effect, Event, Message } from '../process.ts';
import { errorMessage } from '../realms.ts';
import { ObservedStorage } from '../storage/observed-storage.ts';
import type { Storage } from '../storage/storage.ts';
import { type Divergence, divergedBefore, type Repeated, Replay } from './replay.ts';
import { saveState } from './saved-state.ts';
import type { NodeStep, ProcessStep, TraceStep } from './trace.ts';

/** A reference to a message that an earlier step on the same node sent. Replaying that step reproduces the message. */
export interface SentInStep {
  readonly type: 'sent';
  /** Distance to the sending step, counted in process steps. 1 is the previous step. */
  readonly stepsAgo: number;
  /** Index of the `send` among that step's effects. */
  readonly effect: number;
}

/**
 * A step as the flight recorder stores it: all inputs, but only a digest of the effects. Replaying it reproduces the
 * effects, and the digest verifies them.
 */
export interface RecordedStep extends Omit<ProcessStep, 'event' | 'effects'> {
  readonly event: Event | SentInStep;
  readonly digest: number;
}

/**
 * Returns a 32-bit digest of a step's effects. A message that is sent to several receivers in a row is hashed only
 * once.
 */
export function digestOf(effects: readonly Effect[]): number {
  let result = effects.length;
  let last: Message | null = null;
  let ofLast = 0;
  for (let index = 0; index < effects.length; index += 1) {
    const effect = effects[index] as Effect;
    if (effect.type !== 'send') result = digest(effect, result);
    else {
      if (effect.message !== last) ofLast = digest(effect.message);
      last = effect.message;
      result = digest(effect.to, result + ofLast + Number(effect.early));
    }
  }
  return result;
}

/** Replays a flight recording and converts it to trace steps. */
export class RecordingReplay extends Replay {
  readonly #observed = new Map<Address, ObservedStorage>();
  /** Local messages that were sent but not yet delivered, keyed by step number and effect index. */
  readonly #inFlight = new Map<string, Event>();
  /**
   * True if `begin` has started a new trace since the node last booted. That trace must carry every storage row that is
   * first read after its own start, so the rows are collected during the replay instead of copied from the recording.
   */
  #hasBegunTrace = false;
  /** Number of process steps replayed. */
  #steps = 0;

  protected override lend(owner: Address, storage: Storage): Storage {
    return this.#observed.get(owner) ?? storage;
  }

  /** Starts a trace at the current step. Returns its first step, which boots the node with its current state. */
  begin(node: NodeId): NodeStep {
    const processes = Array.from(this.processes(), ([at, process]) => [processOf(at), saveState(process)]);
    const storages = Array.from(this.#observed, ([owner, storage]) => [processOf(owner), storage.begin()]);
    this.#hasBegunTrace = true;
    const state = { processes: Object.fromEntries(processes), storages: Object.fromEntries(storages) };
    return { at: this.nowMs, node, type: 'boot', state: { ...state, births: this.births(node) } };
  }

  /** Replays one step. Returns it with its effects, and how it differs from the recording (null if it does not). */
  next(recorded: RecordedStep | NodeStep): { readonly step: TraceStep; readonly divergence: Divergence | null } {
    if (!('process' in recorded)) {
      this.take(recorded);
      if (recorded.type === 'boot' || recorded.type === 'spawn') this.#observe(recorded);
      return { step: recorded, divergence: null };
    }
    this.#steps += 1;
    const { digest: expected, event: given, ...common } = recorded;
    const event = given.type === 'sent' ? this.#takeArrival(given) : given;
    const repeated = this.take({ ...common, event }) as Repeated;
    const { effects, failure } = repeated;
    this.#trackLocalSends(recorded.process, effects);
    const observed = [...this.#observed.values()].flatMap((storage) => storage.take());
    const { found: recordedRows = [], error: _, ...rest } = common;
    const found = this.#hasBegunTrace ? observed : recordedRows;
    const ending = failure === null ? {} : { error: errorMessage(failure.thrown) };
    const step = { ...rest, event, effects, ...ending, ...(found.length > 0 && { found }) };
    const isSame = digestOf(effects) === expected;
    const other = isSame
      ? null
      : { expected: 'other effects', found: effects.map((effect) => print(effect)).join(', ') };
    return {
      step,
      divergence: divergedBefore(recorded as Omit<RecordedStep, 'event'> & { event: Event }, repeated) ?? other,
    };
  }

  #observe({ type, node, state }: Extract<NodeStep, { type: 'boot' | 'spawn' }>): void {
    if (type === 'boot') {
      this.#hasBegunTrace = false;
      this.#observed.clear();
    }
    for (const [name, each] of Object.entries(state?.storages ?? {})) {
      const storage = this.storages.get(address(node, name));
      if (storage === undefined) continue;
      const observed = new ObservedStorage(name, storage, each);
      if (this.#hasBegunTrace) observed.begin();
      this.#observed.set(address(node, name), observed);
    }
  }

  #takeArrival({ stepsAgo, effect }: SentInStep): Event {
    const key = `${this.#steps - stepsAgo} ${effect}`;
    const arrival = this.#inFlight.get(key);
    if (arrival === undefined)
      throw new Error(
        `the replay has diverged: the recording refers to a message sent ${stepsAgo} steps earlier, but the replay did not send it`,
      );
    this.#inFlight.delete(key);
    return arrival;
  }

  #trackLocalSends(from: Address, effects: readonly Effect[]): void {
    for (const [index, effect] of effects.entries()) {
      if (effect.type !== 'send' || this.process(effect.to) === undefined) continue;
      this.#inFlight.set(`${this.#steps} ${index}`, { type: 'message', from, message: effect.message });
    }
  }
}
