import { nodeOf } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { grouped } from '../../../runtimes/check/counted.ts';
import { exploration } from '../../../runtimes/check/explore.ts';
import type { Model } from '../../../runtimes/check/model.ts';
import type { Options } from '../../../runtimes/check/options.ts';
import type { Action } from '../../../runtimes/check/process/action.ts';
import type { WorldState } from '../../../runtimes/check/process/layout.ts';
import type { ProcessModelOptions } from '../../../runtimes/check/process/options.ts';
import { type ProcessModel, processModel } from '../../../runtimes/check/process/process-model.ts';
import { unrepeatableStep } from '../../../runtimes/check/process/run-trace.ts';
import type { Progress, Result } from '../../../runtimes/check/result.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, type ExitCode, UsageError } from '../../command.ts';
import { EXEC_FLAGS } from '../../flags/exec.ts';
import {
  describeFurtherSearches,
  describeSearchWithFault,
  parseFaults,
  type Searchable,
  searchOptions,
} from '../../flags/search-options.ts';
import { CATALOGUE_FLAGS, entryFile, subjectOf } from '../../modules/catalogue.ts';
import { blamingModule, type CheckableProcesses, furtherChecksOf, loadCheckable } from '../../modules/checkable.ts';
import { trappingNondeterminism } from '../../modules/determinism.ts';
import { type ExternalNodes, withExternalNodes } from '../../modules/external-nodes.ts';
import { requireProtocol } from '../../modules/unknown-subject.ts';
import { describeFurtherChecks, describeSearch, type SearchReport, toReport } from '../../output/check-report.ts';
import { toJsonLine } from '../../output/json.ts';
import { ProgressTicker } from '../../output/progress.ts';
import { describeChosenSize } from '../../output/size-line.ts';
import { suggestStudio } from '../../output/studio-line.ts';
import type { Terminal } from '../../terminal.ts';
import { exceededDefaultLimit } from './check-limits.ts';
import { firstTraceable, saveTrace, startOf } from './check-trace.ts';

export const check: Command = {
  name: 'check',
  summary: 'Model-check a protocol: explore every execution and report violations',
  arguments: ['FILE'],
  flags: {
    search: {
      value: 'bfs|dfs|best-first|walk',
      help: 'Search strategy; bfs finds a shortest counterexample (default: bfs)',
    },
    depth: { value: 'N', help: 'Limit runs to N steps' },
    states: { value: 'N', help: 'Stop after N distinct states (default: 5000000, or 4 GiB of memory)' },
    seconds: { value: 'TIME', help: 'Stop after this time, such as 90 or 5m' },
    walks: { value: 'N', help: 'Number of random runs for --search walk (default: 10000)' },
    seed: { value: 'N', help: 'Random seed for --search walk (default: 1)' },
    faults: {
      value: 'crashes=N,drops=N,…',
      help: 'Maximum faults per run: crashes, drops, duplicates, partitions, corruptions, timers',
    },
    all: { help: 'Continue after the first violation, and report one for each property' },
    ...CATALOGUE_FLAGS,
    'no-symmetry': { help: 'Disable symmetry reduction' },
    'no-reduction': { help: 'Disable partial-order reduction' },
    trace: { value: 'OUT', help: 'Save the counterexample as a trace' },
    from: { value: 'TRACE', help: 'Start the search from the last state of a saved trace' },
    step: { value: 'N', help: 'With --from, start from the state after N steps' },
    ...EXEC_FLAGS,
  },
  notes: `
FILE is a protocol from the catalogue, or a module (.ts, .js) that exports either a protocol's nodes and
properties or a model. See docs/lab/checker.md for both forms. The checker tries every order of message
deliveries and timers, with as many faults as allowed, and prints a counterexample step by step.
Most catalogue entries have further small instances, which are checked too unless a flag changes the search.
With --nodes, only that one instance is checked. Most entries restrict it at larger sizes, and say how.

Exit codes: 0 all properties hold (within the bounds, if any), 1 a property is violated, 2 usage error, 3 the
search was cut short without finding a violation, which proves nothing.

Example:

  $0 check examples/lock/naive.ts --faults crashes=1
`,
  run: trappingNondeterminism(
    withExternalNodes(async (given, terminal, external) => {
      requireProtocol(given);
      const file = subjectOf(given);
      const checkable = await loadCheckable(file);
      if (checkable.type === 'processes') return checkProcesses(given, terminal, checkable, external);
      for (const flag of ['faults', 'no-symmetry', 'no-reduction', 'trace', 'from', 'step', 'exec']) {
        if (given.has(flag))
          throw new UsageError(
            `--${flag} requires a module that exports nodes (processes that exchange messages), but ${file} exports a model (a plain state machine): remove the flag`,
          );
      }
      const { model, score } = checkable;
      const report = await search(given, terminal, model, searchOptions(given, score));
      const { result } = report;
      await print(given, terminal, report, []);
      await suggest(given, terminal, result, {
        scoreToAdd: score === null ? 'export const score = (state) => JSON.stringify(state).length' : null,
        timers: null,
      });
      return EXIT_CODES[result.verdict];
    }),
  ),
};

