/**
 * Reduces a history to the state at its end, in bounded memory, so that a restored store never holds the history.
 *
 *   1. Sort the versions by key, and keep the last of each key unless it is a deletion.
 *   2. Sort those by revision, the order in which a store keeps its rows, and number the keys within each revision.
 *
 * The result and its id depend only on the state, and not on the history that led to it. Members that are restored on
 * different machines must have identical rows, even if they began with different full backups.
 */

import { createHash } from 'node:crypto';
import { encodeStored } from '../../../kernel/data/stored.ts';
import { toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { GrantedLease } from '../../api/lease_pb.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import { type Users, usersRowV6 } from '../../machine/auth/users.ts';
import { leaseDigits } from '../../machine/lease/leases.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import type { Page } from '../../machine/portable-state.ts';
import { retentionV12 } from '../../machine/retention-row.ts';
import type { RestoreRecord, RestoreSource } from '../file/restore-source.ts';
import { RowSorter } from './row-sorter.ts';

/** Row prefixes for keys and leases. Keys sort first, so the leases in use are known when the first lease is read. */
const KEY = 'k';
const LEASE = 'l';
const NUMBER_BYTES = 4;

export class LatestVersions implements AsyncDisposable {
  users: Users | null = null;
  retention: RetentionPolicy | null = null;
  readonly #byKey: RowSorter;
  readonly #byRevision: RowSorter;

  /** @param bufferBytesMax  the memory of each sort. Default: that of `RowSorter` */
  constructor(bufferBytesMax?: number) {
    this.#byKey = new RowSorter(bufferBytesMax);
    this.#byRevision = new RowSorter(bufferBytesMax);
  }

  /** @param versions  encoded `KeyValue`s. Those of one key must come oldest first */
  async addVersions(versions: Iterable<Uint8Array>): Promise<void> {
    for (const row of versions) {
      const { key } = KeyValue.decode(row);
      // The length prefix keeps a key's rows adjacent, even if other keys start with that key.
      this.#add(KEY + numberBytes(key.length) + toByteString(key), row);
    }
    await this.#byKey.writeRunIfFull();
  }

  /** Adds a lease, or replaces its TTL. A lease that no key uses in the final state is omitted. */
  addLease(id: bigint, ttlSeconds: number): void {
    this.#add(LEASE + leaseDigits(id), GrantedLease.encodePart({ ttlSeconds }));
  }

  /**
   * Returns the state, which can be read until this object is disposed.
   * @param origin  identifies where the history came from
   */
  async finish(origin: string, onProgress: (bytes: number) => void): Promise<RestoreSource> {
    const { users, retention } = this;
    const checksum = createHash('sha256').update(origin);
    const usedLeases = new Set<bigint>();
    const metadata: RestoreRecord[] = [];
    let bytes = 0;
    for await (const page of lastOfEachName(this.#byKey.pages())) {
      for (const [name, row] of page) {
        if (name.startsWith(KEY)) {
          const { version, modRevision, lease } = KeyValue.decode(row);
          if (version === 0) continue;
          this.#byRevision.set(rowKey(modRevision, 0) + name.slice(KEY.length + NUMBER_BYTES), row);
          usedLeases.add(lease);
        } else {
          const id = BigInt.asIntN(64, BigInt(`0x${name.slice(LEASE.length)}`));
          if (!usedLeases.has(id)) continue;
          metadata.push({ type: 'lease', id, ttlSeconds: GrantedLease.decode(row).ttlSeconds });
          checksum.update(name);
        }
        checksum.update(row);
        bytes += row.length;
      }
      await this.#byRevision.writeRunIfFull();
      onProgress(bytes);
    }
    await this.#byKey[Symbol.asyncDispose]();
    if (users !== null) {
      checksum.update(encodeStored(usersRowV6, users));
      metadata.push({ type: 'users', users });
    }
    if (retention !== null) {
      checksum.update(encodeStored(retentionV12, retention));
      metadata.push({ type: 'retention', policy: retention });
    }
    return { id: checksum.digest('hex'), records: () => this.#records(metadata) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#byKey[Symbol.asyncDispose]();
    await this.#byRevision[Symbol.asyncDispose]();
  }

  /** Adds a row under its name plus the sort run's number, so that it sorts after earlier rows with that name. */
  #add(name: string, row: Uint8Array): void {
    this.#byKey.set(name + numberBytes(this.#byKey.runs), row);
  }

  async *#records(metadata: readonly RestoreRecord[]): AsyncGenerator<RestoreRecord> {
    let [revision, sub] = [0, 0];
    for await (const page of this.#byRevision.pages()) {
      for (const [, row] of page) {
        const kv = KeyValue.decode(row);
        sub = kv.modRevision === revision ? sub + 1 : 0;
        revision = kv.modRevision;
        yield { type: 'key', kv, sub };
      }
    }
    yield* metadata;
  }
}

/** Strips the sort run's number from each key, and keeps the last row for each name. */
async function* lastOfEachName(pages: AsyncIterable<Page>): AsyncGenerator<Page> {
  let previous: Page[number] | null = null;
  for await (const page of pages) {
    const kept: Page[number][] = [];
    for (const [key, row] of page) {
      const name = key.slice(0, -NUMBER_BYTES);
      if (previous !== null && previous[0] !== name) kept.push(previous);
      previous = [name, row];
    }
    yield kept;
  }
  if (previous !== null) yield [previous];
}

function numberBytes(number: number): string {
  return String.fromCharCode(number >>> 24, (number >>> 16) & 0xff, (number >>> 8) & 0xff, number & 0xff);
}
