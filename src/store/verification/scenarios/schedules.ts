/** Generates adversarial schedules for the store, which independent random faults are very unlikely to produce. */
import type { NodeId } from '../../../kernel/address.ts';
import type { Random } from '../../../kernel/random.ts';
import { type Fault, linksBetween, oneWay } from '../../../runtimes/sim/faults.ts';

const UNEVEN_SPEEDS_CHANCE = 0.6;
/** Candidate processing times per event. 0 is full speed. */
const STEP_MS = [0, 0, 0.02, 0.1, 0.3];

/**
 * Gives nodes different processing speeds for a whole run, so that a fast follower can get ahead of its leader while
 * both apply a command that takes several steps.
 */
export function drawSpeeds(nodes: readonly NodeId[], durationMs: number, random: Random): Fault[] {
  if (!random.chance(UNEVEN_SPEEDS_CHANCE)) return [];
  return nodes.flatMap((node): Fault[] => {
    const stepMs = random.pick(STEP_MS);
    return stepMs === 0 ? [] : [{ type: 'slow', atMs: 0, forMs: durationMs, nodes: [node], stepMs }];
  });
}

const HOLD_CHANCE = 0.4;
/**
 * How long to pause a leader: long enough for another node to be elected and to acquire the leader lease before the
 * next pause.
 */
const PAUSE_MS = 700;
const PAUSE_EVERY_MS = 1_200;

/** Holds back some messages while several leaders in a row are paused and replaced, and then delivers them. */
export function drawHeldMessages(nodes: readonly NodeId[], durationMs: number, random: Random): Fault[] {
  const elections = random.pick([2, 3, 4]);
  const forMs = elections * PAUSE_EVERY_MS;
  if (nodes.length < 2 || forMs >= durationMs || !random.chance(HOLD_CHANCE)) return [];
  const atMs = random.between(0, durationMs - forMs);
  const one = [random.pick(nodes)];
  const { links, share } = random.pick([
    { links: linksBetween(...nodes.map((node) => [node])), share: random.pick([0.02, 0.1]) },
    { links: oneWay({ from: one, to: nodes }), share: random.pick([0.3, 1]) },
    { links: oneWay({ from: nodes, to: one }), share: random.pick([0.3, 1]) },
  ]);
  const pauses = Array.from({ length: elections }, (_, index): Fault => {
    const offsetMs = index * PAUSE_EVERY_MS + random.between(0, PAUSE_EVERY_MS - PAUSE_MS);
    return { type: 'pause', atMs: atMs + offsetMs, forMs: PAUSE_MS, nodes: ['leader'] };
  });
  return [{ type: 'hold', atMs, forMs, links, share }, ...pauses];
}

const SLOW_LEADER_CHANCE = 0.5;
const SLOW_LEADER_MS = 1_500;

/**
 * Generates faults that repeatedly slow the leader's processing, so that several network round trips can happen while
 * it applies a single command.
 */
export function drawSlowLeaders(durationMs: number, random: Random): Fault[] {
  if (!random.chance(SLOW_LEADER_CHANCE)) return [];
  const stepMs = random.pick([1, 2, 5]);
  return random
    .times(2 * SLOW_LEADER_MS, durationMs - SLOW_LEADER_MS)
    .map((atMs) => ({ type: 'slow', atMs, forMs: SLOW_LEADER_MS, nodes: ['leader'], stepMs }));
}
