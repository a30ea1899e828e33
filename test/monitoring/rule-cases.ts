/** The cases of `rules.test.ts`. Values are in promtool's notation: `1x9` is ten samples of 1, and `0+2x9` counts up. */
import { LEASES_WARNING } from '../../src/store/api/lease-limit.ts';

type Series = Record<string, string>;

export interface Case {
  readonly series: Series;
  /** The exact set of alerts that must fire at each time, all for the Prometheus job `shop`. */
  readonly firing: Readonly<Record<string, readonly string[]>>;
  /** Time between two samples, and between two evaluations. Default: 1. */
  readonly stepMinutes?: number;
}

const DAY = 86_400;

/** Adds a target's labels to its series. */
function target(instance: string, series: Series, job = 'shop', more = ''): Series {
  const labels = `job="${job}", instance="${instance}", ${more}`;
  const named = (name: string): string => (name.includes('{') ? name.replace('{', `{${labels}`) : `${name}{${labels}}`);
  return Object.fromEntries(Object.entries(series).map(([name, values]) => [named(name), values]));
}

function member(instance: string, series: Series = {}, job = 'shop', more = ''): Series {
  return target(instance, { up: '1x400', coterie_build_info: '1x400', ...series }, job, more);
}

/** A histogram whose observations take about a second for 20 minutes, and a millisecond afterwards. */
function slowAtFirst(name: string, labels = ''): Series {
  return {
    [`${name}_bucket{${labels}le="0.001"}`]: '0x20 60+60x30',
    [`${name}_bucket{${labels}le="1.024"}`]: '0+60x50',
    [`${name}_bucket{${labels}le="+Inf"}`]: '0+60x50',
  };
}

/**
 * Builds a case with a gauge that has a bad value from minute 10 to minute 29, while another store's series stay good.
 */
function gaugeCase(alert: string, name: string, good: number, bad: number, constants: Series = {}): Case {
  return {
    stepMinutes: 5,
    series: {
      ...member('a', { ...constants, [name]: `${good}x1 ${bad}x3 ${good}x1` }),
      ...member('b', { ...constants, [name]: `${good}x39` }),
      ...member('a', { ...constants, [name]: `${good}x39` }, 'other'),
    },
    firing: { '5m': [], '20m': [alert], '30m': [] },
  };
}

const SLOW: Series = {
  ...slowAtFirst('etcd_disk_wal_fsync_duration_seconds'),
  ...slowAtFirst('etcd_network_peer_round_trip_time_seconds', 'To="b", '),
  ...slowAtFirst('etcd_server_request_duration_seconds', 'type="Put", '),
};
const FAILING_REQUESTS: Series = {
  'grpc_server_handled_total{grpc_type="unary", grpc_code="OK"}': '0+90x40',
  'grpc_server_handled_total{grpc_type="unary", grpc_code="Unavailable"}': '0+10x20 200x20',
};
const LEADER_CHANGES = 'etcd_server_leader_changes_seen_total';
const SEND_FAILURES = 'etcd_network_peer_sent_failures_total{To="c"}';
const LAST_BACKUP = 'coterie_backup_last_served_timestamp_seconds';
const LAG = 'coterie_continuous_backup_lag_seconds';

