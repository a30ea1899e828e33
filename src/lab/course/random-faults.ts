import type { NodeId } from '../../kernel/address.ts';
import { type Fault, linksBetween, oneWay } from '../../runtimes/sim/faults.ts';
import type { Cluster } from './cluster.ts';
import { LabError } from './lab.ts';

/**
 * - `crash`: one node crashes, and restarts when the fault ends.
 * - `pause`: one node handles no events, and catches up when the fault ends.
 * - `partition`: the nodes are split into two groups.
 * - `one-way`: the nodes are split into two groups, and only one of them hears the other.
 * - `hold`: half of the messages to and from one node are delayed until the fault ends.
 */
export type RandomFaultKind = 'crash' | 'pause' | 'partition' | 'one-way' | 'hold';

export interface RandomFaultOptions {
  /** The nodes that the faults affect. A link is affected only if both of its ends are listed. */
  readonly nodes: readonly NodeId[];
  /** Each fault has one of these kinds. List a kind twice to make it twice as likely. */
  readonly kinds: readonly RandomFaultKind[];
  /** All faults have ended after this time. */
  readonly durationMs: number;
  /** Mean time from the start of one fault to the start of the next. Faults may overlap. */
  readonly meanGapMs: number;
  /** Mean length of a fault. Default: `meanGapMs`. */
  readonly meanLengthMs?: number;
}

const HELD_SHARE = 0.5;

/** Draws a schedule for `cluster.inject`. Throws `LabError` if the options allow no schedule. */
export function randomFaults({ random }: Pick<Cluster, 'random'>, options: RandomFaultOptions): Fault[] {
  const { nodes, kinds, durationMs, meanGapMs, meanLengthMs = meanGapMs } = options;
  for (const [name, ms] of Object.entries({ durationMs, meanGapMs, meanLengthMs })) {
    if (!(Number.isFinite(ms) && ms > 0)) throw new LabError(`randomFaults: ${name} must be positive (got ${ms})`);
  }
  if (kinds.length === 0) throw new LabError('randomFaults: kinds must list at least one kind of fault');
  const nodesMin = kinds.every((kind) => kind === 'crash' || kind === 'pause') ? 1 : 2;
  if (nodes.length < nodesMin)
    throw new LabError(`randomFaults: these kinds need ${nodesMin} or more nodes (got ${nodes.length})`);

  const twoGroups = (): [NodeId[], NodeId[]] => {
    const rest = [...nodes];
    const size = 1 + random.integer(nodes.length - 1);
    return [Array.from({ length: size }, () => rest.splice(random.integer(rest.length), 1)).flat(), rest];
  };
  return random.times(meanGapMs, durationMs).map((startMs): Fault => {
    const atMs = Math.floor(startMs);
    const time = { atMs, forMs: Math.min(Math.ceil(random.exponential(meanLengthMs)), durationMs - atMs) };
    const kind = random.pick(kinds);
    switch (kind) {
      case 'crash':
      case 'pause':
        return { type: kind, ...time, nodes: [random.pick(nodes)] };
      case 'partition':
        return { type: 'partition', ...time, links: linksBetween(...twoGroups()) };
      case 'one-way': {
        const [from, to] = twoGroups();
        return { type: 'partition', ...time, links: oneWay({ from, to }) };
      }
      case 'hold':
        return { type: 'hold', ...time, links: linksBetween([random.pick(nodes)], nodes), share: HELD_SHARE };
      default:
        throw new LabError(
          `randomFaults: unknown kind '${kind satisfies never}'; expected one of: crash, pause, partition, one-way, hold`,
        );
    }
  });
}
