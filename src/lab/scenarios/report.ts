import { formatDuration } from '../../kernel/duration.ts';
import { printable } from '../../kernel/text/printable.ts';
import type { Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { counted, grouped } from '../../runtimes/check/describe.ts';
import type { StartedFault } from '../../runtimes/sim/aimed-faults.ts';
import { causalPast } from './causal-past.ts';
import { describeFault, describeTriggeredFault } from './describe-fault.ts';
import { describeStep } from './describe-trace.ts';
import type { Protocol } from './protocol.ts';
import type { SeedTotals } from './seeds.ts';
import type { FailingPlan } from './shrink.ts';
import type { Plan, Trial } from './trial.ts';

const STEPS_SHOWN = 40;
const LAST_STEPS_SHOWN = 10;
const FAULTS_SHOWN = 12;

export function describeTotals(trial: Trial, tally: SeedTotals, seconds: number): string {
  const { simulatedMs, steps } = tally;
  const faster = Math.round(simulatedMs / 1000 / Math.max(seconds, 0.001));
  // Without a client node, every input counts as an operation and every output as an answer, which they need not be.
  const operations =
    tally.answered > tally.operations
      ? `${counted(tally.operations, 'input')}, ${counted(tally.answered, 'output')}; `
      : `${counted(tally.operations, 'operation')}, ${grouped(tally.answered)} answered; `;
  const lines = [
    `  ${tally.operations === 0 ? '' : operations}${counted(steps, 'step')}`,
    `  ${formatDuration(simulatedMs, 1)} simulated in ${seconds.toFixed(1)} s (${grouped(faster)}× real time)`,
  ];
  if (tally.faults > 0) {
    const aimed = tally.aimedFaults === 0 ? '' : ` (${grouped(tally.aimedFaults)} aimed at a step or message)`;
    // A fault can start in a live run and still do nothing, like a memory limit that no node reaches.
    const hits = tally.scope.hasEffects ? `${grouped(tally.liveFaults)} hit a live run` : 'none had an effect';
    lines.push(`  ${counted(tally.faults, 'fault')}${aimed}, of which ${hits}`);
  }
  const described = FAULT_COUNTERS.flatMap(([counter, one, several]) => {
    const count = tally.counts.get(counter) ?? 0;
    return count === 0 ? [] : `${grouped(count)} ${count === 1 ? one : several}`;
  });
  if (described.length > 0) lines.push(`  ${described.join(', ')}`);
  return `${[...lines, ...describeCoverage(trial, tally)].join('\n')}\n`;
}

/** Lists the coverage goals, grouped by the number of seeds that reached them. */
function describeCoverage(trial: Trial, { seeds, reached }: SeedTotals): string[] {
  const labelOf = (count: number): string => {
    if (count === 0) return 'goals not reached';
    if (seeds === 1) return 'goals reached';
    return count === seeds ? 'goals reached by every seed' : `goals reached by ${counted(count, 'seed')}`;
  };
  return [...Map.groupBy(trial.reaches, (goal) => reached.get(goal) ?? 0)]
    .sort(([one], [other]) => other - one)
    .map(
      ([count, goals]) => `  ${labelOf(count)}: ${printable(goals.map((goal) => trial.titleOfGoal(goal)).join(', '))}`,
    );
}

/** The simulator's counters of faults, each with its words for one fault and for several. */
const FAULT_COUNTERS: readonly (readonly [counter: string, one: string, several: string])[] = [
  ['crashes', 'crash', 'crashes'],
  ['lostRecords', 'lost record', 'lost records'],
  ['pauses', 'pause', 'pauses'],
  ['lost', 'lost message', 'lost messages'],
  ['cut', 'message dropped by a partition', 'messages dropped by partitions'],
  ['duplicated', 'duplicated message', 'duplicated messages'],
  ['corrupted', 'corrupted message', 'corrupted messages'],
  ['reordered', 'reordered message', 'reordered messages'],
  ['held', 'message held back', 'messages held back'],
  ['fullDisks', 'full disk', 'full disks'],
  ['memoryKills', 'out-of-memory kill', 'out-of-memory kills'],
  ['rottenDisks', 'corrupted disk', 'corrupted disks'],
];

export function describeShrinking(from: FailingPlan, to: FailingPlan, runs: number): string {
  const change = (name: string, of: (failing: FailingPlan) => number): string =>
    `${name} ${grouped(of(from))} → ${grouped(of(to))}`;
  const parts = [
    change('faults', ({ plan, mishaps }) => plan.faults.length + (plan.aimedFaults?.length ?? 0) + mishaps.length),
    change('operations', ({ plan }) => plan.operations.length),
    change('milliseconds', ({ plan }) => Math.ceil(plan.durationMs)),
    change('steps', ({ steps }) => steps),
  ];
  return `shrunk in ${counted(runs, 'run')}: ${parts.join(', ')}\n`;
}

/**
 * Lists the faults of a run in time order: scheduled, aimed and random ones.
 * @param aimed  the aimed faults that started
 * @param nodes  all nodes on the network
 */
export function describeFaults(
  { faults }: Plan,
  { steps }: Trace,
  aimed: readonly StartedFault[] = [],
  nodes: readonly string[] = [],
): string {
  const messageFaults = steps.flatMap((step, index) => {
    const isRandomFault = 'reason' in step && step.reason.startsWith('the network');
    return isRandomFault ? [{ atMs: step.at, what: `at ${step.at} ms: ${describeStep(step, index + 1).what}` }] : [];
  });
  // The trace already has the faults that were aimed at a message, with the message's content.
  const triggered = aimed.flatMap(({ fault, atMs }) =>
    'message' in fault ? [] : [{ atMs, what: describeTriggeredFault(fault, atMs, nodes) }],
  );
  const all = [
    ...faults.map((fault) => ({ atMs: fault.atMs, what: describeFault(fault, nodes) })),
    ...triggered,
    ...messageFaults,
  ];
  if (all.length === 0) return 'the counterexample needs no faults\n';
  const shown = all.sort((a, b) => a.atMs - b.atMs).slice(0, FAULTS_SHOWN);
  const more = all.length > shown.length ? `  … ${grouped(all.length - shown.length)} more\n` : '';
  return `injected ${all.length === 1 ? 'fault' : 'faults'}:\n${shown.map(({ what }) => `  ${printable(what)}\n`).join('')}${more}`;
}

/** The steps of a counterexample to print, and a footer that counts the omitted steps. */
export interface Excerpt {
  readonly steps: ReadonlySet<TraceStep>;
  readonly rest: string;
}

/**
 * Selects the steps to print for a counterexample: those that causally precede the violation. If the violation is not
 * tied to a single step, as with a liveness failure, selects an outline of the whole run.
 */
export function selectExcerpt({ steps: all, ...trace }: Trace, protocol: Protocol, property: string): Excerpt {
  const past = causalPast(property, { ...trace, steps: all }, protocol);
  const indexes = past ?? selectOutline(all);
  const chosen = all.filter((_, index) => indexes.has(index));
  const steps = new Set(chosen.slice(-STEPS_SHOWN));
  const [earlier, others] = [chosen.length - steps.size, all.length - chosen.length];
  const noun = past === null ? 'step' : 'unrelated step';
  const lines = [
    ...(earlier > 0 ? [`${counted(earlier, 'earlier related step')} omitted`] : []),
    ...(others > 0 ? [`${counted(others, noun)} omitted`] : []),
  ];
  return { steps, rest: lines.length === 0 ? '' : `\n${lines.join('; ')}: --all shows them\n` };
}

/**
 * Selects up to `STEPS_SHOWN` steps that outline a run. In order of priority: the last steps, the first message losses
 * and crashes (each with the step before it), and the steps from the start of the run.
 */
function selectOutline(steps: readonly TraceStep[]): ReadonlySet<number> {
  const indexes = [...steps.keys()];
  const isFault = (step?: TraceStep): boolean =>
    step !== undefined &&
    'type' in step &&
    (step.type === 'lost' || step.type === 'corrupted' || step.type === 'crash');
  const faults = indexes.filter((index) => isFault(steps[index])).slice(0, FAULTS_SHOWN);
  const wanted = [...indexes.slice(-LAST_STEPS_SHOWN), ...faults.flatMap((index) => [index - 1, index]), ...indexes];
  return new Set([...new Set(wanted)].slice(0, STEPS_SHOWN));
}
