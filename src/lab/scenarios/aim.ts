/**
 * Generates faults that are aimed at steps and messages:
 *   1. Do a dry run of the seed without its scheduled faults, and list the steps, messages and timeouts.
 *   2. Pick a message type and then one message of that type, so that a rare message is hit as often as a heartbeat.
 *      Drop, delay, duplicate or corrupt it, or crash, pause or partition a node right after it or after a step.
 *   3. Let most faults outlast a timeout, so that the protocol's recovery runs while the fault is in force.
 *   4. If the run is short, repeat the dry run with that fault, and aim the next fault at the recovery.
 */

import { type NodeId, nodeOf } from '../../kernel/address.ts';
import { corruptionsOf } from '../../kernel/data/corruption.ts';
import type { SentMessage } from '../../kernel/node.ts';
import { Random } from '../../kernel/random.ts';
import type { AimedFault, MessageSelector, Trigger } from '../../runtimes/sim/aimed-faults.ts';
import { linksBetween } from '../../runtimes/sim/faults.ts';
import type { RunObserver } from '../../runtimes/sim/options.ts';
import type { FaultKind } from '../../runtimes/sim/swarm.ts';
import { isOfKinds, logUniform } from '../../runtimes/sim/swarm.ts';
import type { CrashLimits } from './crash-limits.ts';

/** Step limit of a dry run. Faults are aimed at these first steps only. */
export const AIMED_STEPS_MAX = 2_000;
/** A dry run of at most this many steps is repeated after each fault. */
const SHORT_RUN_STEPS_MAX = 300;
const VERY_SHORT_RUN_STEPS_MAX = 100;
/** One in this many seeds, starting with seed 1, gets no aimed faults, so that undisturbed runs are tested too. */
const UNAIMED_SEED_PERIOD = 5;
/** Fraction of the crashes, pauses and partitions that follow a step instead of a message. */
const STEP_SHARE = 0.25;
/** Fraction of the faults that outlast a timeout. */
const LONG_SHARE = 0.75;

/** The types of fault to generate. Each is listed in proportion to its frequency. */
const TYPES = [
  ...(['partition', 'partition', 'partition', 'crash', 'crash', 'crash', 'drop', 'drop'] as const),
  ...(['delay', 'delay', 'corrupt', 'corrupt', 'pause', 'duplicate'] as const),
];
type AimedType = (typeof TYPES)[number];

export interface AimBounds {
  readonly nodes: readonly NodeId[];
  readonly without: readonly FaultKind[];
  readonly crashLimits: CrashLimits;
  readonly faultsMax: number;
  readonly longestMs: number;
  /** Time by which all aimed faults have ended. */
  readonly untilMs: number;
}

/** A step or a send in a dry run. */
interface Target {
  readonly step: number;
  readonly atMs: number;
  /** The node that takes the step or sends the message. */
  readonly node: NodeId;
}

interface MessageTarget extends Target {
  readonly selector: MessageSelector;
  readonly sent: SentMessage;
}

/** The steps, messages and timeouts of a dry run. */
export class RunProfile implements RunObserver {
  readonly steps: Target[] = [];
  readonly messages: MessageTarget[] = [];
  readonly timeoutsMs: Set<number> = new Set();
  readonly #counts = new Map<string, number>();

  readonly onStep: RunObserver['onStep'] = (process, effects, atMs) => {
    this.steps.push({ step: this.steps.length + 1, atMs, node: nodeOf(process) });
    for (const effect of effects) if (effect.type === 'setTimer' && effect.maxMs > 0) this.timeoutsMs.add(effect.maxMs);
  };

  readonly onSend: RunObserver['onSend'] = (sent, atMs) => {
    const [from, to, { type }] = [nodeOf(sent.from), nodeOf(sent.to), sent.message];
    const key = `${from} ${to} ${type}`;
    const nth = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, nth);
    const selector = { nth, ...(type !== undefined && { type }), from, to };
    this.messages.push({ step: this.steps.length, atMs, node: from, selector, sent });
  };
}

