import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { shardableNode } from '../../sharding/node.ts';
import { GroupReplica } from '../../sharding/shard/replica.ts';
import { parseScenario } from '../parse-scenario.ts';
import { DAY_MS, drawIncidents } from './failures.ts';
import { htmlReport } from './html-report.ts';
import { FAILURE_KINDS, type FailureKind, resized, type YearScenario } from './scenario.ts';
import type { YearSummary } from './summary.ts';
import { textReport } from './text-report.ts';
import { Year } from './year.ts';

const FILE = new URL('../../../../scenarios/year-of-a-cluster.jsonc', import.meta.url);

function shipped(): YearScenario {
  const scenario = parseScenario(readFileSync(FILE, 'utf8'), 'year-of-a-cluster');
  if (scenario.system !== 'year') throw new Error('the shipped year is about a cluster');
  return scenario;
}

/**
 * Returns a ten-day scenario for a small cluster, with only the given numbers of failures. Overheating affects every
 * machine.
 */
function hardDays(machines: number, counts: Partial<Record<FailureKind, number>>): YearScenario {
  const scenario = resized(shipped(), machines);
  const failures = { ...scenario.failures, overheating: { ...scenario.failures.overheating, share: 1 } };
  for (const kind of FAILURE_KINDS) failures[kind] = { ...failures[kind], count: 36.5 * (counts[kind] ?? 0) };
  return { ...scenario, days: 10, racks: 6, groups: Math.ceil(machines / 5), failures };
}

function simulated(year: Year, stretches = Number.POSITIVE_INFINITY): YearSummary {
  const run = year.run();
  for (let played = 0; ; played += 1) {
    const next = run.next(played < stretches);
    if (next.done) return next.value;
  }
}

test('the bundled year scenario has the published failure counts', () => {
  const incidents = drawIncidents(shipped(), 1);
  const count = (kind: FailureKind): number => incidents.filter((incident) => incident.kind === kind).length;
  assert.deepEqual(
    (['powerUnit', 'rackMove', 'rackFailure', 'lossyRack', 'routerReload', 'routerFailure'] as const).map(count),
    [1, 1, 20, 5, 12, 3],
  );
  assert.deepEqual([count('machineFailure'), count('diskFailure'), count('blip')], [1000, 3000, 36]);
  assert.equal(count('rewiring'), 100, '5% of 2,000 machines');
  assert.equal(count('connectivityLoss'), 4 * 30, 'four maintenances, every minute of half an hour');
  const hot = Array.from({ length: 40 }, (_, seed) => drawIncidents(shipped(), seed)).filter((incidents) =>
    incidents.some(({ kind }) => kind === 'overheating'),
  );
  assert.ok(hot.length > 8 && hot.length < 32, `it got too hot in ${hot.length} of 40 years`);
  const [down] = incidents.filter(({ kind }) => kind === 'powerUnit');
  assert.ok(down?.type === 'down' && down.machines.length >= 500 && down.machines.length <= 1000);
});

test('every group, including the core, is spread over five racks, with no majority on one power unit', () => {
  const year = new Year({ ...hardDays(36, {}), racks: 12 }, 3);
  simulated(year);
  for (const group of [0, ...year.groups]) {
    const racks = year.cluster.machines
      .filter(({ node }) => year.cluster.replicasOf(group).includes(node ?? ''))
      .map(({ rack }) => rack);
    assert.equal(new Set(racks).size, 5);
    for (let unit = 0; unit < 3; unit += 1) assert.ok(racks.filter((rack) => rack % 3 === unit).length <= 2);
  }
});

test('under frequent failures no acknowledged write is lost, the store heals, and each group serves as soon as it can', () => {
  const counts = {
    overheating: 1,
    powerUnit: 1,
    rackFailure: 3,
    routerFailure: 2,
    blip: 14,
    machineFailure: 10,
    diskFailure: 12,
  };
  const year = new Year(hardDays(30, counts), 1);
  const summary = simulated(year);
  const { acknowledgedWrites, transactions, joins, moves, longest } = summary;
  assert.deepEqual([summary.failure, summary.lostWrites], [null, 0]);
  assert.ok(
    acknowledgedWrites > 500 && transactions > 100,
    `${acknowledgedWrites} writes, ${transactions} transactions`,
  );
  assert.ok(joins >= 10 && moves > joins, `${joins} new nodes, ${moves} moves`);
  assert.equal(year.cluster.membership.removed.length, joins);
  assert.ok(longest !== null && longest.toMs - longest.fromMs > DAY_MS, 'it was too hot for a day');
  assert.equal(longest.cause, 'overheating');
  assert.ok(summary.downMs < summary.downWithoutMajorityMs + 30 * 60_000);
  assert.match(textReport(year, summary), /lost writes +0\n/);
  assert.match(htmlReport(year, summary), /lost writes +0\n/);
});

test('the same seed gives the same simulated year, which is audited even if it is stopped early', () => {
  const year = () => simulated(new Year(hardDays(12, { lossyRack: 3, diskFailure: 3 }), 5), 5);
  const summary = year();
  assert.ok(summary.failure === null && summary.days < 10);
  assert.deepEqual(summary, year());
});

test('the audit detects lost writes in a store whose groups forget all but their first votes', () => {
  class Forgetful extends GroupReplica {
    override onRecord(record: Parameters<GroupReplica['onRecord']>[0]): void {
      if (record.type !== 'accepted' || record.vote.slot < 10) super.onRecord(record);
    }
  }
  const scenario = hardDays(10, { overheating: 1, blip: 8 });
  const year = new Year(scenario, 1, (options) => shardableNode({ ...options, groupReplica: Forgetful }));
  assert.equal(simulated(year).failure?.property, 'noAcknowledgedWriteIsLost');
});
