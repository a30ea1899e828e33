/**
 * Folds the step list of a lab's run, most of which is ticks and heartbeats. At first it has only the steps that explain
 * the failure. Unfolding a row shows its steps without their repetitions, and unfolding those shows the rest.
 */
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { SEARCH_NOTE } from '../../lab/course/explanation.ts';
import { foldSteps, isFault, isRoutine, startOfWait } from '../../lab/course/repeated-steps.ts';
import { counted } from '../../runtimes/check/counted.ts';
import type { StepRow } from '../views/step-rows.ts';
import type { LabRun } from './lab-run.ts';

/** The number of rows, folded ones included, up to which steps are added. */
const ROWS_MAX = 35;
const CAUSES_SHOWN = 6;
const FAULTS_SHOWN_FIRST = 8;
/** A field that changes more often than this at one node is taken for a tick counter. */
const CHANGES_MAX = 12;
const TYPES_NAMED = 3;

/** Steps are named by their positions, which count from 1 like `Run.at`. */
export class Outline {
  readonly #run: LabRun;
  /** The steps that do not just repeat an earlier one. */
  readonly #distinct: ReadonlySet<number>;
  readonly #shownAtFirst: ReadonlySet<number>;

  constructor(run: LabRun) {
    const { steps } = run.recorded.trace;
    const changes = stateChanges(steps);
    // Heartbeats may carry a counter, so steps are compared by kind. A change of state makes a step distinct again.
    const firstOfKind = foldSteps(steps, 0).map(({ index }) => index + 1);
    this.#run = run;
    this.#distinct = new Set([...firstOfKind, ...changes]);
    this.#shownAtFirst = selectSteps(run, firstOfKind, changes);
  }

  /** Returns the rows of the current branch. The steps that the user has added to the recorded run are never folded. */
  rows(unfolded: ReadonlySet<number>): readonly StepRow[] {
    const { steps } = this.#run.branch.trace;
    const recorded = this.#run.recorded.trace.steps;
    const shown = positionsFrom(1, steps.length).filter(
      (at) => this.#shownAtFirst.has(at) || unfolded.has(at) || steps[at - 1] !== recorded[at - 1],
    );
    return rowsOf(shown, steps.length);
  }

  /** Returns the steps that a click on a folded row shows. */
  unfold({ at, count }: StepRow): readonly number[] {
    const all = positionsFrom(at, count);
    const distinct = all.filter((each) => this.#distinct.has(each));
    return distinct.length > 0 ? distinct : all;
  }

  /** Describes a folded row by its size and its most frequent messages and timers. */
  describe({ at, count }: StepRow): string {
    const { type, types } = this.#run.timeline;
    const all = positionsFrom(at, count);
    const names = all.flatMap((each) => types[type[each - 1] ?? 0] || []);
    const frequent = [...Map.groupBy(names, (name) => name)]
      .sort(([, a], [, b]) => b.length - a.length)
      .map(([name], rank) => (rank < TYPES_NAMED ? name : '…'))
      .slice(0, TYPES_NAMED + 1);
    const size = counted(count, all.some((each) => this.#distinct.has(each)) ? 'step' : 'repeated step');
    return frequent.length === 0 ? size : `${size}: ${frequent.join(', ')}`;
  }
}

function positionsFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, index) => first + index);
}

/** Returns a row for each shown step, and one for each gap. */
function rowsOf(shown: Iterable<number>, stepCount: number): StepRow[] {
  const rows: StepRow[] = [];
  let next = 1;
  for (const at of [...shown].sort((a, b) => a - b)) {
    if (at > next) rows.push({ at: next, count: at - next });
    rows.push({ at, count: 1 });
    next = at + 1;
  }
  return next > stepCount ? rows : [...rows, { at: next, count: stepCount + 1 - next }];
}

