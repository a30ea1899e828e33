import { requireOptions } from '../../../kernel/require-options.ts';
import type { Operation } from '../history.ts';
import { inferWriteOrder } from '../order/conclude.ts';
import { Precedence } from '../order/precedence.ts';
import { type Accesses, indexAccesses } from './accesses.ts';
import { CONSISTENCY_LIMITS, type ConsistencyLimits } from './causal.ts';
import {
  addReadsFrom,
  type ConsistencyResult,
  contradiction,
  findThinAirRead,
  orderIndeterminateWrites,
} from './result.ts';

/** The guarantees that `checkSessionGuarantee` accepts. */
export const SESSION_GUARANTEES = [
  'read-your-writes',
  'monotonic-reads',
  'monotonic-writes',
  'writes-follow-reads',
] as const;
/** The name of a session guarantee. See `checkSessionGuarantee`. */
export type SessionGuarantee = (typeof SESSION_GUARANTEES)[number];

/**
 * Checks one of the session guarantees of Terry, Demers, Petersen, Spreitzer, Theimer and Welch, "Session guarantees
 * for weakly consistent replicated data" (1994). Each client is one session. The guarantee holds if there exist
 *
 * - a total order of writes that keeps each session's writes to one key in program order, and
 * - for each read, a set of visible writes, in which the read returns the last write to its key,
 *
 * that satisfy the guarantee's rule:
 *
 * - `read-your-writes`: a session's earlier writes are visible to its reads.
 * - `monotonic-reads`: writes visible to a read are visible to the session's later reads.
 * - `monotonic-writes`: where a write is visible, so are its session's earlier writes, and they are ordered before it.
 * - `writes-follow-reads`: where a write is visible, so are the writes that were visible to its session's earlier
 *   reads, and they are ordered before it.
 *
 * The last two can be observed only through successive reads of other sessions. They are therefore checked together
 * with monotonic reads, and the verdict is `unknown` if the history already violates monotonic reads.
 *
 * The check is exact: it computes the smallest visible sets that the rule requires, and tests the resulting order for
 * cycles. Throws `HistoryError` under the same conditions as `checkCausalConsistency`.
 */
export function checkSessionGuarantee(
  operations: readonly Operation<unknown, unknown>[],
  guarantee: SessionGuarantee,
  options: Pick<ConsistencyLimits, 'initial'> = {},
): ConsistencyResult {
  requireOptions('checkSessionGuarantee()', options, CONSISTENCY_LIMITS);
  const accesses = indexAccesses(operations, options.initial);
  const thin = findThinAirRead(accesses, guarantee);
  if (thin !== null) return thin;
  const alone = checkRules(accesses, guarantee, RULES[guarantee]);
  if (alone.verdict === 'holds' || !RULES[guarantee].includes(knowsEarlierReads)) return alone;
  if (guarantee === 'monotonic-reads') return alone;
  if (checkRules(accesses, 'monotonic-reads', RULES['monotonic-reads']).verdict === 'holds') return alone;
  const reason = 'this check requires monotonic reads, which the history violates';
  return { model: guarantee, verdict: 'unknown', reason };
}

function checkRules(accesses: Accesses, model: SessionGuarantee, rules: readonly Rule[]): ConsistencyResult {
  const graph = new Precedence(accesses.size);
  addReadsFrom(graph, accesses);
  for (const rule of rules) rule(graph, accesses);
  if (!graph.close()) return contradiction(model, PATTERNS[model], graph, accesses);
  graph.round += 1;
  inferWriteOrder(graph, accesses);
  orderWritesOfSessions(graph, accesses);
  return graph.close() ? { model, verdict: 'holds' } : contradiction(model, PATTERNS[model], graph, accesses);
}

/** A session guarantee, as a function that adds edges to the graph for the writes that must be visible to each read. */
type Rule = (graph: Precedence, accesses: Accesses) => void;

const RULES: Readonly<Record<SessionGuarantee, readonly Rule[]>> = {
  'read-your-writes': [knowsOwnWrites],
  'monotonic-reads': [knowsEarlierReads],
  'monotonic-writes': [knowsEarlierReads, writesKnowEarlierWrites],
  'writes-follow-reads': [knowsEarlierReads, writesKnowEarlierReads],
};

const PATTERNS: Readonly<Record<SessionGuarantee, string>> = {
  'read-your-writes': 'a client fails to observe its own earlier write',
  'monotonic-reads': 'a client reads older state than it has already observed',
  'monotonic-writes': 'a client observes a write but not an earlier write of the same session',
  'writes-follow-reads': 'a client observes a write but not a write that its writer had read',
};

/**
 * Makes a session's last write to a key visible to its later reads of that key. Earlier writes follow by transitivity.
 */
function knowsOwnWrites(graph: Precedence, accesses: Accesses): void {
  for (const session of accesses.sessions) {
    const last = new Map<number, number>();
    for (const event of session) {
      const access = accesses.events[event];
      if (access === undefined) continue;
      const own = last.get(access.key);
      if (access.type === 'write') last.set(access.key, event);
      else if (own !== undefined) graph.add(own, event, { type: 'session' });
    }
  }
}

function knowsEarlierReads(graph: Precedence, accesses: Accesses): void {
  chain(graph, accesses, 'read');
}

function writesKnowEarlierWrites(graph: Precedence, accesses: Accesses): void {
  chain(graph, accesses, 'write');
  orderIndeterminateWrites(graph, accesses, (event) => accesses.events[event]?.type === 'write');
}

function writesKnowEarlierReads(graph: Precedence, accesses: Accesses): void {
  for (const session of accesses.sessions) {
    let read: number | null = null;
    for (const event of session) {
      if (accesses.events[event]?.type === 'read') read = event;
      else if (read !== null) graph.add(read, event, { type: 'session' });
    }
  }
  orderIndeterminateWrites(graph, accesses, (event) => accesses.events[event]?.type === 'read');
}

function chain(graph: Precedence, { sessions, events }: Accesses, type: 'read' | 'write'): void {
  for (const session of sessions) {
    const chosen = session.filter((event) => events[event]?.type === type);
    chosen.slice(1).forEach((event, index) => {
      graph.add(chosen[index] as number, event, { type: 'session' });
    });
  }
}

/**
 * Adds edges that keep each session's writes to one key in program order. Call it only after inferring constraints from
 * the reads: inference treats every path as "this write is visible", and these edges express only order.
 */
function orderWritesOfSessions(graph: Precedence, accesses: Accesses): void {
  const { events, sessions } = accesses;
  for (const session of sessions) {
    const last = new Map<number, number>();
    for (const event of session) {
      const access = events[event];
      if (access?.type !== 'write') continue;
      const before = last.get(access.key);
      if (before !== undefined) graph.add(before, event, { type: 'session' });
      last.set(access.key, event);
    }
  }
  orderIndeterminateWrites(
    graph,
    accesses,
    (event, write) => events[event]?.type === 'write' && events[event]?.key === events[write]?.key,
  );
}
