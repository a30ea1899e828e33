import type { OptionTypes } from '../../../kernel/options.ts';
import { requireOptions } from '../../../kernel/require-options.ts';
import type { Operation } from '../history.ts';
import { checkLinearizability } from '../linearizability.ts';
import { type KeyValueInput, keyValue } from '../models.ts';
import { inferToFixpoint, inferWriteOrder } from '../order/conclude.ts';
import { INITIAL_WRITE, Precedence } from '../order/precedence.ts';
import { type Accesses, indexAccesses } from './accesses.ts';
import {
  addReadsFrom,
  type ConsistencyResult,
  contradiction,
  findThinAirRead,
  orderIndeterminateWrites,
} from './result.ts';

/** Options of the sequential and causal consistency checks. */
export interface ConsistencyLimits {
  /** Polled periodically. Return true to stop the check with the verdict `unknown`. Default: never stop. */
  readonly shouldStop?: () => boolean;
  /** Value of every key before its first write. Default: null. */
  readonly initial?: unknown;
}

export const CONSISTENCY_LIMITS: OptionTypes<ConsistencyLimits> = { shouldStop: 'function', initial: 'custom' };

/**
 * Checks a history of reads and writes for causal consistency, using the bad patterns of Bouajjani, Enea, Guerraoui and
 * Hamza, "On verifying causal consistency" (POPL 2017). A history with unique written values violates a model if and
 * only if it contains one of the model's patterns. The causal order is the transitive closure of program order and
 * reads-from.
 *
 * - `weak-causal` (CC): no read returns a value that was overwritten in its causal past.
 * - `causal` (CM), the default: causal memory (Ahamad, Neiger, Burns, Kohli and Hutto, 1995). For each client, some
 *   order of all writes and the client's own reads respects causality. Clients may order concurrent writes differently.
 * - `causal-convergence` (CCv): all clients agree on one order of writes, and a read returns the last write in its
 *   causal past.
 *
 * CM and CCv both imply CC, and neither implies the other. Throws `HistoryError` if the history has other operations,
 * repeats a written value, or has overlapping operations of one client.
 */
export function checkCausalConsistency(
  operations: readonly Operation<unknown, unknown>[],
  model: 'weak-causal' | 'causal' | 'causal-convergence' = 'causal',
  limits: ConsistencyLimits = {},
): ConsistencyResult {
  requireOptions('checkCausalConsistency()', limits, CONSISTENCY_LIMITS);
  const accesses = indexAccesses(operations, limits.initial);
  const thin = findThinAirRead(accesses, model);
  if (thin !== null) return thin;
  // Fast path: linearizability implies all three models, and is usually cheap to confirm.
  if (isLinearizable(accesses, limits)) return { model, verdict: 'holds' };
  const graph = causalOrder(accesses);
  if (!graph.close()) return contradiction(model, 'CyclicCO: the causal order has a cycle', graph, accesses);
  graph.round += 1;
  switch (model) {
    case 'weak-causal':
      return checkWeakCausal(accesses, graph);
    case 'causal':
      return checkCausalMemory(accesses, graph, limits);
    case 'causal-convergence':
      inferWriteOrder(graph, accesses);
      return graph.close()
        ? { model, verdict: 'holds' }
        : contradiction(model, 'CyclicCF: clients disagree on the order of writes', graph, accesses);
    default:
      return model satisfies never;
  }
}

function isLinearizable({ events, initial }: Accesses, { shouldStop }: ConsistencyLimits): boolean {
  const operations = events.flatMap((access): Operation<KeyValueInput, unknown>[] => {
    if (access === undefined) return [];
    const { type, operation, value } = access;
    const key = String(access.key);
    return type === 'read'
      ? [{ ...operation, input: { type: 'get', key }, output: value }]
      : [{ ...operation, input: { type: 'put', key, value }, output: undefined }];
  });
  const limits = { placements: 20 * operations.length, ...(shouldStop === undefined ? {} : { shouldStop }) };
  return checkLinearizability(operations, { ...keyValue, init: () => initial }, limits).linearizable === true;
}

/** Builds the causal order: program order plus reads-from edges. */
export function causalOrder(accesses: Accesses): Precedence {
  const graph = new Precedence(accesses.size);
  addReadsFrom(graph, accesses);
  for (const session of accesses.sessions) {
    let last = INITIAL_WRITE;
    for (const event of session) {
      graph.add(last, event, { type: 'session' });
      last = event;
    }
  }
  orderIndeterminateWrites(graph, accesses, () => true);
  return graph;
}

/**
 * Checks weak causal consistency: a read must not return a value that a write in the read's causal past has
 * overwritten.
 */
function checkWeakCausal(accesses: Accesses, graph: Precedence): ConsistencyResult {
  const model = 'weak-causal';
  const { round } = graph;
  inferWriteOrder(graph, accesses);
  for (let node = 0; node < graph.size; node += 1) {
    for (const edge of graph.leaving(node)) {
      if (edge.round < round || !graph.precedes(edge.to, edge.from)) continue;
      const back = graph.path(edge.to, edge.from, round) ?? [];
      return contradiction(model, pattern('CO', edge.to), graph, accesses, [edge, ...back]);
    }
  }
  return { model, verdict: 'holds' };
}

/**
 * Checks causal memory: for each client, the order of writes that its reads imply (happened-before) must be acyclic.
 */
function checkCausalMemory(
  accesses: Accesses,
  graph: Precedence,
  { shouldStop }: ConsistencyLimits,
): ConsistencyResult {
  const model = 'causal';
  const base = graph.round;
  // Fast path for the common case: infer ordering constraints from the reads of all clients at once. If they have no
  // cycle, neither do the constraints from the reads of any single client.
  if (inferToFixpoint(graph, accesses, shouldStop) === true) return { model, verdict: 'holds' };
  const bySession = observationsBySession(accesses);
  for (const observations of bySession) {
    graph.discardFromRound(base);
    for (let isNew = true; isNew;) {
      if (shouldStop?.() === true) return { model, verdict: 'unknown', reason: 'the check reached its time limit' };
      if (!graph.close()) {
        const cycle = graph.cycle() ?? [];
        const at = cycle.some(({ to }) => to === INITIAL_WRITE) ? INITIAL_WRITE : (cycle[0]?.to ?? INITIAL_WRITE);
        return contradiction(model, pattern('HB', at), graph, accesses, cycle);
      }
      graph.round += 1;
      isNew = inferWriteOrder(graph, accesses, observations) > 0;
    }
  }
  return { model, verdict: 'holds' };
}

function observationsBySession(accesses: Accesses): Accesses['observations'][] {
  const sessionOf = new Int32Array(accesses.size).fill(-1);
  accesses.sessions.forEach((session, number) => {
    for (const event of session) sessionOf[event] = number;
  });
  return [...Map.groupBy(accesses.observations, ({ reader }) => sessionOf[reader] as number).values()];
}

function pattern(relation: 'CO' | 'HB', overwritten: number): string {
  if (overwritten === INITIAL_WRITE)
    return `Write${relation}InitRead: a read returns the initial value despite a causally earlier write`;
  return relation === 'CO'
    ? 'WriteCORead: a read returns a value that was overwritten in its causal past'
    : 'CyclicHB: no order of writes is consistent with one client’s reads';
}
