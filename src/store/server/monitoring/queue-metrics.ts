import type { QueueStatus } from '../../api/calls/queue-stats.ts';
import { JobState } from '../../api/queue-keys.ts';
import { counter, type Family, gauge, type Labels, type Series } from './metric-family.ts';
import { byLabel, max, seriesGroups, sum } from './named-series.ts';
import type { FoundQueues } from './queue-collector.ts';
import type { Sample } from './sampler.ts';

export function queueMetrics({ queues, totals, isComplete }: Sample<FoundQueues>, showsNames: boolean): Family[] {
  const groups = seriesGroups('queue', queues, { showsNames, isComplete });
  const each = (of: (queue: QueueStatus) => number, combine = sum, more: Labels = {}): Series[] =>
    groups.map(([labels, members]) => [{ ...labels, ...more }, combine(members.map(of))]);
  // A sum that lacks some queues would look like a reset of the counter.
  const allTotals = isComplete ? [[{}, totals] as const] : [];
  const total = (kind: 'completed' | 'failed'): Series[] =>
    (showsNames ? byLabel('queue', totals) : allTotals).map(([labels, members]) => [
      labels,
      sum(members.map((each) => each[kind])),
    ]);
  return [
    counter('coterie_queue_jobs_completed_total', 'Number of jobs that have completed.', total('completed')),
    counter(
      'coterie_queue_jobs_failed_total',
      'Number of jobs that have failed after their last attempt.',
      total('failed'),
    ),
    gauge(
      'coterie_queue_jobs',
      'Number of jobs by state: waiting, delayed, active, or failed after their last attempt.',
      JobState.flatMap((state) => each(({ counts }) => counts[state], sum, { state })),
    ),
    gauge(
      'coterie_queue_oldest_waiting_seconds',
      'Age of the oldest waiting job in seconds, or 0 if no job is waiting.',
      each(({ oldestWaitingMs }) => (oldestWaitingMs ?? 0) / 1_000, max),
    ),
    gauge(
      'coterie_queue_oldest_due_seconds',
      'How many seconds the oldest due job has waited for a worker, or 0 if no job is due or the queue is paused.',
      // Report 0 for a paused queue. An alert rule could not exclude it, because with authentication one series covers
      // all queues.
      each(({ oldestDueMs, isPaused }) => (isPaused ? 0 : (oldestDueMs ?? 0) / 1_000), max),
    ),
    gauge(
      'coterie_queue_last_failure_timestamp_seconds',
      'When the newest failed job failed, in seconds since the Unix epoch, or 0 if there is no failed job.',
      each(({ lastFailedAt }) => (lastFailedAt?.getTime() ?? 0) / 1_000, max),
    ),
    gauge(
      'coterie_queue_workers',
      'Number of live workers.',
      each(({ workers }) => workers),
    ),
    gauge(
      'coterie_queue_paused',
      'Number of paused queues.',
      each(({ isPaused }) => Number(isPaused)),
    ),
    gauge(
      'coterie_queue_paused_groups',
      'Number of paused groups.',
      each(({ pausedGroups = 0 }) => pausedGroups),
    ),
    gauge(
      'coterie_queue_metrics_complete',
      'Whether the queue metrics are current and cover every queue (1) or not (0).',
      Number(isComplete),
    ),
  ];
}
