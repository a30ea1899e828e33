import { address, type NodeId } from '../../../kernel/address.ts';
import type { Random } from '../../../kernel/random.ts';
import type { Failure } from '../../../lab/scenarios/trial.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import type { KeyValue } from '../../api/kv_pb.ts';
import type { GroupId } from '../../api/shard.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { txn } from '../../machine/requests.ts';
import { ROUTER } from '../../sharding/map.ts';
import { Router } from '../../sharding/router/router.ts';
import { keyOf, put, range, textOf } from '../scenarios/requests.ts';
import type { Cluster } from './cluster.ts';
import type { ClientField } from './scenario.ts';

/** A write to keys that no other write uses, so that the final content of the store shows whether it took effect. */
interface TrackedWrite {
  readonly keys: readonly string[];
  readonly value: string;
  /** Commit revision, or null if the write was not acknowledged. */
  revision: number | null;
}

/** Returns the first key of a group's range. */
export function prefixOf(group: GroupId): string {
  return `${String(group).padStart(4, '0')}/`;
}

/** Sends reads and writes through the routers of a few machines, and tracks every write for the final audit. */
export class Clients {
  readonly counts = { operations: 0, answered: 0, acknowledgedWrites: 0, transactions: 0, lostWrites: 0 };
  failure: Failure | null = null;
  /** Groups whose keys have not yet been read back for the audit at the end of the run. */
  readonly unread: Set<GroupId> = new Set();

  readonly #cluster: Cluster;
  readonly #options: ClientField;
  readonly #random: Random;
  readonly #writes: TrackedWrite[] = [];
  readonly #latest = new Map<GroupId, TrackedWrite>();
  readonly #revisions = new Set<number>();
  readonly #found = new Map<string, KeyValue>();
  #highest = 0;

  constructor(cluster: Cluster, options: ClientField, random: Random) {
    this.#cluster = cluster;
    this.#options = options;
    this.#random = random;
  }

  /**
   * Retries a write to a group until it is acknowledged. Then reads back the group's previous acknowledged write, to
   * check that it was not lost.
   */
  probe(group: GroupId, then: () => void): void {
    const last = this.#latest.get(group);
    this.write([group], (isAcknowledged) => {
      if (!isAcknowledged) return this.probe(group, then);
      if (last !== undefined) this.#reread(prefixOf(group) + last.value, last);
      then();
    });
  }

  /** Writes one new key to each group, in a single transaction. */
  write(groups: readonly GroupId[], then?: (isAcknowledged: boolean) => void): void {
    const value = `${this.#writes.length}`;
    const write: TrackedWrite = { keys: groups.map((group) => prefixOf(group) + value), value, revision: null };
    const before = this.#highest;
    this.#writes.push(write);
    this.#request(
      txn(
        [],
        write.keys.map((key) => put(key, value)),
      ),
      (response) => {
        if (response?.type !== 'txn') return then?.(false);
        const { revision } = response;
        if (revision <= before || this.#revisions.has(revision))
          this.fail(
            'revisionsFollowRealTime',
            `${write.keys} began after revision ${before}, but committed at the stale or duplicate revision ${revision}`,
          );
        write.revision = revision;
        this.#revisions.add(revision);
        this.#highest = Math.max(this.#highest, revision);
        for (const group of groups) this.#latest.set(group, write);
        this.counts.acknowledgedWrites += 1;
        if (groups.length > 1) this.counts.transactions += 1;
        then?.(true);
      },
    );
  }

  #reread(key: string, write: TrackedWrite): void {
    this.#request(range(key), (response) => {
      if (response?.type === 'range' && !matchesWrite(write, response.kvs[0])) this.#reportLost(write);
    });
  }

  /** Reads all keys of a group for the audit, retrying until the read succeeds. */
  readAll(group: GroupId): void {
    this.unread.add(group);
    this.#request(range(prefixOf(group), prefixOf(group + 1)), (response) => {
      if (response?.type !== 'range') return this.readAll(group);
      for (const found of response.kvs) this.#found.set(keyOf(found), found);
      this.unread.delete(group);
    });
  }

  /** Checks that every acknowledged write is present, and that every unacknowledged write is complete or absent. */
  audit(): void {
    for (const write of this.#writes) {
      const found = write.keys.map((key) => this.#found.get(key));
      const revision = write.revision ?? found.find((one) => one !== undefined)?.modRevision;
      if (revision === undefined || found.every((one) => matchesWrite({ ...write, revision }, one))) continue;
      if (write.revision !== null) this.#reportLost(write);
      else
        this.fail(
          'writesAreAtomic',
          `${write.keys} were written in one transaction, which was applied partially or more than once`,
        );
    }
  }

  #reportLost({ keys, revision }: TrackedWrite): void {
    this.counts.lostWrites += 1;
    this.fail(
      'noAcknowledgedWriteIsLost',
      `${keys}, acknowledged at revision ${revision}, is missing or has a different value`,
    );
  }

  fail(property: string, what: string): void {
    this.failure ??= { property, what, atMs: this.#cluster.simulation.nowMs };
  }

  #request(request: StoreRequest, then: (response: StoreResponse | undefined) => void): void {
    this.counts.operations += 1;
    this.#cluster.call(
      this.#pickGateway(),
      { type: 'request', request, principal: TRUSTED },
      this.#options.timeoutMs,
      (reply) => {
        if (reply !== undefined) this.counts.answered += 1;
        then(reply as StoreResponse | undefined);
      },
    );
  }

  /**
   * Picks a random node to send a request to, as a load balancer would. The candidates are the first `gates` machines
   * that are reachable and whose router has a shard map.
   */
  #pickGateway(): NodeId {
    const cluster = this.#cluster;
    const gates = cluster.machines
      .values()
      .map(({ node }) => node ?? '')
      .filter((node) => {
        const router = cluster.isReachable(node) && cluster.simulation.process(address(node, ROUTER));
        return router instanceof Router && router.map.shards.length > 0;
      });
    return [...gates.take(1 + this.#random.integer(this.#options.gates))].at(-1) ?? 'm0';
  }
}

function matchesWrite({ value, revision }: TrackedWrite, found: KeyValue | undefined): boolean {
  return found?.modRevision === revision && found.version === 1 && textOf(found) === value;
}
