import { requireOptions } from '../../../kernel/require-options.ts';
import { HistoryError, type Operation } from '../history.ts';
import { checkLinearizability } from '../linearizability.ts';
import { findSerialOrder } from '../order/serial-order.ts';
import type { SequentialModel } from '../sequential-model.ts';
import { type Accesses, groupSessions, indexAccesses } from './accesses.ts';
import { CONSISTENCY_LIMITS, type ConsistencyLimits, causalOrder } from './causal.ts';
import { searchInterleavings } from './interleavings.ts';
import { type ConsistencyResult, contradiction, findThinAirRead } from './result.ts';

/**
 * Checks sequential consistency (Lamport, "How to make a multiprocessor computer that correctly executes multiprocess
 * programs", 1979): some total order of all operations must be legal for `object` and preserve each client's program
 * order. Unlike linearizability, it ignores real-time order between clients, and keys cannot be checked independently.
 *
 * Linearizability implies sequential consistency, so it is tried first. Reads and writes of unique values are then
 * decided by inferring ordering constraints, and any other history by searching interleavings. Throws `HistoryError` if
 * one client's operations overlap.
 */
export function checkSequentialConsistency<S, I, O>(
  operations: readonly Operation<I, O>[],
  object: SequentialModel<S, I, O>,
  limits: ConsistencyLimits = {},
): ConsistencyResult {
  requireOptions('checkSequentialConsistency()', limits, CONSISTENCY_LIMITS);
  const model = 'sequential';
  groupSessions(operations);
  const { initial, ...others } = limits;
  const linearizable = checkLinearizability(operations, object, { placements: 20 * operations.length, ...others });
  if (linearizable.linearizable === true) return { model, verdict: 'holds' };
  const accesses = distinctAccesses(operations, initial);
  return accesses === null ? searchInterleavings(operations, object, limits) : decide(accesses, limits);
}

/** Indexes the history as reads and writes of unique values. Returns null if the history does not have that form. */
function distinctAccesses(operations: readonly Operation<unknown, unknown>[], initial: unknown): Accesses | null {
  try {
    return indexAccesses(operations, initial);
  } catch (error) {
    if (error instanceof HistoryError) return null;
    throw error;
  }
}

function decide(accesses: Accesses, { shouldStop }: ConsistencyLimits): ConsistencyResult {
  const model = 'sequential';
  const thin = findThinAirRead(accesses, model);
  if (thin !== null) return thin;
  const graph = causalOrder(accesses);
  const preference = accesses.events.map((access) => access?.operation.completeAt ?? Number.POSITIVE_INFINITY);
  const result = findSerialOrder(graph, accesses, {
    preference,
    shouldStop,
    describe: (cycle) => contradiction(model, 'no total order is consistent with the reads', graph, accesses, cycle),
  });
  switch (result.type) {
    case 'found':
      return { model, verdict: 'holds' };
    case 'cut':
      return { model, verdict: 'unknown', reason: 'the check reached its time limit' };
    case 'none':
      return result.explanation;
    default:
      return result satisfies never;
  }
}
