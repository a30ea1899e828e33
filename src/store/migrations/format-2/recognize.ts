/** Distinguishes a member of a store from a host that ran a user's processes. Format 2 does not record which it was. */

import { decode } from '../../../kernel/data/decode.ts';
import { isError } from '../../../kernel/realms.ts';
import { decodeCommand } from './encoding.ts';
import { type HostData, openStorage, REPLICA, type RecordV2 } from './member-data.ts';

const GATEWAY = 'gateway';
const STORE_PROCESSES = [REPLICA, GATEWAY, 'relay'];
/**
 * Matches the storage keys that a 0.1 store wrote: MVCC versions (`k` and 12 bytes of revision and sub-revision), the
 * compaction revision (`mcompaction`), the last applied slot (`p`) and client sessions (`s`, `s/ID`).
 */
const STORE_KEY = /^(k.{12}|mcompaction|p|s|s\/[0-9a-f]{14})$/s;

/**
 * Whether the directory belongs to a store member. Process names alone cannot tell, because a user's program may use
 * the same names, so the logged commands and the storage keys are checked too.
 */
export async function isMemberData({ path, node, cluster, lineage, records }: HostData): Promise<boolean> {
  if (!cluster.split(',').includes(node)) return false;
  if (lineage.starts === 0) return true;
  if (!records.has(GATEWAY) || records.keys().some((process) => !STORE_PROCESSES.includes(process))) return false;
  const commands = (records.get(REPLICA) ?? []).flatMap(commandsIn);
  if (commands.length > 0 && !commands.some(isStoreCommand)) return false;
  await using storage = openStorage(path);
  if (storage.processes.some((process) => process !== REPLICA)) return false;
  if (storage.processes.length === 0) return true;
  for (const [key] of storage.rows('')) if (!STORE_KEY.test(key)) return false;
  return true;
}

function commandsIn(bytes: Uint8Array): Uint8Array[] {
  const record = decode(bytes) as RecordV2 | null;
  if (record?.type !== 'accepted' || record.vote?.value?.type !== 'commands') return [];
  return record.vote.value.commands.flatMap((command) => (command.type === 'execute' ? [command.body] : []));
}

function isStoreCommand(body: Uint8Array): boolean {
  try {
    decodeCommand(body);
    return true;
  } catch (error) {
    if (isError(error) && error.name === 'RangeError') return false;
    throw error;
  }
}