const EXIT_CODES = { holds: EXIT.ok, holdsWithinBound: EXIT.ok, violated: EXIT.violated, cut: EXIT.cutShort } as const;

/**
 * Flags that request one specific search. With any of them, a catalogue protocol's additional instances are not
 * checked.
 */
const SEARCH_FLAGS = ['search', 'depth', 'states', 'seconds', 'faults', 'no-symmetry', 'no-reduction', 'from', 'exec'];

interface Searched {
  /** The command's arguments, with the subject replaced by the protocol instance that was checked. */
  readonly given: Arguments;
  readonly system: ProcessModelOptions<unknown>;
  readonly model: ProcessModel<unknown>;
  readonly report: SearchReport<WorldState, Action>;
}

async function searchProcesses(
  given: Arguments,
  terminal: Terminal,
  { options, score, restrictions }: CheckableProcesses,
  external: ExternalNodes,
): Promise<Searched> {
  const system = withFlags(external.connectForCheck(subjectOf(given), options), given);
  const model = blamingModule(() => processModel(system));
  const from = await startOf(given, model);
  const report = await search(given, terminal, model, {
    ...searchOptions(given, score && ((state: WorldState) => score(model.world(state)))),
    ...(from && { from }),
  });
  return { given, system, model, report: { ...report, ...(restrictions !== null && { restrictions }) } };
}

/**
 * Returns whether a search finished without a violation and was not stopped. It may still be inconclusive, if it missed
 * a goal.
 */
function allowsFurtherSearch({ report: { result } }: Searched): boolean {
  return result.verdict !== 'violated' && !result.cuts.some(({ by }) => by === 'caller');
}

/**
 * Model-checks the module, and then a catalogue protocol's additional instances. Reports the first violation, or else
 * the first inconclusive search.
 */
async function checkProcesses(
  typed: Arguments,
  terminal: Terminal,
  module: CheckableProcesses,
  external: ExternalNodes,
): Promise<ExitCode> {
  const holds = ({ report }: Searched): boolean => EXIT_CODES[report.result.verdict] === EXIT.ok;
  let shown = await searchProcesses(typed, terminal, module, external);
  const further: SearchReport<WorldState, Action>[] = [];
  const goesOn = allowsFurtherSearch(shown) && !SEARCH_FLAGS.some((flag) => typed.has(flag));
  for (const subject of goesOn ? await furtherChecksOf(subjectOf(typed)) : []) {
    const instance = await loadCheckable(subject);
    assert(instance.type === 'processes', `${subject} exports nodes, like its entry`);
    const searched = await searchProcesses(typed.withPositionals([subject]), terminal, instance, external);
    if (holds(searched)) further.push(searched.report);
    else if (holds(shown) || searched.report.result.verdict === 'violated') shown = searched;
    if (!allowsFurtherSearch(searched)) break;
  }
  const { given, system, model, report } = shown;
  const { result } = report;
  await print(given, terminal, report, holds(shown) ? further : []);
  warnAboutModule(subjectOf(typed), terminal, system, model, result);
  if (!given.has('json')) {
    await terminal.write(await describeChosenSize(subjectOf(given), system.nodes.size));
    await terminal.write(describeSearchWithFault(given, result, model.scope));
  }
  const timers = system.budgets?.timers ?? (setsTimers(model) ? Number.POSITIVE_INFINITY : null);
  await suggest(given, terminal, result, {
    scoreToAdd: module.score === null ? 'export const score = (world) => -[...world.processes()].length' : null,
    timers,
  });
  if (given.has('trace'))
    await saveTrace(given, terminal, model, result, (trace) => external.record(trace, system.nodes));
  else if (!given.has('json')) await terminal.write(suggestStudio(given, system, model, result));
  return EXIT_CODES[result.verdict];
}

