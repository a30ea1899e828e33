import { figure, printTable } from '../markdown.ts';
import type { Extrapolation } from './calibration.ts';
import { describeLayout, describeSeries } from './load.ts';
import type { RealPoint } from './real.ts';

/** A point of the working tree, and with `--against` that of the other commit. */
export interface Result {
  readonly point: RealPoint;
  readonly baseline: RealPoint | null;
}

type Measure = { [Name in keyof RealPoint]: RealPoint[Name] extends number ? Name : never }[keyof RealPoint];

const TABLES: readonly (readonly [title: string, first: Measure, second: Measure])[] = [
  ['Per second (median ms)', 'perSecond', 'p50Ms'],
  ['99th percentile ms (seconds measured)', 'p99Ms', 'seconds'],
  ['CPU µs per request, of all main threads (of the busiest)', 'cpuUs', 'busiestCpuUs'],
  ['Peer messages per request (memory of a member, MiB)', 'peerMessages', 'mebibytes'],
];
/** A member makes up for short waits. Beyond this share of its time, it no longer gets its fraction of a core. */
const RUN_QUEUE_SHARE_MAX = 0.25;
const CLIENT_CPU_SHARE_MAX = 0.7;

export function printResults(results: readonly Result[], against: string | undefined): void {
  for (const [title, ...measures] of TABLES) {
    printGrid(title, results, ({ point }) => measures.map((measure) => point[measure]));
    if (against === undefined) continue;
    printGrid(`The same, divided by ${against}`, results, ({ point, baseline }) =>
      measures.map((measure) => point[measure] / (baseline?.[measure] ?? Number.NaN)),
    );
  }
  const starved = results.filter(
    ({ point, baseline }) => isStarved(point) || (baseline !== null && isStarved(baseline)),
  );
  if (starved.length === 0) return;
  console.log(
    'Members or clients were short of real CPU time, so these rates may be too low. Use an idle machine, or raise --slowdown.',
  );
  for (const { point } of starved) console.log(`- ${describeLayout(point.layout)}: ${describeSeries(point)}`);
  console.log();
}

function isStarved({ runQueueShare, clientCpuShare }: RealPoint): boolean {
  return runQueueShare > RUN_QUEUE_SHARE_MAX || clientCpuShare > CLIENT_CPU_SHARE_MAX;
}

/** Prints a row for each load and number of callers, and a column for each layout. */
function printGrid(title: string, results: readonly Result[], figuresOf: (result: Result) => number[]): void {
  const layouts = new Set(results.map(({ point }) => describeLayout(point.layout)));
  const rows = Map.groupBy(results, ({ point }) => describeSeries(point));
  const cellOf = (result: Result): string => {
    const [first, second] = figuresOf(result).map(figure);
    return `${first} (${second})`;
  };
  printTable(
    [title, ...layouts],
    Array.from(rows, ([series, row]) => [series, ...row.map(cellOf)]),
  );
}

export function printExtrapolation({ costFactor, comparisons, points }: Extrapolation): void {
  const signed = new Intl.NumberFormat('en', { style: 'percent', signDisplay: 'exceptZero' });
  printTable(
    ['Puts per second', 'Simulated', 'Measured', 'Error'],
    [
      ...comparisons.map(({ real, simulated }) => [
        describeLayout(real.layout),
        figure(simulated.perSecond),
        figure(real.perSecond),
        signed.format(simulated.perSecond / real.perSecond - 1),
      ]),
      ...points.map(({ layout, perSecond }) => [describeLayout(layout), figure(perSecond), '-', '-']),
    ],
  );
  console.log(
    `The simulator's CPU costs were multiplied by ${figure(costFactor)}, its first rate at the largest size divided by the measured one.\n`,
  );
}
