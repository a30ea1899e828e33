import { formatDuration } from '../../../kernel/duration.ts';
import { counted, grouped } from '../../../runtimes/check/counted.ts';
import { DAY_MS } from './failures.ts';
import { FAILURES } from './scenario.ts';
import type { YearSummary } from './summary.ts';
import type { Year } from './year.ts';

export function formatDowntime(ms: number): string {
  return ms === 0 ? '–' : formatDuration(ms, 1);
}

function percent(share: number): string {
  return `${(100 * share).toFixed(4)}%`;
}

/** Returns the headline figures of a year as labelled rows. */
function facts({ scenario }: Year, summary: YearSummary): (readonly [name: string, value: string])[] {
  const { groups, availability, longest, downMs, downWithoutMajorityMs } = summary;
  const share = downMs === 0 ? 0 : downWithoutMajorityMs / downMs;
  const shares = `${percent(availability.mean)} mean, ${percent(availability.median)} median, ${percent(availability.least)} minimum`;
  return [
    [
      'cluster',
      `${grouped(scenario.machines)} machines, ${counted(scenario.racks, 'rack')}, ${counted(summary.days, 'day')}`,
    ],
    ['store', `${counted(groups.length, 'group')} of ${counted(scenario.replicas, 'replica')}`],
    [
      'writes acknowledged',
      `${grouped(summary.acknowledgedWrites)}, ${grouped(summary.transactions)} of them cross-shard`,
    ],
    ['lost writes', grouped(summary.lostWrites)],
    ['operations', `${grouped(summary.operations)}, ${grouped(summary.answered)} of them answered`],
    ['availability per group', shares],
    [
      'downtime, all groups',
      `${formatDowntime(downMs)}, ${(100 * share).toFixed(1)}% of it without a reachable quorum`,
    ],
    ['longest outage', longest === null ? 'none' : describeLongest(longest)],
    [
      'recovery',
      `${counted(summary.elections, 'election')}, ${counted(summary.moves, 'move')}, ${counted(summary.joins, 'new node')}`,
    ],
  ];
}

function describeLongest({ group, fromMs, toMs, cause }: NonNullable<YearSummary['longest']>): string {
  return `${formatDowntime(toMs - fromMs)}, group ${group}, on day ${Math.floor(fromMs / DAY_MS) + 1}, cause: ${FAILURES[cause]}`;
}

/** Formats a year as text: the totals, and a table by kind of failure. */
export function textReport(year: Year, summary: YearSummary): string {
  const sums = facts(year, summary).map(([name, value]) => `  ${name.padEnd(24)} ${value}\n`);
  return `${sums.join('')}\n${failureTable(summary)}`;
}

function failureTable({ kinds }: YearSummary): string {
  const head = ['FAILURE', 'COUNT', 'OUTAGES', 'DOWNTIME', 'LONGEST'];
  const rows = kinds.map(({ kind, incidents, outages, downMs, longestMs }) => {
    return [FAILURES[kind], ...[incidents, outages].map(grouped), formatDowntime(downMs), formatDowntime(longestMs)];
  });
  const all = [head, ...rows];
  const widths = head.map((_, column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  const pad = (cell: string, column: number): string =>
    column === 0 ? cell.padEnd(widths[0] ?? 0) : cell.padStart(widths[column] ?? 0);
  return all.map((row) => `  ${row.map(pad).join('  ')}\n`).join('');
}
