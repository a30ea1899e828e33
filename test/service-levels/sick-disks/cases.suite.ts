/** The budgets for sick disks, from "A member's disk is stalled" in docs/operations/troubleshooting.md. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RunningMember } from '../../../src/store/server/member/member.ts';
import { probe } from '../../../src/store/server/services/http/probes.ts';
import { type ClusterOptions, type DiskFault, FAULTS, type Role, replicasOf, SickCluster } from './cluster.ts';
import { Load, ROAMING, type Sample } from './load.ts';

export type FaultName = keyof typeof FAULTS;
export const FAULT_NAMES = Object.keys(FAULTS) as FaultName[];

const RECOVERY_MS = 10_000;
const PASSING_STALL_MS = 8_000;
/** Fills a leader's flush buffers in ten seconds. */
const BULK_MIB_PER_SECOND = 8;
/** An operation that takes longer counts as held up. */
const LATENCY_MS_MAX = 1_500;
const FAULT_MS = 60_000;

export function withLoad<R>(
  options: ClusterOptions,
  body: (cluster: SickCluster, members: RunningMember[], load: Load) => Promise<R>,
  mibPerSecond = BULK_MIB_PER_SECOND,
): Promise<R> {
  return SickCluster.run(options, (cluster) => {
    const members = cluster.byRole;
    return Load.run(cluster, members, mibPerSecond, (load) => body(cluster, members, load));
  });
}

/** Returns the status codes of `/livez`, `/health?serializable=true`, `/readyz` and `/health`. */
export function probes(member: RunningMember): Promise<number[]> {
  const paths = ['/livez', '/health?serializable=true', '/readyz', '/health'];
  return Promise.all(paths.map(async (path) => (await probe(member, new URL(path, 'http://member'))).status));
}

/** Returns each breach of the budget for one member whose disk stays sick. */
export function runLastingFault(options: ClusterOptions, fault: DiskFault, mibPerSecond?: number): Promise<string[]> {
  const isHung = Object.values(fault).includes(Number.POSITIVE_INFINITY);
  const run = async (cluster: SickCluster, [sick, ...healthy]: RunningMember[], load: Load): Promise<string[]> => {
    const fromMs = cluster.nowMs;
    const cure = cluster.sicken(sick, fault);
    await cluster.sleep(FAULT_MS / 2);
    const halfway = cluster.buffersOf(sick);
    await cluster.sleep(FAULT_MS / 2);
    const atEnd = cluster.buffersOf(sick);
    const isHoldingUp = sick.waits.diskMs >= RECOVERY_MS;
    const [ownProbes, otherProbes] = await Promise.all([probes(sick), probes(healthy[0])]);
    const samples = load.samples.filter(
      ({ client, startMs }) =>
        ROAMING.includes(client) && startMs >= fromMs && startMs < fromMs + FAULT_MS - RECOVERY_MS,
    );
    const breaches = [
      ...findOutages(samples, isHung),
      ...load.lostLocks.filter((client) => ROAMING.includes(client)).map((client) => `${client} lost a lock`),
      ...(isHung ? findGrowth(halfway, atEnd) : []),
      ...(atEnd.logMib > 200 ? [`the log in memory has ${atEnd.logMib} MiB`] : []),
    ];
    const firstCutMs = cluster.cutOffAtMs.get(sick.name) ?? Number.POSITIVE_INFINITY;
    if (cluster.elected.some(({ member, atMs }) => member === sick.name && atMs > firstCutMs))
      breaches.push('leadership returned');
    if (isHoldingUp && `${ownProbes}` !== '200,200,503,503') breaches.push(`its probes gave ${ownProbes}`);
    if (otherProbes.some((status) => status !== 200)) breaches.push(`the probes of a peer gave ${otherProbes}`);
    if (healthy.some(({ name }) => cluster.cutOffAtMs.has(name))) breaches.push('a healthy member cut itself off');
    cure();
    await cluster.until('the member has returned', () => sick.hasLeader);
    if (!(await sick.catchUp(FAULT_MS))) breaches.push('the member did not catch up');
    return breaches;
  };
  return withLoad(options, run, mibPerSecond);
}

