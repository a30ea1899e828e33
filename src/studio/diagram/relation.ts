import { StepKind, type Timeline } from '../views/timeline.ts';

/** The causal relation of a step to the current step. */
export const Relation = {
  /** The steps are concurrent. */
  none: 0,
  /** One step happened before the other, in Lamport's sense. */
  possible: 1,
  /** The step is a direct cause or effect of the current step, through a chain of messages and timers. */
  chain: 2,
} as const;

/**
 * Returns the causal `Relation` of every step to the step with index `row`, computed from the happened-before order and
 * from `timeline.cause`.
 */
export function relationsTo(row: number, { nodes, count, lane, cause, kind }: Timeline): Uint8Array {
  const relations = new Uint8Array(count);
  // A step that belongs to no node, such as a note, counts as related to all steps.
  if ((lane[row] ?? -1) < 0) {
    relations.fill(Relation.possible);
    for (let before = row; before >= 0; before = cause[before] ?? -1) relations[before] = Relation.chain;
    return relations;
  }
  const known = new Int32Array(nodes.length).fill(-1);
  const learn = (from: number): void => {
    const at = lane[from] ?? -1;
    if (at >= 0) known[at] = Math.max(known[at] ?? -1, from);
  };
  learn(row);
  for (let before = row; before >= 0; before -= 1) {
    if (before > (known[lane[before] ?? -1] ?? -1)) continue;
    relations[before] = Relation.possible;
    learn(cause[before] ?? -1);
  }
  const reached = new Uint8Array(nodes.length);
  relations[row] = Relation.chain;
  for (let after = row; after < count; after += 1) {
    const at = lane[after] ?? -1;
    const from = cause[after] ?? -1;
    const isReached = after === row || reached[at] === 1 || (from >= row && (relations[from] ?? 0) > 0);
    if (!isReached) continue;
    if (at >= 0) reached[at] = 1;
    // The chain of effects follows messages, but follows a timer only if the current step itself set it. Otherwise a
    // recurring timer would put everything that a leader ever does into one chain.
    const isNext = from === row || (kind[after] === StepKind.message && relations[from] === Relation.chain);
    relations[after] = after === row || (from >= row && isNext) ? Relation.chain : Relation.possible;
  }
  for (let before = row; before >= 0; before = cause[before] ?? -1) relations[before] = Relation.chain;
  return relations;
}
