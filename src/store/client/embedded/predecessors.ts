/** Decides which member an instance replaces when it starts at a new address with an empty directory. */
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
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

/**
 * Returns the name of this instance's member at another address if the leader cannot reach it, and otherwise null.
 * Removes the unreachable learners that interrupted replacements have left, because they would block this one.
 * @throws if there is no leader, or it does not answer
 */
export async function prepareReplacement(
  { name, cluster, access }: Newcomer,
  advertised: Endpoint,
  through: readonly string[],
): Promise<string | null> {
  await using client = new Members(through, access);
  const isHere = ({ peerAddress }: MemberDescription): boolean => peerAddress === formatEndpoint(advertised);
  const ownMembers = ({ members }: StoreStatus): MemberDescription[] =>
    members.filter((member) => member.peerAddress !== '' && instanceOf(member, members, cluster) === name);

  for (const deadlineMs = localClock.now() + DETECTION_MS_MAX; ; await localClock.wait(POLL_INTERVAL_MS)) {
    const known = await client.status();
    if (ownMembers(known).every(isHere)) return null;
    const status = await leaderStatus(known, access);
    const own = ownMembers(status);
    const lost = own.filter((member) => !isHere(member) && member.reachability === 'unreachable');
    const isDecided = own.every((member) => isHere(member) || lost.includes(member));
    if (!isDecided && localClock.now() < deadlineMs) continue;
    // In a sharded store, a learner of the core is a full member.
    const isReplaceable = ({ learner }: MemberDescription): boolean => !learner || status.groups !== undefined;
    for (const member of lost) if (!isReplaceable(member)) await client.change('memberRemove', member.id);
    if (own.some((member) => isHere(member) && !member.learner)) return null; // `join` replaces that voter
    return lost.find(isReplaceable)?.name ?? null;
  }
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
