/** Causes each alert's failure on real members, and checks the alert in a real Prometheus. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { connect, open, type Store } from '../../src/exports/coterie.ts';
import { LEASES_WARNING } from '../../src/store/api/lease-limit.ts';
import { FINISHED_QUEUES_MAX } from '../../src/store/server/monitoring/queue-scan.ts';
import { scrape } from '../../src/store/server/monitoring/scrape.fixture.ts';
import { leaveFinishedQueues } from '../support/finished-queues.ts';
import { leaveLeases } from '../support/leases.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { TestCluster, TestNode } from '../support/servers/cluster.ts';
import { HangingDisk } from '../support/servers/hanging-disk.ts';
import { Subprocess } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipUnless, skipWithout, tool } from '../support/tools.ts';
import { eventually, PATIENCE_MS, until } from '../support/until.ts';
import { dashboardQueries, readRules } from './files.ts';
import { DEFAULT_SCALE, minutesOf, Prometheus } from './prometheus.ts';

const skip =
  skipWithout('prometheus', 'strace', 'gcc') || skipUnless(process.getuid?.() === 0, 'needs root, to mount a disk');
const EVERY_SECOND = '* * * * * *';
/** The alerts whose condition can hold while one member of a healthy store restarts. */
const OUTAGE_ALERTS = [
  'CoterieMemberDown',
  'CoterieNoLeader',
  'CoterieShardDown',
  'CoterieRequestsFailing',
  'CoterieContinuousBackupFailing',
  'CoterieContinuousBackupLagging',
];
const LAST_BACKUP = 'coterie_backup_last_served_timestamp_seconds';
const MEGABYTE = 1_000_000;
/**
 * Time scale for a member whose scrapes wait seconds for its queues and crons. A scrape times out after half a minute
 * of rule time.
 */
const SLOW_SCRAPES = { secondsPerMinute: 10, secondsMax: 300 };

/** Runs a command, and retries it if it could not connect on a busy machine. */
async function succeed(...words: string[]): Promise<void> {
  const { code, stderr } = await eventually(async () => {
    const result = await runRecorded(words);
    return !result.stderr.includes('no member could take the request') && result;
  });
  assert.equal(code, 0, stderr);
}

async function startCluster(t: TestContext, count: number, flags: readonly string[] = []): Promise<TestCluster> {
  const cluster = await TestCluster.start(count, flags);
  t.after(() => cluster.close());
  return cluster;
}

async function freeAddress(): Promise<string> {
  return `127.0.0.1:${(await freePorts(1))[0]}`;
}

/** Repeats an action, and ignores its failures, until the result is disposed of. */
function keepDoing(action: () => Promise<unknown>, pauseMs = 200): AsyncDisposable {
  let isStopped = false;
  const loop = (async () => {
    while (!isStopped) await Promise.allSettled([action(), sleep(pauseMs)]);
  })();
  return {
    [Symbol.asyncDispose]: () => {
      isStopped = true;
      return loop;
    },
  };
}

/** Returns a failure to inject, which repeats `action` until it is repaired. */
function whileDoing(action: () => Promise<unknown>, pauseMs?: number) {
  const stack = new AsyncDisposableStack();
  const repair = () => stack.disposeAsync();
  return { fail: () => stack.use(keepDoing(action, pauseMs)), repair, [Symbol.asyncDispose]: repair };
}

/** Starts a member whose data is on its own in-memory disk. */
async function startOnSmallDisk(t: TestContext, megabytes: number): Promise<{ node: TestNode; disk: string }> {
  const disk = mkdtempSync(join(tmpdir(), 'coterie-small-disk-'));
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', disk]);
  const node = new TestNode({ name: 'a', client: await freeAddress(), calls: 0 }, join(disk, 'a'), []);
  t.after(async () => {
    await node.kill();
    execFileSync('umount', ['--lazy', disk]);
    rmSync(disk, { recursive: true });
  });
  await node.start();
  return { node, disk };
}

