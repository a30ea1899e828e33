import { type NodeId, nodeOf } from '../../kernel/address.ts';
import { print } from '../../kernel/data/print.ts';
import type { Message, Timer } from '../../kernel/process.ts';
import { UNKNOWN_CAUSE } from '../../kernel/traces/recorded-state.ts';
import type { ProcessStep, TraceStep } from '../../kernel/traces/trace.ts';
import type { Run } from '../runs/run.ts';
import { LOSES_DISK, STAYS_DOWN } from './node-faults.ts';
import { STARTS, StepKind, startupLength, type Timeline } from './timeline.ts';

/** A row of the step list: one step, or a folded group of consecutive steps. */
export interface StepRow {
  /** The row's first step, counted from 1 like `Run.at`. */
  readonly at: number;
  readonly count: number;
}

/** Minimum number of steps in a folded row. */
const FOLDED_MIN = 3;

/**
 * Returns the rows of the step list, folding the initial startup and runs of local steps of one node, which send and
 * receive no message.
 * @param unfolded  the first steps of the groups that the user has expanded
 */
export function foldedRows({ timeline }: Pick<Run, 'timeline'>, unfolded: ReadonlySet<number>): readonly StepRow[] {
  const { count, kind, lane, cause, messages } = timeline;
  const isLocal = kind.map((each) => Number(each !== StepKind.message && each < StepKind.crash));
  for (const step of messages.sentIn) if (step >= 0) isLocal[step] = 0;
  const rows: StepRow[] = [];
  const started = startupLength(timeline);
  for (let row = 0; row < count;) {
    let end = row === 0 && started > 0 ? started : row + 1;
    while (end > started && isLocal[row] === 1 && end < count && isLocal[end] === 1 && lane[end] === lane[row])
      end += 1;
    const isFolded = end - row >= FOLDED_MIN && !unfolded.has(row + 1);
    if (isFolded) rows.push({ at: row + 1, count: end - row });
    else for (let step = row; step < end; step += 1) rows.push({ at: step + 1, count: 1 });
    row = end;
  }
  // Of a node that stays down, the boot stands for the steps that it causes.
  return rows.filter(({ at }) => kind[at - 1] !== StepKind.staysDown || cause[at - 1] === -1);
}

type Searched = Pick<Run, 'branch' | 'changes' | 'timeline' | 'titleOf'>;

const KINDS: Readonly<Record<string, readonly StepKind[]>> = {
  message: [StepKind.message],
  timer: [StepKind.timer],
  start: STARTS,
  crash: [StepKind.crash, StepKind.staysDown],
  disk: [StepKind.flush, StepKind.lostDisk],
  lost: [StepKind.fate, StepKind.lostDisk],
};

/**
 * Returns the steps that match every word of the filter. A word can be a node name, a step kind, a dot and the name of
 * a state field that the step changed (such as `.phase`), or any text in the step's title.
 */
export function filteredRows(run: Searched, filter: string): readonly StepRow[] {
  const { count, kind, lane, nodes } = run.timeline;
  const words = filter
    .split(/\s+/)
    .filter(Boolean)
    .map((word) => (word.startsWith('.') ? word : word.toLowerCase()));
  const lanes = words.map((word) => nodes.findIndex((node) => node.toLowerCase() === word));
  const kinds = words.map((word) => KINDS[word]);
  const changed = words.map((word) => (word.length > 1 && word.startsWith('.') ? changedIn(run, word) : undefined));
  const rows: StepRow[] = [];
  for (let row = 0; row < count; row += 1) {
    const hasAll = words.every((word, index) => {
      if (lanes[index] !== -1) return lane[row] === lanes[index];
      const those = kinds[index];
      if (changed[index] !== undefined) return changed[index].has(row + 1);
      if (those !== undefined) return those.includes(kind[row] as StepKind);
      return smallTitleOf(run, row).includes(word);
    });
    if (hasAll) rows.push({ at: row + 1, count: 1 });
  }
  return rows;
}

/** If no field has the name, finds those that contain it, so `.synced` also matches `isSynced` and `Synced`. */
function changedIn(run: Searched, field: string): ReadonlySet<number> {
  const exact = [
    ...run.changes(field.slice(1).split('.')).map(({ at }) => at),
    ...stepsUpdating(run, (path) => `.${path}.`.includes(`${field}.`)),
  ];
  const part = field.slice(1).toLowerCase();
  return new Set(exact.length > 0 ? exact : stepsUpdating(run, (path) => path.toLowerCase().includes(part)));
}

