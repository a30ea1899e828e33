import type { GroupId } from '../../api/shard.ts';
import type { Cluster } from './cluster.ts';
import type { Incident } from './failures.ts';

/** The start or end of an incident, at a time within the year. */
export interface IncidentEdge {
  readonly type: 'begin' | 'end';
  readonly incident: Incident;
  readonly atMs: number;
}

/**
 * One simulated stretch of the year: the incident starts and ends (`edges`) that are applied together, and the calendar
 * time until the next phase.
 */
export interface Phase {
  readonly edges: readonly IncidentEdge[];
  readonly lengthMs: number;
}

/**
 * Splits a year into phases. It is lazy, because batching depends on the replica placement after the earlier phases. A
 * phase costs the same to simulate for one failed machine as for twenty, so consecutive single-machine failures are
 * batched, as long as the batch costs no group its quorum.
 *
 *     the year      a───a   b──b  c────c     RACK─────────RACK   d──d
 *     simulated     abc fail · abc are back · RACK fails · RACK is back · d fails · d is back
 */
export function* splitIntoPhases(incidents: readonly Incident[], endMs: number, cluster: Cluster): Generator<Phase> {
  const singles = incidents.filter((incident) => isSingle(incident) && incident.fromMs < endMs);
  const wide = incidents.filter((incident) => !isSingle(incident) && incident.fromMs < endMs);
  const edges = Map.groupBy([...wide.map((one) => endOf(one, endMs)), ...wide.map(beginOf)], ({ atMs }) => atMs);
  const times = [...new Set([...edges.keys(), endMs])].sort((a, b) => a - b);
  for (const [index, atMs] of times.entries()) {
    while ((singles[0]?.fromMs ?? atMs) < atMs) {
      const some = singles.splice(0, countBatchable(singles, atMs, cluster));
      yield { edges: some.map(beginOf), lengthMs: Number.POSITIVE_INFINITY };
      yield { edges: some.map((one) => endOf(one, atMs)), lengthMs: Number.POSITIVE_INFINITY };
    }
    yield { edges: edges.get(atMs) ?? [], lengthMs: (times[index + 1] ?? Number.POSITIVE_INFINITY) - atMs };
  }
}

/**
 * Returns how many incidents from the front of the list can be simulated at once. They must start before `beforeMs`,
 * and must not together take away any group's quorum.
 */
function countBatchable(incidents: readonly Incident[], beforeMs: number, cluster: Cluster): number {
  const hits = new Map<GroupId, number>();
  for (const [index, incident] of incidents.entries()) {
    const groups = cluster.groupsHitBy(incident);
    for (const group of groups) hits.set(group, (hits.get(group) ?? 0) + 1);
    const isTooMuch = groups.some((group) => hits.get(group) !== 1 && !cluster.hasMajority(group, hits.get(group)));
    if (incident.fromMs >= beforeMs || isTooMuch) return index;
  }
  return incidents.length;
}

function isSingle({ kind }: Incident): boolean {
  return kind === 'machineFailure' || kind === 'diskFailure' || kind === 'rewiring';
}

function beginOf(incident: Incident): IncidentEdge {
  return { type: 'begin', incident, atMs: incident.fromMs };
}

function endOf(incident: Incident, latestMs: number): IncidentEdge {
  return { type: 'end', incident, atMs: Math.min(incident.toMs, latestMs) };
}
