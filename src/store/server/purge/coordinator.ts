/**
 * Coordinates a purge, which erases from all members' files what was deleted or overwritten up to a revision. It keeps
 * no durable state: every step can be repeated, so an interrupted purge is simply run again.
 *   1. `check`: every member is connected, and is able to take part. Otherwise nothing is changed.
 *   2. `upload`: a member's continuous backup has the revision, so that the compaction leaves no gap in it.
 *   3. Compact at the next revision, because the tombstones at a compaction's own revision stay.
 *   4. `sweep`: every replica has deleted that history. Otherwise a cleaned member could receive old rows.
 *   5. `clean`: one member at a time replaces its files (`cleaning.ts`).
 *
 * A member that has joined or got a replica during step 5 may have fetched old commands from one that was not clean yet.
 * The purge then fails.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { equal } from '../../../kernel/data/equal.ts';
import { everyone } from '../../../replication/membership/membership.ts';
import { FORMAT_0_11 } from '../../../runtimes/host/directory/format.ts';
import { fromByteString } from '../../api/byte-string.ts';
import { isUnavailableOrUnknown, notExecuted } from '../../api/calls/errors.ts';
import { retry } from '../../api/calls/retry.ts';
import type { PurgeOutcome, PurgeTarget } from '../../api/purge.ts';
import type { PurgeFailure } from '../../api/purge_pb.ts';
import { isRefused, refuse } from '../../api/refusal.ts';
import { LEASES } from '../../api/shard.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { compact } from '../../machine/requests.ts';
import type { StoreMap } from '../../sharding/map.ts';
import type { Member } from '../api.ts';
import type { Keyspace, MemberContext } from '../keyspace/keyspace.ts';
import { logNoop } from './local-replicas.ts';
import { failed, pending, type Step, type StepState } from './messages.ts';

const POLL_MS = 25;
/** A step fails once no member has made progress for this long. */
const STALL_MS_DEFAULT = 60_000;
/** A member counts as down once it has been disconnected for this long. */
const DOWN_MS = 5_000;

export interface CoordinatorParts extends MemberContext {
  readonly member: Pick<Member, 'call' | 'run'>;
  readonly keyspace: Pick<Keyspace, 'catchUp' | 'stats'>;
  readonly stallMs: number | undefined;
  /** Returns null if the member does not reply in time. */
  ask(member: NodeId, step: Step): Promise<StepState | null>;
}

interface Layout {
  readonly members: readonly NodeId[];
  readonly map: StoreMap;
}

/** Aborts a purge early, before all members have been tried. */
class StepError extends Error {
  readonly failures: readonly PurgeFailure[];

  constructor(failures: readonly PurgeFailure[]) {
    super('a step of the purge has failed');
    this.failures = failures;
  }
}

export class PurgeCoordinator {
  readonly #parts: CoordinatorParts;
  readonly #id: string;
  readonly #stallMs: number;
  readonly #disconnectedAtMs = new Map<NodeId, number>();
  #revision = 0;

  constructor(parts: CoordinatorParts) {
    this.#parts = parts;
    this.#id = parts.environment.randomBytes(16).toString('hex');
    this.#stallMs = parts.stallMs ?? STALL_MS_DEFAULT;
  }

