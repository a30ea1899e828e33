/**
 * The liveness phase with a dead shard. The other liveness phase heals a majority of every group, so it cannot see a
 * failure that spreads from one group to others.
 *
 * 1. One group dies (`outage.ts`): during the fault phase, or a while after all other faults have healed.
 * 2. Transactions that are not in doubt get time to finish. The oracle then fixes what may be blocked (`blocked.ts`).
 * 3. Everything else must make progress: reads, writes, leases, stale reads, watches, permissions and compaction.
 *    Meanwhile an operator keeps splitting, merging and moving shards, and a client keeps asking for blocked keys.
 * 4. The group returns, so that the run can end with the usual checks of the history and of every replica.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { assert } from '../../../../kernel/assert.ts';
import type { Random } from '../../../../kernel/random.ts';
import { toByteString } from '../../../api/byte-string.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import { TTL_SECONDS_MIN } from '../../../api/lease-limit.ts';
import { type GroupId, owns } from '../../../api/shard.ts';
import { spanOf } from '../../../api/span.ts';
import { TRUSTED } from '../../../machine/auth/principal.ts';
import { rowKey } from '../../../machine/mvcc/row.ts';
import type { StoreResult } from '../../../machine/outcome.ts';
import { compact, range as rangeOf, txn } from '../../../machine/requests.ts';
import { effectiveSettings, ROUTER, type StoreMap } from '../../../sharding/map.ts';
import type { AdminRequest } from '../../../sharding/placement/messages.ts';
import { transfersIn } from '../../../sharding/placement/transfers.ts';
import { SHARD_PREFIXES } from '../liveness.ts';
import { put, range } from '../requests.ts';
import { type AuthClient, LEASE_HOLDER } from '../shards/auth-client.ts';
import { codeOf, History } from '../shards/history.ts';
import type { OutsideCalls } from '../shards/outside-calls.ts';
import { ITEMS } from '../shards/requests.ts';
import { clientsIn } from '../shards/spec.ts';
import type { Watchers } from '../shards/watchers.ts';
import { Blocked } from './blocked.ts';
import { Outage } from './outage.ts';
import { type Probe, Prober, type Progress } from './probes.ts';
import { latestMachines, latestMap, MapHistory } from './view.ts';
import { FIRST_FRESH_LEASE, HELD_LEASES, PROBE_KEYS, PROBE_RANGES } from './workload.ts';

/** The group dies after this fraction of the fault phase, or later. */
const EARLIEST_DEATH_SHARE = 0.4;
/** Probability that the group is killed only after the fault phase, when fewer leases are allowed to wait for it. */
const LATE_DEATH_CHANCE = 0.5;
/** Time in which a store without faults must learn that a lease has no key in a shard. */
const NARROWING_MS = 3_000;
/** How long the phase waits for a group to be killed, if the store has too few shards yet. */
const DEATH_WAIT_MS = 6_000;
/** Time for the requests of the fault phase to end, and for recovery to finish the transactions that it can. */
const SETTLE_MS = 3_000;
const ADMIN_GAP_MS = 700;
const TRANSACTION_GAP_MS = 100;
const ADMIN_TIMEOUT_MS = 2_000;
const BLOCKED_REQUEST_GAP_MS = 1_000;

export class DeadShardPhase {
  /** The oracle of what the dead group may block. Null until the phase has taken that snapshot. */
  blocked: Blocked | null = null;
  /** Whether a split or merge was in progress while a transaction was in doubt. */
  hasTransferInDoubt = false;
  readonly #calls: OutsideCalls;
  readonly #watchers: Watchers;
  readonly #auth: AuthClient | null;
  readonly #random: Random;
  readonly #outage: Outage;
  readonly #prober: Prober;
  readonly #maps: MapHistory;
  readonly #earliestDeathMs: number;
  readonly #progress: Progress = this.#run();
  #lastLease = FIRST_FRESH_LEASE;
  #isOver = false;

