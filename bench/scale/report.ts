import { figure, printTable } from '../markdown.ts';
import type { Calibration } from './calibration.ts';
import { nameOf, type Point } from './load.ts';

/** The throughput of one workload. */
export interface Curve {
  readonly oneGroup: Point;
  /** In ascending order of nodes. */
  readonly sharded: readonly Point[];
}

const MEASURES = [
  ['cpuUs', 'CPU µs of the main threads'],
  ['busiestCpuUs', 'CPU µs of the busiest one'],
  ['peerMessages', 'peer messages'],
] as const;
const CPU_RATIO_TARGET = 2;

export function printCalibration({ factors, comparisons }: Calibration): void {
  const signed = new Intl.NumberFormat('en', { style: 'percent', signDisplay: 'exceptZero' });
  printTable(
    ['For an order', 'Real', 'Simulated', 'Error'],
    comparisons.flatMap(({ real, simulated }) =>
      MEASURES.filter(([measure]) => real[measure] > 0).map(([measure, title]) => [
        `${nameOf(real)}: ${title}`,
        figure(real[measure]),
        figure(simulated[measure]),
        signed.format(simulated[measure] / real[measure] - 1),
      ]),
    ),
  );
  console.log(
    `The simulated costs are ${factors.oneGroup} times the estimates for one group, and ${factors.sharded} times for shards.\n`,
  );
  const [oneGroup, sharded] = comparisons.map(({ real }) => real);
  if (oneGroup === undefined || sharded === undefined) return;
  const ratio = (measure: 'allThreadsCpuUs' | 'cpuUs' | 'peerMessages') => figure(sharded[measure] / oneGroup[measure]);
  console.log(`In real processes, an order on shards takes ${ratio('allThreadsCpuUs')} times the CPU of one group (target: at most ${CPU_RATIO_TARGET}),
${ratio('cpuUs')} times on the main threads alone, and ${ratio('peerMessages')} times the peer messages.\n`);
}

export function printCurve({ oneGroup, sharded }: Curve): void {
  const title = oneGroup.across === null ? 'checkouts' : `puts, ${oneGroup.across}% of them two-shard transactions`;
  const utilization = (usPerSecond: number): string => `${Math.round((100 * usPerSecond) / 1e6)}%`;
  printTable(
    [`Simulated ${title}`, 'Callers', 'Per second', 'Relative to one group', 'Mean CPU use', 'Busiest CPU'],
    [oneGroup, ...sharded].map((point) => [
      nameOf(point),
      String(point.callers),
      figure(point.perSecond),
      figure(point.perSecond / oneGroup.perSecond),
      utilization((point.cpuUs * point.perSecond) / point.nodes),
      utilization(point.busiestCpuUs * point.perSecond),
    ]),
  );
  const crossover = sharded[sharded.findLastIndex(({ perSecond }) => perSecond <= oneGroup.perSecond) + 1];
  if (crossover === undefined) console.log('One group is faster than the largest of these sizes.\n');
  else console.log(`Of these sizes, shards are faster than one group from ${crossover.nodes} nodes.\n`);
}