/** A trace with recorded states lists each step's changes, so a nested field is cheap to find by its name alone. */
function stepsUpdating(run: Searched, matches: (path: string) => boolean): number[] {
  return run.branch.trace.steps.flatMap((step, index) =>
    'process' in step && step.updates?.some(([path]) => matches(path.join('.'))) ? index + 1 : [],
  );
}

/**
 * Cache of lower-case step titles, which are much slower to format than to search. Keyed by step, so branches share
 * entries.
 */
const titles = new WeakMap<TraceStep, string>();

function smallTitleOf(run: Searched, row: number): string {
  const step = run.branch.trace.steps[row];
  if (step === undefined) return '';
  const written = titles.get(step) ?? run.titleOf(row + 1).toLowerCase();
  titles.set(step, written);
  return written;
}

/**
 * Precomputes step titles for searching, starting at step index `from`, for as long as `hasTime` returns true. Returns
 * the index to resume from, or null when all titles are cached.
 */
export function writeTitles(run: Searched, from: number, hasTime: () => boolean): number | null {
  const { count } = run.timeline;
  let row = from;
  while (row < count && hasTime()) {
    for (const end = Math.min(count, row + 100); row < end; row += 1) smallTitleOf(run, row);
  }
  return row < count ? row : null;
}

/** A compact description of a step, for the step list and the headline. */
export interface Brief {
  readonly node: NodeId | null;
  readonly what: string;
  readonly from: NodeId | null;
  /** The message's fields other than `type`, printed. Empty if the step has no message. */
  readonly contents: string;
}

const NODE_FAULTS: ReadonlyMap<number | undefined, string> = new Map([
  [StepKind.staysDown, STAYS_DOWN],
  [StepKind.lostDisk, LOSES_DISK],
]);

/** Describes step `at` if it stands for a permanent crash or a lost disk, which the trace alone does not show. */
export function briefOfFault({ nodes, lane, kind }: Timeline, at: number): Brief | null {
  const what = NODE_FAULTS.get(kind[at - 1]);
  return what === undefined ? null : { node: nodes[lane[at - 1] ?? -1] ?? null, what, from: null, contents: '' };
}

export function briefOf(step: TraceStep): Brief {
  const brief = { node: null, from: null, contents: '' };
  if ('process' in step) {
    const { event } = step;
    const node = nodeOf(step.process);
    switch (event.type) {
      case 'message':
        return { node, what: event.message.type, from: nodeOf(event.from), contents: contentsOf(event.message) };
      case 'timer':
        return { ...brief, node, what: event.timer === UNKNOWN_CAUSE ? describeSends(step) : nameOfTimer(event.timer) };
      default:
        return { ...brief, node, what: event.type === 'start' ? 'starts' : 'recovers a record' };
    }
  }
  if ('node' in step) return { ...brief, node: step.node, what: NODE_STEPS[step.type] };
  if (step.type === 'note') return { ...brief, what: step.text };
  const { message, corrupted, from, to, type } = step;
  return {
    node: nodeOf(to),
    what: `${message.type} ${type}`,
    from: nodeOf(from),
    contents: contentsOf(corrupted ?? message),
  };
}

const NODE_STEPS = {
  boot: 'boots',
  crash: 'crashes',
  spawn: 'spawns a process',
  retire: 'retires a process',
  beginFlush: 'starts a flush',
  completeFlush: 'completes a flush',
} as const;

function describeSends({ effects }: ProcessStep): string {
  const sends = effects.flatMap((effect) => (effect.type === 'send' ? [`${effect.message.type} to ${effect.to}`] : []));
  return `sends ${sends.join(', ')}`;
}

function nameOfTimer(timer: Timer): string {
  return typeof timer === 'string' ? timer : timer.type;
}

/** Prints a message without its type, and without braces: `ballot: 3, slot: 7`. */
export function contentsOf({ type: _, ...contents }: Message): string {
  return Object.keys(contents).length === 0 ? '' : print(contents).slice(1, -1);
}