/** Selects the failure with its causes, and then the latest faults, searched steps, changes of state and requests that fit. */
function selectSteps(run: LabRun, firstOfKind: readonly number[], changes: readonly number[]): ReadonlySet<number> {
  const { steps } = run.recorded.trace;
  const all = positionsFrom(1, steps.length);
  const { failure, queries } = run.explanation;
  if (steps.length <= ROWS_MAX || failure === null) return new Set(all);
  const where = (positions: readonly number[], isWanted: (step: TraceStep) => boolean): number[] =>
    positions.filter((at) => {
      const step = steps[at - 1];
      return step !== undefined && !isRoutine(step) && isWanted(step);
    });
  const history = run.historyOf(run.recorded).filter(({ isQuery }) => !isQuery);
  const clients = new Set<string>(history.map(({ node }) => node));
  const nodeFaults = where(all, (step) => isFault(step) && !('reason' in step)).reverse();
  const waitStart = failure.property === 'progress' ? startOfWait(steps) : steps.length;
  const wait = firstOfKind.filter((at) => at > waitStart);
  const searchStart = steps.findIndex((step) => 'text' in step && step.text === SEARCH_NOTE);
  const searched = searchStart === -1 ? [] : all.slice(searchStart);
  const candidates = [
    ...failure.order.slice(-1),
    ...nodeFaults.slice(0, FAULTS_SHOWN_FIRST),
    ...searched.reverse(),
    ...interleave([
      where(changes, (step) => 'process' in step && !clients.has(step.process)).reverse(),
      where(wait, (step) => !('process' in step) || step.event.type === 'message'),
      where(all, (step) => isFault(step) && 'reason' in step).reverse(),
      history.map(({ step }) => step).reverse(),
      nodeFaults.slice(FAULTS_SHOWN_FIRST),
      // A test may poll the status, so only its last query is worth a row.
      queries.slice(-1),
    ]),
  ];
  const essential = [failure.step, failure.offending ?? 0, ...causesOf(run, failure.shownStep), ...faultPointIn(steps)];
  const shown = new Set(essential.filter((at) => at > 0));
  for (const at of candidates) {
    if (rowsOf(shown, steps.length).length >= ROWS_MAX) break;
    shown.add(at);
  }
  return shown;
}

/** Returns a step, the step that sent its message, and so on, back to a timer or a request. */
function causesOf({ recorded: { trace, timeline } }: LabRun, last: number): number[] {
  const chain: number[] = [];
  for (let at = last; at > 0 && chain.length < CAUSES_SHOWN; at = (timeline.cause[at - 1] ?? -1) + 1) {
    chain.push(at);
    const step = trace.steps[at - 1];
    if (step === undefined || !('process' in step) || step.event.type !== 'message') break;
  }
  return chain;
}

/** Returns the note of a fault point, and the arrival just before it. */
function faultPointIn(steps: readonly TraceStep[]): number[] {
  const note = steps.findIndex((step) => 'text' in step && step.text.startsWith('fault point:')) + 1;
  return note === 0 ? [] : [note - 1, note];
}

/** Returns the steps in which a message or a timer changes a field that is no tick counter. */
function stateChanges(steps: readonly TraceStep[]): number[] {
  const updates = steps.flatMap((step, index) =>
    'process' in step && (step.event.type === 'message' || step.event.type === 'timer')
      ? (step.updates ?? []).map(([path]) => ({ at: index + 1, field: JSON.stringify([step.process, path]) }))
      : [],
  );
  const byField = Map.groupBy(updates, ({ field }) => field);
  const rare = updates.filter(({ field }) => (byField.get(field)?.length ?? 0) <= CHANGES_MAX);
  return [...new Set(rare.map(({ at }) => at))];
}

/** Takes one item from each list in turn, so that no list crowds out another. */
function interleave(lists: readonly (readonly number[])[]): number[] {
  return positionsFrom(0, ROWS_MAX).flatMap((rank) => lists.flatMap((list) => list[rank] ?? []));
}
