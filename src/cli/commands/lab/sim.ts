import { printable } from '../../../kernel/text/printable.ts';
import { formatTrace, type Trace } from '../../../kernel/traces/trace.ts';
import { THROWN } from '../../../lab/scenarios/causal-past.ts';
import { describeTrace, formatStep } from '../../../lab/scenarios/describe-trace.ts';
import { nodesInTrace } from '../../../lab/scenarios/protocol.ts';
import { describeFaults, describeShrinking, describeTotals, selectExcerpt } from '../../../lab/scenarios/report.ts';
import { neverReached, runSeeds, type SeedTotals } from '../../../lab/scenarios/seeds.ts';
import { type FailingPlan, shrink } from '../../../lab/scenarios/shrink.ts';
import type { Failure, Plan, Trial } from '../../../lab/scenarios/trial.ts';
import { grouped } from '../../../runtimes/check/counted.ts';
import { shellLine } from '../../../runtimes/host/shell/words.ts';
import { ALL_FAULT_KINDS } from '../../../runtimes/sim/swarm.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, type ExitCode, UsageError } from '../../command.ts';
import { EXEC_FLAGS, execWords } from '../../flags/exec.ts';
import { saveText } from '../../input/files.ts';
import { CATALOGUE_FLAGS, subjectOf } from '../../modules/catalogue.ts';
import { trappingNondeterminism } from '../../modules/determinism.ts';
import { type ExternalNodes, withExternalNodes } from '../../modules/external-nodes.ts';
import { MODULE_FLAG, traceArguments } from '../../modules/project.ts';
import { loadTrial } from '../../modules/trials.ts';
import { requireProtocolOrScenario } from '../../modules/unknown-subject.ts';
import { toJsonLine } from '../../output/json.ts';
import { ProgressTicker } from '../../output/progress.ts';
import { describeChosenSize } from '../../output/size-line.ts';
import { describeStudio } from '../../output/studio-line.ts';
import { describeFrames } from '../../output/thrown.ts';
import type { Terminal } from '../../terminal.ts';
import { simulateYear } from './sim-year.ts';

export const SEEDS_DEFAULT = 100;

export const sim: Command = {
  name: 'sim',
  summary: 'Run a scenario or a protocol in the deterministic simulator, with random faults',
  arguments: ['SCENARIO'],
  flags: {
    seed: { value: 'N', help: 'First seed (default: 1); without --seeds, run only this seed' },
    seeds: { value: 'N', help: `Number of consecutive seeds to run (default: ${SEEDS_DEFAULT}, or 1 with --seed)` },
    without: { value: 'KIND,…', help: `Fault kinds to disable: ${ALL_FAULT_KINDS.join(', ')}` },
    trace: { value: 'OUT', help: "Save the failing run, or else the last run, as a trace for 'replay'" },
    machines: { value: 'N', help: 'Number of machines (year-of-a-cluster scenarios only)' },
    days: { value: 'N', help: 'Number of days to simulate (year-of-a-cluster scenarios only)' },
    report: { value: 'OUT', help: 'Save an HTML report (year-of-a-cluster scenarios only)' },
    ...CATALOGUE_FLAGS,
    ...MODULE_FLAG,
    'as-is': { help: 'Show a failing run without shrinking it' },
    all: { help: 'Show every step of a failing run, not only those that led to the violation' },
    ...EXEC_FLAGS,
  },
  notes: `
SCENARIO is a scenario file, a protocol from the catalogue, a module (.ts, .js) that exports a protocol's
nodes and properties, or a built-in scenario: everything, leader-crash, failover, one-way-partition,
slow-disk, large-values, clock-drift, rolling-restart, bit-rot, data-centres, native-clients, shards,
link-cut, dead-shard, partitions, year-of-a-cluster. See docs/lab/simulation.md to write your own.

Each seed generates different faults. A failing run is shrunk to fewer faults, operations and steps, and
printed step by step with the command that reproduces it.

Exit codes: 0 all properties hold, 1 a property is violated, 2 usage error, 3 cut short.

Example:

  $0 sim examples/lock-service.ts --seeds 20
`,
  run: trappingNondeterminism(
    withExternalNodes(async (given, terminal, external) => {
      requireProtocolOrScenario(given);
      const trial = await loadTrial(
        subjectOf(given),
        given.manyOf('without', ALL_FAULT_KINDS),
        given.text('module'),
        external,
      );
      if ('system' in trial) return simulateYear(trial, given, terminal);
      for (const flag of ['machines', 'days', 'report'])
        if (given.has(flag)) throw new UsageError(`--${flag} applies only to a year-of-a-cluster scenario`);
      const bounds = { min: 0, max: Number.MAX_SAFE_INTEGER };
      const seed = given.number('seed', bounds);
      const count = given.number('seeds', { ...bounds, min: 1 }) ?? (seed === undefined ? SEEDS_DEFAULT : 1);
      const ticker = new ProgressTicker(terminal);
      const { tally, end } = await ticker.finish(runSeeds(trial, { first: seed ?? 1, count }));
      const report = new Report(given, terminal, trial, tally, ticker, external);
      switch (end.type) {
        case 'holds':
          return report.holds(end.last);
        case 'cutShort':
          return report.cutShort(count);
        case 'violated':
          return report.violated(end.failing);
        default:
          return end satisfies never;
      }
    }),
  ),
};