  constructor(calls: OutsideCalls, watchers: Watchers, auth: AuthClient | null, durationMs: number, random: Random) {
    this.#calls = calls;
    this.#watchers = watchers;
    this.#auth = auth;
    this.#random = random;
    this.#earliestDeathMs = random.chance(LATE_DEATH_CHANCE)
      ? durationMs + NARROWING_MS * random.between(1.1, 1.2)
      : durationMs * random.between(EARLIEST_DEATH_SHARE, 1);
    this.#outage = new Outage(calls.simulation, this.#earliestDeathMs, random.fork('outage'));
    this.#prober = new Prober(calls, random.fork('probes'));
    this.#maps = new MapHistory(calls.simulation);
    calls.simulation.at(this.#earliestDeathMs, () => {
      this.#repeat(ADMIN_GAP_MS, () => this.#sendAdminRequest());
      this.#repeat(TRANSACTION_GAP_MS, () => this.#sendSmallTransaction());
    });
  }

  /**
   * Advances the phase by one step. Returns a description of the progress that is still missing, or null when the phase
   * is over.
   */
  advance(): string | null {
    const { members } = this.#prober;
    if (members.length === 0) return 'no member started';
    this.#watchers.confineTo(members);
    if (this.#auth !== null) this.#auth.nodes = members;
    const { done, value } = this.#progress.next();
    if (done) return null;
    const inDoubt = this.blocked?.inDoubtCount ?? 0;
    return `with group ${this.#outage.group} dead and ${inDoubt} transactions in doubt, ${value}`;
  }

  *#run(): Progress {
    const { simulation } = this.#calls;
    const healedAtMs = simulation.nowMs;
    const giveUpAtMs = Math.max(healedAtMs, this.#earliestDeathMs) + DEATH_WAIT_MS;
    while (this.#outage.group === null && simulation.nowMs < giveUpAtMs) yield 'no group died';
    if (this.#outage.group !== null) yield* this.#requireProgress(this.#outage.group, healedAtMs);
    this.#maps.stop();
    this.#isOver = true;
    this.#auth?.stop();
    this.#outage.end();
    yield* this.#prober.complete(HELD_LEASES.map(revocation));
  }

  *#requireProgress(dead: GroupId, healedAtMs: number): Progress {
    const { simulation } = this.#calls;
    for (const untilMs = simulation.nowMs + SETTLE_MS; simulation.nowMs < untilMs;) yield 'the phase did not begin';
    const narrowedMs = this.#outage.diedAtMs - NARROWING_MS;
    const blocked = new Blocked(simulation, dead, (grantedAtMs) =>
      this.#maps.since(Math.max(grantedAtMs, narrowedMs < healedAtMs ? 0 : narrowedMs)),
    );
    this.blocked = blocked;
    const keys = PROBE_KEYS.filter((key) => !blocked.hasKey(key));
    const auth = this.#auth;
    const roundsBefore = auth?.rounds ?? 0;
    if (auth !== null) auth.isBlocked = (key) => blocked.hasKey(key);
    this.#repeat(BLOCKED_REQUEST_GAP_MS, () => this.#sendBlockedTransaction(blocked, keys));

    yield* this.#prober.complete([...keys.map(write), ...reads(blocked)]);
    yield* this.#prober.complete(this.#transactions(keys));
    if (auth !== null) while (auth.rounds === roundsBefore) yield 'a change of permissions did not complete';
    if (!blocked.isLeaseGroupDead) yield* this.#requireLeases(blocked, keys);
    yield* this.#prober.complete(keys.map(write));
    yield* this.#prober.complete(keys.map((key) => this.#staleRead(key)));
    yield* waitFor(() => this.#watchers.findLagging(new Set(keys), (span) => !blocked.hasSpan(span)));
    yield* this.#requireCompaction(keys);
  }

  // ------------------------------------------------------------------------------------------------------- keys

  #transactions(keys: readonly string[]): Probe[] {
    if (keys.length < 2) return [];
    const pair = this.#random.shuffle([...keys]).slice(0, 2);
    const request = () =>
      txn(
        [],
        pair.map((key) => put(key, 'transaction')),
      );
    return [{ name: `transaction on "${pair.join('" and "')}"`, request }];
  }

  /**
   * Returns a probe which checks that a stale read eventually sees the key's latest write. A late range delete may have
   * removed the key since.
   */
  #staleRead(key: string): Probe {
    const latest = this.#revisionsOf(key).at(-1) ?? 0;
    return {
      name: `stale read of revision ${latest} of "${key}"`,
      request: () => ({ ...range(key), stale: true }),
      accepts: (response) => response.type === 'range' && (response.kvs[0]?.modRevision ?? response.revision) >= latest,
    };
  }

  /** Returns the revisions that have written the key, in ascending order. */
  #revisionsOf(key: string): number[] {
    const { written } = clientsIn(this.#calls.simulation);
    return [...written].flatMap(([revision, { rows }]) => (rows.has(key) ? revision : [])).sort((a, b) => a - b);
  }

  // ----------------------------------------------------------------------------------------------------- leases

  *#requireLeases(blocked: Blocked, keys: readonly string[]): Progress {
    const { exchanges } = clientsIn(this.#calls.simulation);
    const held = HELD_LEASES.filter((id) =>
      exchanges.values().some(({ response }) => response?.type === 'leaseGrant' && response.id === id),
    );
    const principal = this.#auth === null ? TRUSTED : LEASE_HOLDER;
    const grant: Probe = { name: 'grant of a lease', request: () => this.#nextGrant() };
    const renewals = held.filter((id) => !blocked.hasRenewal(id)).map((id) => renewal(id, principal));
    yield* this.#prober.complete([grant, ...renewals]);
    const free = held.filter((id) => !blocked.hasLease(id));
    yield* this.#prober.complete(free.flatMap((id) => [listing(id), ...this.#attachments(id, keys)]));
    yield* this.#prober.complete(free.map(revocation));
    // Nobody renews the other leases of the workload, so they must all expire.
    yield* waitFor(() => {
      const { written } = clientsIn(this.#calls.simulation);
      const [key, kv] =
        new History([], written)
          .contentAt(Number.POSITIVE_INFINITY)
          .entries()
          .find(([, { lease }]) => lease !== 0n && !HELD_LEASES.includes(lease) && !blocked.hasLease(lease)) ?? [];
      return kv === undefined ? null : `lease ${kv.lease} of "${key}" did not expire`;
    });
  }

  /**
   * Returns a lease grant with a new id for each attempt, because the history checker assumes that no id is granted
   * twice.
   */
  #nextGrant(): StoreRequest {
    this.#lastLease += 1n;
    return { type: 'leaseGrant', id: this.#lastLease, ttlSeconds: TTL_SECONDS_MIN };
  }

  #attachments(lease: bigint, keys: readonly string[]): Probe[] {
    if (keys.length === 0) return [];
    const key = this.#random.pick(keys);
    return [{ name: `put of "${key}" with lease ${lease}`, request: () => ({ ...put(key, 'leased'), lease }) }];
  }

  // ------------------------------------------------------------------------------------------------- compaction

  /**
   * Checks that a compaction makes progress. Each key has been overwritten in this phase, so its shard must delete the
   * row of its previous version.
   */
  *#requireCompaction(keys: readonly string[]): Progress {
    const { simulation } = this.#calls;
    if (keys.length === 0) return;
    const revision = Math.max(...keys.flatMap((key) => this.#revisionsOf(key)));
    const accepts = (response: StoreResult) => response.type === 'compact' || codeOf(response) === 'compacted';
    yield* this.#prober.complete([{ name: `compaction at ${revision}`, request: () => compact(revision), accepts }]);
    for (const key of keys) {
      const compacted = this.#revisionsOf(key).filter((written) => written <= revision);
      const overwritten = compacted.at(-2) ?? 0;
      yield* waitFor(() => {
        const group = latestMap(simulation).shards.find((shard) => owns(shard, key))?.group;
        assert(group !== undefined, () => `a shard must own the key "${key}"`);
        const storage = latestMachines(simulation).get(group)?.versions.storage;
        const rows = [...(storage?.entries(rowKey(overwritten, 0), rowKey(overwritten + 1, 0)) ?? [])];
        const isKept = storage === undefined || rows.some(([, row]) => toByteString(row).includes(key));
        return isKept ? `group ${group} did not compact revision ${overwritten} of "${key}"` : null;
      });
    }
  }

  // ---------------------------------------------------------------------------------------- background requests

  #repeat(meanGapMs: number, send: () => void): void {
    this.#calls.simulation.after(this.#random.exponential(meanGapMs), () => {
      if (this.#isOver) return;
      if (this.#prober.members.length > 0) send();
      this.#repeat(meanGapMs, send);
    });
  }

  #sendAdminRequest(): void {
    const random = this.#random;
    const map = latestMap(this.#calls.simulation);
    const { members } = this.#prober;
    const wish = drawAdminRequest(map, members, random);
    const route = { type: 'route', job: { type: 'wish', wish }, timeoutMs: ADMIN_TIMEOUT_MS };
    this.#calls.call(random.pick(members), ROUTER, route, () => undefined);
    this.hasTransferInDoubt ||= Boolean(this.blocked?.inDoubtCount) && transfersIn(map).length > 0;
  }

  /**
   * Sends a small cross-shard transaction, so that the group can be killed in the middle of one. The other clients'
   * transactions often lock most keys, which would leave the phase little to check.
   */
  #sendSmallTransaction(): void {
    if (this.#outage.group !== null) return;
    const prefixes = this.#random.shuffle([...SHARD_PREFIXES]).slice(0, this.#random.pick([2, 3]));
    const puts = prefixes.map((prefix) => put(`${prefix} transaction`, ''));
    this.#prober.send(`transaction at ${this.#calls.simulation.nowMs} ms`, txn([], puts));
  }

  /** Sends a transaction with a blocked key and a healthy key, to check that it leaves no lock on the healthy key. */
  #sendBlockedTransaction(blocked: Blocked, keys: readonly string[]): void {
    const others = [...PROBE_KEYS, ...ITEMS].filter((key) => blocked.hasKey(key));
    if (keys.length === 0 || others.length === 0) return;
    const operations = [put(this.#random.pick(others), 'blocked'), range(this.#random.pick(keys))];
    this.#prober.send('blocked transactions', txn([], operations));
  }
}

function* waitFor(findMissing: () => string | null): Progress {
  for (let missing = findMissing(); missing !== null; missing = findMissing()) yield missing;
}

/**
 * Generates a random admin request. It first enables sharding or splits if necessary, because the faults may have left
 * the store unsharded or with a single shard.
 */
function drawAdminRequest(map: StoreMap, members: readonly NodeId[], random: Random): AdminRequest {
  if (map.shards.length === 0) return { type: 'grow', settings: {} };
  const type = map.shards.length === 1 ? 'split' : random.pick(['split', 'split', 'merge', 'move'] as const);
  if (type === 'split') return { type, at: random.pick(SHARD_PREFIXES) };
  if (type === 'merge') return { type, at: random.pick(map.shards).from };
  const to = random.shuffle([...members]).slice(0, effectiveSettings(map).replicas);
  return { type, group: random.pick([...map.groups.keys()]), to };
}

function write(key: string): Probe {
  return { name: `put of "${key}"`, request: () => put(key, 'probe') };
}

/** Reads the probe ranges, and the keys on which the workload's transactions conflict. */
function reads(blocked: Blocked): Probe[] {
  const requests = [...PROBE_RANGES.map(({ key, end }) => rangeOf(key, { end })), ...ITEMS.map((key) => range(key))];
  return requests
    .filter((request) => !blocked.hasSpan(spanOf(request)))
    .map((request) => {
      const { single, from, to } = spanOf(request);
      return { name: `read of "${from}"${single ? '' : ` to "${to}"`}`, request: () => ({ ...request }) };
    });
}

function renewal(id: bigint, principal: string): Probe {
  return {
    name: `keep-alive of lease ${id}`,
    request: () => ({ type: 'leaseKeepAlive', id }),
    accepts: (response) => response.type === 'leaseKeepAlive' && response.ttlSeconds > 0,
    principal,
  };
}

function listing(id: bigint): Probe {
  return {
    name: `listing of the keys of lease ${id}`,
    request: () => ({ type: 'leaseTimeToLive', id, keys: true, keysLimit: 0 }),
  };
}

function revocation(id: bigint): Probe {
  return {
    name: `revocation of lease ${id}`,
    request: () => ({ type: 'leaseRevoke', id, grantedAt: 0 }),
    accepts: (response) => response.type === 'leaseRevoke' || codeOf(response) === 'leaseNotFound',
  };
}
