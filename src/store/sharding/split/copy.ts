import { ascending, owns, type Shard } from '../../api/shard.ts';
import type { Span } from '../../api/span.ts';
import { ROWS, rowKey } from '../../machine/mvcc/row.ts';
import { type Page, takePage } from '../../machine/portable-state.ts';
import type { ShardingLimits } from '../limits.ts';
import type { CommandResult, QueryReplies } from '../messages.ts';
import {
  type Continuation,
  done,
  type Effect,
  PAUSE,
  sendCommand,
  sendQuery,
  subtask,
  Task,
  type TaskContext,
} from '../router/task.ts';
import { decodeRowKey } from './rows.ts';

/** Number of pages that are loaded at once. The same number is read ahead meanwhile. */
const WINDOW_PAGES = 4;

/** A group that hands off the keys of `span`, and owns the shard `kept` afterwards. */
export interface TransferSource {
  readonly kept: Shard;
  readonly span: Span;
}

/** The rows of all sources from the row key `from` up to, but not including, `to`. */
interface CopiedPage {
  readonly from: string;
  readonly to: string;
  readonly rows: Page;
}

export interface CopyResult {
  /** Row key below which all new groups have loaded the rows, or `MAX_KEY` if they have opened. */
  readonly cursor: string;
  readonly pagesRead: number;
}

type HistoryPage = Exclude<QueryReplies['rows'], 'outdated'>;

/**
 * One copy pass of a split or merge: copies the rows from a cursor up to and including the revision `through`. While the
 * new groups log one window of pages, the next is read. A group ignores a page that overtakes an earlier one, and the
 * next round sends it again.
 */
export class CopyTask extends Task<CopyResult> {
  readonly sources: readonly TransferSource[];
  readonly targets: readonly Shard[];
  readonly through: number;
  cursor: string;
  /** Consecutive pages that are read and not yet loaded. The first one contains `cursor`. */
  pages: readonly CopiedPage[] = [];
  pagesRead = 0;

  constructor(sources: readonly TransferSource[], targets: readonly Shard[], cursor: string, through: number) {
    super();
    this.sources = sources;
    this.targets = targets;
    this.cursor = cursor;
    this.through = through;
  }

  begin(): Continuation<CopyResult> {
    const { sources, cursor, through, pages, pagesRead } = this;
    if (cursor >= rowKey(through + 1, 0)) return done({ cursor, pagesRead });
    const count = Math.min(WINDOW_PAGES, 2 * WINDOW_PAGES - pages.length);
    const effects: Effect<CommandResult | CopiedPage[]>[] = [
      subtask(new ReadPagesTask(sources, pages.at(-1)?.to ?? cursor, through, count)),
      ...pages.slice(0, WINDOW_PAGES).flatMap((page) => this.load(page)),
    ];
    return this.afterAll(effects, 'onRound');
  }

  private load({ from, to, rows }: CopiedPage): Effect<CommandResult>[] {
    const keyed = rows.map((entry) => ({ entry, key: decodeRowKey(entry[1]) }));
    return this.targets.map((target) => {
      const owned: Page = keyed.filter(({ key }) => owns(target, key)).map(({ entry }) => entry);
      return sendCommand(target.group, { type: 'load', from, to, rows: owned });
    });
  }

  onRound(_context: TaskContext, [read, ...loads]: (CommandResult | CopiedPage[])[]): Continuation<CopyResult> {
    const added = Array.isArray(read) ? read : [];
    this.pagesRead += added.length;
    const cursors = this.targets.map(() => ROWS);
    for (const [index, result] of loads.entries()) {
      const target = index % cursors.length;
      if (!Array.isArray(result) && result.type === 'loaded')
        cursors[target] = ascending(cursors[target] ?? ROWS, result.below)[1];
    }
    if (loads.length > 0) this.cursor = lowest(cursors);
    const pages = [...this.pages, ...added].filter(({ to }) => to > this.cursor);
    // A disaster recovery can take a new group back to an earlier cursor.
    this.pages = (pages[0]?.from ?? ROWS) <= this.cursor ? pages : [];
    return this.begin();
  }
}

/** Reads up to `count` consecutive pages. */
export class ReadPagesTask extends Task<CopiedPage[]> {
  readonly sources: readonly TransferSource[];
  readonly through: number;
  readonly count: number;
  readonly pages: CopiedPage[] = [];
  from: string;

  constructor(sources: readonly TransferSource[], from: string, through: number, count: number) {
    super();
    this.sources = sources;
    this.from = from;
    this.through = through;
    this.count = count;
  }

  begin(): Continuation<CopiedPage[]> {
    const { from, through, pages } = this;
    if (pages.length >= this.count || from >= rowKey(through + 1, 0)) return done(pages);
    const queries = this.sources.map(({ kept, span }) =>
      sendQuery(kept.group, { type: 'rows', epoch: null, span, from, revision: through, writes: 0 }),
    );
    return this.afterAll(queries, 'onRows');
  }

  onRows({ limits }: TaskContext, pages: QueryReplies['rows'][]): Continuation<CopiedPage[]> {
    // This query skips the epoch check, so only a faulty peer would reply `outdated`.
    if (!pages.every((page) => page !== 'outdated')) return this.after(PAUSE, 'begin');
    const page = interleave(pages, limits);
    this.pages.push({ from: this.from, ...page });
    this.from = page.to;
    return this.begin();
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