/** One set of aimed faults. */
export interface Aim {
  readonly faults: readonly AimedFault[];
  /** Time at which the last fault ends in the dry run. */
  readonly endsAtMs: number;
  /** Whether the fault-free run has at most `VERY_SHORT_RUN_STEPS_MAX` steps. */
  readonly isVeryShort: boolean;
}

export const NO_AIM: Aim = { faults: [], endsAtMs: 0, isVeryShort: false };

/**
 * Generates a set of aimed faults for a seed. Each `attempt` gives another set.
 * @param dryRun  runs the seed with only the given faults
 */
export function aimFaults(
  seed: number,
  attempt: number,
  bounds: AimBounds,
  dryRun: (faults: readonly AimedFault[]) => RunProfile,
): Aim {
  if (bounds.faultsMax === 0 || seed % UNAIMED_SEED_PERIOD === 1) return NO_AIM;
  const random = new Random(seed).fork(`aim ${attempt}`);
  const faults: AimedFault[] = [];
  let endsAtMs = 0;
  const count = random.chance(0.4) ? 1 : 1 + random.integer(bounds.faultsMax);
  let profile = dryRun(faults);
  const isVeryShort = profile.steps.length <= VERY_SHORT_RUN_STEPS_MAX;
  let fromStep = 0;
  while (faults.length < count) {
    if (faults.length > 0 && profile.steps.length <= SHORT_RUN_STEPS_MAX) profile = dryRun(faults);
    const point =
      faults.length === 0 ? evenPoint(seed, attempt) : ([random.between(0, 1), random.between(0, 1)] as const);
    const drawn = new FaultPicker(random, bounds, profile, fromStep).pick(point, faults);
    if (drawn === null) break;
    const { fault, target } = drawn;
    faults.push(fault);
    fromStep = target.step;
    endsAtMs = Math.max(endsAtMs, target.atMs + ('forMs' in fault ? fault.forMs : 0) + 1);
  }
  return { faults, endsAtMs: Math.min(endsAtMs, bounds.untilMs), isVeryShort };
}

/** Two fractions from 0 to 1, which select the type of a fault and the type of its message. */
type Point = readonly [number, number];

/**
 * Returns the seed's point of the R2 low-discrepancy sequence. Consecutive seeds thus cover all pairs of a fault type
 * and a message type evenly, where independent draws would miss some.
 */
function evenPoint(seed: number, attempt: number): Point {
  const index = (seed % 2 ** 24) + attempt * 100_003;
  return [(index * 0.7548776662466927) % 1, (index * 0.5698402909980532) % 1];
}

function itemAt<T>(items: readonly T[], fraction: number): T | undefined {
  return items[Math.floor(fraction * items.length)];
}

/** Picks one fault, aimed at a step of a dry run from `fromStep` on, or at a message that such a step sends. */
class FaultPicker {
  readonly #random: Random;
  readonly #bounds: AimBounds;
  readonly #profile: RunProfile;
  readonly #steps: readonly Target[];
  readonly #messages: readonly MessageTarget[];

