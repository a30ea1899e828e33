/** Health rules for running out of storage space or leases. */
import { formatBytes } from '../../kernel/size.ts';
import { describeUnwritable } from '../api/calls/member-warnings.ts';
import { LEASES_MAX, LEASES_WARNING } from '../api/lease-limit.ts';
import { FEWER_GROUP_FAILURES, showGroups } from './availability.ts';
import { type ClusterView, isAlone, isSharded, listNames, lowDisks, namesOf } from './cluster-view.ts';
import { type Finding, note, problem } from './finding.ts';

const QUOTA_SHARE_MAX = 0.8;
const UNUSED_BYTES_MAX = 256e6;

export function* checkSpace(view: ClusterView): Generator<Finding> {
  const { statuses, suggest } = view;
  const [fullGroups] = statuses.flatMap((status) => describeUnwritable(status, 'space') ?? []);
  if (fullGroups !== undefined) {
    const remedy =
      `Replicas move to nodes with room, if there are any. To see the free space: ${suggest.client('shards')}\n` +
      'Otherwise add a node, free up disk space, or delete keys and compact.';
    yield { ...problem('noSpace', `writes are rejected in ${fullGroups}`, remedy), subject: 'groups' };
  }
  const compact = `After the deletes, discard the history: ${suggest.client('compact --all')}`;
  const used = Math.max(
    ...statuses.map(({ storageBytesInUse, quotaBytes }) => (quotaBytes ? storageBytesInUse / quotaBytes : 0)),
  );
  const isFull = fullGroups === undefined && statuses.some((status) => status.isFull);
  const disarm = suggest.client('alarm disarm');
  // Above the quota, the next write raises the alarm.
  if (used > 1) {
    const remedy = `Raise the quota, or delete keys and compact.\n${compact}\nThen run: ${disarm}`;
    yield problem('noSpace', 'writes are rejected: the quota is reached', remedy);
  } else if (isFull && lowDisks(view).length > 0) {
    const remedy = `Free up disk space, or delete keys and compact.\n${compact}`;
    yield problem('noSpace', 'writes are rejected: the disks are full', remedy);
  } else if (isFull) {
    // A remote status does not list alarms, and a member whose disk is full may not have responded.
    const remedy = `If there is space again, run: ${disarm}\nOtherwise delete keys.\n${compact}`;
    yield problem('noSpace', 'writes are rejected: the disks are full, or the NOSPACE alarm is still raised', remedy);
  } else if (used > QUOTA_SHARE_MAX) {
    const remedy = `Raise the quota, or delete keys and compact.\n${compact}`;
    yield note('nearQuota', `${Math.floor(100 * used)}% of the quota is used`, remedy);
  }
}

export function* checkLeases({ statuses }: ClusterView): Generator<Finding> {
  const leases = Math.max(...statuses.map((status) => status.leases ?? 0));
  if (leases < LEASES_WARNING) return;
  const usage = `the store has ${leases.toLocaleString('en')} of at most ${LEASES_MAX.toLocaleString('en')} leases`;
  const effect = 'new locks, workers and writes with a TTL fail';
  const remedy =
    'Each client that writes with a TTL leaves a lease until that TTL has passed.\n' +
    'Use one long-lived client, or shorter TTLs.';
  const finding =
    leases < LEASES_MAX
      ? note('nearLeaseLimit', `${usage}: at the limit, ${effect}`, remedy)
      : problem('tooManyLeases', `${usage}: ${effect}`, remedy);
  yield { ...finding, log: { event: 'nearLeaseLimit', leases } };
}

/**
 * Reports low disk space as only a note, because the store accepts writes while a majority has space. If no majority
 * has space, `checkSpace` reports a problem.
 */
export function* checkDisks(view: ClusterView): Generator<Finding> {
  const disks = lowDisks(view);
  if (disks.length === 0) return;
  const free = disks.map(({ freeBytes }) => `(${formatBytes(freeBytes, 'MB')} free)`);
  if (isAlone(view)) {
    yield note('lowDisk', `the disk is low on space ${free.join()}`, 'Free up disk space, or enlarge the disk.');
    return;
  }
  const names = disks.map(({ member }, at) => `${member} ${free[at]}`).sort();
  const effect = isSharded(view) ? FEWER_GROUP_FAILURES : 'writes need a majority of voters with space';
  const what = `${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} low on disk space: ${effect}`;
  const remedy = 'Free up disk space there, or enlarge the disk. Until then, do not stop another member.';
  yield {
    ...note('lowDisk', what, isSharded(view) ? `${remedy}\n${showGroups(view)}` : remedy),
    members: disks.map(({ member }) => member).sort(),
  };
}

/**
 * Reports a store that consists mostly of old revisions and has no retention setting. Only the leader's setting counts.
 */
export function* checkHistory(view: ClusterView): Generator<Finding> {
  const { members, statuses, observer, suggest } = view;
  const leader = members.find(({ name, status }) =>
    status === null ? statuses.some(({ leader }) => leader === name) : status.leader === name,
  );
  if (leader?.status?.keepHistory !== undefined || leader?.details?.hasRetention) return;
  // A member of a sharded store samples only its own replicas, so require at least half of the members that hold
  // history to report this.
  const warning = statuses.filter(({ isMostlyHistory }) => isMostlyHistory);
  const status = warning.find((each) => each === leader?.status) ?? warning[0];
  const holders = statuses.filter(({ historyBytes, keepHistory }) => historyBytes && keepHistory === undefined);
  if (status === undefined || 2 * warning.length < holders.length) return;
  const { historyBytes: bytes = 0, storageBytesInUse, revision } = status;
  const percent = Math.floor((100 * bytes) / Math.max(1, bytes, storageBytesInUse));
  const what = `history is most of the store: old revisions take about ${Math.round(bytes / 1e6)} MB (${percent}%)`;
  const remedy =
    `Unless programs read old revisions, set a retention period${isAlone(view) ? '' : ' on every member'}: ` +
    "keepHistory: '1d' for open(), or --keep-history 1d for a server.\n" +
    `To discard all history once, run: ${suggest.client(`compact ${revision}`)}`;
  // The log event also emits a process warning, so only the leader logs it. A single member logs it without waiting to
  // be elected.
  const isInCharge = leader?.name === observer || isAlone(view);
  yield { ...note('mostlyHistory', what, remedy), ...(isInCharge && { log: { event: 'mostlyHistory', bytes } }) };
}

/**
 * Reports storage files that are mostly unused space. Skips an embedded store, which has no address and cannot be
 * defragmented.
 */
export function* checkFragmentation({ members, suggest }: ClusterView): Generator<Finding> {
  const fragmented = members.filter(
    ({ address, status }) =>
      address !== '' && status !== null && status.storageBytes > 4 * status.storageBytesInUse + UNUSED_BYTES_MAX,
  );
  if (fragmented.length === 0) return;
  const commands = fragmented.map(({ address }) => suggest.defragment(address));
  const remedy = `To reclaim the space, defragment one member at a time:\n${commands.join('\n')}`;
  const what = `the files of ${listNames(fragmented)} are mostly unused space`;
  yield { ...note('fragmented', what, remedy), members: namesOf(fragmented) };
}
