/** Turns the members' status reports into problems and notes, each with advice. */

import { argumentWords, quotedCommand, shellLine } from '../../runtimes/host/shell/words.ts';
import {
  CORRUPTION_ADVICE,
  DAMAGE_ADVICE,
  describeCorruption,
  describeDamage,
  describeExpiry,
  describeHistory,
  describeLeases,
  describeLowDisks,
  describeStall,
  describeUnwritable,
  expiresSoon,
  isQuarantinedMember,
  LEASE_ADVICE,
  RENEWAL_ADVICE,
  STALL_ADVICE,
  stallOf,
} from '../api/calls/member-warnings.ts';
import { LEASES_MAX } from '../api/lease-limit.ts';
import type { StoreStatus } from '../client/backends/backend.ts';
import { CORE_VOTERS_MIN } from '../sharding/placement/under-replication.ts';
import {
  failuresTolerated,
  isDown,
  isServing,
  isSharded,
  lowDisks,
  type MemberReport,
  majorityResponds,
  spareVoters,
  stalledDisks,
  witnesses,
} from './status.ts';

/** From outside, a member that waits for its own data looks like one behind a slow network or disk. */
export const PAGE_FAULTS_REMEDY = "If a member's log reports page faults, give its machine more memory instead.";

export interface Finding {
  /** A problem makes the cluster unhealthy. A note does not. */
  readonly level: 'problem' | 'note';
  /** Stable identifier for scripts. */
  readonly code: string;
  /** What is wrong, in one line. */
  readonly what: string;
  /** What to do about it. May have several lines. */
  readonly remedy: string;
}

/**
 * Formats the CLI commands that a finding's remedy suggests, including the options needed to connect to the cluster.
 */
export interface Suggestions {
  /** Returns the full command line for a subcommand that connects to the cluster, such as `alarm disarm`. */
  client(command: string): string;
  /** The command that shows the help of `command`. */
  help(command: string): string;
  /** The command that starts a new member, which joins through `address` and optionally replaces another member. */
  join(address: string, replaces?: string): string;
  /** The command that defragments the member at `address`. */
  defragment(address: string): string;
}

/** Lag that is normal for a healthy member under write load. */
const LAG_REVISIONS_MAX = 100;
const QUOTA_SHARE_MAX = 0.8;
const UNUSED_BYTES_MAX = 256e6;

/**
 * A member that is cut off also believes that the others are down, and a recovery would then split the cluster. So no
 * advice names a command that recovers. The page begins with what to check.
 */
export const LOST_QUORUM_ADVICE =
  'If their machines show that they are lost for good, see docs/operations/lost-quorum.md';

export function problem(code: string, what: string, remedy: string): Finding {
  return { level: 'problem', code, what, remedy };
}

export function note(code: string, what: string, remedy: string): Finding {
  return { level: 'note', code, what, remedy };
}

export function isHealthy(findings: readonly Finding[]): boolean {
  return findings.every(({ level }) => level === 'note');
}

/** Returns the cluster's findings, most severe first. Members with the same problem share one finding. */
export function checkCluster(members: readonly MemberReport[], suggest: Suggestions): Finding[] {
  const statuses = members.flatMap(({ status }) => status ?? []);
  if (new Set(statuses.map(({ clusterId }) => clusterId).filter((id) => id !== 0n)).size > 1) {
    const clusters = members.flatMap(({ address, status }) =>
      status ? `${address} to ${status.clusterId.toString(16)}` : [],
    );
    const remedy =
      'List the endpoints of only one cluster. If these members should form one cluster,\n' +
      'start the extra ones on empty directories and have them join it.';
    return [problem('severalClusters', `the endpoints belong to different clusters: ${clusters.join(', ')}`, remedy)];
  }
  return [
    ...checkCorruption(members, suggest),
    ...checkDamage(statuses, suggest),
    ...checkStalls(members),
    ...checkReachability(members, suggest),
    ...(mayHaveQuorum(members) ? checkReplication(members, statuses, suggest) : []),
    ...checkGroups(statuses, suggest),
    ...checkReplicaCounts(members, statuses, suggest),
    ...checkQuota(statuses, suggest),
    ...checkLeases(statuses),
    ...checkDisks(members, suggest),
    ...checkCertificates(statuses),
    ...checkContinuousBackup(statuses),
    ...checkHistory(statuses, suggest),
    ...checkFragmentation(members, suggest),
    ...checkVoterCount(members, suggest),
  ];
}

