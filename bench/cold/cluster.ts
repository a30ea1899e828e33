/**
 * Whether a cold cluster of three stays available under load and maintenance. Each member has limits of its own.
 *
 * - A client without limits holds a lock, and sends ten reads and ten writes a second (`probe.ts`).
 * - The replicas' comparison runs in every scenario, because the members have just restarted. `idle` shows it alone.
 * - Elections are those that a member won. The probe goes on for the lock's TTL after the work, to see late effects.
 * - The bytes are those of all members, including a new one.
 * - Overwrites move rows to other pages, so a reused cluster slowly becomes more fragmented.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { figure, printTable } from '../markdown.ts';
import { Cgroups } from './cgroups.ts';
import { anyKey, repeat } from './entries.ts';
import { Member } from './member.ts';
import { checkedGet, compactAll } from './operations.ts';
import { secondsCell, timed } from './outcome.ts';
import { LOCK_TTL_SECONDS, PROBE_TIMEOUT_MS, Probe } from './probe.ts';
import type { Setup, Side } from './setup.ts';
import { type Cluster, startColdCluster } from './three-members.ts';

const GETS = 10_000;
const GETS_IN_FLIGHT = 2_000;
const COMPACTED_OVERWRITES = 40_000;
/** A scrape samples the history, so there must be some. */
const SCRAPED_OVERWRITES = 2_000;
/** A small store gets fewer overwrites. */
const OVERWRITTEN_SHARE_MAX = 1 / 20;

interface Context {
  readonly setup: Setup;
  readonly cluster: Cluster;
  /** A member that has not been started, and its limits. */
  readonly spare: { readonly member: Member; readonly cgroups: Cgroups };
}

interface Scenario {
  readonly title: string;
  /** Of random keys, before the cluster is made cold. */
  readonly overwrites?: number;
  readonly work: (context: Context) => Promise<unknown>;
}

export const CLUSTER_SCENARIOS: Readonly<Record<string, Scenario>> = {
  idle: { title: "Only the replicas' comparison", work: ({ setup }) => delay(setup.durationMs) },
  gets: { title: `Gets, ${figure(GETS_IN_FLIGHT)} at a time`, work: getConcurrently },
  compaction: { title: 'Compaction', overwrites: COMPACTED_OVERWRITES, work: compact },
  backup: { title: 'Backup', work: ({ cluster }) => cluster.command('backup', '-') },
  scrape: { title: 'Scrape of each member', overwrites: SCRAPED_OVERWRITES, work: scrape },
  join: { title: 'New member', work: addMember },
};

export async function measureCluster(setup: Setup, sides: readonly Side[], names: readonly string[]): Promise<void> {
  const rows: string[][] = [];
  for (const [name, scenario] of Object.entries(CLUSTER_SCENARIOS)) {
    if (!names.includes(name)) continue;
    for (const side of sides) {
      console.error(`cluster/${name}, ${side.title} ...`);
      const cells = await run(setup, side, scenario).catch(failedCells);
      console.error(cells.join(' | '));
      rows.push([`${scenario.title}, ${side.title}`, ...cells]);
    }
  }
  printTable(
    ['Cold cluster', 'Seconds', 'Elections', 'Lost locks', 'Failed probes', 'Slowest probe, ms', 'MB read a second'],
    rows,
  );
}

async function run(setup: Setup, side: Side, { overwrites = 0, work }: Scenario): Promise<string[]> {
  await using empty = await mkdtempDisposable(join(setup.scratch, 'new-'));
  const overwritesMax = Math.ceil(OVERWRITTEN_SHARE_MAX * setup.keys);
  await using cluster = await startColdCluster(setup, side, Math.min(overwrites, overwritesMax));
  using cgroups = new Cgroups(setup);
  // A cluster never reuses the name of a removed member.
  await using member = await Member.create(setup, side, `new-${Date.now()}`, empty.path);
  const elections = (): number => [...cluster.members, member].reduce((sum, each) => sum + each.electionsWon, 0);

  await cluster.connect(setup.limitMs).put('started', ''); // waits for a leader
  const probe = await Probe.start(cluster.connect(PROBE_TIMEOUT_MS), setup.limitMs);
  const electionsBefore = elections();
  const outcome = await timed(setup.limitMs, [...cluster.cgroups, cgroups], () =>
    work({ setup, cluster, spare: { member, cgroups } }),
  );
  await delay(Math.min(1_000 * LOCK_TTL_SECONDS, setup.durationMs));
  const { lostLocks, probes, failedProbes, slowestMs } = await probe.stop();
  const ended = cluster.members.find(({ isRunning }) => !isRunning);
  const failure = outcome.failure ?? (ended === undefined ? null : `FAILED: member ${ended.name} has ended`);
  return [
    secondsCell({ ...outcome, failure }),
    String(elections() - electionsBefore),
    String(lostLocks),
    `${failedProbes} of ${probes}`,
    figure(slowestMs),
    figure(outcome.readBytes / 1e6 / outcome.seconds),
  ];
}

/** A cluster that does not start must not cost the results of the other scenarios. */
function failedCells(error: unknown): string[] {
  console.error(error, '\nIf a member cannot use its data, delete the cluster in --data to have it prepared again.');
  process.exitCode = 1;
  return ['FAILED: could not start', '-', '-', '-', '-', '-'];
}

function getConcurrently({ setup: { keys, limitMs }, cluster }: Context): Promise<void> {
  const store = cluster.connect(limitMs);
  return repeat(Math.min(GETS, keys), GETS_IN_FLIGHT, () => checkedGet(store, anyKey(keys)));
}

async function compact({ setup, cluster }: Context): Promise<void> {
  const revision = await compactAll(cluster.connect(setup.limitMs));
  await Promise.all(cluster.members.map((member) => member.untilSwept(revision)));
}

async function scrape({ cluster }: Context): Promise<void> {
  await Promise.all(
    cluster.members.map(async ({ client }) => {
      const response = await fetch(`http://${client}/metrics`);
      assert.match(await response.text(), /^coterie_history_bytes /m);
    }),
  );
}

async function addMember({ cluster, spare }: Context): Promise<void> {
  const [first] = cluster.members;
  assert(first !== undefined, 'a cluster has members');
  await spare.member.join(spare.cgroups, first, cluster.sparePeerAddress);
}