/**
 * All operations must recover within ten seconds of the first that is held up. A disk that is merely slow catches up,
 * so its member returns, and may cause one more outage before it stays away.
 */
function findOutages(samples: readonly Sample[], isHung: boolean): string[] {
  const outages: { fromMs: number; untilMs: number }[] = [];
  const heldUp = samples.filter(({ startMs, doneMs }) => doneMs - startMs > LATENCY_MS_MAX);
  const stuck = heldUp.filter(({ doneMs, error }) => error === null && doneMs === Number.POSITIVE_INFINITY);
  for (const { startMs, doneMs } of heldUp) {
    const untilMs = Number.isFinite(doneMs) ? doneMs : startMs;
    const last = outages.at(-1);
    if (last !== undefined && (isHung || startMs - last.untilMs < LATENCY_MS_MAX))
      last.untilMs = Math.max(last.untilMs, untilMs);
    else outages.push({ fromMs: startMs, untilMs });
  }
  return [
    ...new Set(stuck.map(({ client, operation }) => `a ${operation} of ${client} never ended`)),
    ...outages
      .filter(({ fromMs, untilMs }) => untilMs - fromMs > RECOVERY_MS)
      .map(({ fromMs, untilMs }) => `operations were held up for ${Math.round(untilMs - fromMs)} ms`),
    ...(outages.length > 2 ? [`${outages.length} outages`] : []),
  ];
}

/** The allowance is for the pre-votes since the last tick. */
function findGrowth(before: Record<string, number>, after: Record<string, number>): string[] {
  return Object.keys(after)
    .filter((buffer) => after[buffer] > before[buffer] + 20)
    .map((buffer) => `${buffer} grew from ${before[buffer]} to ${after[buffer]}`);
}

export function testLastingFault(role: Role, fault: FaultName, seed = 1): void {
  test(`the store survives the fault "${fault}" on the member "${role}" (seed ${seed})`, async () => {
    assert.deepEqual(await runLastingFault({ role, seed }, FAULTS[fault]), []);
  });
}

export function testPassingStall(role: Role, fault: FaultName, rounds: number): void {
  test(`${rounds} passing stall(s) of the kind "${fault}" on the member "${role}" fail no read, lose no lock and move no replica`, () =>
    withLoad({ role, seed: 2 }, async (cluster, [sick], load) => {
      const placement = () => (cluster.isSharded ? [...cluster.map.groups].map(([, { replicas }]) => replicas) : []);
      const before = structuredClone(placement());
      for (let round = 1; round <= rounds; round += 1) {
        const cure = cluster.sicken(sick, FAULTS[fault]);
        await cluster.sleep(PASSING_STALL_MS);
        cure();
        await cluster.sleep(round < rounds ? 120_000 - PASSING_STALL_MS : 2 * RECOVERY_MS);
      }
      // Within 8 s, a flush may not fall far enough behind, and a slow disk may have little to write.
      if (fault === 'disk' || fault === 'log')
        assert(cluster.cutOffAtMs.has(sick.name), 'the member must have been cut off');
      assert.deepEqual(failedReads(load, cluster.nowMs - RECOVERY_MS), []);
      assert.deepEqual(load.lostLocks, []);
      assert.deepEqual(placement(), before);
      assert.deepEqual(await probes(sick), [200, 200, 200, 200]);
    }));
}

/** Returns the operation and client of each failed get or watch that began before `untilMs`. */
export function failedReads({ samples }: Load, untilMs: number): string[] {
  const reads = samples.filter(({ operation, startMs }) => ['get', 'watch'].includes(operation) && startMs < untilMs);
  const failed = reads.filter(({ doneMs }) => doneMs === Number.POSITIVE_INFINITY);
  return [...new Set(failed.map(({ client, operation }) => `${operation} of ${client}`))];
}

export function leads(member: RunningMember): boolean {
  return replicasOf(member).some(({ isLeader }) => isLeader);
}