/** Starts a member with a certificate, and returns the address of its metrics and a way to renew the certificate. */
async function startWithTls(t: TestContext) {
  const directory = temporaryDirectory(t);
  const issue = (days: number) => succeed('certs', 'a=127.0.0.1', '--out', directory, '--days', `${days}`);
  await issue(365);
  const metrics = await freeAddress();
  const files = Object.entries({ ca: 'ca.pem', cert: 'a.pem', key: 'a.key' });
  const flags = ['--metrics', metrics, ...files.map(([flag, file]) => `--${flag}=${join(directory, file)}`)];
  const node = new TestNode({ name: 'a', client: await freeAddress(), calls: 0 }, join(directory, 'data'), flags);
  await node.start();
  return { metrics, issue, [Symbol.asyncDispose]: () => node.kill() };
}

async function openEmbedded(directory: string, options = {}): Promise<{ store: Store; metrics: string }> {
  const [port] = await freePorts(1);
  return {
    store: await open(directory, { metrics: port, timeoutMs: PATIENCE_MS, ...options }),
    metrics: `127.0.0.1:${port}`,
  };
}

/**
 * Starts `backup --follow`, and restarts it as a supervisor would, because it exits if its first attempt fails on a
 * busy machine.
 */
async function follow(uploader: Subprocess, { endpoints }: TestCluster, to: string, metrics: string): Promise<void> {
  const words = [MAIN, 'backup', to, '--follow', `--endpoints=${endpoints}`, `--metrics=${metrics}`];
  await until(
    () =>
      uploader
        .spawn(process.execPath, words)
        .line(/^following/)
        .catch(() => undefined),
    () => uploader.complaints,
  );
}

/**
 * Returns a backup destination, and a failure that replaces its parent with a file. The parent is a symlink, so that it
 * changes atomically. Otherwise the uploader could recreate the directory in between.
 */
function breakableDestination(t: TestContext) {
  const directory = temporaryDirectory(t);
  const linkTo = (target: string) => {
    symlinkSync(target, join(directory, 'next'));
    renameSync(join(directory, 'next'), join(directory, 'link'));
  };
  mkdirSync(join(directory, 'folder', 'backup'), { recursive: true });
  writeFileSync(join(directory, 'file'), '');
  linkTo('folder');
  return { to: join(directory, 'link', 'backup'), fail: () => linkTo('file'), repair: () => linkTo('folder') };
}

/**
 * Waits for pending alerts, and asserts that no alert has fired. Latency alerts are only reported, because they rightly
 * fire on a busy machine.
 */
async function assertNoneHasFired(t: TestContext, prometheus: Prometheus, excused: readonly string[] = []) {
  const isOnLatency = (name: string): boolean => name.startsWith('CoterieSlow');
  await prometheus.untilClear(readRules().flatMap(({ alert }) => (isOnLatency(alert) ? [] : alert)));
  const fired = await prometheus.everFired();
  assert.deepEqual(
    fired.filter((name) => !isOnLatency(name) && !excused.includes(name)),
    [],
  );
  t.diagnostic(`alerts that a slow machine has fired: ${fired.join(', ') || 'none'}`);
}

/**
 * Returns the alerts that rightly fire if a restart, including the scrapes that detect its end, takes longer than their
 * `for` delay. The rolling restart in rule-cases.ts checks that a restart of normal length fires no alert.
 * @param restartMinutes  duration of the restart, in rule time
 */
function firedBySlowRestart(restartMinutes: number): string[] {
  return readRules()
    .filter((rule) => OUTAGE_ALERTS.includes(rule.alert) && minutesOf(rule.for) <= 2 * restartMinutes)
    .map(({ alert }) => alert);
}

