/**
 * The cluster state that the health rules examine. `coterie status` queries every member. A web page or a log has only
 * one member's status, which has less detail on peers and shows them as down when that member itself is partitioned.
 */
import { isQuarantinedMember } from '../api/calls/member-warnings.ts';
import type { CertificateExpiry, MemberDisk, MemberStatus, Reachability, StalledDisk } from '../api/member-status.ts';
import { type Suggestions, suggestionsAt } from './finding.ts';

export interface ClusterView {
  readonly members: readonly MemberReport[];
  /** The statuses of `members`. */
  readonly statuses: readonly MemberStatus[];
  /** The member whose view this is, or null if every member was queried. */
  readonly observer: string | null;
  readonly nowMs: number;
  readonly suggest: Suggestions;
}

export interface MemberReport {
  readonly name: string;
  /** Client address, or the empty string if the member has not advertised one. */
  readonly address: string;
  readonly peerAddress: string;
  readonly learner: boolean;
  /** For a successor: the member whose vote it shares. */
  readonly predecessor?: string;
  /** `silent` means unreachable from here, which does not imply that the member is down. */
  readonly state: 'serving' | 'quarantined' | 'silent';
  /** Null if the member did not respond or was not queried. */
  readonly status: MemberStatus | null;
  /** For a member that was not queried: the details that it has sent to the observing member. */
  readonly details?: MemberDetails | undefined;
  /** Number of revisions by which this member lags behind a member that was queried before it. */
  readonly lag: number;
  /** Whether the member has evidence of a quorum. May be absent if all members respond. */
  readonly seesQuorum?: boolean;
}

/** The details that each member shares with its peers. */
export interface MemberDetails {
  readonly version: string;
  readonly certificates: readonly CertificateExpiry[];
  readonly hasRetention: boolean;
}

/** Each member's details and lag as collected by the local monitor, by member name. */
export type MonitoredMembers = ReadonlyMap<string, Pick<MemberReport, 'details' | 'lag'>>;

export function viewOfAll(members: readonly MemberReport[], nowMs: number, suggest: Suggestions): ClusterView {
  return { members, statuses: members.flatMap(({ status }) => status ?? []), observer: null, nowMs, suggest };
}

export function viewOfMember(status: MemberStatus, nowMs: number, monitored?: MonitoredMembers): ClusterView {
  const { name: observer, leader } = status;
  const silent = new Set(namesOf(status.members.filter(({ reachability }) => reachability === 'unreachable')));
  const listed = status.members.map(
    ({ id, name, clientAddress, peerAddress, learner, predecessor }): MemberReport => ({
      name: reportedName(name, id),
      address: clientAddress,
      peerAddress,
      learner,
      ...(predecessor && { predecessor }),
      state: silent.has(name) ? 'silent' : stateOf(status, name),
      status: name === observer ? status : null,
      lag: 0,
      ...(!silent.has(name) && monitored?.get(name)),
      // A leader steps down without a quorum, so following a reachable leader implies a quorum.
      seesQuorum: name === observer && leader !== null && leader !== observer && !silent.has(leader),
    }),
  );
  const own = listed.find(({ name }) => name === observer);
  const unlisted = { name: observer, address: '', peerAddress: '', learner: true, state: stateOf(status), status };
  const members = own === undefined ? [...listed, { ...unlisted, lag: 0 }] : listed;
  return { members, statuses: [status], observer, nowMs, suggest: suggestionsAt(own?.address ?? '') };
}

/** A member of etcd has no name until it has started. */
export function reportedName(name: string, id: bigint): string {
  return name || id.toString(16);
}

/** Returns the state of a member that responds, as `status` has it. */
export function stateOf(status: MemberStatus, member: string = status.name): MemberReport['state'] {
  return isQuarantinedMember(status, member) ? 'quarantined' : 'serving';
}

export function isServing({ state }: MemberReport): boolean {
  return state === 'serving';
}

export function isSharded({ statuses }: ClusterView): boolean {
  return statuses.some(({ groups }) => groups);
}

/** Whether the store has one member. Its findings speak of no peers, and need not name the member. */
export function isAlone({ members }: ClusterView): boolean {
  return members.length === 1;
}

