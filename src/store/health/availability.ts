/** Health rules for members and groups that are unreachable, leaderless or lagging. */
import { describeStall, describeUnwritable, isQuarantinedMember, stallOf } from '../api/calls/member-warnings.ts';
import type { MemberStatus } from '../api/member-status.ts';
import {
  type ClusterView,
  failuresTolerated,
  isAlone,
  isDown,
  isServing,
  isSharded,
  joinAddress,
  listNames,
  type MemberReport,
  majorityResponds,
  namesOf,
  spareVoters,
  stalledDisks,
  votersOf,
  witnesses,
} from './cluster-view.ts';
import { type Finding, problem } from './finding.ts';

/** Lag that is normal for a healthy member under write load. */
const LAG_REVISIONS_MAX = 100;

/** To its peers, a member that is stalled by page faults looks like a member with a slow network or disk. */
export const PAGE_FAULTS_REMEDY = "If a member's log reports page faults, give its machine more memory instead.";

/**
 * Deliberately names no recovery command: a partitioned member also believes that the others are down, and a recovery
 * would then split the cluster. The linked page starts with what to check.
 */
export const LOST_QUORUM_ADVICE =
  'If their machines show that they are lost for good, see docs/operations/lost-quorum.md';

export const FEWER_GROUP_FAILURES = 'each group with a replica there tolerates fewer failures';

export function showGroups({ suggest }: ClusterView): string {
  return `To see the groups and their nodes: ${suggest.client('shards')}`;
}

export function* checkStalls(view: ClusterView): Generator<Finding> {
  const check = 'Check the device, its free space and its I/O limits.';
  for (const stall of stalledDisks(view)) {
    if (isAlone(view)) {
      yield problem('diskStalled', `the disk has held up writes for ${Math.round(stall.stalledMs / 1000)} s`, check);
      continue;
    }
    const remedy =
      `${check}\nThe member returns by itself, at most a minute after its disk has caught up.\n` +
      'Until then, do not stop another member.';
    yield {
      ...problem('diskStalled', `${describeStall(stall)}; ${describeMargin(view)}`, remedy),
      members: [stall.member],
      // A peer whose disk hangs may be unable to write its own log.
      ...(stall.member !== view.observer && { log: { event: 'peerDiskStalled', peer: stall.member } }),
    };
  }
}

/**
 * Reports the members that do not respond. They may be down, or only unreachable from here, for example through a
 * tunnel.
 */
export function* checkReachability(view: ClusterView): Generator<Finding> {
  const silent = view.members.filter(({ state }) => state === 'silent');
  if (lacksQuorum(view)) {
    yield noQuorum(silent, view);
    return;
  }
  const unexpected = silent.filter((member) => runningPartner(member, view) === undefined);
  // A member connects to its peers directly, so in a member's own view an unreachable peer counts as down.
  const down = unexpected.filter((member) => view.observer !== null || isDown(member, view));
  const outOfReach = unexpected.filter((member) => !down.includes(member));
  if (down.length > 0) yield membersDown(down, view);
  if (outOfReach.length > 0) yield membersOutOfReach(outOfReach, view);
  for (const member of silent) {
    const partner = runningPartner(member, view);
    if (partner !== undefined) yield halfStoppedPair(member, partner);
  }
}

/** Whether some members do not respond, and there is no evidence that the rest have a quorum. */
function lacksQuorum(view: ClusterView): boolean {
  if (majorityResponds(view) || view.members.some(({ seesQuorum }) => seesQuorum)) return false;
  return view.members.some(({ state }) => state === 'silent');
}

function noQuorum(silent: readonly MemberReport[], { statuses }: ClusterView): Finding {
  const names = listNames(silent);
  const sees = `${listNames(statuses)} ${statuses.length === 1 ? 'sees' : 'see'}`;
  const what = `no response from ${names}; ${sees} no quorum, and cannot serve reads or writes`;
  const remedy = `The others may have one. Check ${names} on their own machines, and start those that are down.`;
  return { ...problem('noQuorum', what, `${remedy}\n${LOST_QUORUM_ADVICE}`), members: namesOf(silent) };
}

/** A replacement is advised only if a majority has confirmed the loss, which one member's view cannot show. */
function membersDown(down: readonly MemberReport[], view: ClusterView): Finding {
  const { observer, suggest } = view;
  const names = listNames(down);
  const replace = suggest.join(joinAddress(view), down[0]?.name);
  const check =
    down.length === 1
      ? `Check whether ${names} is running, and read its log.`
      : `Check whether ${names} are running, and read their logs.`;
  const remedy = [
    observer === null
      ? `Restart ${names}, or check the log. To replace a lost member, run on the new machine:\n${replace}`
      : `${check}\nThis is the view of ${observer}. To ask every member, run: ${suggest.client('status')}`,
    ...(isSharded(view) ? [showGroups(view)] : []),
  ];
  const what = `no response from ${names}; ${describeMargin(view)}`;
  return { ...problem('noAnswer', what, remedy.join('\n')), members: namesOf(down) };
}