  constructor(random: Random, bounds: AimBounds, profile: RunProfile, fromStep: number) {
    const isCandidate = ({ step, node, atMs }: Target): boolean =>
      step >= fromStep && atMs < bounds.untilMs && bounds.nodes.includes(node);
    this.#random = random;
    this.#bounds = bounds;
    this.#profile = profile;
    this.#steps = profile.steps.filter(isCandidate);
    this.#messages = profile.messages.filter(
      (target) => isCandidate(target) && bounds.nodes.includes(nodeOf(target.sent.to)),
    );
  }

  /** Returns null if no fault is allowed, or if there is nothing to aim it at. */
  pick([ofType, ofMessage]: Point, earlier: readonly AimedFault[]): { fault: AimedFault; target: Target } | null {
    const type = itemAt(this.#allowedTypes(earlier), ofType);
    if (type === undefined) return null;
    if (type === 'crash' || type === 'pause' || type === 'partition') {
      const target = this.#nodeTarget(type, ofMessage);
      return target === null ? null : { fault: this.#nodeFault(type, target), target };
    }
    const isCorruptible = ({ sent }: MessageTarget): boolean => corruptionsOf(sent.message).length > 0;
    const target = this.#message(type === 'corrupt' ? this.#messages.filter(isCorruptible) : this.#messages, ofMessage);
    return target === null ? null : { fault: this.#messageFault(type, target), target };
  }

  #allowedTypes(earlier: readonly AimedFault[]): AimedType[] {
    const { without, crashLimits, nodes } = this.#bounds;
    const mayCrash = earlier.filter(({ type }) => type === 'crash').length < crashLimits.crashesMax;
    return TYPES.filter(
      (type) =>
        !isOfKinds(type, without) && (type !== 'crash' || mayCrash) && (type !== 'partition' || nodes.length > 1),
    );
  }

  #message(candidates: readonly MessageTarget[], fraction: number): MessageTarget | null {
    const ofOneType = itemAt([...Map.groupBy(candidates, ({ selector }) => selector.type).values()], fraction);
    return ofOneType === undefined ? null : this.#random.pick(ofOneType);
  }

  #nodeTarget(type: AimedType, fraction: number): Target | MessageTarget | null {
    const hasVictim = (target: Target): boolean => this.#victims(type, target).length > 0;
    const message = this.#random.chance(STEP_SHARE) ? null : this.#message(this.#messages.filter(hasVictim), fraction);
    if (message !== null) return message;
    const steps = this.#steps.filter(hasVictim);
    return steps.length === 0 ? null : this.#random.pick(steps);
  }

  /** Returns the nodes that a fault at this target may affect: the node of the step, and the receiver of a message. */
  #victims(type: AimedType, target: Target | MessageTarget): NodeId[] {
    const nodes = 'sent' in target ? [target.node, nodeOf(target.sent.to)] : [target.node];
    return type === 'crash' ? nodes.filter((node) => this.#bounds.crashLimits.crashing.includes(node)) : nodes;
  }

  #nodeFault(type: 'crash' | 'pause' | 'partition', target: Target | MessageTarget): AimedFault {
    const random = this.#random;
    const trigger: Trigger = 'sent' in target ? { afterMessage: target.selector } : { afterStep: target.step };
    const forMs = this.#duration(target);
    const victims = this.#victims(type, target);
    if (type === 'crash') return { type, ...trigger, forMs, nodes: [random.pick(victims)] };
    if (type === 'pause') return { type, ...trigger, forMs, nodes: [random.pick(victims)] };
    // The partition separates the sender from the receiver. Mostly the receiver is cut off, because then a broadcast
    // reaches some nodes and not others.
    const isolated = random.chance(0.25) ? target.node : victims.at(-1);
    const share = random.chance(0.7) ? 0 : 0.5;
    const { nodes } = this.#bounds;
    const side = nodes.filter((node) => node === isolated || (!victims.includes(node) && random.chance(share)));
    const inside = side.length === nodes.length ? victims : side;
    const rest = nodes.filter((node) => !inside.includes(node));
    return { type, ...trigger, forMs, links: linksBetween(inside, rest) };
  }

  #messageFault(type: 'drop' | 'delay' | 'duplicate' | 'corrupt', target: MessageTarget): AimedFault {
    const message = target.selector;
    switch (type) {
      case 'drop':
        return { type, message };
      case 'delay':
        return { type, message, forMs: this.#duration(target) };
      case 'duplicate':
        return { type, message, forMs: this.#bounds.without.includes('delays') ? 0 : this.#duration(target) };
      case 'corrupt':
        return { type, message, variant: this.#random.integer(corruptionsOf(target.sent.message).length) };
      default:
        return type satisfies never;
    }
  }

  /** Returns a few times one of the protocol's timeouts, or else anything up to twice the length of the dry run. */
  #duration({ atMs }: Target): number {
    const random = this.#random;
    const { longestMs, untilMs } = this.#bounds;
    const timeouts = [...this.#profile.timeoutsMs].filter((ms) => ms < untilMs);
    const runMs = this.#profile.steps.at(-1)?.atMs ?? 0;
    const forMs =
      timeouts.length > 0 && random.chance(LONG_SHARE)
        ? random.pick([Math.max(...timeouts), random.pick(timeouts)]) * random.between(1.5, 6)
        : logUniform(random, 0.5, Math.max(20, 2 * runMs));
    return Math.min(forMs, longestMs, untilMs - atMs);
  }
}
