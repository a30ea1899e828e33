import {
  type CronKey,
  type CronState,
  LAST_RUN_KEY,
  type LastRun,
  parseCronState,
} from '../../api/calls/cron-state.ts';
import { timesOf } from '../../api/calls/cron-times.ts';
import { findNames } from '../../api/calls/queue-stats.ts';
import { keysBelow } from '../../api/calls/read-ranges.ts';
import { type KeyValue, RangeRequest } from '../../api/kv_pb.ts';
import { namePrefix, QueueKeys } from '../../api/queue-keys.ts';
import { type Family, gauge, type Series } from './metric-family.ts';
import { max, seriesGroups, sum } from './named-series.ts';
import {
  type Collector,
  type InNamespace,
  NAMES_MAX,
  NAMESPACES_PER_BATCH,
  type NamespaceReader,
  type ReadKeys,
  type Sample,
  tryEach,
} from './sampler.ts';

/**
 * Maximum number of schedules read per cron. A cron normally has one, and a few during a deploy. Their keys sort before
 * the keys of triggered runs.
 */
const SCHEDULES_MAX = 16;
const ACTIVE_JOBS_MAX = 128;
const WORKERS_MAX = 1_000;
const decoder = new TextDecoder();

interface SampledCron extends InNamespace {
  readonly name: string;
  readonly lastRun: LastRun | null;
  readonly overdueMs: number;
}

interface FoundCrons {
  readonly crons: SampledCron[];
}

export const CRONS: Collector<FoundCrons> = {
  empty: () => ({ crons: [] }),
  async collect(namespaces, { crons }) {
    const collect = (reader: NamespaceReader): Promise<boolean> => collectCrons(reader, crons);
    const hasOutside = await tryEach(namespaces.slice(0, 1), 1, collect);
    return (await tryEach(namespaces.slice(1), NAMESPACES_PER_BATCH, collect)) && hasOutside;
  },
};

/** Returns false once `crons` is full. */
async function collectCrons({ read, namespace }: NamespaceReader, crons: SampledCron[]): Promise<boolean> {
  for await (const names of findNames(read, 'cron')) {
    const states = await Promise.all(names.map(async (name) => ({ name, state: await readCron(read, name) })));
    for (const { name, state } of states) {
      if (state === null) continue;
      if (crons.length === NAMES_MAX) return false;
      crons.push({ namespace, name, lastRun: state.lastRun, overdueMs: overdueMs(state, Date.now()) });
    }
  }
  return true;
}

export function cronMetrics({ crons, isComplete }: Sample<FoundCrons>, showsNames: boolean): Family[] {
  const groups = seriesGroups('cron', crons, { showsNames, isComplete });
  const each = (of: (cron: SampledCron) => number, combine: typeof sum): Series[] =>
    groups.map(([labels, members]) => [labels, combine(members.map(of))]);
  return [
    gauge(
      'coterie_cron_last_run_failed',
      'Number of crons whose latest attempt failed.',
      each(({ lastRun }) => Number(lastRun?.outcome === 'failed'), sum),
    ),
    gauge(
      'coterie_cron_last_run_skipped',
      'Number of crons whose latest run was skipped, because it missed its starting deadline.',
      each(({ lastRun }) => Number(lastRun?.outcome === 'skipped'), sum),
    ),
    gauge(
      'coterie_cron_last_run_timestamp_seconds',
      'When the latest attempt ended, in seconds since the Unix epoch, or 0 if none has.',
      each(({ lastRun }) => (lastRun?.finishedAt.getTime() ?? 0) / 1_000, max),
    ),
    gauge(
      'coterie_cron_overdue_seconds',
      'How many seconds ago the next run should have started, or 0 if it is not due.',
      each((cron) => cron.overdueMs / 1_000, max),
    ),
    gauge(
      'coterie_cron_metrics_complete',
      'Whether the cron metrics are current and cover every cron (1) or not (0).',
      Number(isComplete),
    ),
  ];
}

async function readCron(read: ReadKeys, name: string): Promise<CronState<CronKey> | null> {
  const prefix = namePrefix('cron', name);
  const jobs = new QueueKeys(prefix);
  const first = (limit: number, below: string): RangeRequest =>
    RangeRequest.of({ ...keysBelow(below), limit, uncounted: true });
  const results = await read([
    first(SCHEDULES_MAX, jobs.body('')),
    first(WORKERS_MAX, jobs.worker()),
    { ...first(ACTIVE_JOBS_MAX, jobs.stateKeys('active').prefix), keysOnly: true },
    first(SCHEDULES_MAX, jobs.stateKeys('delayed').prefix),
    RangeRequest.of({ key: Buffer.from(prefix + LAST_RUN_KEY) }),
  ]);
  const [bodies = [], workers = [], active = [], delayed = [], [lastRun] = []] = results.map(({ kvs }) =>
    kvs.map(toCronKey),
  );
  return parseCronState(jobs, { bodies, workers, active, delayed, lastRun });
}

function toCronKey({ key, value, createRevision, lease }: KeyValue): CronKey {
  return { keyText: decoder.decode(key), valueText: decoder.decode(value), createRevision, lease };
}

/**
 * Returns how overdue a cron is. A run in progress makes it overdue only once the run outlasts the next due time.
 * Without a live worker, that run will never finish, so it counts as not started.
 */
function overdueMs({ schedules, dedications }: CronState<CronKey>, nowMs: number): number {
  const nextRunsMs = schedules.flatMap(({ id, dueMs, hasStarted }) =>
    hasStarted && dedications.length > 0 ? (timesOf(id)(dueMs) ?? []) : dueMs,
  );
  return max(nextRunsMs.map((atMs) => nowMs - atMs));
}