export const CASES: Readonly<Record<string, Case>> = {
  'a member is down, which also fails the sends to it': {
    series: {
      ...member('a', { [SEND_FAILURES]: '0+60x20 1200x20' }),
      ...target('c', { up: '0x20 1x20' }),
    },
    firing: { '4m': [], '20m': ['CoterieMemberDown'], '21m': [] },
  },
  'a member that Prometheus does not scrape is down': {
    series: member('a', { [SEND_FAILURES]: '0+60x20 1200x20' }),
    firing: { '9m': [], '20m': ['CoterieMemberUnreachable'], '24m': [] },
  },
  'all members are down for hours, beside a store with the same job in another cluster': {
    stepMinutes: 5,
    series: {
      ...member('a', { up: '1 0x40 1', coterie_build_info: '1 stale _x40 1' }),
      ...member('a', {}, 'shop', 'cluster="west", '),
      ...target('uploader', { up: '1x50' }),
    },
    firing: { '5m': [], '10m': ['CoterieDown'], '3h': ['CoterieDown'], '3h30m': [] },
  },
  'a store loses all its targets': {
    series: member('a', { up: '1 stale', coterie_build_info: '1 stale' }),
    firing: { '3m': [], '5m': ['CoterieDown'], '62m': [] },
  },
  'a member keeps restarting': {
    series: member('a', { process_start_time_seconds: '0+60x6 360x40' }),
    firing: { '4m': [], '6m': ['CoterieMemberRestarting'], '35m': [] },
  },
  'the leader keeps changing, and a member that stalls misses scrapes': {
    series: {
      ...member('a', { [LEADER_CHANGES]: '1+1x10 11x30', process_start_time_seconds: '-2000x40' }),
      ...member('b', { process_start_time_seconds: '-1000x5 stale -1000x30' }),
    },
    firing: { '5m': [], '12m': ['CoterieFrequentElections'], '25m': [] },
  },
  'a rolling restart replaces the pods, and changes the leader twice at each step': {
    series: {
      ...member('a', {
        up: '1x5 0x2 1x30',
        etcd_server_has_leader: '1x8 0 1x30',
        [LEADER_CHANGES]: '1x2 3+2x4 11x30',
        process_start_time_seconds: '-2000x40',
        coterie_groups_leaderless: '0x8 2 0x30',
        'grpc_server_handled_total{grpc_type="unary", grpc_code="OK"}': '0+90x40',
        'grpc_server_handled_total{grpc_type="unary", grpc_code="Unavailable"}': '0x8 50x30',
      }),
      ...member('new-1', { process_start_time_seconds: '_x3 180x40' }),
      ...member('new-2', { process_start_time_seconds: '_x7 420x40' }),
      ...target('uploader', {
        coterie_continuous_backup_failing: '0x5 1x2 0x30',
        [LAG]: '0x5 60+60x2 0x30',
      }),
    },
    firing: Object.fromEntries(Array.from({ length: 30 }, (_, minute) => [`${minute}m`, []])),
  },
  'a real etcd is down, has no leader, restarts, fails and is slow': {
    series: {
      ...member('a', {}, 'other'),
      ...target('b', { up: '0x30' }, 'etcd'),
      ...target(
        'a',
        {
          up: '1x30',
          etcd_server_has_leader: '0x30',
          process_start_time_seconds: '0+60x30',
          ...SLOW,
          ...FAILING_REQUESTS,
        },
        'etcd',
      ),
      ...target('a', { up: '1x30', [LEADER_CHANGES]: '0+1x30', [SEND_FAILURES]: '0+60x30' }, 'etcd-events'),
    },
    firing: { '20m': [] },
  },
  'requests fail': {
    series: member('a', FAILING_REQUESTS),
    firing: { '5m': [], '10m': ['CoterieRequestsFailing'], '24m': [] },
  },
  "requests fail in one burst and by the caller's mistake, and waits for a lock time out": {
    series: member('a', {
      'grpc_server_handled_total{grpc_type="unary", grpc_code="Unavailable"}': '0 500x20',
      'grpc_server_handled_total{grpc_type="unary", grpc_code="FailedPrecondition"}': '0+100x20',
      'grpc_server_handled_total{grpc_type="unary", grpc_method="Lock", grpc_code="DeadlineExceeded"}': '0+100x20',
    }),
    firing: { '2m': [], '6m': [], '15m': [] },
  },
  'the disk, the network and requests are slow': {
    series: member('a', SLOW),
    firing: { '9m': [], '15m': ['CoterieSlowDisk', 'CoterieSlowNetwork', 'CoterieSlowRequests'], '27m': [] },
  },
  'a certificate has less than 30 days left, and is renewed': {
    stepMinutes: 5,
    series: member('a', { coterie_certificate_expiry_timestamp_seconds: `${30 * DAY}x20 ${90 * DAY}x5` }),
    firing: { '30m': [], '90m': ['CoterieCertificateExpiring'], '110m': [] },
  },
  'log lines are dropped, which is normal only for the rate limit': {
    series: member('a', {
      'coterie_log_lines_dropped_total{reason="output"}': '0x4 3x20',
      'coterie_log_lines_dropped_total{reason="rateLimit"}': '0+9x30',
    }),
    firing: { '4m': [], '6m': ['CoterieLogLinesDropped'], '17m': [] },
  },
  'a backup is taken after an hour by a member that then restarts, and the next after 28 hours by another': {
    stepMinutes: 5,
    series: {
      ...member('a', { [LAST_BACKUP]: '0x11 3600x2 0x385' }),
      ...member('b', { [LAST_BACKUP]: `0x335 ${28 * 3600}x60` }),
    },
    firing: { '30m': [], '25h50m': [], '27h': ['CoterieNoRecentBackup'], '28h5m': [] },
  },
  'a store has never had a backup, beside one with a continuous backup': {
    stepMinutes: 5,
    series: {
      ...member('a', { [LAST_BACKUP]: '0x400' }),
      ...member('a', { [LAST_BACKUP]: '0x400', [LAG]: '0x400' }, 'other'),
    },
    firing: { '24h': [], '26h': ['CoterieNoRecentBackup'] },
  },
  'a continuous backup moves to another instance, and later stops': {
    series: {
      ...member('a', { [LAG]: '0x4 stale _x24 0x5' }),
      ...member('b', { [LAG]: '_x6 0x9 stale' }),
    },
    firing: { '12m': [], '25m': ['CoterieContinuousBackupStopped'], '31m': [] },
  },
  'a continuous backup fails': gaugeCase('CoterieContinuousBackupFailing', 'coterie_continuous_backup_failing', 0, 1),
  'a continuous backup lags': gaugeCase('CoterieContinuousBackupLagging', LAG, 30, 400),
  'a member has no leader': gaugeCase('CoterieNoLeader', 'etcd_server_has_leader', 1, 0),
  'a member has isolated itself because its disk hangs': {
    series: {
      ...member('a', {
        coterie_disk_stall_seconds: '0x9 60+60x9 0x9',
        etcd_server_has_leader: '1x9 0x9 1x9',
        coterie_groups_leaderless: '0x9 3x9 0x9',
      }),
      ...member('b', { coterie_disk_stall_seconds: '0x29', etcd_server_has_leader: '1x29' }),
    },
    firing: { '5m': [], '15m': ['CoterieDiskStalled'], '25m': [] },
  },
  'a disk stalls once': {
    series: member('a', { coterie_disk_stall_seconds: '0x9 8 0x9' }),
    firing: { '10m': [], '11m': [], '12m': [], '13m': [] },
  },
  'a shard has no leader': gaugeCase('CoterieShardDown', 'coterie_groups_leaderless', 0, 1),
  'replicas differ': gaugeCase('CoterieReplicasDiffer', 'coterie_corrupt_replicas', 0, 1),
  'a disk fills up': gaugeCase('CoterieDiskAlmostFull', 'coterie_disk_free_bytes', 11, 9, {
    coterie_disk_size_bytes: '100x40',
  }),
  'a disk is full': gaugeCase('CoterieDiskFull', 'coterie_disk_low', 0, 1),
  'the quota fills up, however large the files are': gaugeCase(
    'CoterieQuotaAlmostFull',
    'coterie_quota_used_bytes',
    79,
    81,
    { coterie_quota_bytes: '100x40', etcd_mvcc_db_total_size_in_bytes: '200x40' },
  ),
  'the leases run out': gaugeCase('CoterieLeasesAlmostFull', 'coterie_leases', LEASES_WARNING - 1, LEASES_WARNING),
  'writes are refused': gaugeCase('CoterieWritesRefused', 'coterie_store_full{cause="quota"}', 0, 1),
  'jobs have failed': gaugeCase('CoterieJobsFailed', 'coterie_queue_jobs{queue="mail", state="failed"}', 0, 1, {
    'coterie_queue_jobs{queue="mail", state="waiting"}': '5x40',
  }),
  'a due job waits': gaugeCase('CoterieJobsOverdue', 'coterie_queue_oldest_due_seconds{queue="mail"}', 590, 610),
  'a queue is resumed after a long pause, and its workers catch up': {
    series: member('a', {
      'coterie_queue_oldest_waiting_seconds{queue="mail"}': '0+60x30 900 0x10',
      'coterie_queue_oldest_due_seconds{queue="mail"}': '0x28 1740 1800 900 0x10',
    }),
    firing: { '25m': [], '31m': [], '36m': [] },
  },
  'no member has the metrics of all queues, and later of all crons': {
    series: {
      ...member('a', { coterie_queue_metrics_complete: '0x60', coterie_cron_metrics_complete: '1x39 0x20' }),
      ...member('b', { coterie_queue_metrics_complete: '0x14 1x45', coterie_cron_metrics_complete: '1x39 0x20' }),
    },
    firing: { '9m': [], '12m': ['CoterieMetricsIncomplete'], '35m': [], '55m': ['CoterieMetricsIncomplete'] },
  },
  'two crons fail, whose names are hidden': gaugeCase('CoterieCronFailing', 'coterie_cron_last_run_failed', 0, 2),
  'a cron is overdue': gaugeCase('CoterieCronOverdue', 'coterie_cron_overdue_seconds{cron="report"}', 60, 700),
};
