/**
 * Raises the revision of a never-written store above the source store's, before `copy` fills it with the source's keys.
 */
import { UnavailableError } from '../../api/calls/errors.ts';
import { ALL_KEYS } from '../../api/shard.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import { EMPTY_REVISION } from '../../machine/mvcc/versions.ts';
import { isReshaping, jumpCommands } from '../../sharding/disaster-recovery/commands.ts';
import { CORE } from '../../sharding/map.ts';
import type { QueryReplies, SequencerReply } from '../../sharding/messages.ts';
import type { Overview } from '../../sharding/placement/messages.ts';
import { type AdminHost, submit } from './admin-host.ts';

/**
 * Raises the store's revision. Returns false, and changes nothing, if a key was ever written, because the jump compacts
 * and would discard that key's history. Leases and users have no history, and do not count. The member must have caught
 * up with the core. A first write that races with this call keeps its key, but may lose its history.
 */
export async function raiseUnwritten(host: AdminHost, revision: number): Promise<boolean> {
  const { machine } = host.core;
  if (machine.state.map.version === 0) {
    const isRetry = machine.compaction.revision === revision;
    if (machine.versions.revision > EMPTY_REVISION && !isRetry) return false;
    for (const command of jumpCommands(revision, machine.corruptAlarms)) await submit(host, CORE, command);
    return true;
  }
  if (await wereShardsWritten(host)) return false;
  await submit(host, CORE, { type: 'compact', revision }); // the sequencer continues above the compaction revision
  return true;
}

/**
 * Whether a key was ever written to a sharded store. Its revision does not show that, because it also rises without
 * writes.
 */
async function wereShardsWritten(host: AdminHost): Promise<boolean> {
  const { map, shardedAt } = host.core.machine.state;
  if (shardedAt > EMPTY_REVISION) return true;
  // The groups' reports count every write, even if a compaction has removed its rows, and need no stable shard map.
  const { groups, retiredRevisions = 0 } = await host.run<Overview>({ type: 'overview' });
  if (retiredRevisions > 0 || groups.some(({ revisions }) => revisions > 0)) return true;
  if (groups.some(({ leader }) => leader === null)) throw new UnavailableError('a group of the target has no leader');

  // The reports lag, so only the shards' rows show the latest writes.
  const reshaping = new UnavailableError('the target is splitting or merging its shards');
  if (map.shards.length === 0 || isReshaping(map)) throw reshaping;
  const { position } = await host.run<SequencerReply>({ type: 'position' });
  for (const { group, epoch } of map.shards) {
    const query = { type: 'rows', epoch, span: ALL_KEYS, from: ROWS, revision: position, writes: 0 } as const;
    const page = await host.run<QueryReplies['rows']>({ type: 'question', group, query, isStale: false });
    if (page === 'outdated') throw reshaping;
    if (page.rows.length > 0) return true;
  }
  return false;
}