function* checkCorruption(members: readonly MemberReport[], suggest: Suggestions): Generator<Finding> {
  // A quarantined member no longer learns of changes to the alarms, so prefer the report of another.
  const serving = members.filter(isServing);
  const status = [...serving, ...members].find((member) => member.status?.corruptReplicas)?.status ?? null;
  const what = status && describeCorruption(status);
  if (!what) return;
  const { member: stopped, group = 0 } = status.corruptReplicas?.find(({ isQuarantined }) => isQuarantined) ?? {};
  const discard = shellLine(['shards', 'discard', String(group), ...argumentWords([stopped ?? 'NAME'])]);
  const replace =
    group > 0
      ? `For a shard, it is enough to discard the replica:\n${suggest.client(discard)}`
      : `To replace a member, run on an empty directory:\n${suggest.join(reachableAddress(members), stopped ?? 'NAME')}`;
  yield problem('corrupt', what, `${CORRUPTION_ADVICE.replaceAll('. ', '.\n')}\n${replace}`);
}

function* checkDamage(statuses: readonly StoreStatus[], suggest: Suggestions): Generator<Finding> {
  const remedy = `${DAMAGE_ADVICE}\nIf this persists, restore a backup, or see: ${suggest.help('member salvage')}`;
  for (const what of statuses.flatMap((status) => describeDamage(status) ?? []))
    yield problem('damagedRow', what, remedy);
}

export function* checkStalls(members: readonly MemberReport[]): Generator<Finding> {
  const stalls = stalledDisks(members);
  if (stalls.length === 0) return;
  const margin = isSharded(members)
    ? 'each group with a replica there tolerates fewer failures'
    : describeMargin(members);
  yield problem('diskStalled', [...stalls.map(describeStall), margin].join('; '), STALL_ADVICE.replaceAll('. ', '.\n'));
}

/** A member that has cut itself off knows no leader, and lags. That says nothing about the network or the other members. */
function isCutOff(status: StoreStatus | null): boolean {
  return status !== null && stallOf(status)?.isCutOff === true;
}

/** Reports the members that do not respond. Those may be down, or only out of reach, as through a tunnel. */
export function* checkReachability(members: readonly MemberReport[], suggest: Suggestions): Generator<Finding> {
  const silent = members.filter((member) => member.status === null && runningPartner(member, members) === undefined);
  if (silent.length > 0 && !mayHaveQuorum(members)) {
    yield noQuorum(silent, members);
    return;
  }
  const down = silent.filter((member) => isDown(member, members));
  const outOfReach = silent.filter((member) => !down.includes(member));
  if (down.length > 0) yield membersDown(down, members, suggest);
  if (outOfReach.length > 0) yield membersOutOfReach(outOfReach, members);
  yield* checkHalfStoppedPairs(members);
}

function mayHaveQuorum(members: readonly MemberReport[]): boolean {
  return majorityResponds(members) || members.some(({ seesQuorum }) => seesQuorum);
}

function noQuorum(silent: readonly MemberReport[], members: readonly MemberReport[]): Finding {
  const responding = members.filter(({ status }) => status !== null);
  const sees = `${names(responding)} ${responding.length === 1 ? 'sees' : 'see'}`;
  const what = `no response from ${names(silent)}, and ${sees} no quorum: reads and writes fail there`;
  const remedy = `The others may have one. Check ${names(silent)} on their own machines, and start those that are down.`;
  return problem('noQuorum', what, `${remedy}\n${LOST_QUORUM_ADVICE}`);
}

function membersDown(down: readonly MemberReport[], members: readonly MemberReport[], suggest: Suggestions): Finding {
  const risk = isSharded(members)
    ? `${quotedCommand(suggest.client('shards'))} shows which groups lack replicas`
    : describeMargin(members);
  const replace = suggest.join(reachableAddress(members), down[0]?.name);
  const remedy = `Restart ${names(down)}, or check the log. To replace a lost member, run on the new machine:\n${replace}`;
  return problem('noAnswer', `no response from ${names(down)}; ${risk}`, remedy);
}

