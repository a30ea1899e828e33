/**
 * The one list of rules that decide what is wrong with a store. `coterie status`, `coterie doctor`, the first page of
 * a console and a member's log all report its findings, and differ only in their view of the cluster.
 */
import { TWO_CLUSTERS_ADVICE } from '../api/calls/member-warnings.ts';
import type { MemberStatus } from '../api/member-status.ts';
import { checkGroupLeaders, checkLag, checkLeader, checkReachability, checkStalls } from './availability.ts';
import { checkDisks, checkFragmentation, checkHistory, checkLeases, checkSpace } from './capacity.ts';
import { type ClusterView, listNames } from './cluster-view.ts';
import {
  checkCertificates,
  checkLeaderDomain,
  checkReleases,
  checkReplicaCounts,
  checkVoterCount,
} from './configuration.ts';
import { checkContinuousBackup, checkCorruption, checkDamage, checkUnfinishedOperations } from './data.ts';
import { type Finding, problem } from './finding.ts';

/** A health check. It yields no finding if the view lacks the data that it needs. */
type Rule = (view: ClusterView) => Iterable<Finding>;

/** The most severe come first, and a cause comes before its effects. */
const RULES: readonly Rule[] = [
  checkCorruption,
  checkDamage,
  checkStalls,
  checkReleases,
  checkReachability,
  checkLeader,
  checkLag,
  checkUnfinishedOperations,
  checkGroupLeaders,
  checkSpace,
  checkReplicaCounts,
  checkLeases,
  checkDisks,
  checkCertificates,
  checkContinuousBackup,
  checkLeaderDomain,
  checkHistory,
  checkFragmentation,
  checkVoterCount,
];

/** Returns the problems, and then the notes. */
export function checkCluster(view: ClusterView): Finding[] {
  const clusterIds = new Set(view.statuses.map(({ clusterId }) => clusterId).filter((id) => id !== 0n));
  if (clusterIds.size > 1) return [severalClusters(view)];
  const waiting = view.statuses.filter(({ awaitedMembers }) => awaitedMembers);
  if (clusterIds.size === 0 && waiting.length > 0) return [waitingForMembers(waiting)];
  const findings = RULES.flatMap((rule) => [...rule(view)]);
  return [...findings.filter(({ level }) => level === 'problem'), ...findings.filter(({ level }) => level === 'note')];
}

/**
 * Reports that a new cluster is waiting for its initial members. This replaces all other findings, which would advise
 * replacing an awaited member that may have the only copy of the data.
 */
function waitingForMembers(waiting: readonly MemberStatus[]): Finding {
  const members = [...new Set(waiting.flatMap(({ awaitedMembers = [] }) => awaitedMembers))].sort();
  const names = members.join(', ');
  const what = `${listNames(waiting)} ${waiting.length === 1 ? 'has no data, and waits' : 'have no data, and wait'} for ${names}`;
  const remedy =
    `Start ${names} with the same --cluster, or check the peer ports: a new cluster needs all its members once.\n` +
    `If the store has run before, keep the data of ${names}, and see docs/operations/troubleshooting.md#a-member-waits-for-the-others`;
  return { ...problem('waitingForMembers', what, remedy), members };
}

/**
 * Reports endpoints of different clusters. This replaces all other findings, because the rules assume a single cluster.
 */
function severalClusters({ members }: ClusterView): Finding {
  const clusters = members.flatMap(({ address, status }) =>
    status ? `${address} to ${status.clusterId.toString(16)}` : [],
  );
  const remedy = `List the endpoints of only one cluster, unless these members should form one.\n${TWO_CLUSTERS_ADVICE.replaceAll('. ', '.\n')}`;
  return problem('severalClusters', `the endpoints belong to different clusters: ${clusters.join(', ')}`, remedy);
}
