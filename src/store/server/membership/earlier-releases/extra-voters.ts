/**
 * Joining while a member runs release 0.5 or earlier. Such a cluster has no successors, so a newcomer beside a running
 * member is one more voter. A deploy that does this for each host, and removes none of the old members, ends with half
 * of the voters gone. So only one instance may have two votes.
 */

import { UnavailableError } from '../../../api/calls/errors.ts';
import type { MemberDescription, MemberStatus } from '../../../api/member-status.ts';
import type { ClusterClient, JoinRuntime } from '../cluster-client.ts';
import { instanceOf } from '../differences.ts';
import type { InstanceSettings } from '../instance-settings.ts';
import { leaderStatus } from '../leader-status.ts';
import { removeCommand } from '../remove-command.ts';

type Cluster = InstanceSettings['cluster'];

/**
 * How long a newcomer waits before it joins as an extra voter. A leader needs about three seconds to notice a host that
 * has gone without closing its connections.
 */
export const DETECTION_MS_MAX = 6_000;

/** Joining would bring the store closer to losing its quorum, and waiting would not help. */
export class ExtraVoterError extends UnavailableError {}

/**
 * Checks that the newcomer may be an extra voter.
 * @param here  a learner at the newcomer's address, from an earlier attempt
 * @param lost  the members in `status` that have been removed since
 * @throws ExtraVoterError
 */
export async function prepareExtraVoter(
  status: MemberStatus,
  { here, lost }: { readonly here: MemberDescription | undefined; readonly lost: readonly MemberDescription[] },
  cluster: Cluster,
  client: ClusterClient,
): Promise<void> {
  if (here !== undefined) await client.remove(here.id);
  const staying = status.members.filter((member) => member !== here && !lost.includes(member));
  const error = checkExtraVoters({ ...status, members: staying }, cluster);
  if (error !== null) throw error;
}

/**
 * Repeats the check for a second extra voter after `member` was added, because several newcomers may have passed it at
 * the same time. All but the first remove their members again.
 * @throws ExtraVoterError
 */
export async function confirmExtraVoter(
  member: string,
  cluster: Cluster,
  through: readonly string[],
  runtime: JoinRuntime,
): Promise<void> {
  await using client = runtime.connect(through);
  const status = await leaderStatus(await client.status(), runtime);
  const index = status.members.findIndex(({ name }) => name === member);
  const added = status.members[index];
  if (added === undefined) throw new Error(`member "${member}" was removed before it started`);
  const error = checkExtraVoters({ ...status, members: status.members.slice(0, index) }, cluster);
  if (error === null) return;
  await client.remove(added.id);
  throw error;
}

function checkExtraVoters({ name, members, groups }: MemberStatus, cluster: Cluster): ExtraVoterError | null {
  const voters = members.filter(({ learner }) => !learner || groups === undefined); // a learner is about to vote
  const instances = voters.map((voter) => instanceOf(voter, members, cluster));
  const doubled = instances.find((instance, index) => instance !== null && instances.indexOf(instance) < index);
  const [older, newer] = voters.filter((_, index) => instances[index] === doubled);
  if (older === undefined || newer === undefined || voters.length <= cluster.size) return null;
  const retired = newer.reachability === 'unreachable' ? newer : older;
  const endpoint = members.find((member) => member.name === name)?.clientAddress ?? 'HOST:PORT';
  const remedy = newer.learner
    ? `"${newer.name}" is still joining: wait for it, or remove it if it has stopped`
    : `If "${retired.name}" is the one to retire, run: ${removeCommand(retired.name, endpoint)}`;
  return new ExtraVoterError(
    `this instance's previous member is still running, so it would join as voter number ${voters.length + 1}, while ` +
      `instance "${doubled}" already has two members, "${older.name}" and "${newer.name}". An instance shares the vote of its ` +
      `previous member only once every member runs version 0.6 or later. ${remedy}`,
  );
}