function membersOutOfReach(silent: readonly MemberReport[], members: readonly MemberReport[]): Finding {
  const quorum = members.some(({ seesQuorum }) => seesQuorum) ? ', but the cluster has a quorum' : '';
  const what = `${names(silent)} ${silent.length === 1 ? 'is' : 'are'} not reachable from here${quorum}`;
  const suspicions = silent.flatMap((member) => {
    const failing = witnesses(member, 'unreachable', members);
    return failing.length === 0 || witnesses(member, 'reachable', members).length > 0
      ? []
      : `${names(failing)} cannot reach ${member.name} either: check that it is running.`;
  });
  const remedy =
    'A tunnel, a proxy or a firewall may hide the addresses that the members advertise.\n' +
    "For a full report, run this on a member's machine, or list an address of each member in --endpoints.";
  return problem('noAnswer', what, [...suspicions, remedy].join('\n'));
}

function describeMargin(members: readonly MemberReport[]): string {
  const spares = spareVoters(members);
  if (spares > 0) return `${spares} more may fail`;
  if (spares < 0 && stalledDisks(members).length > 0) return 'too few voters have a working disk, so writes may fail';
  if (spares < 0) return 'too few of the others have disk space, so writes may fail';
  return failuresTolerated(members) === 0 ? 'one more failure stops the store' : 'one more failure stops writes';
}

/** Returns the running predecessor or successor of a member that is down. */
function runningPartner(member: MemberReport, members: readonly MemberReport[]): MemberReport | undefined {
  if (!isDown(member, members) || (member.predecessor !== undefined && !member.learner)) return undefined;
  return members
    .filter(isServing)
    .find(({ name, predecessor }) => name === member.predecessor || predecessor === member.name);
}

/** A deploy or its rollback stops one member of a pair on purpose, so restarting or replacing it would be wrong. */
function* checkHalfStoppedPairs(members: readonly MemberReport[]): Generator<Finding> {
  for (const member of members.filter(({ status }) => status === null)) {
    const partner = runningPartner(member, members);
    if (partner === undefined) continue;
    const what = `no response from ${member.name}`;
    if (member.predecessor === undefined)
      yield problem(
        'noAnswer',
        `${what}; its successor ${partner.name} is about to take over`,
        'Do not stop another member until then.',
      );
    else
      yield problem(
        'noAnswer',
        `${what}, the successor of ${partner.name}`,
        'After a rollback, do nothing: it is removed after a minute.',
      );
  }
}

function* checkReplication(
  members: readonly MemberReport[],
  statuses: readonly StoreStatus[],
  suggest: Suggestions,
): Generator<Finding> {
  const doctor = `Run on that machine: ${suggest.client('doctor')}`;
  const leaderless = statuses.filter(
    (status) => status.leader === null && !isQuarantinedMember(status) && !isCutOff(status),
  );
  const isDamaged = ({ damagedReplicas }: StoreStatus) =>
    damagedReplicas?.some(({ group, isServing }) => group === 0 && !isServing);
  if (leaderless.length > 0) {
    const remedy = statuses.every(isDamaged)
      ? 'A member cannot lead until its damaged row is repaired.'
      : `If this persists, the peer ports are blocked or the network is too slow.\n${PAGE_FAULTS_REMEDY}\n${doctor}`;
    yield problem('noLeader', `no leader is known to ${names(leaderless)}`, remedy);
  }
  const lags = members
    .filter((member) => member.lag > LAG_REVISIONS_MAX && isServing(member) && !isCutOff(member.status))
    .map(({ name, lag }) => `${name} by ${lag} revisions`);
  if (lags.length > 0) {
    const remedy = `Do not stop another member now. If this persists, the disk or the network is too slow.\n${PAGE_FAULTS_REMEDY}\n${doctor}`;
    yield problem('lagging', `lagging behind: ${lags.join(', ')}`, remedy);
  }
}

