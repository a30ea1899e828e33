/**
 * Reads a replica that has damaged rows, for a salvage. Each row holds one version of one key, so the intact rows give
 * every key's latest version, unless that version is lost or its command was not executed. The stored index tells which
 * key a lost row held.
 */

import { afterPrefix, catchDamage, type Storage } from '../../../../kernel/storage/storage.ts';
import { commandsOf } from '../../../../replication/batch.ts';
import { slotAfter } from '../../../../replication/log.ts';
import { toByteString } from '../../../api/byte-string.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import type { PutRequest } from '../../../api/kv_pb.ts';
import { readWriteSetOf } from '../../../api/read-write-set.ts';
import { ALL_KEYS } from '../../../api/shard.ts';
import { includes, type Span } from '../../../api/span.ts';
import { decodeCommand } from '../../../machine/decode.ts';
import { INDEX, LATEST } from '../../../machine/mvcc/index-nodes.ts';
import { decodeNode } from '../../../machine/mvcc/node-rows.ts';
import { ROWS, rowKey } from '../../../machine/mvcc/row.ts';
import { EMPTY_REVISION, LEASED, type Versions } from '../../../machine/mvcc/versions.ts';
import type { CoreReplica } from '../../../sharding/core/replica.ts';
import { decodeBatch } from '../../../sharding/formats/command-batch.ts';
import { groupCommandV6, stampedV6 } from '../../../sharding/formats/requests.ts';
import { reloadCore, reloadGroup, STATE_ROW } from '../../../sharding/formats/state.ts';
import { decodeEnvelope } from '../../../sharding/messages.ts';
import { GroupReplica } from '../../../sharding/shard/replica.ts';
import { decodeRowKey } from '../../../sharding/split/rows.ts';

/** Loads a stopped replica's sharding state. Returns false if its row is damaged, and null if there is no such row. */
export function reloadShardingState(replica: CoreReplica | GroupReplica): boolean | null {
  const { storage } = replica.learner;
  const reload = (): true | null => {
    if (replica instanceof GroupReplica) reloadGroup(storage, replica.machine);
    else reloadCore(storage, replica.machine);
    return storage.get(STATE_ROW) === undefined ? null : true;
  };
  return catchDamage(reload, () => false);
}

/**
 * Deletes the replica's damaged rows, rebuilds its index from the others, and applies its unexecuted puts. Returns the
 * keys that may be outdated, deleted or missing, as byte strings, or null if the replica is not damaged.
 */
export function dropDamagedRows(replica: CoreReplica | GroupReplica, isStateKnown: boolean): Set<string> | null {
  const { versions } = replica.machine;
  const { storage } = versions;
  const damagedRows = deleteDamaged(storage, ROWS);
  const damagedNodes = deleteDamaged(storage, INDEX);
  const isInvalid = replica.catchUp.damage !== null;
  const hasVotesLeft = !replica.isAlone && replica.learner.chosen < replica.acceptor.log.last;
  if (damagedRows.length === 0 && !isInvalid && !hasVotesLeft) {
    if (damagedNodes.length > 0) versions.reindex();
    return null;
  }
  const lost = findLostRows(storage);
  // A replica marked as invalid has already deleted its damaged rows, so only an intact index proves that no lost row
  // is overlooked.
  const mayLackNodes = damagedNodes.length > 0 || (lost.size === 0 && storage.get(INDEX) === undefined);
  const isKeyUnknown = damagedRows.some((row) => !lost.has(row)) || (isInvalid && mayLackNodes);
  const lastLost = new Map([...lost].sort(([a], [b]) => (a < b ? -1 : 1)).map(([row, key]) => [key, row]));
  for (const [row, value] of storage.entries(ROWS, afterPrefix(ROWS))) {
    const key = decodeRowKey(value);
    if (row > (lastLost.get(key) ?? row)) lastLost.delete(key);
  }
  versions.reindex();
  const all = isKeyUnknown || !isStateKnown ? keysIn(ALL_KEYS, versions) : [];
  const uncertain = new Set([...lastLost.keys(), ...unexecutedKeys(replica), ...all]);
  applyPuts(unexecutedRequests(replica), versions);
  return uncertain;
}

/**
 * Writes the last unconditional put of each key. Any request may have been refused, so a delete cancels earlier puts
 * but removes no stored key.
 */
