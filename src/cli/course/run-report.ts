/** Formats the result of `lab run`. */
import { printable } from '../../kernel/text/printable.ts';
import type { Lab } from '../../lab/course/lab.ts';
import type { RealRun } from '../../lab/course/real-run/definition.ts';
import type { RunEvent, RunRecord } from '../../lab/course/real-run/driver.ts';
import { performanceOf } from '../../lab/course/real-run/performance.ts';
import type { RunVerdict } from '../../lab/course/real-run/verdict.ts';
import { counted, grouped } from '../../runtimes/check/counted.ts';

export interface RunReport {
  readonly lab: Lab;
  readonly plan: RealRun;
  readonly record: RunRecord;
  readonly verdict: RunVerdict;
  /** The paths of the saved files. */
  readonly files: { readonly history: string | null; readonly timeline: string | null };
}

export function describeEvent({ atMs, text }: RunEvent): string {
  return `${(atMs / 1_000).toFixed(2).padStart(7)} s  ${printable(text)}\n`;
}

export function describeRun(report: RunReport): string {
  const { verdict, files } = report;
  const failures = verdict.failures.map(
    ({ property, message }) => `${property}: ${message.split('\n').map(printable).join('\n')}\n`,
  );
  const saved = [
    files.history === null ? '' : `the history, with times in milliseconds: ${files.history}\n`,
    files.timeline === null ? '' : `its timeline, for a browser: ${files.timeline}\n`,
  ].join('');
  const paragraphs = [...failures, failures.length > 0 ? '' : describePerformance(report), saved, conclusion(report)];
  return paragraphs.flatMap((paragraph) => (paragraph === '' ? [] : `\n${paragraph}`)).join('');
}

function describePerformance({ plan, record }: RunReport): string {
  const measured = performanceOf(record);
  if (measured === null) return '';
  const { operations, seconds, operationsPerSecond, latencyMs } = measured;
  const figure = (value: number): string => (value < 100 ? value.toFixed(1) : grouped(value));
  const load = `${grouped(operations)} in ${seconds.toFixed(1)} s, by ${counted(plan.clients.length, 'client')}`;
  return [
    `throughput  ${figure(operationsPerSecond)} operations a second (${load})`,
    `latency     median ${figure(latencyMs.median)} ms, 99th percentile ${figure(latencyMs.p99)} ms, maximum ${figure(latencyMs.max)} ms`,
    `state       up to ${counted(record.stateBytesMax, 'byte')} at a node`,
    "Throughput depends on the size of the state, because every event passes a node's whole state to your program and back.\n",
  ].join('\n');
}

function conclusion({ lab, plan, record, verdict }: RunReport): string {
  const kills = killsIn(record);
  const history = `${counted(completedIn(record), 'operation')} completed, with ${counted(kills, 'kill')}`;
  switch (verdict.result) {
    case 'passed': {
      const hint = kills === 0 && plan.nextKill !== undefined ? 'To kill and restart nodes, add --kills 2.\n' : '';
      return `${lab.name}: passed; ${history}, and the history is linearizable. A real run gives no points.\n${hint}`;
    }
    case 'failed': {
      const isStalled = verdict.failures[0]?.property === 'progress' && completedIn(record) > 0;
      const hint = isStalled ? 'An overloaded machine can cause this too, by delaying heartbeats and replies.\n' : '';
      return `${hint}${lab.name}: FAILED; ${history}\n`;
    }
    case 'interrupted':
      return `${lab.name}: interrupted, so there is no verdict; ${history}\n`;
    case 'undecided':
      return `${lab.name}: undecided; ${history}, but checking them takes too long: try fewer --seconds\n`;
    default:
      return verdict.result satisfies never;
  }
}

function killsIn({ events }: RunRecord): number {
  return events.filter(({ event }) => event === 'killed').length;
}

function completedIn({ operations }: RunRecord): number {
  return operations.filter(({ completeAt }) => completeAt !== null).length;
}

export function runToJson({ lab, record, verdict: { result, failures }, files }: RunReport): object {
  return {
    lab: lab.name,
    result,
    failures: failures.map(({ property, message }) => ({ property, message })),
    completed: completedIn(record),
    kills: killsIn(record),
    performance: result === 'failed' ? null : performanceOf(record),
    stateBytesMax: record.stateBytesMax,
    events: record.events.map(({ atMs, event, nodes }) => ({ atMs, event, nodes })),
    ...files,
  };
}