export function* checkGroups(statuses: readonly StoreStatus[], suggest: Suggestions): Generator<Finding> {
  if (statuses.some(({ isRestoring }) => isRestoring)) {
    const remedy = `Wait for it. If it was interrupted, run it again with the same backup: ${suggest.help('restore')}`;
    yield problem('restoring', 'a restore has not finished: reads and writes fail', remedy);
  }
  if (statuses.some(({ isRecovering }) => isRecovering)) {
    const remedy = `Wait for it. If it was interrupted, run: ${suggest.client('recover')}`;
    yield problem('recovering', 'a disaster recovery has not finished: replicas are not repaired', remedy);
  }
  for (const what of statuses.find(({ blockedTransfers }) => blockedTransfers)?.blockedTransfers ?? [])
    yield problem('blockedTransfer', what, `To see the groups and their nodes: ${suggest.client('shards')}`);
  const full = describeFullGroups(statuses);
  if (full !== undefined) {
    const remedy = `Replicas move to nodes with room, if there are any. To see the free space: ${suggest.client('shards')}\nOtherwise add a node, free up disk space, or delete keys and compact.`;
    yield problem('noSpace', `writes are rejected in ${full}`, remedy);
  }
  // A member that is cut off sees no leader in any group, so prefer the report of one that knows the core's leader.
  const reports = statuses.filter((status) => status.leaderlessGroups && !isCutOff(status));
  const status = reports.find(({ leader }) => leader !== null) ?? reports[0];
  if (status === undefined) return;
  const which = describeUnwritable(status, 'leader');
  yield problem(
    'leaderlessGroups',
    `no leader in ${status.leaderlessGroups} of ${status.groups} groups, as ${status.name} sees it: their keys are unavailable there${which === null ? '' : `: ${which}`}`,
    `Replicas that ${status.name} cannot reach may have a quorum. To see their nodes: ${suggest.client('shards')}\n` +
      `Start those that are down. ${LOST_QUORUM_ADVICE}`,
  );
}

function describeFullGroups(statuses: readonly StoreStatus[]): string | undefined {
  return statuses.flatMap((status) => describeUnwritable(status, 'space') ?? [])[0];
}

function* checkReplicaCounts(
  members: readonly MemberReport[],
  statuses: readonly StoreStatus[],
  suggest: Suggestions,
): Generator<Finding> {
  const repair = `If this persists, turn on automatic moves: ${suggest.client('shards set --moves 8')}`;
  const voters = members.filter(({ learner }) => !learner).length;
  if (isSharded(members) && voters < CORE_VOTERS_MIN && members.length >= CORE_VOTERS_MIN) {
    const what = `the core has only ${voters} of ${CORE_VOTERS_MIN} voters, and tolerates no failure`;
    yield problem('fewCoreVoters', what, repair);
  }
  const status = statuses.find(({ underReplicatedGroups }) => underReplicatedGroups);
  if (status?.replicationFactor === undefined) return;
  const what = `fewer than ${status.replicationFactor} replicas in ${status.underReplicatedGroups} of ${status.groups} groups`;
  yield members.length >= status.replicationFactor
    ? problem('underReplicated', what, `To see which: ${suggest.client('shards')}\n${repair}`)
    : note(
        'underReplicated',
        what,
        `To add a node, run on the new machine: ${suggest.join(reachableAddress(members))}`,
      );
}

function* checkQuota(statuses: readonly StoreStatus[], suggest: Suggestions): Generator<Finding> {
  const compact = suggest.client(`compact ${Math.max(...statuses.map(({ revision }) => revision))}`);
  const used = Math.max(
    ...statuses.map(({ storageBytesInUse, quotaBytes }) => (quotaBytes ? storageBytesInUse / quotaBytes : 0)),
  );
  if (statuses.some(({ isFull }) => isFull) && (used >= 1 || describeFullGroups(statuses) === undefined)) {
    const remedy = `Free up disk space or delete keys. Then run:\n${compact}\n${suggest.client('alarm disarm')}`;
    yield problem('noSpace', 'writes are rejected: the disks are full, or the quota is reached', remedy);
  } else if (used > QUOTA_SHARE_MAX) {
    const remedy = `Raise the quota, or delete keys and run: ${compact}`;
    yield note('nearQuota', `${Math.floor(100 * used)}% of the quota is used`, remedy);
  }
}

export function* checkLeases(statuses: readonly StoreStatus[]): Generator<Finding> {
  const leases = Math.max(...statuses.map((status) => status.leases ?? 0));
  const what = describeLeases({ leases });
  if (what === null) return;
  const remedy = LEASE_ADVICE.replaceAll('. ', '.\n');
  yield leases < LEASES_MAX ? note('nearLeaseLimit', what, remedy) : problem('tooManyLeases', what, remedy);
}