  async run(target: PurgeTarget): Promise<PurgeOutcome> {
    try {
      await this.#onAll('check');
      const { revision: latest, compactRevision } = await this.#withLeader(async () => this.#parts.keyspace.stats());
      if (target !== 'all' && target > latest) return refuse('futureRevision');
      this.#revision = target === 'all' ? latest : target;
      if (compactRevision <= this.#revision) {
        await this.#onAll('upload');
        await this.#compact();
      }
      return await this.#clean(await this.#sweep());
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      return { type: 'purge', revision: this.#revision, boundaries: [], failures: error.failures };
    }
  }

  async #compact(): Promise<void> {
    const { node, core, member, keyspace } = this.#parts;
    const next = this.#revision + 1;
    await this.#withLeader(async () => {
      const { state, isSharded } = core.machine;
      if (state.restore !== undefined || state.recovery !== undefined)
        throw this.#failOwn('a restore or a disaster recovery has not finished');
      if (keyspace.stats().revision >= next) return;
      // Neither way of advancing the revision writes a key, so watches see nothing, and a full store accepts both.
      if (isSharded) return logNoop(member, LEASES.group);
      node.deliver(REPLICA, { type: 'skipRevision', revision: next });
      throw notExecuted('the leader has not advanced the revision');
    });
    const response = await this.#withLeader(() => member.call(compact(next)));
    if (isRefused(response) && response.code !== 'compacted')
      throw this.#failOwn(`the compaction was refused: ${response.message}`);
  }

  /**
   * Waits until all members have deleted the compacted history, and returns the cluster layout. Repeats after a split
   * or move, which may have copied old rows.
   */
  async #sweep(): Promise<Layout> {
    for (;;) {
      const before = await this.#withLeader(async () => this.#layout);
      await this.#onAll('sweep');
      const after = await this.#withLeader(async () => this.#layout);
      if (after.map.version === before.map.version && findNewcomers(before, after).length === 0) return after;
    }
  }

  async #clean(before: Layout): Promise<PurgeOutcome> {
    const failures: PurgeFailure[] = [];
    for (const member of before.members) failures.push(...(await this.#complete('clean', [member])));
    const after = failures.length > 0 ? this.#layout : await this.#withLeader(async () => this.#layout);
    failures.push(...findNewcomers(before, after));
    const boundaries = new Set([before.map, after.map].flatMap(boundariesIn));
    return {
      type: 'purge',
      revision: this.#revision,
      boundaries: [...boundaries].sort().map(fromByteString),
      failures,
    };
  }

  /**
   * The current members and shard map. In a simulation only the local member is listed, because members have no files
   * and no purge channel.
   */
  get #layout(): Layout {
    const { node, core } = this.#parts;
    const members = node.sendAsGuest === undefined ? [] : everyone(core.learner.membership);
    return { members: [...new Set([...members, node.node])], map: core.machine.state.map };
  }

  async #onAll(type: Step['type']): Promise<void> {
    const failures = await this.#complete(type, this.#layout.members);
    if (failures.length > 0) throw new StepError(failures);
  }

  /** Polls the members until each is done or has failed, or until none makes progress. */
  async #complete(type: Step['type'], members: readonly NodeId[]): Promise<PurgeFailure[]> {
    const { core, environment } = this.#parts;
    const slot = type === 'check' ? 0 : core.learner.chosen;
    const step = { type, id: this.#id, revision: this.#revision, slot };
    const states = new Map<NodeId, StepState>(members.map((member) => [member, pending('it did not reply')]));
    let progressAtMs = environment.realNow();
    for (;;) {
      const waiting = members.filter((member) => states.get(member)?.type === 'pending');
      await Promise.all(
        waiting.map(async (member) => {
          const state = await this.#poll(member, step);
          if (state === null || equal(state, states.get(member))) return;
          states.set(member, state);
          progressAtMs = environment.realNow();
        }),
      );
      const isStalled = environment.realNow() - progressAtMs > this.#stallMs;
      if (isStalled || states.values().every((state) => state.type !== 'pending')) break;
      await environment.sleep(POLL_MS);
    }
    return [...states].flatMap(([member, state]) => {
      if (state.type === 'done') return [];
      const stall = `it made no progress for ${this.#stallMs / 1000} s`;
      return [{ member, reason: state.type === 'failed' ? state.reason : `${stall} while ${state.activity}` }];
    });
  }

  async #poll(member: NodeId, step: Step): Promise<StepState | null> {
    const { node, environment, lifecycle, ask } = this.#parts;
    if (member === node.node) return ask(member, step);
    if (lifecycle.isStopped) throw this.#failOwn('it has stopped');
    const format = node.formatOf(member);
    if (format === 0) {
      const sinceMs = this.#disconnectedAtMs.get(member) ?? environment.realNow();
      this.#disconnectedAtMs.set(member, sinceMs);
      return environment.realNow() - sinceMs > DOWN_MS
        ? failed('it is down or unreachable: start it, or remove it')
        : null;
    }
    this.#disconnectedAtMs.delete(member);
    return format < FORMAT_0_11 ? failed('it runs a release before 0.11: upgrade it') : ask(member, step);
  }

  /** Runs `work` once this member has every acknowledged write. It is repeated during an outage. */
  async #withLeader<Result>(work: () => Promise<Result>): Promise<Result> {
    const { keyspace, environment, lifecycle } = this.#parts;
    const isRetryable = (error: unknown): boolean => isUnavailableOrUnknown(error) && !lifecycle.isStopped;
    const options = { intervalMs: POLL_MS, timeoutMs: this.#stallMs, isRetryable };
    return retry(environment, () => keyspace.catchUp({}).then(work), options).catch((error) => {
      throw isUnavailableOrUnknown(error) ? this.#failOwn(error.why) : error;
    });
  }

  #failOwn(reason: string): StepError {
    return new StepError([{ member: this.#parts.node.node, reason }]);
  }
}

/** Finds the members that have joined, or have got a replica of an existing group. */
function findNewcomers(before: Layout, after: Layout): PurgeFailure[] {
  const reasons = new Map<NodeId, string>();
  for (const [group, { replicas, version }] of after.map.groups) {
    const earlier = before.map.groups.get(group);
    if (earlier === undefined || earlier.version === version) continue;
    const added = replicas.filter((member) => !earlier.replicas.includes(member));
    // If no replica was added, one may have left and returned, so report all of the group's replicas.
    for (const member of added.length > 0 ? added : replicas) reasons.set(member, `group ${group} moved meanwhile`);
  }
  for (const member of after.members) if (!before.members.includes(member)) reasons.set(member, 'it joined meanwhile');
  return Array.from(reasons, ([member, reason]) => ({ member, reason }));
}

/**
 * Returns all shard boundary keys, including the initial boundaries, which remain in the settings even after a merge
 * removes them.
 */
function boundariesIn({ shards, splits, settings }: StoreMap): string[] {
  const all = [...shards, ...splits.flatMap(({ heirs }) => heirs)].map(({ from }) => from);
  return [...all, ...(settings?.bounds ?? [])].filter((key) => key !== '');
}
