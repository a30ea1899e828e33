import { median } from '../../test/support/quantile.ts';
import { figure, printTable } from '../markdown.ts';

export type Pair<T> = readonly [commit: T, workingTree: T];

/** What one operation of a workload costs. A measure has a pair for each of its samples, and none if it was skipped. */
export interface Costs {
  readonly title: string;
  readonly cpuUs: Pair<number>[];
  readonly calls: Pair<number>[];
  readonly allocatedKb: Pair<number>[];
}

/** A change is reported from its measure's `threshold` on. */
const MEASURES = [
  { field: 'cpuUs', column: 'CPU, µs', name: 'CPU', threshold: 0.05 },
  { field: 'calls', column: 'Calls', name: 'calls', threshold: 0.03 },
  { field: 'allocatedKb', column: 'Allocated, kB', name: 'allocation', threshold: 0.03 },
] as const;

export function printCosts(commit: string, rows: readonly Costs[]): void {
  printTable(
    [`From ${commit} to the working tree`, ...MEASURES.flatMap(({ column }) => [column, 'Median change'])],
    rows.map((row) => [row.title, ...MEASURES.flatMap(({ field }) => cellsOf(row[field]))]),
  );
}

export function regressionsIn(rows: readonly Costs[]): string[] {
  return rows.flatMap((row) => {
    const worse = MEASURES.filter(({ field, threshold }) => changeOf(row[field]) >= threshold);
    const changes = worse.map(({ field, name }) => `${name} ${percent(changeOf(row[field]))}`);
    return worse.length === 0 ? [] : [`REGRESSION: ${row.title}: ${changes.join(', ')}`];
  });
}

function cellsOf(samples: readonly Pair<number>[]): [string, string] {
  if (samples.length === 0) return ['-', '-'];
  const before = median(samples.map(([commit]) => commit));
  const after = median(samples.map(([, workingTree]) => workingTree));
  return [`${figure(before)} to ${figure(after)}`, percent(changeOf(samples))];
}

/** The two sides of a sample ran at the same time, so their ratio varies far less than either does. */
function changeOf(samples: readonly Pair<number>[]): number {
  return median(samples.map(([commit, workingTree]) => workingTree / commit)) - 1;
}

function percent(change: number): string {
  return change.toLocaleString('en', { style: 'percent', minimumFractionDigits: 1, signDisplay: 'exceptZero' });
}
