/**
 * Queries that may visit all keys of a shard: the compares of a read-only transaction, and counts. They read history at
 * a fixed revision, so they run in steps, and commands are executed in between.
 */

import type { Address } from '../../../kernel/address.ts';
import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
import type { Span } from '../../api/span.ts';
import type { Version } from '../../machine/mvcc/index-nodes.ts';
import { KEYS_PER_LEAF, stepBudget } from '../../machine/txn/compare-scan.ts';
import type { GroupQuery, QueryReplies } from '../messages.ts';
import { beginEvaluation, continueEvaluation, type Evaluation, findingsOf } from '../txn/local-evaluation.ts';
import { decodeRequest } from '../txn/request-cache.ts';
import type { GroupMachine } from './machine.ts';

export type ScanQuery = GroupQuery & { readonly type: 'vote' | 'count' };

type CountProgress = { readonly type: 'count'; rest: Span | null; count: number };

export interface LongQuery {
  readonly client: Address;
  readonly id: number;
  readonly query: ScanQuery;
  /** The query's progress, or null before its first step. */
  progress: { readonly type: 'vote'; readonly evaluation: Evaluation } | CountProgress | null;
}

/** Runs the next step of a query. Returns the reply, or null if another step is needed. */
export function continueQuery(long: LongQuery, machine: GroupMachine): QueryReplies['vote' | 'count'] | null {
  const { query } = long;
  const { revision } = query;
  if (query.epoch !== null && query.epoch !== machine.shard.epoch) return 'outdated';
  if (revision < machine.compaction.revision) return 'compacted';
  if (long.progress === null && query.type === 'count') {
    const count = machine.versions.countBack(query.span, revision);
    if (count !== null) return count;
  }
  long.progress ??=
    query.type === 'vote'
      ? { type: 'vote', evaluation: beginEvaluation(decodeRequest(query.body), machine) }
      : { type: 'count', rest: query.span, count: 0 };
  if (long.progress.type === 'count') return continueCount(long.progress, revision, machine);
  const { evaluation } = long.progress;
  if (!continueEvaluation(evaluation, machine, revision)) return null;
  return { number: revision, compacted: -1, ...findingsOf(evaluation), missingLeases: [], refusal: null };
}

function continueCount(progress: CountProgress, revision: number, { versions }: GroupMachine): number | null {
  for (let { keysLeft } = stepBudget(versions); progress.rest !== null && keysLeft > 0; keysLeft -= KEYS_PER_LEAF) {
    const found: Version[] = [];
    progress.rest = versions.index.findSome(progress.rest, revision, false, found);
    progress.count += found.length;
    if (hasWaitedForDisk()) break;
  }
  return progress.rest === null ? progress.count : null;
}
