/** The keys, watches and leases that a run with a dead shard adds to the workload. */
import { address, type NodeId } from '../../../../kernel/address.ts';
import type { Random } from '../../../../kernel/random.ts';
import { CLIENTS, type Input } from '../../../../lab/scenarios/protocol.ts';
import { fromByteString } from '../../../api/byte-string.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import type { KeyRange } from '../../../api/span.ts';
import { NO_BYTES } from '../../../api/wire.ts';
import type { ClientRequest } from '../clients.ts';
import { SHARD_PREFIXES } from '../liveness.ts';
import { put } from '../requests.ts';

/** The keys that the phase writes, in ascending order. No other client writes one, except as part of a range. */
export const PROBE_KEYS: readonly string[] = SHARD_PREFIXES.map((prefix) => `${prefix} probe`);

/** A range for each probe key, and for each pair of neighbors. A pair often spans two shards. */
export const PROBE_RANGES: readonly KeyRange[] = PROBE_KEYS.flatMap((key, index) => {
  const next = PROBE_KEYS[index + 1];
  const ends = next === undefined ? [NO_BYTES] : [NO_BYTES, fromByteString(`${next}~`)];
  return ends.map((end) => ({ key: fromByteString(key), end }));
});

const WATCHES = 6;

export function drawWatchedRanges(random: Random): KeyRange[] {
  return random.shuffle([...PROBE_RANGES]).slice(0, WATCHES);
}

/**
 * Leases whose holders are alive. Their TTL outlasts the run, so that no fault before the dead-shard phase can make one
 * expire.
 */
export const HELD_LEASES: readonly bigint[] = [1n, 2n, 3n, 4n].map((index) => 2_000_000n + index);
/** Leases whose holders have crashed. They expire during the phase. */
const ABANDONED_LEASES: readonly bigint[] = HELD_LEASES.map((id) => id + 100n);
/** First id of the leases that the dead-shard phase itself grants. */
export const FIRST_FRESH_LEASE = 3_000_000n;

const HELD_TTL_SECONDS = 3_600;
/** Delay between a lease's grant and the puts that attach its keys. The grant has usually completed by then. */
const ATTACH_DELAY_MS = 200;

/** Grants the leases, many of them before the store is sharded or a shard splits, and attaches one or two keys to each. */
export function drawLeases(nodes: readonly NodeId[], durationMs: number, random: Random): Input[] {
  const at = (atMs: number, client: string, request: StoreRequest): Input => ({
    ...requestAt(random.pick(nodes), client, request),
    atMs,
  });
  const somePrefixes = (count: number): string[] => random.shuffle([...SHARD_PREFIXES]).slice(0, count);
  return [...HELD_LEASES, ...ABANDONED_LEASES].flatMap((id) => {
    const atMs = random.between(0, random.pick([0.1, 0.9]) * durationMs);
    const secondsToPhase = Math.ceil((durationMs - atMs) / 1000);
    const ttlSeconds = HELD_LEASES.includes(id) ? HELD_TTL_SECONDS : secondsToPhase + random.pick([1, 4]);
    const puts = somePrefixes(random.pick([1, 1, 2])).map((prefix) => ({
      ...put(`${prefix} lease ${id}`, ''),
      lease: id,
    }));
    const client = `holder of ${id}`;
    return [
      at(atMs, client, { type: 'leaseGrant', id, ttlSeconds }),
      ...puts.map((request) => at(atMs + ATTACH_DELAY_MS, client, request)),
    ];
  });
}

export function requestAt(node: NodeId, client: string, request: StoreRequest, insists = false): Input {
  const message: ClientRequest = { type: 'ask', client, node, what: { type: 'request', request }, insists };
  return { to: address(CLIENTS), message };
}
