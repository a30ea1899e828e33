/** Transfers the state other than rows from the sources of a split or merge to a new group. See `split/transfer.ts`. */

import type { Moment } from '../../../replication/state-machine.ts';
import type { ShardingLimits } from '../limits.ts';
import type { GroupCommand, InheritedState } from '../messages.ts';
import { DeduplicationTable } from '../txn/deduplication.ts';
import { combineHorizons, INITIAL_HORIZON } from '../txn/horizon.ts';
import { ANY_SHARD, addLeaseReferences } from './lease-references.ts';
import type { GroupMachine } from './machine.ts';

export function collectInheritedState({
  state,
  compaction,
  compactionHolds,
  deduplication,
}: GroupMachine): InheritedState {
  return {
    through: state.revision,
    compacted: Math.max(compaction.revision, state.historyFloor ?? -1),
    reprieves: Array.from(compactionHolds.holds.values(), ({ name, revision, forMs }) => ({ name, revision, forMs })),
    receipts: copyRecords(deduplication),
    ...(deduplication.horizon && { horizon: deduplication.horizon }),
    leases: [],
  };
}

function copyRecords({ clients }: DeduplicationTable): InheritedState['receipts'] {
  return new Map(
    Array.from(clients, ([client, { acknowledged, outcomes, revision }]) => [
      client,
      { acknowledged, outcomes: new Map(outcomes), ...(revision !== undefined && { revision }) },
    ]),
  );
}

/** Combines the states of the two sources of a merge. */
export function combineInheritedStates(a: InheritedState, b: InheritedState, limits: ShardingLimits): InheritedState {
  // If both sources have a compaction hold of one name, keep the one with the lower revision.
  const holds = [...a.reprieves, ...b.reprieves].sort((one, other) => other.revision - one.revision);
  const horizon = combineHorizons(a.horizon ?? INITIAL_HORIZON, b.horizon ?? INITIAL_HORIZON);
  return {
    through: Math.max(a.through, b.through),
    compacted: Math.max(a.compacted, b.compacted),
    reprieves: [...new Map(holds.map((hold) => [hold.name, hold])).values()],
    receipts: combineRecords(a, b, limits),
    ...((a.horizon ?? b.horizon) && { horizon }),
    leases: [],
  };
}

/** Adds the deduplication records of both sources to one table, which evicts outcomes beyond its size limit as usual. */
function combineRecords(a: InheritedState, b: InheritedState, limits: ShardingLimits): InheritedState['receipts'] {
  const table = new DeduplicationTable();
  for (const client of new Set([...a.receipts.keys(), ...b.receipts.keys()])) {
    const records = [a, b].flatMap(({ receipts }) => receipts.get(client) ?? []);
    const acknowledged = Math.max(...records.map((record) => record.acknowledged));
    const revision = Math.max(...records.map((record) => record.revision ?? 0));
    const combined = { acknowledged, outcomes: new Map(), ...(revision > 0 && { revision }) };
    table.inherit({ receipts: new Map([[client, combined]]) }, 0);
    const outcomes = records.flatMap((record) => [...record.outcomes]).sort(([one], [other]) => one - other);
    for (const [sequence, outcome] of outcomes)
      table.add({ client, sequence, acknowledged }, outcome, revision, 0, limits);
  }
  return copyRecords(table);
}

/** Makes a group that has loaded its rows start serving. A duplicate has no effect. */
export function openShard(
  { store, splitState, compactionHolds, deduplication, leases, versions }: GroupMachine,
  { shard, inherited }: GroupCommand & { type: 'open' },
  revision: number,
  { timeMs }: Moment,
): void {
  if (!splitState.open(shard)) return;
  if (inherited.compacted >= 0) store.beginCompaction(inherited.compacted);
  for (const hold of inherited.reprieves) compactionHolds.add(hold, timeMs);
  deduplication.inherit(inherited, timeMs);
  for (const [lease, ttlSeconds] of inherited.leases) {
    leases.grant(lease, ttlSeconds, revision, versions.storage);
    addLeaseReferences(versions.storage, lease, [ANY_SHARD]);
  }
}