export function isEtcd({ version, etcdVersion }: MemberStatus): boolean {
  return version === undefined && etcdVersion !== undefined;
}

export function votersOf({ members }: ClusterView): MemberReport[] {
  return members.filter(({ learner }) => !learner);
}

/** Whether a majority of the voters serve, and are reachable from here. */
export function majorityResponds(view: ClusterView): boolean {
  return votersBeyondQuorum(view, isServing) >= 0;
}

/** Returns the members whose status reports `member` with the given reachability. */
export function witnesses(member: MemberReport, reachability: Reachability, { members }: ClusterView): MemberReport[] {
  return members.filter(({ status }) =>
    status?.members.some((other) => other.name === member.name && other.reachability === reachability),
  );
}

/**
 * Whether an unresponsive member is down for the whole cluster, and not just unreachable from here: a majority
 * responds, and no member is known to reach it. Always false for etcd, which does not report reachability.
 */
export function isDown(member: MemberReport, view: ClusterView): boolean {
  if (member.state !== 'silent' || !majorityResponds(view)) return false;
  return !view.statuses.some(isEtcd) && !isReachedByPeers(member, view);
}

function isReachedByPeers(member: MemberReport, view: ClusterView): boolean {
  const isQuarantined = view.statuses.some((status) => isQuarantinedMember(status, member.name));
  return !isQuarantined && witnesses(member, 'reachable', view).length > 0;
}

/** Returns how many more voters may fail without losing the quorum. A silent voter counts if other members reach it. */
export function failuresTolerated(view: ClusterView): number {
  return votersBeyondQuorum(view, (voter) =>
    voter.state === 'silent' ? isReachedByPeers(voter, view) : isServing(voter),
  );
}

function votersBeyondQuorum(view: ClusterView, counts: (voter: MemberReport) => boolean): number {
  const voters = votersOf(view);
  return voters.filter(counts).length - (Math.floor(voters.length / 2) + 1);
}

/** Like `failuresTolerated`, but for writes: a voter whose disk is low on space or stalled does not count. */
export function spareVoters(view: ClusterView): number {
  const impaired = new Set([...lowDisks(view), ...stalledDisks(view)].map(({ member }) => member));
  return failuresTolerated(view) - votersOf(view).filter(({ name }) => impaired.has(name)).length;
}

export function stalledDisks({ members, statuses }: ClusterView): StalledDisk[] {
  return reported(members, statuses, ({ stalledDisks = [] }) => stalledDisks);
}

/** Returns the disks that are low on space, of the members that serve. */
export function lowDisks({ members, statuses }: ClusterView): MemberDisk[] {
  const disks = reported(members.filter(isServing), statuses, ({ name, disk, otherDisks = [] }) =>
    disk === undefined ? otherDisks : [{ member: name, freeBytes: disk.freeBytes, isLow: disk.isLow }, ...otherDisks],
  );
  return disks.filter(({ isLow }) => isLow);
}

/**
 * Collects at most one report about each member. Prefers the member's own status, which is the most recent, and falls
 * back to its peers' reports. Each status is read once, because its lists may be getters that visit every member.
 */
function reported<Fact extends { readonly member: string }>(
  members: readonly MemberReport[],
  statuses: readonly MemberStatus[],
  read: (status: MemberStatus) => readonly Fact[],
): Fact[] {
  const reporters = new Set(namesOf(statuses));
  const facts = statuses.flatMap((status) =>
    read(status).filter(({ member }) => member === status.name || !reporters.has(member)),
  );
  const byMember = Map.groupBy(facts, ({ member }) => member);
  return members.flatMap(({ name }) => byMember.get(name)?.[0] ?? []);
}

/** Returns the address through which a new member can join. */
export function joinAddress({ members }: ClusterView): string {
  return members.find((member) => isServing(member) && member.status !== null)?.address || 'HOST:PORT';
}

export function namesOf(members: readonly { readonly name: string }[]): string[] {
  return members.map(({ name }) => name).sort();
}

export function listNames(members: readonly { readonly name: string }[]): string {
  return namesOf(members).join(', ');
}