function applyPuts(requests: Iterable<StoreRequest>, versions: Versions): void {
  const puts = new Map<string, PutRequest>();
  const visit = (request: StoreRequest): void => {
    if (request.type === 'txn' && request.compares.length === 0) request.success.forEach(visit);
    else if (request.type === 'put' && !request.ignoreValue) puts.set(toByteString(request.key), request);
    else {
      for (const { span } of readWriteSetOf(request).keys.filter(({ isExclusive }) => isExclusive))
        for (const key of span.single ? [span.from] : puts.keys()) {
          const put = includes(span, key) ? puts.get(key) : undefined;
          // If the put was executed after all, the storage may already hold the result of this later request.
          if (put !== undefined && (request.type === 'delete' || isInHistory(put, versions))) puts.delete(key);
        }
    }
  };
  for (const request of requests) visit(request);
  const modRevision = Math.max(versions.written, EMPTY_REVISION) + 1;
  for (const [sub, [key, put]] of [...puts].entries()) {
    if (isStoredPut(put, versions)) continue;
    const before = versions.index.find(key, LATEST);
    const { createRevision = modRevision, version = 0 } = before ?? {};
    const kv = { key: put.key, value: put.value, createRevision, modRevision, version: version + 1, lease: 0n };
    versions.append(key, kv, sub, before);
  }
}

function isInHistory(put: PutRequest, versions: Versions): boolean {
  const key = toByteString(put.key);
  for (const version of versions.index.versionsFrom(key)) {
    if (version.key !== key) break;
    if (version.version > 0 && Buffer.compare(versions.read(version).value, put.value) === 0) return true;
  }
  return false;
}

function deleteDamaged(storage: Storage, prefix: string): string[] {
  const rows: string[] = [];
  let from = prefix;
  const scan = (): null => {
    for (const [row] of storage.entries(from, afterPrefix(prefix))) from = row;
    return null;
  };
  for (;;) {
    const row = catchDamage(scan, (error) => error.row);
    if (row === null) return rows;
    storage.delete(row);
    rows.push(row);
  }
}

/** Returns the key of each missing row. Reads the index leaf by leaf, because it may not be a whole tree. */
function findLostRows(storage: Storage): Map<string, string> {
  const lost = new Map<string, string>();
  for (const [, stored] of storage.entries(`${INDEX}\0`, LEASED)) {
    const node = decodeNode(stored);
    for (const { key, modRevision, sub } of node.type === 'leaf' ? node.items : []) {
      const row = rowKey(modRevision, sub);
      if (storage.get(row) === undefined) lost.set(row, key);
    }
  }
  return lost;
}

/**
 * Yields the keys that the unexecuted votes may change. Their outcomes are unknown, since they may depend on a lost
 * row.
 */
function* unexecutedKeys(replica: CoreReplica | GroupReplica): Generator<string> {
  const { versions } = replica.machine;
  const prepared = replica instanceof GroupReplica ? [...replica.machine.participant.prepared.values()] : [];
  const locks = prepared.flatMap((transaction) => transaction.locks);
  for (const request of unexecutedRequests(replica)) {
    if (request.type === 'leaseRevoke') for (const [, key] of versions.leasedKeys(request.id)) yield key;
    else if (!isStoredPut(request, versions)) locks.push(...readWriteSetOf(request).keys);
  }
  for (const { span, isExclusive } of locks) if (isExclusive) yield* keysIn(span, versions);
}

/**
 * Returns whether a put's value is already stored. That can happen because an invalid replica has flushed the effects
 * of some slots without recording them as executed.
 */
function isStoredPut(request: StoreRequest, versions: Versions): boolean {
  if (request.type !== 'put') return false;
  const version = versions.index.find(toByteString(request.key), LATEST);
  return version !== undefined && Buffer.compare(versions.read(version).value, request.value) === 0;
}

function* unexecutedRequests({ acceptor: { log }, learner }: CoreReplica | GroupReplica): Generator<StoreRequest> {
  for (let slot = slotAfter(learner.chosen); slot <= log.last; slot = slotAfter(slot)) {
    const value = log.get(slot)?.value;
    if (value?.type === 'due') yield* value.commands.flatMap(requestsIn);
    if (value?.type !== 'commands' && value?.type !== 'packed') continue;
    for (const command of commandsOf(value)) if (command.type === 'execute') yield* requestsIn(command.body);
  }
}

function requestsIn(body: Uint8Array): StoreRequest[] {
  const envelope = decodeEnvelope(stampedV6, body)?.[5];
  const single = envelope === undefined ? { body } : decodeEnvelope(groupCommandV6, envelope);
  const commands = single === null ? (decodeBatch(envelope ?? body) ?? []) : [single];
  return commands.flatMap((command) => ('body' in command && decodeCommand(command.body)) || []);
}

function keysIn(span: Span, { index }: Versions): string[] {
  return span.single ? [span.from] : Array.from(index.within(span, LATEST), ({ key }) => key);
}