async function suggest(
  given: Arguments,
  terminal: Terminal,
  result: Result<unknown, unknown>,
  module: Searchable,
): Promise<void> {
  if (!given.has('json')) await terminal.write(describeFurtherSearches(given, result, module));
}

function setsTimers<H>({ cache: { states } }: ProcessModel<H>): boolean {
  for (let id = 0; id < states.size; id += 1) if (states.get(id).timers.length > 0) return true;
  return false;
}

function writes<H>({ cache: { states } }: ProcessModel<H>): boolean {
  for (let id = 0; id < states.size; id += 1) {
    const { records, storages } = states.get(id);
    if (records.size + storages.size > 0) return true;
  }
  return false;
}

/** Warns about likely mistakes in the user's protocol module, such as messages to unknown nodes or nondeterminism. */
function warnAboutModule<H>(
  subject: string,
  terminal: Terminal,
  { inputs = [], budgets = {}, disk }: ProcessModelOptions<H>,
  model: ProcessModel<H>,
  { violations }: Result<WorldState, Action>,
): void {
  const isEditable = entryFile(subject) === null;
  if (isEditable && violations.length === 0 && disk === undefined && (budgets.crashes ?? 0) > 0 && writes(model)) {
    const others = "set `disk: 'explicit'` in the module's `check` to also test crashes that lose unsynced writes";
    terminal.warn(`crashes were tested only with all writes on disk: ${others}`);
  }
  const outside = new Set(['outside', ...inputs.map(({ from }) => from && nodeOf(from))]);
  for (const node of model.cache.unknownNodes) {
    if (!outside.has(node)) terminal.warn(`messages are sent to '${node}', but there is no such node`);
  }
  const found = firstTraceable(violations);
  const step = found === null ? null : unrepeatableStep(model, found.run);
  if (step !== null) terminal.warn(`'${step}' is not deterministic: does a process use state outside its own fields?`);
}

function withFlags(options: ProcessModelOptions<unknown>, given: Arguments): ProcessModelOptions<unknown> {
  const { symmetric, ...rest } = options;
  return {
    ...rest,
    ...(symmetric && !given.has('no-symmetry') && { symmetric }),
    ...(given.has('no-reduction') && { reduce: false }),
    budgets: { ...options.budgets, ...parseFaults(given) },
  };
}

/** Runs the search. Without `--states`, it stops at the default limits on states and memory. */
async function search<S, A>(
  given: Arguments,
  terminal: Terminal,
  model: Model<S, A>,
  options: Options<S, A>,
): Promise<SearchReport<S, A>> {
  const ticker = new ProgressTicker(terminal);
  const searching = blamingModule(() => exploration(model, options));
  let next = blamingModule(() => searching.next());
  let exceeded: string | null = null;
  while (!next.done) {
    const progress = next.value;
    const shouldContinue = await ticker.tick(() => describeProgress(progress, ticker.seconds));
    if (!given.has('states')) exceeded = exceededDefaultLimit(progress.states);
    next = blamingModule(() => searching.next(shouldContinue && exceeded === null));
  }
  terminal.progress(null);
  if (exceeded !== null)
    terminal.warn(`the search stopped at its default limit of ${exceeded}, which --states replaces`);
  return { file: subjectOf(given), model, result: next.value, seconds: ticker.seconds, options };
}

async function print<S, A>(
  given: Arguments,
  terminal: Terminal,
  report: SearchReport<S, A>,
  further: readonly SearchReport<S, A>[],
): Promise<void> {
  if (!given.has('json')) return terminal.write(describeSearch(report) + describeFurtherChecks(further));
  await terminal.write(
    toJsonLine({ ...toReport(report), ...(further.length > 0 && { checks: further.map(toReport) }) }),
  );
}

function describeProgress({ states, depth, waiting }: Progress, seconds: number): string {
  const rate = grouped(states / Math.max(seconds, 0.001));
  return `${grouped(states)} states, ${rate}/s, depth ${depth}, queue ${grouped(waiting)}`;
}