/** A note, because the store accepts writes while a majority has space. `checkQuota` reports when it does not. */
export function* checkDisks(members: readonly MemberReport[], suggest: Suggestions): Generator<Finding> {
  const disks = lowDisks(members);
  if (disks.length === 0) return;
  const remedy = 'Free up disk space there, or enlarge the disk. Until then, do not stop another member.';
  if (isSharded(members)) {
    const effect = 'each group with a replica there tolerates fewer failures';
    const shards = `To see the groups and their nodes: ${suggest.client('shards')}`;
    yield note('lowDisk', `${describeLowDisks(disks)}: ${effect}`, `${remedy}\n${shards}`);
  } else {
    yield note('lowDisk', `${describeLowDisks(disks)}: writes need a majority of voters with space`, remedy);
  }
}

/** An expired certificate is a problem, and one that expires soon is a note. */
export function* checkCertificates(statuses: readonly StoreStatus[]): Generator<Finding> {
  const nowMs = Date.now();
  const expiring = statuses
    .flatMap(({ name, certificates = [] }) => certificates.map((certificate) => ({ name, ...certificate })))
    .filter((certificate) => expiresSoon(certificate, nowMs))
    .sort((a, b) => a.expiresAtMs - b.expiresAtMs);
  for (const [isExpired, [first, ...others]] of Map.groupBy(expiring, ({ expiresAtMs }) => expiresAtMs <= nowMs)) {
    if (first === undefined) continue;
    const what = describeExpiry(first.name, first, nowMs);
    const byMember = [...Map.groupBy(others, ({ name }) => name)].map(
      ([name, all]) => `${name} (${all.map(({ kind }) => kind).join(', ')})`,
    );
    const also = others.length === 0 ? '' : `Also ${isExpired ? 'expired' : 'expiring'}: ${byMember.join(', ')}.\n`;
    yield isExpired
      ? problem('certificateExpired', what, also + RENEWAL_ADVICE)
      : note('certificateExpiring', what, also + RENEWAL_ADVICE);
  }
}

/** Only the leader's retention setting applies. */
export function* checkHistory(statuses: readonly StoreStatus[], suggest: Suggestions): Generator<Finding> {
  const reports = statuses.filter(({ historyBytes }) => historyBytes !== undefined);
  const leader = reports.find(({ memberId, leaderId }) => memberId === leaderId);
  if (leader?.keepHistory !== undefined) return;
  // A member of a sharded store samples only its own replicas, so one member's report is not enough.
  const warning = reports.filter(({ isMostlyHistory }) => isMostlyHistory);
  const status = warning.find((each) => each === leader) ?? warning[0];
  const holders = reports.filter(({ historyBytes, keepHistory }) => historyBytes && keepHistory === undefined);
  if (status === undefined || 2 * warning.length < holders.length) return;
  const remedy =
    "Unless programs read old revisions, set --keep-history 1h on every member (keepHistory: '1h' for open()).\n" +
    `To discard all history once: ${suggest.client(`compact ${status.revision}`)}`;
  yield note('mostlyHistory', describeHistory(status), remedy);
}

function* checkContinuousBackup(statuses: readonly StoreStatus[]): Generator<Finding> {
  for (const { backup } of statuses) {
    if (backup === undefined || backup.error === null) continue;
    const what = `the continuous backup to ${backup.to} is failing, and is ${Math.round(backup.lagMs / 1000)} s behind`;
    yield note('backupFailing', what, backup.error);
  }
}

function* checkFragmentation(members: readonly MemberReport[], suggest: Suggestions): Generator<Finding> {
  const fragmented = members.filter(
    ({ status }) => status !== null && status.storageBytes > 4 * status.storageBytesInUse + UNUSED_BYTES_MAX,
  );
  if (fragmented.length === 0) return;
  const commands = fragmented.map(({ address }) => suggest.defragment(address));
  const remedy = `To reclaim the space, defragment one member at a time:\n${commands.join('\n')}`;
  yield note('fragmented', `the files of ${names(fragmented)} are mostly unused space`, remedy);
}

function* checkVoterCount(members: readonly MemberReport[], suggest: Suggestions): Generator<Finding> {
  const voters = members.filter(({ learner }) => !learner).length;
  if (voters % 2 !== 0 || isSharded(members)) return;
  const remedy = `To add a member, run on the new machine: ${suggest.join(reachableAddress(members))}`;
  yield note('evenVoters', `${voters} voters tolerate no more failures than ${voters - 1}`, remedy);
}

function reachableAddress(members: readonly MemberReport[]): string {
  return members.find(isServing)?.address ?? 'HOST:PORT';
}

function names(members: readonly { readonly name: string }[]): string {
  return members
    .map(({ name }) => name)
    .sort()
    .join(', ');
}
