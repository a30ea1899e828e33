/** Reads and describes the parts of a member's status that the rules in `store/health` share with probes and errors. */
import { DAY_MS, formatDuration, SECOND_MS } from '../../../kernel/duration.ts';
import type { CertificateExpiry, MemberDisk, MemberStatus, RetentionPolicy, StalledDisk } from '../member-status.ts';

const EXPIRY_WARNING_MS = 30 * DAY_MS;
const LISTED_GROUPS_MAX = 5;
export const CERTIFICATE_NAMES: Readonly<Record<CertificateExpiry['kind'], string>> = {
  client: 'client certificate',
  peer: 'peer certificate',
  ca: 'CA certificate',
  crl: 'revocation list',
};

/** Names the groups that lack a leader or disk space, each with the nodes that cause it. Returns null if there are none. */
export function describeUnwritable({ unwritableGroups = [] }: MemberStatus, lack: 'leader' | 'space'): string | null {
  const groups = unwritableGroups.filter(({ isFull }) => isFull === (lack === 'space'));
  if (groups.length === 0) return null;
  const cause = lack === 'space' ? 'low on disk space' : 'not responding';
  const listed = groups
    .slice(0, LISTED_GROUPS_MAX)
    .map(
      ({ group, nodes }) => `group ${group}${nodes.length === 0 ? '' : ` (${nodes.toSorted().join(', ')} ${cause})`}`,
    );
  const more = groups.length - listed.length;
  return `${listed.join(', ')}${more === 0 ? '' : ` and ${more} more`}`;
}

/** Returns the disk state of `member`, according to `status`. */
export function diskOf({ name, disk, otherDisks }: MemberStatus, member: string): MemberDisk | undefined {
  if (member === name && disk !== undefined) return { member, freeBytes: disk.freeBytes, isLow: disk.isLow };
  return otherDisks?.find((other) => other.member === member);
}

/**
 * Whether a group's quorum depends on voters that are low on disk space. The leader does not reject writes in that
 * case, because it assumes that a voter that is down has space. Writes stall once the disk is completely full.
 */
export function needsLowDisk(voters: readonly { readonly isUp: boolean; readonly isLow: boolean }[]): boolean {
  const isMajority = ({ length }: readonly unknown[]): boolean => 2 * length > voters.length;
  const up = voters.filter(({ isUp }) => isUp);
  return isMajority(up) && !isMajority(up.filter(({ isLow }) => !isLow));
}

/** Applies `needsLowDisk` to an unsharded store, or to the core of a sharded one. */
export function coreNeedsLowDisk(status: MemberStatus): boolean {
  const voters = status.members.filter(({ learner }) => !learner);
  return needsLowDisk(
    voters.map(({ name, reachability }) => ({
      isUp: reachability !== 'unreachable',
      isLow: diskOf(status, name)?.isLow ?? false,
    })),
  );
}

export function describeEmptyMember(member: string, awaited: readonly string[]): string {
  return `member ${member} has no data, and waits for ${awaited.join(', ')}: start all members in --cluster`;
}

/**
 * Advice for members that belong to different clusters. Neither side can tell which cluster is the original, and the
 * minority may have the only copy of the data.
 */
export const TWO_CLUSTERS_ADVICE: string =
  'Keep all data directories: either cluster may hold the only copy of acknowledged writes. ' +
  'To find out which to keep, see docs/operations/troubleshooting.md#members-belong-to-different-clusters';

/** Returns a text such as `the disk of a has held up writes for 12 s, so a has cut itself off from its peers`. */
export function describeStall({ member, stalledMs, isCutOff }: StalledDisk): string {
  const effect = isCutOff ? `, so ${member} has cut itself off from its peers` : '';
  return `the disk of ${member} has held up writes for ${wholeSeconds(stalledMs)} s${effect}`;
}

/** Describes a stall to the user of a data directory, with advice. */
export function describeHoldUp(directory: string, waitMs: number): string {
  return `the disk of "${directory}" has held up writes for ${wholeSeconds(waitMs)} s: check the device and its free space`;
}

function wholeSeconds(ms: number): number {
  return Math.round(ms / SECOND_MS);
}

/** Returns the disk stall of `member`, if `status` reports one. */
export function stallOf({ name, stalledDisks }: MemberStatus, member: string = name): StalledDisk | undefined {
  return stalledDisks?.find((stalled) => stalled.member === member);
}

export function describeRetention(policy: RetentionPolicy): string {
  if (policy === 'all') return policy;
  if ('revisions' in policy) return `${policy.revisions} revisions`;
  const period = formatDuration(Math.round(policy.seconds * SECOND_MS));
  return policy.revisionsMin === undefined ? period : `${period}, at least ${policy.revisionsMin} revisions`;
}

/** Whether a certificate has expired, or will within 30 days. */
export function expiresSoon({ expiresAtMs }: CertificateExpiry, nowMs: number): boolean {
  return expiresAtMs - nowMs < EXPIRY_WARNING_MS;
}

/** Returns the UTC date on which a certificate expires, such as `2027-01-31`. */
export function expiryDate({ expiresAtMs }: CertificateExpiry): string {
  return new Date(expiresAtMs).toISOString().slice(0, 10);
}

export function describeExpiry(member: string, certificate: CertificateExpiry, nowMs: number): string {
  const subject = `the ${CERTIFICATE_NAMES[certificate.kind]} of ${member}`;
  if (certificate.expiresAtMs <= nowMs) return `${subject} expired on ${expiryDate(certificate)}`;
  const days = Math.floor((certificate.expiresAtMs - nowMs) / DAY_MS);
  const left = days === 0 ? 'less than a day' : days === 1 ? '1 day' : `${days} days`;
  return `${subject} expires in ${left}, on ${expiryDate(certificate)}`;
}

export const CORRUPTION_ADVICE: string =
  'First save a copy of the data directory of each member named, while that member is stopped: it may hold the only correct data. ' +
  'Then replace the member whose data is wrong. See "Replicas differ" in docs/operations/troubleshooting.md.';

/** Whether a CORRUPT alarm has stopped a member as a whole, and not only its replicas of some shards. */
export function isQuarantinedMember(status: MemberStatus, name: string = status.name): boolean {
  const { corruptReplicas = [] } = status;
  return corruptReplicas.some(({ member, group, isQuarantined }) => isQuarantined && member === name && group === 0);
}
