/**
 * Faults that are aimed at a step or a message instead of a time. The critical window of a short protocol lasts a few
 * message delays, so a fault at a random time almost always misses it.
 */
import { type NodeId, nodeOf } from '../../kernel/address.ts';
import type { SentMessage } from '../../kernel/node.ts';
import { toUs } from './delay.ts';
import { type Fault, startFault } from './faults.ts';
import type { Simulation } from './simulation.ts';

/** Selects one message between nodes: the `nth`, counted from 1, of those that match the other fields. */
export interface MessageSelector {
  readonly nth: number;
  /** The message's `type`. Default: any. */
  readonly type?: string;
  /** The sending node, domain or role. Default: any. */
  readonly from?: string;
  /** The receiving node, domain or role. Default: any. */
  readonly to?: string;
}

/** A fault that affects one message. */
export type MessageFault =
  | { readonly type: 'drop'; readonly message: MessageSelector }
  /** Adds `forMs` to the message's latency. On a FIFO link, later messages wait for it. */
  | { readonly type: 'delay'; readonly message: MessageSelector; readonly forMs: number }
  /** Delivers a second copy, `forMs` after the first. */
  | { readonly type: 'duplicate'; readonly message: MessageSelector; readonly forMs: number }
  /** Changes one field. `variant` picks one of the possible changes, modulo their number. */
  | { readonly type: 'corrupt'; readonly message: MessageSelector; readonly variant: number };

/**
 * Starts a fault after a step of the run, counted from 1 over all processes, or after a message is sent. Steps are
 * atomic, as in the model checker, so the other messages that leave with it are sent too.
 */
export type Trigger = { readonly afterStep: number } | { readonly afterMessage: MessageSelector };

type Untimed<F> = F extends Fault ? Omit<F, 'atMs'> : never;

/** A `Fault` that has a trigger in place of `atMs`. */
export type TriggeredFault = Untimed<Fault> & Trigger;

/** A fault that is aimed at a step or a message. It occurs at most once in a run. */
export type AimedFault = MessageFault | TriggeredFault;

/** An aimed fault that has occurred. Its `forMs` is shortened if the fault would have lasted beyond `aimedUntilMs`. */
export interface StartedFault {
  readonly fault: AimedFault;
  readonly atMs: number;
}

/** The combined effect of the faults that are aimed at one message. */
export interface MessageEffects {
  readonly isDropped: boolean;
  readonly delayUs: number;
  /** Time between the message and its duplicate, or null for no duplicate. */
  readonly copyAfterUs: number | null;
  /** The variant of the corruption, or null for no corruption. */
  readonly corruption: number | null;
}

export const NO_EFFECTS: MessageEffects = { isDropped: false, delayUs: 0, copyAfterUs: null, corruption: null };

/** Returns the message that a fault affects or waits for, or null if it waits for a step. */
export function selectorOf(fault: AimedFault): MessageSelector | null {
  if ('message' in fault) return fault.message;
  return 'afterMessage' in fault ? fault.afterMessage : null;
}

/** Counts the steps and messages of a run, and starts each aimed fault when its turn comes. */
export class FaultInjector {
  readonly started: StartedFault[] = [];
  readonly #world: Simulation;
  readonly #untilMs: number;
  /** The faults that have not started, each with the number of matching messages so far. */
  readonly #waiting: Set<{ readonly fault: AimedFault; matches: number }>;
  #steps = 0;

  constructor(world: Simulation, faults: readonly AimedFault[], untilMs: number) {
    this.#world = world;
    this.#untilMs = untilMs;
    this.#waiting = new Set(faults.map((fault) => ({ fault, matches: 0 })));
  }

  onStep(): void {
    this.#steps += 1;
    for (const waiting of this.#waiting) {
      const { fault } = waiting;
      if (!('afterStep' in fault) || fault.afterStep !== this.#steps) continue;
      this.#waiting.delete(waiting);
      this.#start(fault, NO_EFFECTS);
    }
  }

  onSend(message: SentMessage): MessageEffects {
    let effects = NO_EFFECTS;
    for (const waiting of this.#waiting) {
      const selector = selectorOf(waiting.fault);
      if (selector === null || !this.#matches(selector, message)) continue;
      waiting.matches += 1;
      if (waiting.matches < selector.nth) continue;
      this.#waiting.delete(waiting);
      effects = this.#start(waiting.fault, effects);
    }
    return effects;
  }

  #matches({ type, from, to }: MessageSelector, sent: SentMessage): boolean {
    const names = (name: string | undefined, node: NodeId): boolean =>
      name === undefined || name === node || this.#world.names.nodes([name]).includes(node);
    if (type !== undefined && type !== sent.message.type) return false;
    return names(from, nodeOf(sent.from)) && names(to, nodeOf(sent.to));
  }

  /** Starts a fault, and returns `effects` plus its effect on the message that is being sent. */
  #start(aimed: AimedFault, effects: MessageEffects): MessageEffects {
    const world = this.#world;
    const atMs = world.nowMs;
    if (atMs >= this.#untilMs) return effects;
    const fault = 'forMs' in aimed ? { ...aimed, forMs: Math.min(aimed.forMs, this.#untilMs - atMs) } : aimed;
    this.started.push({ fault, atMs });
    if ('message' in fault) {
      world.statistics.liveFaults += 1;
      return withFault(effects, fault);
    }
    // The fault is an event of its own, so that the current step completes first.
    world.after(0, () => startFault(world, { ...fault, atMs }));
    return effects;
  }
}

function withFault(effects: MessageEffects, fault: MessageFault): MessageEffects {
  switch (fault.type) {
    case 'drop':
      return { ...effects, isDropped: true };
    case 'delay':
      return { ...effects, delayUs: effects.delayUs + toUs(fault.forMs) };
    case 'duplicate':
      return { ...effects, copyAfterUs: toUs(fault.forMs) };
    case 'corrupt':
      return { ...effects, corruption: fault.variant };
    default:
      return fault satisfies never;
  }
}
