import type { Membership } from '../../../replication/membership/membership.ts';
import type { ReplicaOutput } from '../../../replication/messages.ts';
import { DEFAULT_TIMING, electionTimeoutMs, type Timing } from '../../../replication/options.ts';
import type { LogFields } from '../../../runtimes/host/log.ts';
import { describeHoldUp } from '../../api/calls/member-warnings.ts';
import type { StalledDisk } from '../../api/member-status.ts';
import { INDEX } from '../../machine/mvcc/index-nodes.ts';
import { ROWS, rowPosition } from '../../machine/mvcc/row.ts';
import { CORE } from '../../sharding/map.ts';
import type { TransferEvent } from '../../sharding/placement/transfer-events.ts';
import type { MemberOptions } from './options.ts';

type CoreEvent = Exclude<ReplicaOutput, { readonly type: 'trimmed' }>;

const TRANSFER_VERBS: Readonly<Record<TransferEvent['type'], string>> = {
  splitStarted: 'started',
  splitFinished: 'finished',
  splitCanceled: 'canceled',
  mergeStarted: 'started',
  mergeFinished: 'finished',
  mergeCanceled: 'canceled',
};

/** Logs an event of the core replica, unless it would be noise. */
export function logCoreEvent(
  event: CoreEvent,
  { voters, learners }: Membership,
  { name, timing, onLog }: MemberOptions,
): void {
  // Elections and membership are of no interest in a store with one member.
  if (voters.length + learners.length === 1 && event.type !== 'damaged') return;
  // When this member becomes the leader, the `leading` event is logged, so do not also log that it follows itself.
  if (event.type === 'following' && event.leader === name) return;
  onLog?.(describeEvent(event, { ...DEFAULT_TIMING, ...timing }), logFields(event));
}

/** Logs the damage that a shard's replica has found. Its other events would be noise. */
export function logGroupEvent(process: string, event: ReplicaOutput, { onLog }: MemberOptions): void {
  if (event.type === 'damaged') onLog?.(`${describeEvent(event, DEFAULT_TIMING)} (${process})`, logFields(event));
}

/** Logs the start or end of a split or merge. The line names groups but no keys, which may be confidential. */
export function logTransferEvent(event: TransferEvent, { onLog }: MemberOptions): void {
  const fields = { level: 'info', event: event.type } as const;
  const verb = TRANSFER_VERBS[event.type];
  if ('merge' in event) {
    const { left, right, merged, isAutomatic } = event.merge;
    const line = `${verb} merging groups ${left.group} and ${right.group} into group ${merged.group}`;
    return onLog?.(line, { ...fields, from: [left.group, right.group], to: [merged.group], isAutomatic });
  }
  const { kept, heirs } = event.split;
  const to = heirs.map(({ group }) => group);
  const what =
    kept.group === CORE
      ? `sharding the store into ${to.length} groups`
      : `splitting group ${to.join(', ')} off group ${kept.group}`;
  onLog?.(`${verb} ${what}`, { ...fields, from: [kept.group], to });
}

/**
 * Logs that a stall of this member's disk has begun or ended, and that the member has isolated itself or rejoined its
 * peers.
 */
export function logStallChange(before: StalledDisk | null, after: StalledDisk | null, options: MemberOptions): void {
  const { name, onLog } = options;
  const directory = options.directory ?? name;
  if (before === null && after !== null)
    onLog?.(describeHoldUp(directory, after.stalledMs), { level: 'error', event: 'diskStalled', ms: after.stalledMs });
  if (before !== null && after === null)
    onLog?.(`the disk of "${directory}" has caught up`, { level: 'info', event: 'diskCaughtUp', ms: before.stalledMs });
  if (!before?.isCutOff && after?.isCutOff)
    onLog?.('has cut itself off from its peers, which go on without it while its disk is stalled', {
      level: 'error',
      event: 'cutOff',
    });
  if (before?.isCutOff && !after?.isCutOff)
    onLog?.(`has returned to its peers${after === null ? '' : ', because they may need it despite its disk'}`, {
      level: 'info',
      event: 'returned',
    });
}

export function logSlowClose(ms: number, { name, directory, onLog }: MemberOptions): void {
  const line = `closing has waited ${ms / 1_000} s for the disk of "${directory ?? name}", and goes on waiting: check the device`;
  onLog?.(line, { level: 'error', event: 'diskStalled', ms });
}

/** Returns the log message for an event. The message omits the member's name, which the logger puts in front. */
export function describeEvent(event: CoreEvent, timing: Timing): string {
  switch (event.type) {
    case 'leading':
      return `was elected leader in round ${event.ballot.round}`;
    case 'following':
      return `follows "${event.leader}"`;
    case 'leaderless':
      return describeLeaderLoss(event, electionTimeoutMs(timing));
    case 'lagging':
      return 'lags too far to catch up from the log; receiving the state from a peer';
    case 'damaged':
      if (event.row.startsWith(INDEX)) return 'found the key index damaged in storage/ and rebuilt it: check the disk';
      return `found row ${describeRow(event.row)} damaged in storage/; fetching it from a peer`;
    case 'caughtUp':
      return 'has received the missing state from a peer';
    case 'members':
      return describeMembers(event.membership);
    default:
      return event satisfies never;
  }
}

export function logFields(output: CoreEvent): LogFields {
  const event = output.type;
  switch (output.type) {
    case 'leading':
      return { level: 'info', event, round: output.ballot.round };
    case 'following':
      return { level: 'info', event, leader: output.leader };
    case 'leaderless':
      return { level: output.why === 'handedOver' ? 'info' : 'warn', event, why: output.why, before: output.before };
    case 'damaged':
      return { level: 'error', event };
    case 'members':
      return { level: 'info', event, voters: output.membership.voters, learners: output.membership.learners };
    default:
      return { level: event === 'lagging' ? 'warn' : 'info', event };
  }
}

function describeMembers({ voters, learners }: Membership): string {
  return `voters: ${voters.join(', ')}${learners.length === 0 ? '' : `; learners: ${learners.join(', ')}`}`;
}

function describeRow(row: string): string {
  const name = Buffer.from(row, 'latin1').toString('hex');
  return row.startsWith(ROWS) ? `${name} (revision ${rowPosition(row).revision})` : name;
}

function describeLeaderLoss(
  { why, before }: Extract<ReplicaOutput, { readonly type: 'leaderless' }>,
  electionMs: number,
): string {
  switch (why) {
    case 'silence':
      return `has had no heartbeat from leader "${before}" for at least ${electionMs} ms; starting a pre-vote`;
    case 'disconnected':
      return `has lost its connection to leader "${before}"; starting a pre-vote`;
    case 'noQuorum':
      return 'stepped down as leader: it cannot reach a quorum. Writes fail until a majority of the voters are connected';
    case 'outvoted':
      return 'stepped down as leader: another member has a higher ballot';
    case 'handedOver':
      return 'stepped down as leader to transfer leadership';
    case 'lagging':
      return 'stepped down as leader: it is missing data that other members have';
    default:
      return why satisfies never;
  }
}