describe('alerts under real failures', { skip, concurrency: 3 }, () => {
  after((t) => {
    for (const [name, summary] of Prometheus.summaries) t.diagnostic(`${name}: ${summary}`);
  });

  it('alerts fire and clear when a member is killed, then a majority, then all', async (t) => {
    const cluster = await startCluster(t, 3);
    const [a, b, c] = cluster.nodes;
    await using prometheus = await Prometheus.start({ shop: cluster.endpoints });
    const repair = () => cluster.startAll();
    await prometheus.expectAlerts({ CoterieMemberDown: { instance: c.client } }, { fail: () => c.kill(), repair });
    await prometheus.expectAlerts(
      { CoterieNoLeader: { instance: a.client } },
      { fail: () => Promise.all([b.kill(), c.kill()]), repair },
    );
    await prometheus.expectAlerts({ CoterieDown: { job: 'shop' } }, { fail: () => cluster.killAll(), repair });
  });

  it('an alert fires and clears when a member that Prometheus does not scrape is killed', async (t) => {
    const cluster = await startCluster(t, 3);
    const [a, b, c] = cluster.nodes;
    const { memberId } = await eventually(() => c.status());
    await using prometheus = await Prometheus.start({ shop: [a.client, b.client] });
    await prometheus.expectAlerts(
      { CoterieMemberUnreachable: { To: BigInt(memberId).toString(16) } },
      { fail: () => c.kill(), repair: () => c.start() },
    );
  });

  it('an alert fires and clears when a member keeps crashing', async (t) => {
    const [node] = (await startCluster(t, 1)).nodes;
    // The rule's window is longer than five restarts on any machine.
    await using prometheus = await Prometheus.start(
      { shop: [node.client] },
      { secondsPerMinute: 60, secondsMax: 1_800, scrapeSeconds: 3 },
    );
    const fail = async () => {
      for (let crashes = 0; crashes < 5; crashes += 1) {
        const startedAt = await prometheus.untilData('process_start_time_seconds');
        await node.kill();
        await node.start();
        await prometheus.untilData(`process_start_time_seconds > ${startedAt}`);
      }
    };
    // Shorten the window, so that the crashes leave it sooner. It still holds enough scrapes to fire the alert.
    const repair = () => prometheus.rescale(DEFAULT_SCALE);
    await prometheus.expectAlerts({ CoterieMemberRestarting: { instance: node.client } }, { fail, repair });
  });

  it('an alert fires and clears when successive leaders stall', async (t) => {
    // With a shorter election timeout, a busy machine would cause extra elections, and the alert would not clear.
    const cluster = await startCluster(t, 3, ['--election-timeout=3s']);
    await using prometheus = await Prometheus.start(
      { shop: cluster.endpoints },
      { secondsPerMinute: 4, secondsMax: 60 },
    );
    const stallLeader = async () => {
      const leader = await cluster.leader();
      await leader.pause();
      await cluster.leader([leader]).finally(() => leader.resume());
    };
    await using stalls = whileDoing(stallLeader, 3_000);
    await prometheus.expectAlerts({ CoterieFrequentElections: { job: 'shop' } }, stalls);
  });

  it('an alert fires and clears when a peer link delays messages', async (t) => {
    const cluster = await startCluster(t, 2, ['--election-timeout=5s']);
    const [a, b] = cluster.nodes;
    await using prometheus = await Prometheus.start({ shop: cluster.endpoints });
    const delay = async () => {
      cluster.cutLink(a, b);
      await sleep(1_300);
      cluster.rejoin(a);
      await sleep(20);
    };
    await using delays = whileDoing(delay);
    await prometheus.expectAlerts({ CoterieSlowNetwork: { instance: a.client } }, delays);
  });

  it('an alert fires and clears when an idle shard becomes unavailable', async (t) => {
    const cluster = await startCluster(t, 3);
    const endpoints = `--endpoints=${cluster.endpoints}`;
    await succeed('shards', 'grow', '--at', 'm', endpoints);
    await succeed('shards', 'set', '--replicas', '1', '--moves', '0', endpoints);
    await succeed('shards', 'move', '2', 'c', endpoints);
    await using prometheus = await Prometheus.start({ shop: cluster.endpoints }, SLOW_SCRAPES);
    const holder = cluster.node('c');
    await prometheus.expectAlerts(
      { CoterieShardDown: { job: 'shop' } },
      { fail: () => holder.kill(), repair: () => holder.start() },
    );
  });

  it('an alert fires and clears when a replica diverges', async (t) => {
    const cluster = await startCluster(t, 3);
    const [a, b, c] = cluster.nodes;
    await c.stop();
    c.program = join(import.meta.dirname, 'diverging-member.fixture.ts');
    await cluster.startAll();
    await using store = connect(a.client, { discover: false, timeoutMs: PATIENCE_MS });
    await using prometheus = await Prometheus.start({ shop: cluster.endpoints });
    const repair = async () => {
      await c.kill();
      await succeed('member', 'remove', 'c', `--endpoints=${a.client},${b.client}`);
    };
    await prometheus.expectAlerts(
      { CoterieReplicasDiffer: { job: 'shop' } },
      { fail: () => store.put('key', 'right'), repair },
    );
  });

  it('an alert fires and clears when a certificate is about to expire', async (t) => {
    await using member = await startWithTls(t);
    await using prometheus = await Prometheus.start(
      { shop: [member.metrics] },
      { secondsPerMinute: 2, secondsMax: 20 },
    );
    await prometheus.expectAlerts(
      { CoterieCertificateExpiring: { kind: 'client' } },
      { fail: () => member.issue(20), repair: () => member.issue(365) },
    );
  });

  it('an alert fires and clears when the reader of the audit log exits', async (t) => {
    const [node] = (await startCluster(t, 1, ['--audit=writes'])).nodes;
    await using store = connect(node.client, { timeoutMs: PATIENCE_MS });
    await using prometheus = await Prometheus.start({ shop: [node.client] });
    await using _writes = keepDoing(() => store.put('key', 'value'));
    await prometheus.expectAlerts(
      { CoterieLogLinesDropped: { instance: node.client } },
      { fail: () => node.child.stderr?.destroy(), repair: () => node.kill().then(() => node.start()) },
    );
  });

  it('an alert fires and clears when a disk is slow', async (t) => {
    const [node] = (await startCluster(t, 1)).nodes;
    await using store = connect(node.client, { timeoutMs: PATIENCE_MS });
    await using prometheus = await Prometheus.start({ shop: [node.client] });
    await using _writes = keepDoing(() => store.put('key', 'value'));
    await using strace = new Subprocess('strace');
    const delayWrites = ['-f', '-o', '/dev/null', '-e', 'trace=pwrite64', '-e', 'inject=pwrite64:delay_exit=700ms'];
    await prometheus.expectAlerts(
      { CoterieSlowDisk: { instance: node.client }, CoterieSlowRequests: { instance: node.client } },
      { fail: () => strace.spawn(tool('strace'), [...delayWrites, '-p', `${node.pid}`]), repair: () => strace.stop() },
    );
  });

  it('an alert fires and clears when a disk hangs', async (t) => {
    const disk = new HangingDisk(t);
    const [node] = (await startCluster(t, 1)).nodes;
    await using store = connect(node.client, { timeoutMs: PATIENCE_MS });
    await using prometheus = await Prometheus.start({ shop: [node.client] });
    await using _writes = keepDoing(() => store.put('key', 'value'));
    await prometheus.expectAlerts(
      { CoterieDiskStalled: { instance: node.client } },
      { fail: () => disk.hang(node.directory), repair: () => disk.recover() },
    );
  });

  it("an alert fires and clears when another program fills an idle member's disk", async (t) => {
    const { node, disk } = await startOnSmallDisk(t, 100);
    await using prometheus = await Prometheus.start({ shop: [node.client] });
    const ballast = join(disk, 'ballast');
    const fail = () => {
      const { bavail, bsize } = statfsSync(disk);
      writeFileSync(ballast, new Uint8Array(bavail * bsize - 5 * MEGABYTE));
    };
    await prometheus.expectAlerts(
      {
        CoterieDiskAlmostFull: { instance: node.client },
        CoterieDiskFull: { instance: node.client },
        CoterieWritesRefused: { cause: 'disk' },
      },
      { fail, repair: () => rmSync(ballast) },
    );
  });

  it('alerts fire and clear when the quota is nearly used, and then exceeded', async (t) => {
    const [node] = (await startCluster(t, 1, ['--quota=10MB'])).nodes;
    await using store = connect(node.client, { timeoutMs: PATIENCE_MS });
    await using prometheus = await Prometheus.start({ shop: [node.client] });
    const write = () => store.put('key', new Uint8Array(MEGABYTE / 10));
    const fill = async (megabytes: number) => {
      for (let count = 0; count < 10 * megabytes; count += 1) await write();
    };
    const compact = async () => store.compact((await store.delete('key')).revision);
    await prometheus.expectAlerts({ CoterieQuotaAlmostFull: {} }, { fail: () => fill(8.5), repair: compact });
    assert(!(await prometheus.everFired()).includes('CoterieWritesRefused'));

    await using writes = whileDoing(write, 50);
    const repair = async () => {
      await writes.repair();
      await compact();
      await succeed('alarm', 'disarm', `--endpoints=${node.client}`);
    };
    await prometheus.expectAlerts(
      { CoterieWritesRefused: { cause: 'quota' }, CoterieRequestsFailing: { job: 'shop' } },
      { fail: writes.fail, repair },
    );
  });

  it('an alert fires and clears when clients leak leases', async (t) => {
    const [node] = (await startCluster(t, 1)).nodes;
    await using store = connect(node.client, { timeoutMs: PATIENCE_MS });
    const [first] = await leaveLeases(store, LEASES_WARNING - 1);
    await using prometheus = await Prometheus.start({ shop: [node.client] });
    await prometheus.expectAlerts(
      { CoterieLeasesAlmostFull: { job: 'shop' } },
      { fail: () => leaveLeases(store, 1), repair: () => first.close() },
    );
  });

  it('an alert fires when backups stop, but not when the member that served the last backup restarts', async (t) => {
    const cluster = await startCluster(t, 2);
    const [a, b] = cluster.nodes;
    const directory = temporaryDirectory(t);
    const backUp = ({ client }: TestNode) => succeed('backup', `${directory}/`, `--endpoints=${client}`);
    // Keep taking backups, so that there is a recent one until the failure, however long the start takes.
    await using backups = keepDoing(() => backUp(a), 5_000);
    await using prometheus = await Prometheus.start({ shop: cluster.endpoints });
    const fail = async () => {
      await backups[Symbol.asyncDispose]();
      await backUp(a);
      const servedAt = (await scrape(a.client)).get(LAST_BACKUP);
      await prometheus.untilData(`${LAST_BACKUP} == ${servedAt}`);
      const knownAt = Date.now() / 1_000;
      await a.stop();
      await a.start();
      const activeAt = await prometheus.untilData(`ALERTS_FOR_STATE{alertname="CoterieNoRecentBackup"} > ${knownAt}`);
      assert(activeAt >= Math.floor(servedAt) + DEFAULT_SCALE.secondsMax);
    };
    await prometheus.expectAlerts({ CoterieNoRecentBackup: { job: 'shop' } }, { fail, repair: () => backUp(b) });
  });

  it('alerts fire and clear when `backup --follow` loses its destination, and later exits', async (t) => {
    const cluster = await startCluster(t, 1);
    await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    await using _writes = keepDoing(() => store.put('key', 'value'));
    const [destination, metrics] = [breakableDestination(t), await freeAddress()];
    await using uploader = new Subprocess('uploader');
    await follow(uploader, cluster, destination.to, metrics);
    await using prometheus = await Prometheus.start({ shop: [...cluster.endpoints, metrics] });
    await prometheus.expectAlerts(
      { CoterieContinuousBackupFailing: { job: 'shop' }, CoterieContinuousBackupLagging: { job: 'shop' } },
      destination,
    );
    await prometheus.expectAlerts(
      { CoterieContinuousBackupStopped: { job: 'shop' } },
      { fail: () => uploader.kill(), repair: () => follow(uploader, cluster, destination.to, metrics) },
    );
  });

  it("an alert fires and clears when an embedded store's continuous backup loses its destination", async (t) => {
    const { to, ...failure } = breakableDestination(t);
    const { store, metrics } = await openEmbedded(temporaryDirectory(t), { keepHistory: '1h', backup: { to } });
    await using _store = store;
    await using _writes = keepDoing(() => store.put('key', 'value'));
    await using prometheus = await Prometheus.start({ app: [metrics] });
    await prometheus.untilData('coterie_continuous_backup_last_full_timestamp_seconds > 0');
    await prometheus.expectAlerts(
      { CoterieContinuousBackupFailing: { job: 'app' }, CoterieContinuousBackupLagging: { job: 'app' } },
      failure,
    );
  });

  it('an alert fires for a due job in a queue without workers, but not in a paused queue', async (t) => {
    const { store, metrics } = await openEmbedded(temporaryDirectory(t));
    await using _store = store;
    const [mail, paused] = [store.queue('mail'), store.queue('paused')];
    await paused.pause();
    await paused.add('first');
    await using prometheus = await Prometheus.start({ app: [metrics] });
    await prometheus.expectAlerts(
      { CoterieJobsOverdue: { queue: 'mail' } },
      { fail: () => mail.add('reminder', { delayMs: 1 }), repair: () => mail.work(() => {}) },
    );
  });

  it('an alert fires and clears when finished queues pile up', async (t) => {
    const [node] = (await startCluster(t, 1)).nodes;
    await using store = connect(node.client, { timeoutMs: PATIENCE_MS });
    await using prometheus = await Prometheus.start({ shop: [node.client] }, { ...SLOW_SCRAPES, secondsMax: 20 });
    await prometheus.expectAlerts(
      { CoterieMetricsIncomplete: { kind: 'queues' } },
      {
        fail: () => leaveFinishedQueues(store, FINISHED_QUEUES_MAX + 1),
        repair: () => store.delete({ prefix: 'queue/finished' }),
      },
    );
  });

  it("alerts fire and clear when an embedded store's job and cron fail, and when the cron has no runner", async (t) => {
    const { store, metrics } = await openEmbedded(temporaryDirectory(t));
    await using _store = store;
    let isBroken = false;
    const handler = () => assert(!isBroken);
    const options = { onError() {} };
    const mail = store.queue('mail', { attempts: 1 });
    mail.work(handler, options);
    const cron = await store.cron('report', EVERY_SECOND, handler, options);
    await using prometheus = await Prometheus.start({ app: [metrics] });
    await prometheus.expectAlerts(
      { CoterieJobsFailed: { queue: 'mail' }, CoterieCronFailing: { cron: 'report' } },
      {
        fail() {
          isBroken = true;
          return mail.add('welcome');
        },
        repair() {
          isBroken = false;
          return mail.retry();
        },
      },
    );
    await prometheus.expectAlerts(
      { CoterieCronOverdue: { cron: 'report' } },
      { fail: () => cron.close(), repair: () => store.cron('report', EVERY_SECOND, handler, options) },
    );
  });
});

