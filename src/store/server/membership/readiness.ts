/** Decides when the `open` of an instance resolves, after which a rolling deploy may stop the next host. */
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { isQuarantinedMember } from '../../api/calls/member-warnings.ts';
import { until } from '../../api/calls/retry.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import type { RunningMember } from '../member/member.ts';
import { instanceOf } from './differences.ts';
import type { Identity } from './identity.ts';
import type { InstanceSettings } from './instance-settings.ts';
import { describeNoLeader } from './leader-status.ts';
import { mayStop, viewFrom } from './may-stop.ts';
import { needsInstanceRecord } from './record-instance.ts';
import { WaitReporter } from './wait-reporter.ts';

const POLL_INTERVAL_MS = 50;
const CATCHING_UP = 'it is catching up with the other members';

type StartingInstance = InstanceSettings & Identity;

/** The member's data differs from that of the others, so it will never be ready. */
export class QuarantinedError extends Error {}

/**
 * @throws QuarantinedError
 * @throws UnavailableError  if the member has stopped
 */
export async function waitUntilReady(member: RunningMember, instance: StartingInstance): Promise<void> {
  const reporter = new WaitReporter(member.environment, instance.onWaiting);
  const isReady = async (): Promise<boolean> => {
    const status = member.status();
    if (isQuarantinedMember(status)) throw new QuarantinedError(`member ${member.name} is quarantined`);
    member.lifecycle.throwIfStopped();
    const reason = await findReasonToWait(member, status, instance);
    if (reason !== null) reporter.report(reason);
    return reason === null;
  };
  await until(member.environment, isReady, { intervalMs: POLL_INTERVAL_MS });
}

async function findReasonToWait(
  member: RunningMember,
  status: MemberStatus,
  instance: StartingInstance,
): Promise<string | null> {
  if (status.leader === null) return status.members.length === 0 ? CATCHING_UP : explainNoLeader(status, instance);
  if (!isRecorded(member, status, instance) || isReplacing(member, status, instance)) return CATCHING_UP;
  if (!(await hasJoined(member, status, instance))) return CATCHING_UP;
  const paired = member.core.learner.membership.successors?.get(member.name)?.predecessor;
  const predecessor = paired ?? (instance.isSuccessor ? instance.replaces : null);
  return predecessor === null ? null : findReasonToKeep(predecessor, member);
}

/**
 * Returns why the predecessor must not stop yet, or null. The deploy closes or kills the predecessor next, so the host
 * that it stopped earlier must already be replaced. This member may not have noticed that earlier stop, so the leader
 * confirms the decision with a barrier.
 */
async function findReasonToKeep(predecessor: string, member: RunningMember): Promise<string | null> {
  if (!(await member.catchUp())) return CATCHING_UP;
  const decision = mayStop(predecessor, viewFrom(member));
  if (decision.type === 'wait' && decision.unfinished !== null) return decision.unfinished;
  return member.changeMembers({ type: 'barrier', node: member.name });
}

function explainNoLeader(status: MemberStatus, { cluster, advertised }: StartingInstance): string {
  const { name, members } = status;
  const reason = describeNoLeader(status);
  const listed = Array.from(cluster.values(), formatEndpoint);
  const isUnlisted = members.some((each) => each.name !== name && !listed.includes(each.peerAddress));
  if (!isUnlisted) return reason;
  return `${reason}. Members at addresses outside "cluster" may take this one for a copy, until their own "cluster" has ${formatEndpoint(advertised)}`;
}

/** Whether the membership has this member's address and instance. */
function isRecorded(member: RunningMember, { clusterId, members }: MemberStatus, instance: StartingInstance): boolean {
  const address = formatEndpoint(instance.advertised);
  const hasAddress = members.some(({ name, peerAddress }) => name === member.name && peerAddress === address);
  return clusterId !== 0n && hasAddress && !needsInstanceRecord(member, instance.name);
}

/**
 * Whether the membership still has a stopped member that this one replaces. After a restart, only the replicated state
 * shows which member that is. A sharded store records just that it is draining.
 */
function isReplacing({ name, core }: RunningMember, { members }: MemberStatus, instance: StartingInstance): boolean {
  const { joining, successors } = core.learner.membership;
  const replaced = instance.isSuccessor ? null : instance.replaces;
  const others = members.filter((other) => other.name !== name && other.name !== successors?.get(name)?.predecessor);
  return others.some((other) => {
    if (other.name === replaced || other.name === joining.get(name)) return true;
    const isHere = other.peerAddress === formatEndpoint(instance.advertised);
    const isOwn = isHere || instanceOf(other, members, instance.cluster) === instance.name;
    return isOwn && core.machine.state.map.draining.includes(other.name);
  });
}

async function hasJoined(
  member: RunningMember,
  { members }: MemberStatus,
  instance: StartingInstance,
): Promise<boolean> {
  // In a sharded store, most members never become voters of the core (the Paxos group that holds the shard map). So
  // wait instead until the shards have replaced their replicas on removed members.
  if (member.isSharded) return areGroupsRepaired(member);
  if (member.core.learner.membership.successors?.has(member.name)) return true;
  const voters = members.filter(({ learner }) => !learner);
  // A new cluster starts with one voter, and is ready only once a majority of the instances are voters.
  const isGrowing = instance.isNew && !instance.isSuccessor && 2 * voters.length <= instance.cluster.size;
  return voters.some(({ name }) => name === member.name) && !isGrowing;
}

/** Whether every Paxos group of a sharded store has replaced its replicas on removed members. */
async function areGroupsRepaired(member: RunningMember): Promise<boolean> {
  await member.refresh();
  const names = new Set(member.status().members.map(({ name }) => name));
  return member.keyspace.overview?.groups.every(({ replicas }) => replicas.every((node) => names.has(node))) ?? false;
}
