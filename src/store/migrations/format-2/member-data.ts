/** Reads the data directory of one 0.1 member. The types here describe format 2, and must never change. */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decode } from '../../../kernel/data/decode.ts';
import { afterPrefix } from '../../../kernel/storage/storage.ts';
import { DirectoryError } from '../../../runtimes/host/directory/directory.ts';
import { environmentRemedy } from '../../../runtimes/host/environment-errors.ts';
import { loadLmdb } from '../../../runtimes/host/installation.ts';
import { findDataFileFault } from '../../../runtimes/host/lmdb/check.ts';
import { WalMissingError } from '../../../runtimes/host/wal/errors.ts';
import { IDENTITY } from './files.ts';
import { readRecords } from './wal.ts';

export interface MembershipV2 {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly quorums: { readonly prepare: number; readonly accept: number } | null;
}

export type CommandV2 =
  | { readonly type: 'open' }
  | {
      readonly type: 'execute';
      readonly session: number;
      readonly sequence: number;
      readonly acknowledged: number;
      readonly body: Uint8Array;
    };

export type ValueV2 =
  | { readonly type: 'noop' }
  | { readonly type: 'commands'; readonly timeMs: number; readonly commands: readonly CommandV2[] }
  | { readonly type: 'membership'; readonly membership: MembershipV2 };

export interface VoteV2 {
  readonly slot: number;
  readonly ballot: { readonly round: number; readonly node: string };
  readonly value: ValueV2;
}

export type RecordV2 =
  | { readonly type: 'promised' | 'asking' }
  | { readonly type: 'accepted'; readonly vote: VoteV2; readonly chosen: number }
  | { readonly type: 'base'; readonly base: number; readonly chosen: number; readonly membership: MembershipV2 };

interface IdentityV2 {
  readonly node: string;
  /** Names of the initial members, joined by commas. */
  readonly cluster: string;
  /** Incarnation history: the start count, and a random id for each recent start (`lives`). */
  readonly lineage: { readonly starts: number; readonly lives: readonly string[] };
}

export interface HostData extends IdentityV2 {
  readonly path: string;
  readonly records: ReadonlyMap<string, readonly Uint8Array[]>;
}

export interface MemberData extends HostData {
  /** Each peer's start count when this member last connected to it. */
  readonly peers: Readonly<Record<string, { readonly starts: number }>>;
  /** Last slot applied to the storage, with the replicated time and the membership after that slot. */
  readonly flushed: { readonly slot: number; readonly timeMs: number; readonly membership: MembershipV2 };
  readonly votes: ReadonlyMap<number, VoteV2>;
  /** Highest slot known to be chosen. Up to this slot, the accepted values in `votes` are the chosen values. */
  readonly chosen: number;
}

export interface StorageV2 extends AsyncDisposable {
  /** Names of the processes that have their own key-value storage in this directory. */
  readonly processes: readonly string[];
  rows(prefix: string, process?: string): Iterable<readonly [key: string, value: Uint8Array]>;
}

export const REPLICA = 'replica';
const DATABASE_PREFIX = 'storage/';

export function damaged(path: string, problem: string, cause?: unknown): DirectoryError {
  const what = `cannot migrate the data of release 0.1 in "${path}": ${problem}`;
  const remedy = environmentRemedy(cause);
  if (remedy !== null) return new DirectoryError('directoryUnusable', `${what}. ${remedy}`, cause);
  return new DirectoryError('directoryFormat', `${what}. Restore the directory from a copy`, cause);
}

/** @throws DirectoryError, WalCorruptError, WalMissingError */
export async function readHostData(path: string): Promise<HostData> {
  const { node, cluster, lineage }: IdentityV2 = await readJson(path, IDENTITY);
  if (typeof node !== 'string' || typeof cluster !== 'string' || typeof lineage?.starts !== 'number')
    throw damaged(path, `${IDENTITY} lacks "node", "cluster" or "lineage"`);
  const wal = join(path, 'wal');
  const records = existsSync(wal) ? await readRecords(wal, `${cluster}/${node}`) : null;
  if (records === null && lineage.starts > 0) throw new WalMissingError(wal);
  return { path, node, cluster, lineage, records: records ?? new Map() };
}

export async function readMemberData(host: HostData): Promise<MemberData> {
  const { path, cluster, records } = host;
  const peers = existsSync(join(path, 'peers.json')) ? await readJson<MemberData['peers']>(path, 'peers.json') : {};
  const votes = new Map<number, VoteV2>();
  let [base, chosen] = [0, 0];
  for (const bytes of records.get(REPLICA) ?? []) {
    const record = decode(bytes) as RecordV2;
    if (record.type === 'accepted') votes.set(record.vote.slot, record.vote);
    if (record.type === 'base') base = record.base;
    if ('chosen' in record) chosen = Math.max(chosen, record.chosen);
  }

  await using storage = openStorage(path);
  const [applied] = storage.rows('p');
  const initial: MembershipV2 = { voters: cluster.split(','), learners: [], quorums: null };
  const [slot, timeMs, membership] =
    applied === undefined ? [0, 0, initial] : (decode(applied[1]) as [number, number, MembershipV2]);
  if (slot < base) throw damaged(path, `the storage ends at slot ${slot}, but the log begins after slot ${base}`);
  return { ...host, peers, flushed: { slot, timeMs, membership }, votes, chosen };
}

/**
 * Opens the directory's key-value storage for reading. `rows` reads the data of the replica process, unless it is given
 * the name of another process.
 */
export function openStorage(path: string): StorageV2 {
  const file = join(path, 'storage', 'data.mdb');
  if (!existsSync(file)) return { processes: [], rows: () => [], [Symbol.asyncDispose]: async () => {} };
  const fault = findDataFileFault(file, 'repair');
  if (fault !== null) throw damaged(path, `"${file}" is damaged: ${fault}`);
  const root = loadLmdb().open({
    path: join(path, 'storage'),
    noSubdir: false,
    maxDbs: 64,
    keyEncoding: 'binary',
    overlappingSync: false,
  });
  const names = Array.from(root.getKeys(), (name) => String(name).replace(/\0$/, ''));
  return {
    processes: names
      .filter((name) => name.startsWith(DATABASE_PREFIX))
      .map((name) => name.slice(DATABASE_PREFIX.length)),
    *rows(prefix, process = REPLICA) {
      const name = DATABASE_PREFIX + process;
      const database = root.openDB<Buffer, Buffer>({ name, encoding: 'binary', keyEncoding: 'binary' });
      const range =
        prefix === '' ? {} : { start: Buffer.from(prefix, 'latin1'), end: Buffer.from(afterPrefix(prefix), 'latin1') };
      for (const { key, value } of database.getRange(range)) yield [key.toString('latin1'), new Uint8Array(value)];
    },
    [Symbol.asyncDispose]: () => root.close(),
  };
}

async function readJson<Content>(path: string, name: string): Promise<Content> {
  try {
    return JSON.parse(await readFile(join(path, name), 'utf8'));
  } catch (error) {
    throw damaged(path, `${name} cannot be read`, error);
  }
}