describe('healthy stores', { skip }, () => {
  it('healthy stores fire no alert, even in a rolling restart, and every dashboard query has data', async (t) => {
    const directory = temporaryDirectory(t);
    const cluster = await startCluster(t, 3, ['--quota=1GB']);
    const sharded = await startCluster(t, 3);
    await succeed('shards', 'grow', '--at', 'm', `--endpoints=${sharded.endpoints}`);
    await using secure = await startWithTls(t);
    const embedded = await openEmbedded(join(directory, 'embedded'));
    await using _embedded = embedded.store;
    const metrics = await freeAddress();
    await using uploader = new Subprocess('uploader');
    await follow(uploader, cluster, join(directory, 'backup'), metrics);
    const scale = { secondsPerMinute: 10, secondsMax: Number.POSITIVE_INFINITY };
    await using prometheus = await Prometheus.start(
      {
        shop: [...cluster.endpoints, metrics],
        sharded: sharded.endpoints,
        secure: [secure.metrics],
        embedded: [embedded.metrics],
      },
      scale,
    );
    await sleep(60_000);
    await assertNoneHasFired(t, prometheus);

    await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    const mail = store.queue('mail');
    mail.work(() => {});
    await store.cron('report', EVERY_SECOND, () => {});
    await using _load = keepDoing(() => mail.add('welcome'));
    let restartMsMax = 0;
    for (const each of [cluster, sharded]) {
      const remaining = new Set(each.nodes);
      while (remaining.size > 0) {
        // Restarting the leader whenever possible causes the most elections.
        const leader = await each.leader();
        const [node] = remaining.has(leader) ? [leader] : remaining;
        remaining.delete(node);
        const stoppedAtMs = performance.now();
        await node.stop();
        await node.start();
        await eventually(async () => (await fetch(`http://${node.client}/readyz`)).ok);
        restartMsMax = Math.max(restartMsMax, performance.now() - stoppedAtMs);
      }
    }

    const jobOf = (query: string): string => {
      if (query.includes('coterie_groups')) return 'sharded';
      return query.includes('coterie_certificate') ? 'secure' : 'shop';
    };
    for (const query of dashboardQueries('30s')) await prometheus.untilData(query.replaceAll('$job', jobOf(query)));
    await assertNoneHasFired(t, prometheus, firedBySlowRestart(restartMsMax / 1_000 / scale.secondsPerMinute));
  });
});
