import { KeyValue } from '../../../api/kv_pb.ts';
import type { Users } from '../../../machine/auth/users.ts';
import { withClock } from '../../continuous/clock.ts';
import {
  type ChainStart,
  type Commit,
  encodeObject,
  type LeaseTtl,
  type Manifest,
  manifestV1,
  type Position,
  partV1,
  type StoreClock,
  segmentV1,
  usersRecordV1,
} from '../../continuous/format.ts';
import { type Chain, ChainFolder, listChains, newBackupName } from '../../continuous/layout.ts';
import type { Destination } from '../../destinations/destination.ts';

/** Values by key. Null deletes the key. */
type Changes = Readonly<Record<string, string | null>>;

interface FullBackupOptions {
  readonly keysPerPart?: number;
  readonly authVersion?: string;
}

export const START_MS: number = Date.UTC(2026, 2, 1, 14);
const signal = new AbortController().signal;

/** Writes a chain as an uploader would, with a model of its store and a clock that the test sets. */
export class ChainWriter {
  readonly chain: Chain;
  nowMs: number;
  revision: number;
  /** The uploader's last confirmed time. */
  completeAtMs: number;
  users: Users | null = null;
  /** Whether to write users records. Releases before 0.11 did not. */
  recordsUsers = true;
  /** The store's replicated clock, or null if no key has had a deadline. */
  clockMs: number | null = null;
  segments = 0;
  readonly keys: Map<string, KeyValue> = new Map();
  commits: Commit[] = [];
  leases: LeaseTtl[] = [];
  #previousRevision: number;
  #position: Position | undefined;
  #authVersion: string | null = null;

  private constructor(chain: Chain, revision: number) {
    this.chain = chain;
    this.nowMs = chain.start.startedAtMs;
    this.completeAtMs = this.nowMs;
    this.revision = revision;
    this.#previousRevision = revision;
  }

  static async start(
    destination: Destination,
    { revision = 1, ...start }: Partial<ChainStart> & { readonly revision?: number } = {},
  ): Promise<ChainWriter> {
    const folder = new ChainFolder(destination, (await listChains(destination, signal)).length + 1, signal);
    const chain = await folder.create({ storeId: 'a1', cause: 'first', startedAtMs: START_MS, ...start });
    if (chain === null) throw new Error('the chain exists');
    return new ChainWriter(chain, revision);
  }

  /** Commits a revision now. It is uploaded with the next segment. */
  commit(values: Changes, lease = 0n): Commit {
    this.revision += 1;
    const { revision, completeAtMs: afterMs, nowMs: seenAtMs } = this;
    const changes = Object.entries(values).map(([name, value]) => {
      const { createRevision = revision, version = 0 } = this.keys.get(name) ?? {};
      const deleted = KeyValue.of({ key: Buffer.from(name), modRevision: revision });
      const kv =
        value === null
          ? deleted
          : { ...deleted, value: Buffer.from(value), createRevision, version: version + 1, lease };
      if (value === null) this.keys.delete(name);
      else this.keys.set(name, kv);
      return KeyValue.encode(kv);
    });
    const commit = { revision, afterMs, seenAtMs, offset: 0, isComplete: true, changes };
    this.commits.push(commit);
    return commit;
  }

  /** Uploads a segment. By default the uploader has every change up to now. */
  async upload({ revision = this.revision, completeAtMs = this.nowMs }: Partial<Position> = {}): Promise<void> {
    this.segments += 1;
    this.completeAtMs = completeAtMs;
    const position = withClock({ revision, completeAtMs, fingerprints: [] }, this.#clock, this.nowMs, this.#position);
    this.#position = position;
    const segment = {
      chainId: this.chain.start.chainId,
      number: this.segments,
      writtenAtMs: this.nowMs,
      previousRevision: this.#previousRevision,
      position,
      commits: this.commits.splice(0),
      leases: this.leases.splice(0),
    };
    this.#previousRevision = revision;
    await this.#create(this.chain.folder.segmentPath(this.segments), await encodeObject(segmentV1, segment));
  }

  /** For each set of changes, advances the clock by a second, commits the changes and uploads them. */
  async follow(...revisions: readonly Changes[]): Promise<void> {
    for (const changes of revisions) {
      this.nowMs += 1_000;
      this.commit(changes);
      await this.upload();
    }
  }

  /** Records that the users have had this version since the last segment. */
  async recordUsers(authVersion: string, name: string = newBackupName(this.segments + 1)): Promise<string> {
    const { folder, start } = this.chain;
    const until = { untilRevision: this.#previousRevision, untilMs: this.completeAtMs };
    const record = { chainId: start.chainId, name, authVersion, previousVersion: this.#authVersion, ...until };
    const object = await encodeObject(usersRecordV1, record);
    this.#authVersion = authVersion;
    await this.#create(folder.usersRecordPath(name), object);
    return name;
  }

  /** Takes a full backup now, with the segment that it needs. */
  async backUp({ keysPerPart = 2, authVersion = '1' }: FullBackupOptions = {}): Promise<Manifest> {
    const { chainId } = this.chain.start;
    const { folder } = this.chain;
    const firstSegment = this.segments + 1;
    const backup = newBackupName(firstSegment);
    if (this.recordsUsers) await this.recordUsers(authVersion, backup);
    const unwritten = this.keys.values();
    const parts = Math.max(1, Math.ceil(this.keys.size / keysPerPart));
    let bytes = 0;
    for (let number = 1; number <= parts; number += 1) {
      const keys = Array.from({ length: keysPerPart }).flatMap(() => unwritten.next().value ?? []);
      const [leases, users] = number === parts ? [this.leases, this.users] : [[], null];
      const part = { chainId, backup, number, keys: keys.map((kv) => KeyValue.encode(kv)), leases, users };
      const object = await encodeObject(partV1, part);
      bytes += object.length;
      await this.#create(folder.partPath(backup, number), object);
    }
    await this.upload();
    const { revision, nowMs: takenAtMs } = this;
    const manifest = {
      chainId,
      backup,
      firstSegment,
      revision,
      takenAtMs,
      parts,
      keys: this.keys.size,
      bytes,
      authVersion,
      ...(this.#clock !== null && { clock: this.#clock }),
    };
    await this.#create(folder.manifestPath(backup), await encodeObject(manifestV1, manifest));
    return manifest;
  }

  /** The store's values by key. */
  values(): Record<string, string> {
    return Object.fromEntries([...this.keys].map(([name, { value }]) => [name, Buffer.from(value).toString()]));
  }

  get #clock(): StoreClock | null {
    return this.clockMs === null ? null : { timeMs: this.clockMs, isStopped: false };
  }

  async #create(path: string, object: Uint8Array): Promise<void> {
    if (!(await this.chain.folder.destination.create(path, object, signal))) throw new Error(`${path} exists`);
  }
}
