import type { Failure } from '../../../lab/scenarios/trial.ts';
import type { GroupId } from '../../api/shard.ts';
import type { Clients } from './clients.ts';
import type { Cluster } from './cluster.ts';
import { DAY_MS, type Interval } from './failures.ts';
import { FAILURE_KINDS, type FailureKind } from './scenario.ts';
import type { Year } from './year.ts';

export interface Outage extends Interval {
  readonly group: GroupId;
  readonly cause: FailureKind;
  /**
   * Whether the outage included a loss of quorum: clients could not reach a majority of this group, or of the core
   * group on which all groups depend.
   */
  readonly lacksMajority: boolean;
}

export interface GroupSummary {
  readonly group: GroupId;
  readonly outages: readonly Outage[];
  readonly downMs: number;
  readonly availability: number;
}

export interface KindSummary {
  readonly kind: FailureKind;
  readonly incidents: number;
  readonly outages: number;
  readonly downMs: number;
  readonly longestMs: number;
}

/** The results of a simulated year, or of the part that ran. */
export interface YearSummary extends Readonly<Clients['counts'] & Cluster['counts']> {
  readonly failure: Failure | null;
  readonly days: number;
  readonly simulatedMs: number;
  readonly steps: number;
  readonly groups: readonly GroupSummary[];
  readonly availability: { readonly mean: number; readonly median: number; readonly least: number };
  readonly downMs: number;
  readonly downWithoutMajorityMs: number;
  readonly longest: Outage | null;
  readonly kinds: readonly KindSummary[];
}

export function summarise(year: Year): YearSummary {
  const { clients, cluster, outages, reachedMs } = year;
  const shareUp = (downMs: number): number => 1 - downMs / Math.max(1, reachedMs);
  const byGroup = Map.groupBy(outages, ({ group }) => group);
  const groups = year.groups.map((group) => {
    const own = byGroup.get(group) ?? [];
    return { group, outages: own, downMs: totalMs(own), availability: shareUp(totalMs(own)) };
  });
  const shares = groups.map(({ availability }) => availability).sort((a, b) => a - b);
  const downMs = totalMs(outages);
  return {
    failure: clients.failure,
    days: Math.floor(reachedMs / DAY_MS),
    simulatedMs: cluster.simulation.nowMs,
    steps: cluster.simulation.statistics.steps,
    ...clients.counts,
    ...cluster.counts,
    groups,
    availability: {
      mean: shareUp(downMs / groups.length),
      median: shares[shares.length >> 1] ?? 1,
      least: shares[0] ?? 1,
    },
    downMs,
    downWithoutMajorityMs: totalMs(outages.filter(({ lacksMajority }) => lacksMajority)),
    longest: longestFirst(outages)[0] ?? null,
    kinds: FAILURE_KINDS.map((kind) => summariseKind(year, kind)),
  };
}

function summariseKind({ incidents, outages, reachedMs }: Year, kind: FailureKind): KindSummary {
  const own = outages.filter(({ cause }) => cause === kind);
  return {
    kind,
    incidents: incidents.filter((incident) => incident.kind === kind && incident.fromMs <= reachedMs).length,
    outages: own.length,
    downMs: totalMs(own),
    longestMs: totalMs(longestFirst(own).slice(0, 1)),
  };
}

function longestFirst(outages: readonly Outage[]): Outage[] {
  return outages.toSorted((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
}

function totalMs(intervals: readonly Interval[]): number {
  return intervals.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
}
