/** Decides when the `open` of an instance resolves, after which a rolling deploy may stop the next host. */
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { UnavailableError } from '../../api/calls/errors.ts';
import { isQuarantinedMember } from '../../api/calls/member-warnings.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import { needsInstanceRecord, type RunningMember } from '../../server/index.ts';
import { localClock } from '../kv/clock.ts';
import { describeDifferingData } from './advice.ts';
import type { Replacement } from './predecessors.ts';
import { WaitReporter } from './wait-reporter.ts';

const POLL_INTERVAL_MS = 50;
const CATCHING_UP = 'it is catching up with the other members';

interface StartingInstance extends Replacement {
  readonly name: string;
  readonly directory: string;
  readonly cluster: ReadonlyMap<string, Endpoint>;
  readonly address: string;
  /** The voters must number more than half of this. */
  readonly instanceCount: number;
  readonly onWaiting: (reason: string) => void;
}

/** @throws UnavailableError  if the member is quarantined or has stopped, and so will never be ready */
export async function waitUntilReady(member: RunningMember, instance: StartingInstance): Promise<void> {
  const reporter = new WaitReporter(instance.onWaiting);
  for (;;) {
    const status = member.status();
    if (isQuarantinedMember(status)) throw new UnavailableError(describeDifferingData(instance.directory));
    member.lifecycle.throwIfStopped();
    const reason = await findReasonToWait(member, status, instance);
    if (reason === null) return;
    reporter.report(reason);
    await localClock.wait(POLL_INTERVAL_MS);
  }
}

async function findReasonToWait(
  member: RunningMember,
  status: MemberStatus,
  instance: StartingInstance,
): Promise<string | null> {
  if (status.leader === null) return status.members.length === 0 ? CATCHING_UP : describeNoLeader(status, instance);
  if (!isRecorded(member, status, instance) || !(await hasJoined(member, status, instance))) return CATCHING_UP;
  if (!instance.isSuccessor && !member.core.learner.membership.successors?.has(member.name)) return null;
  // The deploy will now stop this member's predecessor, so the host that it stopped before must have been replaced.
  if (!(await member.catchUp())) return CATCHING_UP;
  return member.changeMembers({ type: 'barrier', node: member.name });
}

function describeNoLeader({ name, members }: MemberStatus, { cluster, address }: StartingInstance): string {
  const reason = `there is no leader: a majority of ${members.map((each) => each.name).join(', ')} must be running`;
  const listed = Array.from(cluster.values(), formatEndpoint);
  const isUnlisted = members.some((each) => each.name !== name && !listed.includes(each.peerAddress));
  if (!isUnlisted) return reason;
  return `${reason}. Members at addresses outside "cluster" may take this one for a copy, until their own "cluster" has ${address}`;
}

/** Whether the membership has this member's address and instance, and no longer has a member that this one replaces. */
function isRecorded(member: RunningMember, { clusterId, members }: MemberStatus, instance: StartingInstance): boolean {
  const here = members.filter(({ peerAddress }) => peerAddress === instance.address).map(({ name }) => name);
  // Any other member that is recorded here has moved, and may start much later.
  const ownsAddress = here.includes(member.name) && !here.some((other) => isBeingReplaced(other, member));
  const isReplacing = !instance.isSuccessor && members.some(({ name }) => name === instance.replaces);
  return clusterId !== 0n && ownsAddress && !isReplacing && !needsInstanceRecord(member, instance.name);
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
  return voters.some(({ name }) => name === member.name) && 2 * voters.length > instance.instanceCount;
}

/** Whether the cluster is about to remove `other` in favour of this member. A sharded store first drains it. */
function isBeingReplaced(other: string, { name, core }: RunningMember): boolean {
  if (other === name) return false;
  return core.learner.membership.joining.get(name) === other || core.machine.state.map.draining.includes(other);
}

/** Whether every Paxos group of a sharded store has replaced its replicas on removed members. */
async function areGroupsRepaired(member: RunningMember): Promise<boolean> {
  await member.refresh();
  const names = new Set(member.status().members.map(({ name }) => name));
  return member.keyspace.overview?.groups.every(({ replicas }) => replicas.every((node) => names.has(node))) ?? false;
}
