import { printableLines } from '../../../kernel/text/printable.ts';
import type { QueueStatus } from '../../api/calls/queue-stats.ts';
import { JobState } from '../../api/queue-keys.ts';
import type { Family, Labels, Series } from './metrics.ts';
import type { InNamespace, QueueSample } from './queue-sampler.ts';

const NAME_LENGTH_MAX = 256;

/**
 * @param showsNames  false while authentication is enabled. `/metrics` needs no credentials and a queue's name is part
 *   of its keys, so each metric then has one value for all queues of all namespaces.
 */
export function queueMetrics({ queues, totals, isComplete }: QueueSample, showsNames: boolean): Family[] {
  const groups = showsNames ? byLabel(queues) : [[{}, queues] as const];
  const each = (of: (queue: QueueStatus) => number, combine = sum, more: Labels = {}): Series[] =>
    groups
      .filter(([, members]) => members.length > 0 || isComplete)
      .map(([labels, members]) => [{ ...labels, ...more }, combine(members.map(of))]);
  // A sum that lacks some queues would look like a reset of the counter.
  const allTotals = isComplete ? [[{}, totals] as const] : [];
  const total = (kind: 'completed' | 'failed'): Series[] =>
    (showsNames ? byLabel(totals) : allTotals).map(([labels, members]) => [
      labels,
      sum(members.map((each) => each[kind])),
    ]);
  return [
    ['coterie_queue_jobs_completed_total', 'Number of jobs that have completed.', total('completed')],
    ['coterie_queue_jobs_failed_total', 'Number of jobs that have failed after their last attempt.', total('failed')],
    [
      'coterie_queue_jobs',
      'Number of jobs by state: waiting, delayed, active, or failed after their last attempt.',
      JobState.flatMap((state) => each(({ counts }) => counts[state], sum, { state })),
    ],
    [
      'coterie_queue_oldest_waiting_seconds',
      'Age of the oldest waiting job in seconds, or 0 if no job is waiting.',
      each(({ oldestWaitingMs }) => (oldestWaitingMs ?? 0) / 1_000, max),
      'gauge',
    ],
    [
      'coterie_queue_last_failure_timestamp_seconds',
      'When the newest failed job failed, in seconds since the Unix epoch, or 0 if there is no failed job.',
      each(({ lastFailedAt }) => (lastFailedAt?.getTime() ?? 0) / 1_000, max),
      'gauge',
    ],
    ['coterie_queue_workers', 'Number of live workers.', each(({ workers }) => workers)],
    ['coterie_queue_paused', 'Number of paused queues.', each(({ isPaused }) => Number(isPaused))],
    [
      'coterie_queue_metrics_complete',
      'Whether the queue metrics are current and cover every queue (1) or not (0).',
      Number(isComplete),
    ],
  ];
}

/** Queues whose names are equal once they are shortened and escaped share a series, because duplicates are invalid. */
function byLabel<Queue extends InNamespace & { readonly name: string }>(
  queues: readonly Queue[],
): (readonly [Labels, readonly Queue[]])[] {
  const groups = new Map<string, readonly [Labels, Queue[]]>();
  for (const queue of queues) {
    const labels = labelsOf(queue.namespace, queue.name);
    const id = JSON.stringify(labels);
    const group = groups.get(id) ?? [labels, []];
    group[1].push(queue);
    groups.set(id, group);
  }
  return [...groups.values()];
}

/** The label is not `namespace`, which Prometheus sets to the Kubernetes namespace of the pod that it scrapes. */
function labelsOf(namespace: string, name: string): Labels {
  const queue = printableLines(name.slice(0, NAME_LENGTH_MAX).toWellFormed());
  return namespace === '' ? { queue } : { key_namespace: printableLines(namespace), queue };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function max(values: readonly number[]): number {
  return Math.max(0, ...values);
}
