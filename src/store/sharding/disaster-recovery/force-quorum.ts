import type { NodeId } from '../../../kernel/address.ts';
import type { Ballot } from '../../../replication/ballot.ts';
import { commandsOf } from '../../../replication/batch.ts';
import { slotAfter } from '../../../replication/log.ts';
import { everyone, type Membership } from '../../../replication/membership/membership.ts';
import { withPairs } from '../../../replication/membership/succession.ts';
import type { Command, Value } from '../../../replication/messages.ts';
import type { Replica } from '../../../replication/replica.ts';
import type { GroupId } from '../../api/shard.ts';
import type { CorruptAlarm } from '../core/corrupt-alarms.ts';
import { applyMapChange } from '../core/map-changes.ts';
import { coreCommandV6, groupCommandV6, stampedV6 } from '../formats/requests.ts';
import { CORE, type StoreMap } from '../map.ts';
import { decodeEnvelope, encodeEnvelope } from '../messages.ts';
import type { GroupMachine } from '../shard/machine.ts';

/** Makes a replica the only voter of its group. Only the replica's own node can send this message. */
export interface ForceQuorum {
  readonly type: 'forceQuorum';
  readonly group: GroupId;
  /** A ballot round above every promise of the group's surviving replicas. */
  readonly round: number;
  /** Last slot for which any surviving replica has a vote. */
  readonly lastSlot: number;
  /** The revision to which the store jumps. */
  readonly revision: number;
  /** Version of the shard map that takes the lost nodes out of the group. Unused for the core. */
  readonly mapVersion: number;
  readonly survivors: readonly NodeId[];
  /** For the core: the splits and merges to cancel before a router can finish them; see `RecoveryPlan.canceled`. */
  readonly canceled?: readonly GroupId[];
  /** For the core: the quarantines that remain in force; see `RecoveryPlan.quarantines`. */
  readonly quarantines?: readonly CorruptAlarm[];
}

/**
 * Makes this replica the core's only voter. The other survivors stay as learners, and the lost nodes are recorded as
 * removed so that they are rejected.
 */
export function forceCoreQuorum(replica: Replica, map: StoreMap, message: ForceQuorum): void {
  const { revision, survivors, canceled, quarantines } = message;
  const command = () =>
    encodeEnvelope(coreCommandV6, {
      type: 'beginRecovery',
      revision,
      ...(canceled && { canceled }),
      ...(quarantines && { quarantines }),
    });
  const shrink = (before: Membership): Membership => ({
    ...withPairs(before, []),
    learners: everyone(before).filter((node) => node !== replica.node && survivors.includes(node)),
    addresses: new Map([...before.addresses].filter(([node]) => survivors.includes(node))),
    joining: new Map(),
    removed: [...before.removed, ...everyone(before).filter((node) => !survivors.includes(node))],
  });
  forceQuorum(replica, message, command, shrink, (value) => withoutCanceled(value, map, canceled ?? []));
}

/**
 * Removes from a vote the commands that would finish a canceled split or merge. They cannot have taken effect, and
 * would now give the keys to the new group's outdated copy before `beginRecovery` repeats the cancellation.
 */
function withoutCanceled(value: Value, map: StoreMap, canceled: readonly GroupId[]): Value {
  if (value.type !== 'commands' && value.type !== 'packed') return value;
  const finishesCanceled = (command: Command): boolean => {
    const change = command.type === 'open' ? null : decodeEnvelope(coreCommandV6, command.body);
    if (change?.type !== 'splitDone' && change?.type !== 'mergeServing') return false;
    return applyMapChange(map, change).shards.some(({ group }) => canceled.includes(group));
  };
  const commands = commandsOf(value);
  if (!commands.some(finishesCanceled)) return value;
  return { type: 'commands', timeMs: value.timeMs, commands: commands.filter((command) => !finishesCanceled(command)) };
}

/**
 * Makes this replica its group's only voter. The other surviving replicas rejoin through the move that the shard map
 * has started.
 */
export function forceGroupQuorum(replica: Replica, machine: GroupMachine, message: ForceQuorum): void {
  const { revision, mapVersion } = message;
  const envelope = encodeEnvelope(groupCommandV6, { type: 'recovered' });
  const command = (ballot: Ballot) =>
    encodeEnvelope(stampedV6, [revision, ballot, machine.state.authRevision, revision, false, envelope]);
  forceQuorum(replica, message, command, (before) => ({ ...before, learners: [], plan: mapVersion - 1 }));
}

/**
 * Treats every local vote as chosen, because it may have been acknowledged. Then logs `command` and the new membership,
 * so that the group never serves without having executed that command.
 *
 * Another survivor may hold different votes for these slots, and may later take part in an election. So every slot for
 * which any survivor has a vote is voted on again here, at a higher ballot.
 */
function forceQuorum(
  replica: Replica,
  { round, lastSlot, group }: ForceQuorum,
  command: (ballot: Ballot) => Uint8Array,
  shrink: (before: Membership) => Membership,
  amendVote: (value: Value) => Value = (value) => value,
): void {
  const { acceptor, catchUp, election, leader, learner, node } = replica;
  const { log } = acceptor;
  // a duplicate message, or this replica is still receiving a snapshot
  if (acceptor.promised.round >= round || catchUp.receiving !== null) return;
  replica.resign('outvoted');
  const ballot = { round, node };
  const executeLog = (): void => {
    learner.recordedChosen = log.last;
    learner.executeRecorded(replica);
  };
  const append = (value: Value): void => {
    acceptor.vote({ slot: slotAfter(log.last), ballot, value }, replica);
    executeLog();
  };
  const end = Math.max(log.last, lastSlot);
  for (let slot = slotAfter(learner.chosen); slot <= end; slot = slotAfter(slot))
    acceptor.vote({ slot, ballot, value: amendVote(log.get(slot)?.value ?? { type: 'noop' }) }, replica);
  executeLog();

  append({ type: 'due', timeMs: learner.timeMs, commands: [command(ballot)] });
  const { cluster } = learner.membership;
  const membership = {
    ...shrink(learner.membership),
    voters: [node],
    quorums: null,
    cluster: cluster === '' && group !== CORE ? leader.generateClusterId() : cluster,
  };
  append({ type: 'membership', membership });
  acceptor.writeBase(replica, { isForced: true }); // one checkpoint records all these slots as chosen
  replica.quiescence?.wake(replica);
  election.campaign(null, replica);
}