class Report {
  readonly #given: Arguments;
  readonly #terminal: Terminal;
  readonly #trial: Trial;
  readonly #tally: SeedTotals;
  readonly #ticker: ProgressTicker;
  readonly #external: ExternalNodes;

  constructor(
    given: Arguments,
    terminal: Terminal,
    trial: Trial,
    tally: SeedTotals,
    ticker: ProgressTicker,
    external: ExternalNodes,
  ) {
    this.#external = external;
    this.#given = given;
    this.#terminal = terminal;
    this.#trial = trial;
    this.#tally = tally;
    this.#ticker = ticker;
  }

  async holds(last: Plan): Promise<ExitCode> {
    const { seeds, first } = this.#tally;
    if (this.#given.has('trace')) await this.#save(this.#record(last), last);
    if (this.#given.has('json')) return this.#json('holds', EXIT.ok, {});
    const which = seeds === 1 ? `seed ${first} holds` : `${grouped(seeds)} seeds hold, starting at seed ${first}`;
    const size = await describeChosenSize(subjectOf(this.#given), this.#trial.protocol(last).nodes.size);
    await this.#write(which, this.#summary(), size, this.#view(last.seed), this.#faultAdvice());
    const never =
      seeds === 1 ? [] : neverReached(this.#trial, this.#tally).map((goal) => this.#trial.titleOfGoal(goal));
    if (never.length > 0)
      this.#terminal.warn(`no seed reached these coverage goals, so they remain untested: ${never.join(', ')}`);
    return EXIT.ok;
  }

  async cutShort(of: number): Promise<ExitCode> {
    if (this.#given.has('json')) return this.#json('cutShort', EXIT.cutShort, {});
    const { seeds } = this.#tally;
    const so = `cut short after ${seeds} of ${of} seeds, with no violation`;
    await this.#write(so, this.#summary(), this.#faultAdvice());
    return EXIT.cutShort;
  }

  async violated(found: FailingPlan): Promise<ExitCode> {
    const given = this.#given;
    const asIs = given.has('as-is');
    const { failing, runs } = asIs
      ? { failing: found, runs: 0 }
      : await this.#ticker.finish(shrink(this.#trial, found));
    const { plan, failure } = failing;
    const trace = this.#record(plan, failure);
    if (given.has('trace')) await this.#save(trace, plan);
    if (given.has('json')) return this.#jsonViolated(found, failing, runs);
    const { seeds } = this.#tally;
    const { property, atMs, what, frames = [] } = failure;
    const saved = given.text('trace');
    const protocol = this.#trial.protocol(plan);
    const excerpt = given.has('all') ? null : selectExcerpt(trace, protocol, property);
    const { steps } = describeTrace(trace, nodesInTrace(protocol), (step) => excerpt?.steps.has(step) ?? true);
    const exec = given.has('exec') ? `${shellLine(execWords(given))} ` : '';
    // Keep only the first line: the listing of the step that threw already shows the program's whole traceback.
    const headline = given.has('exec') && property === THROWN ? what.replace(/:?\n.*/s, '') : what;
    const hint =
      saved === undefined
        ? 'add --trace FILE to save it'
        : `coterie replay ${exec}${traceArguments(saved, trace.header.subject)} runs it again`;
    await this.#write(
      `violated, by the ${grouped(seeds)}${nth(seeds)} seed\n`,
      `seed ${plan.seed} violates ${printable(property)} after ${atMs} ms: ${printable(headline)}\n${describeFrames(frames)}`,
      asIs ? '' : describeShrinking(found, failing, runs),
      `${describeFaults(plan, trace, failing.aimedFaults, [...protocol.nodes.keys()])}\n`,
      steps.map((step) => formatStep({ ...step, frames: [] })).join('') + (excerpt?.rest ?? ''),
      `\nto reproduce: ${this.#repeat(plan.seed)}\n(${hint})\n`,
      this.#view(plan.seed),
    );
    return EXIT.violated;
  }

  /** Summarizes what the simulated runs covered. */
  #summary(): string {
    return this.#tally.scope.describe() + describeTotals(this.#trial, this.#tally, this.#ticker.seconds);
  }

  /** Returns advice on how to add faults, if no simulated run injected any. */
  #faultAdvice(): string {
    if (this.#tally.scope.hasFaults) return '';
    const advice = this.#given.has('without')
      ? `leave out --without: coterie sim ${this.#given.commandLine({ without: null })}`
      : "list their kinds in the module, as in `export const faults = ['crashes']`, and give a scenario `swarm: {}`";
    return `\nto add faults, ${advice}\n`;
  }

  #write(verdict: string, ...parts: readonly string[]): Promise<void> {
    return this.#terminal.write(`${printable(this.#trial.name)}: ${verdict}\n${parts.join('')}`);
  }

  #repeat(seed: number): string {
    return `coterie sim ${this.#retyped(seed)}`;
  }

  /** Returns the command that opens a seed's run in the studio, without the flags that only `sim` has. */
  #view(seed: number): string {
    return describeStudio(this.#retyped(seed, { all: null, machines: null, days: null, report: null }));
  }

  #retyped(seed: number, changes: Readonly<Record<string, null>> = {}): string {
    return this.#given.commandLine({ seed: String(seed), seeds: null, trace: null, json: null, ...changes });
  }

  /**
   * Reruns a simulation to record its trace. Warns if the result differs from the first run, which means
   * nondeterminism.
   */
  #record(plan: Plan, failure: Failure | null = null): Trace {
    const { trace, failure: again } = this.#trial.run(plan, { record: true });
    if (again?.property !== failure?.property || again?.atMs !== failure?.atMs) {
      this.#terminal.warn('the run is not deterministic: does a process or property keep state between runs?');
    }
    if (trace === null)
      throw new CommandFailure(
        `cannot save or show this run: the simulation of ${this.#trial.name} did not produce a trace`,
      );
    return trace;
  }

