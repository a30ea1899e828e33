import { MAX_KEY } from '../../../kernel/storage.ts';
import { ascending, LEASES, owns, type Shard } from '../../api/shard.ts';
import type { Span } from '../../api/span.ts';
import { ROWS, rowKey } from '../../machine/mvcc/row.ts';
import { type Page, takePage } from '../../machine/portable-state.ts';
import type { ShardingLimits } from '../limits.ts';
import { type CommandResult, type InheritedState, type QueryReplies, revisionInResult } from '../messages.ts';
import { type Continuation, PAUSE, sendCommand, sendQuery, Task, type TaskContext } from '../router/task.ts';
import { combineInheritedStates } from '../shard/inherited-state.ts';
import { decodeRowKey } from './rows.ts';

/** A group that hands off the keys of `span`, and owns the shard `kept` afterwards. */
export interface TransferSource {
  readonly kept: Shard;
  readonly span: Span;
}

type HistoryPage = Exclude<QueryReplies['rows'], 'outdated'>;

/**
 * Transfers keys, with their history, from source groups to new groups on any nodes. Splits and merges both start this
 * way.
 *
 * Invariant: at most one group accepts writes to a key. The new groups open only after every source has handed off the
 * keys and finished every transaction that it had prepared on them.
 *
 * 1. `hold`: the sources pause compaction, and keep serving.
 * 2. `load`: copy the rows through the new groups' logs. Each pass copies what was written during the previous one.
 * 3. `cede`: each source hands off the keys and increments its epoch. Requests for these keys now wait.
 * 4. Once the sources' prepared transactions have finished, read the inherited state and copy the remaining rows.
 * 5. `open`: the new groups take the inherited state, and start serving.
 *
 * The router on the node of the core's leader runs this task. Every step is idempotent, so after a crash the next
 * router starts again at step 1, and the new groups report how much they have loaded.
 */
export abstract class TransferTask extends Task<unknown> {
  readonly sources: readonly TransferSource[];
  readonly targets: readonly Shard[];
  /** Row key below which all new groups have loaded the rows. */
  cursor: string = ROWS;
  /** Last revision that the current pass copies. */
  through = 0;
  /** Pages read in the current pass. */
  pages = 0;
  passes = 0;
  /** Null until the sources have handed off the keys and can no longer write them. */
  inherited: InheritedState | null = null;

  constructor(sources: readonly TransferSource[], targets: readonly Shard[]) {
    super();
    this.sources = sources;
    this.targets = targets;
  }

  /** Continues after the new groups have opened. */
  abstract onOpen(): Continuation<unknown>;

  begin(_context: TaskContext): Continuation<unknown> {
    return this.afterAll(
      this.sources.map(({ kept }) => sendCommand(kept.group, { type: 'hold', kept })),
      'onPass',
    );
  }

  onPass(_context: TaskContext, results: CommandResult[]): Continuation<unknown> {
    [this.through, this.pages] = [Math.max(...results.map(revisionInResult)), 0];
    this.passes += 1;
    return this.read();
  }

  private read(): Continuation<unknown> {
    const queries = this.sources.map(({ kept, span }) =>
      sendQuery(kept.group, { type: 'rows', epoch: null, span, from: this.cursor, revision: this.through, writes: 0 }),
    );
    return this.afterAll(queries, 'onRows');
  }

  onRows({ limits }: TaskContext, pages: QueryReplies['rows'][]): Continuation<unknown> {
    // This query skips the epoch check, so only a faulty peer would reply `outdated`.
    if (!pages.every((page) => page !== 'outdated')) return this.after(PAUSE, 'begin');
    this.pages += 1;
    const page = interleave(pages, limits);
    const keyed = page.rows.map((entry) => ({ entry, key: decodeRowKey(entry[1]) }));
    const loads = this.targets.map((target) => {
      const rows: Page = keyed.filter(({ key }) => owns(target, key)).map(({ entry }) => entry);
      return sendCommand(target.group, { type: 'load', from: this.cursor, to: page.to, rows });
    });
    return this.afterAll(loads, 'onLoaded');
  }

  onLoaded(context: TaskContext, results: CommandResult[]): Continuation<unknown> {
    this.cursor = lowest(results.map((result) => (result.type === 'loaded' ? result.below : ROWS)));
    if (this.cursor === MAX_KEY) return this.onOpen(); // a previous run of this task has already opened the new groups
    if (this.cursor < rowKey(this.through + 1, 0)) return this.read();
    if (this.inherited !== null) return this.open(this.inherited);
    // Hand off the keys once a copy pass fits in one page. After `splitPassesMax` passes, hand them off anyway: writes
    // to these keys then wait until the remaining rows are copied.
    const isCaughtUp = (this.pages === 1 && this.passes > 1) || this.passes >= context.limits.splitPassesMax;
    if (!isCaughtUp) return this.begin(context);
    return this.afterAll(
      this.sources.map(({ kept }) => sendCommand(kept.group, { type: 'cede', kept })),
      'onHandedOff',
    );
  }

  onHandedOff(_context: TaskContext, results: CommandResult[]): Continuation<unknown> {
    const revision = Math.max(...results.map(revisionInResult));
    return this.afterAll(
      this.sources.map(({ kept }) => sendQuery(kept.group, { type: 'bequest', revision })),
      'onInheritedStates',
    );
  }

  onInheritedStates({ limits }: TaskContext, states: InheritedState[]): Continuation<unknown> {
    this.inherited = states.reduce((a, b) => combineInheritedStates(a, b, limits));
    this.through = this.inherited.through;
    return this.read();
  }

  private open(inherited: InheritedState): Continuation<unknown> {
    const commands = this.targets.map((shard) =>
      sendCommand(shard.group, {
        type: 'open',
        shard,
        inherited: shard.group === LEASES.group ? inherited : { ...inherited, leases: [] },
      }),
    );
    return this.afterAll(commands, 'onOpen');
  }
}

/**
 * Combines one page of each source into a single page in revision order, because a new group can only append rows. The
 * result ends no later than the shortest page. The rows beyond that are read again.
 */
function interleave(pages: readonly HistoryPage[], limits: ShardingLimits): Pick<HistoryPage, 'rows' | 'to'> {
  const end = lowest(pages.map(({ to }) => to));
  const complete = pages.flatMap(({ rows }) => rows.filter(([at]) => at < end)).sort(([a], [b]) => (a < b ? -1 : 1));
  const rows = takePage(complete, limits.pageRowsMax, limits.historyPageBytesMax);
  return { rows, to: complete[rows.length]?.[0] ?? end };
}

function lowest(rowKeys: readonly string[]): string {
  return rowKeys.reduce((a, b) => ascending(a, b)[0]);
}
