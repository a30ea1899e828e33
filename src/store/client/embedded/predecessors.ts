/** Decides which member an instance replaces or succeeds when it starts with an empty directory. */
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { UnavailableError } from '../../api/calls/errors.ts';
import type { MemberDescription } from '../../api/member-status.ts';
import type { StoreStatus } from '../backends/backend.ts';
import type { ConnectOptions } from '../connect.ts';
import { localClock } from '../kv/clock.ts';
import { Members } from '../members.ts';
import { instanceOf } from './differences.ts';

/** A leader needs about three seconds to notice a host that has gone without closing its connections. */
const DETECTION_MS_MAX = 6_000;
const POLL_INTERVAL_MS = 250;

interface Newcomer {
  readonly name: string;
  readonly cluster: ReadonlyMap<string, Endpoint>;
  readonly access: ConnectOptions;
}

export interface Replacement {
  /** This instance's member at another address, or null if it has none to replace. */
  readonly replaces: string | null;
  /** Whether that member keeps its vote for as long as it runs. */
  readonly isSuccessor: boolean;
}

const NO_REPLACEMENT: Replacement = { replaces: null, isSuccessor: false };

/** Joining would bring the store closer to losing its quorum, and waiting would not help. */
export class ExtraVoterError extends UnavailableError {}

/**
 * Finds this instance's member at another address. The newcomer succeeds it if it answers, and replaces it if the
 * leader cannot reach it. Removes the unreachable learners that interrupted replacements and rollbacks have left.
 * @throws ExtraVoterError
 * @throws any other error if the caller should try again
 */
export async function prepareReplacement(
  { name, cluster, access }: Newcomer,
  advertised: Endpoint,
  through: readonly string[],
): Promise<Replacement & { readonly isExtraVoter?: true }> {
  await using client = new Members(through, access);
  const isHere = ({ peerAddress }: MemberDescription): boolean => peerAddress === formatEndpoint(advertised);
  const ownMembers = ({ members }: StoreStatus): MemberDescription[] =>
    members.filter((member) => member.peerAddress !== '' && instanceOf(member, members, cluster) === name);

  for (const deadlineMs = localClock.now() + DETECTION_MS_MAX; ; await localClock.wait(POLL_INTERVAL_MS)) {
    const known = await client.status();
    if (ownMembers(known).every(isHere)) return NO_REPLACEMENT;
    const status = await leaderStatus(known, access);
    const own = ownMembers(status);
    const lost = own.filter((member) => !isHere(member) && member.reachability === 'unreachable');
    const running = own.filter((member) => !isHere(member) && !lost.includes(member));
    // Instances are recorded only from format 10, which has successors.
    const predecessor = running.findLast(({ instance }) => instance === name);
    if (running.length > 0 && predecessor === undefined && localClock.now() < deadlineMs) continue;

    const isFull = (member: MemberDescription): boolean => isFullMember(member, status);
    for (const member of lost) if (!isFull(member)) await client.change('memberRemove', member.id);
    const here = own.find(isHere);
    if (here !== undefined && running.some((member) => member.predecessor === here.name))
      throw new Error(`member "${here.name}" has this address until its successor has replaced it`);
    if (here !== undefined && !here.learner) return NO_REPLACEMENT; // `join` replaces that voter
    if (predecessor !== undefined) return { replaces: predecessor.name, isSuccessor: true };
    const replaces = lost.find(isFull)?.name ?? null;
    if (replaces !== null || running.length === 0) return { replaces, isSuccessor: false };
    if (here !== undefined) await client.change('memberRemove', here.id); // a learner from an earlier attempt
    const staying = status.members.filter((member) => member !== here && !lost.includes(member));
    const error = checkExtraVoters({ ...status, members: staying }, cluster);
    if (error !== null) throw error;
    return { ...NO_REPLACEMENT, isExtraVoter: true };
  }
}

/** In a sharded store, a learner of the core is a full member, unless it is a successor. */
function isFullMember({ learner, predecessor }: MemberDescription, { groups }: StoreStatus): boolean {
  return !learner || (groups !== undefined && predecessor === undefined);
}

/**
 * Repeats the check for a second extra voter after `member` was added, because several newcomers may have passed it at
 * the same time. All but the first remove their members again.
 * @throws ExtraVoterError
 */
export async function confirmExtraVoter(
  { cluster, access }: Newcomer,
  member: string,
  through: readonly string[],
): Promise<void> {
  await using client = new Members(through, access);
  const status = await leaderStatus(await client.status(), access);
  const index = status.members.findIndex(({ name }) => name === member);
  const added = status.members[index];
  if (added === undefined) throw new Error(`member "${member}" was removed before it started`);
  const error = checkExtraVoters({ ...status, members: status.members.slice(0, index) }, cluster);
  if (error === null) return;
  await client.change('memberRemove', added.id);
  throw error;
}

/**
 * Before format 10, a newcomer beside a running member is one more voter. A deploy that does this for each host, and
 * removes none of the old members, ends with half of the voters gone. So only one instance may have two votes.
 */
function checkExtraVoters(
  { name, members, groups }: StoreStatus,
  cluster: Newcomer['cluster'],
): ExtraVoterError | null {
  const voters = members.filter(({ learner }) => !learner || groups === undefined); // a learner is about to vote
  const instances = voters.map((voter) => instanceOf(voter, members, cluster));
  const doubled = instances.find((instance, index) => instance !== null && instances.indexOf(instance) < index);
  const [older, newer] = voters.filter((_, index) => instances[index] === doubled);
  if (older === undefined || newer === undefined || voters.length <= cluster.size) return null;
  const retired = newer.reachability === 'unreachable' ? newer : older;
  const endpoint = members.find((member) => member.name === name)?.clientAddress;
  const remedy = newer.learner
    ? `"${newer.name}" is still joining: wait for it, or remove it if it has stopped`
    : `If "${retired.name}" is the one to retire, run: coterie member remove ${retired.name} --endpoints ${endpoint}`;
  return new ExtraVoterError(
    `this instance's previous member is still running, so it would join as voter number ${voters.length + 1}, while ` +
      `instance "${doubled}" already has two members, "${older.name}" and "${newer.name}". An instance shares the vote of its ` +
      `previous member only once every member runs version 0.6 or later. ${remedy}`,
  );
}

async function leaderStatus(known: StoreStatus, access: ConnectOptions): Promise<StoreStatus> {
  if (known.leader === known.name) return known;
  const address = known.members.find(({ name }) => name === known.leader)?.clientAddress;
  if (address) {
    await using leader = new Members([address], access);
    const status = await leader.status();
    if (status.clusterId === known.clusterId && status.leader === status.name) return status;
  }
  const names = known.members.map(({ name }) => name).join(', ');
  throw new Error(`there is no leader: a majority of ${names} must be running`);
}