function membersOutOfReach(silent: readonly MemberReport[], view: ClusterView): Finding {
  const quorum = view.members.some(({ seesQuorum }) => seesQuorum) ? ', but the cluster has a quorum' : '';
  const what = `${listNames(silent)} ${silent.length === 1 ? 'is' : 'are'} not reachable from here${quorum}`;
  const suspicions = silent.flatMap((member) => {
    const failing = witnesses(member, 'unreachable', view);
    return failing.length === 0 || witnesses(member, 'reachable', view).length > 0
      ? []
      : `${listNames(failing)} cannot reach ${member.name} either: check that it is running.`;
  });
  const remedy =
    'A tunnel, a proxy or a firewall may hide the addresses that the members advertise.\n' +
    "For a full report, run this on a member's machine, or list an address of each member in --endpoints.";
  return problem('noAnswer', what, [...suspicions, remedy].join('\n'));
}

function describeMargin(view: ClusterView): string {
  if (isSharded(view)) return FEWER_GROUP_FAILURES;
  const [spares, tolerated] = [spareVoters(view), failuresTolerated(view)];
  if (spares > 0) return `${spares} more may fail`;
  if (tolerated < 0) return 'too few voters respond, so writes may fail';
  if (spares < 0 && stalledDisks(view).length > 0) return 'too few voters have a working disk, so writes may fail';
  if (spares < 0) return 'too few of the others have disk space, so writes may fail';
  return tolerated === 0 ? 'one more failure stops the store' : 'one more failure stops writes';
}

/** Returns the running predecessor or successor of a member that is down. */
function runningPartner(member: MemberReport, view: ClusterView): MemberReport | undefined {
  if (!isDown(member, view) || (member.predecessor !== undefined && !member.learner)) return undefined;
  return view.members
    .filter(isServing)
    .find(({ name, predecessor }) => name === member.predecessor || predecessor === member.name);
}

/**
 * Reports a predecessor and successor pair with one member stopped. A deploy or rollback does that on purpose, so the
 * remedy must not be a restart or replacement.
 */
function halfStoppedPair({ name, predecessor }: MemberReport, partner: MemberReport): Finding {
  const [role, remedy] =
    predecessor === undefined
      ? [`; its successor ${partner.name} is about to take over`, 'Do not stop another member until then.']
      : [`, the successor of ${partner.name}`, 'After a rollback, do nothing: it is removed after a minute.'];
  return { ...problem('noAnswer', `no response from ${name}${role}`, remedy), members: [name] };
}

/**
 * Whether a member has isolated itself because its disk is stalled. It then has no leader and lags, which implies
 * nothing about the network or the other members.
 */
function isCutOff({ name }: { readonly name: string }, view: ClusterView): boolean {
  return stalledDisks(view).some((stall) => stall.member === name && stall.isCutOff);
}

export function* checkLeader(view: ClusterView): Generator<Finding> {
  const leaderless = view.statuses.filter(
    (status) => status.leader === null && !isQuarantinedMember(status) && !isCutOff(status, view),
  );
  if (leaderless.length === 0 || lacksQuorum(view)) return;
  const hasJoined = votersOf(view).length > 0;
  const what =
    hasJoined && isAlone(view) ? 'the store is not serving' : `no leader is known to ${listNames(leaderless)}`;
  const remedy = hasJoined ? adviseOnLeader(view) : 'It has not joined its cluster yet.';
  yield { ...problem('noLeader', what, remedy), members: namesOf(leaderless) };
}

function adviseOnLeader(view: ClusterView): string {
  const isDamaged = ({ damagedReplicas }: MemberStatus) =>
    damagedReplicas?.some(({ group, isServing }) => group === 0 && !isServing);
  if (view.statuses.every(isDamaged)) return 'A member cannot lead until its damaged row is repaired.';
  if (isAlone(view)) return 'It may still be starting. If this persists, see its warnings and errors.';
  return `If this persists, members are down, the peer ports are blocked or the network is too slow.\n${adviseDoctor(view)}`;
}

function adviseDoctor({ suggest }: ClusterView): string {
  return `${PAGE_FAULTS_REMEDY}\nRun on that machine: ${suggest.client('doctor')}`;
}

export function* checkLag(view: ClusterView): Generator<Finding> {
  const lagging = view.members.filter(
    (member) => member.lag > LAG_REVISIONS_MAX && isServing(member) && !isCutOff(member, view),
  );
  if (lagging.length === 0 || lacksQuorum(view)) return;
  const what = `lagging behind: ${lagging.map(({ name, lag }) => `${name} by ${lag} revisions`).join(', ')}`;
  const remedy = 'Do not stop another member now. If this persists, the disk or the network is too slow.';
  yield { ...problem('lagging', what, `${remedy}\n${adviseDoctor(view)}`), members: namesOf(lagging) };
}

export function* checkGroupLeaders(view: ClusterView): Generator<Finding> {
  // A member that is cut off sees no leader in any group, so prefer the report of one that knows the core's leader.
  const reports = view.statuses.filter((status) => status.leaderlessGroups && !stallOf(status)?.isCutOff);
  const status = reports.find(({ leader }) => leader !== null) ?? reports[0];
  if (status === undefined) return;
  const { name, leaderlessGroups, groups } = status;
  const which = describeUnwritable(status, 'leader');
  yield problem(
    'leaderlessGroups',
    `no leader in ${leaderlessGroups} of ${groups} groups, as ${name} sees it: their keys are unavailable there${which === null ? '' : `: ${which}`}`,
    `Replicas that ${name} cannot reach may have a quorum. ${showGroups(view)}\n` +
      `Start those that are down. ${LOST_QUORUM_ADVICE}`,
  );
}