  #save(trace: Trace, plan: Plan): Promise<void> {
    const complete = this.#external.record(trace, nodesInTrace(this.#trial.protocol(plan)));
    return saveText(this.#given.text('trace') ?? '', 'the trace', formatTrace(complete));
  }

  #jsonViolated(found: FailingPlan, { plan, failure, steps }: FailingPlan, runs: number): Promise<ExitCode> {
    const { seed, faults, aimedFaults = [], operations, durationMs } = plan;
    return this.#json('violated', EXIT.violated, {
      failing: { seed, ...failure, faults, aimedFaults, operations, durationMs, steps },
      smaller: {
        runs,
        faultsBefore: found.plan.faults.length + (found.plan.aimedFaults?.length ?? 0),
        operationsBefore: found.plan.operations.length,
      },
      repeat: this.#repeat(seed),
    });
  }

  async #json(verdict: string, code: ExitCode, more: Record<string, unknown>): Promise<ExitCode> {
    const { reached, counts, first, scope, ...sums } = this.#tally;
    const line = {
      scenario: this.#trial.name,
      verdict,
      firstSeed: first,
      seconds: this.#ticker.seconds,
      ...sums,
      ...scope.fields(),
      reached: Object.fromEntries(reached),
      neverReached: neverReached(this.#trial, this.#tally),
      counts: Object.fromEntries(counts),
      ...more,
    };
    await this.#terminal.write(toJsonLine(line));
    return code;
  }
}

function nth(count: number): string {
  if (count % 100 >= 11 && count % 100 <= 13) return 'th';
  return ['th', 'st', 'nd', 'rd'][count % 10] ?? 'th';
}
