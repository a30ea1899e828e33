/**
 * Replaces deadlines with leases when the core hands its keys to the shards, which have other clocks.
 *
 * Every row is converted as of one logged time, `convertedAtMs`, so all keys of a deadline get the same lease, whichever
 * page or leader copies them. The core keeps the deadlines, and expires its keys as usual until the handoff. The lease
 * group then grants the leases for the deadlines that are left, less the time that the transfer has taken.
 */

import { assert } from '../../../kernel/assert.ts';
import { DEADLINE_IDS, deadlineIdAfter, leaseForDeadline, REPLACEMENTS_PER_TTL } from '../../api/deadline.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import type { Versions } from '../../machine/mvcc/versions.ts';
import type { Page } from '../../machine/portable-state.ts';

export function withReplacementLeases(rows: Page, convertedAtMs: number): Page {
  return rows.map(([at, row]) => {
    const kv = KeyValue.decode(row);
    const lease = leaseForDeadline(kv.lease, convertedAtMs);
    return [at, lease === null ? row : KeyValue.encode({ ...kv, lease: lease.id })];
  });
}

/**
 * Yields the id and the remaining TTL of every lease that a key with a deadline may have got. It reads one key for each
 * distinct TTL, of which there are a few hundred at most, so some of the leases have no keys.
 *
 * @param timeMs  the core's replicated time, which must not be ahead
 */
export function* replacementLeases(
  versions: Versions,
  convertedAtMs: number,
  timeMs: number,
): Iterable<readonly [id: bigint, ttlSeconds: number]> {
  for (let from = DEADLINE_IDS.from; from < DEADLINE_IDS.to;) {
    const first = versions.lastLeaseWithin({ from, to: DEADLINE_IDS.to }, 1);
    if (first === null) return;
    for (let spread = 0n; spread < REPLACEMENTS_PER_TTL; spread += 1n) {
      const lease = leaseForDeadline(first ^ spread, convertedAtMs);
      assert(lease !== null, () => `${first ^ spread} must be a deadline, like ${first}`);
      const endMs = convertedAtMs + 1_000 * lease.ttlSeconds;
      yield [lease.id, Math.max(1, Math.ceil((endMs - timeMs) / 1_000))];
      from = deadlineIdAfter(endMs);
    }
  }
}
