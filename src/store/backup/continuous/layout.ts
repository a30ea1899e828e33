/**
 * Reads and creates the objects of a continuous backup. A destination holds numbered chains:
 *
 *     chain-000001/start
 *     chain-000001/changes/0000000/0000000001     segments, a thousand in each folder
 *     chain-000001/full/0000000001-5f3a9c01       manifests, named after their first segment
 *     chain-000001/parts/0000000001-5f3a9c01/000001
 *     chain-000001/retention/0000000001-5f3a9c01  the retention setting of a full backup, if the store has one
 *     chain-000001/users/0000000001-5f3a9c01      records of the users' version, named like manifests
 *     chain-000001/refusals/0000000007-c04e17b2   refusals, named after their segment and the chain's id
 *
 * Other names are ignored, and never deleted. Each read throws a `BackupError` with the code `backupDamaged` if its
 * object is missing, is damaged, or belongs elsewhere.
 */

import { randomBytes } from 'node:crypto';
import type { Schema } from '../../../kernel/data/schema.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import type { Destination, ReadOptions } from '../destinations/destination.ts';
import { BackupError } from '../file/backup-file.ts';
import {
  type ChainStart,
  chainStartV1,
  damagedObject,
  decodeObject,
  encodeObject,
  type Manifest,
  manifestV1,
  type Part,
  partV1,
  type RetentionRecord,
  refusalV1,
  retentionRecordV1,
  type Segment,
  segmentV1,
  type UsersRecord,
  usersRecordV1,
} from './format.ts';

const SEGMENTS_PER_FOLDER = 1_000;
const PARALLEL_LISTINGS = 32;
const CHAIN_NAME = /^chain-\d{6,}$/;
const BACKUP_NAME = /^\d{10}-[0-9a-f]{8}$/;
const NUMBER_NAME = /^\d{6,}$/;

const pad = (number: number, digits: number): string => String(number).padStart(digits, '0');

/** Thrown when the destination reports that an object does not exist. */
export class MissingError extends BackupError {}

/** Returns the folders of a destination's chains, the oldest first. A folder may be empty, after a crash. */
export async function listChains(destination: Destination, signal: AbortSignal): Promise<ChainFolder[]> {
  const names = (await destination.list('', signal)).filter((name) => CHAIN_NAME.test(name));
  const numbers = names.map((name) => Number(name.slice('chain-'.length))).sort((a, b) => a - b);
  return numbers.map((number) => new ChainFolder(destination, number, signal));
}

export function newBackupName(firstSegment: number): string {
  return `${pad(firstSegment, 10)}-${randomBytes(4).toString('hex')}`;
}

export function firstSegmentOf(backup: string): number {
  return Number.parseInt(backup, 10);
}

/** The folder of one chain, and the paths in it. No method needs the chain's start object, which may be missing. */
export class ChainFolder {
  readonly destination: Destination;
  readonly number: number;
  readonly signal: AbortSignal;
  readonly #path: string;

  constructor(destination: Destination, number: number, signal: AbortSignal) {
    this.destination = destination;
    this.number = number;
    this.signal = signal;
    this.#path = `chain-${pad(number, 6)}`;
  }

  get startPath(): string {
    return `${this.#path}/start`;
  }

  segmentPath(number: number): string {
    return `${this.#path}/changes/${pad(Math.floor(number / SEGMENTS_PER_FOLDER), 7)}/${pad(number, 10)}`;
  }

  manifestPath(backup: string): string {
    return `${this.#path}/full/${backup}`;
  }

  partPath(backup: string, number: number): string {
    return `${this.#path}/parts/${backup}/${pad(number, 6)}`;
  }

  retentionPath(backup: string): string {
    return `${this.#path}/retention/${backup}`;
  }

  usersRecordPath(name: string): string {
    return `${this.#path}/users/${name}`;
  }

  refusalPath(name: string): string {
    return `${this.#path}/refusals/${name}`;
  }

  /** Opens the chain. Returns null if it has neither a start object nor any data, so that its number is still free. */
  async open(): Promise<Chain | null> {
    const object = await this.destination.read(this.startPath, this.signal);
    if (object !== null)
      return new Chain(this, await decodeObject(chainStartV1, object, this.describe(this.startPath)));
    if ((await this.lastSegment()) === null && (await this.listManifests()).length === 0) return null;
    throw this.missing(this.startPath);
  }

  /** Starts a chain in this folder. Returns null if another uploader has already done so. */
  async create(start: Omit<ChainStart, 'chainId'>): Promise<Chain | null> {
    const whole = { ...start, chainId: randomBytes(16).toString('hex') };
    const isCreated = await this.destination.create(
      this.startPath,
      await encodeObject(chainStartV1, whole),
      this.signal,
    );
    return isCreated ? new Chain(this, whole) : null;
  }

  /** Yields the numbers of the segments that exist, a folder at a time and in order. */
  async *listSegments(): AsyncGenerator<number[]> {
    for (const folder of await this.#list('changes', NUMBER_NAME)) yield await this.#numbersIn(`changes/${folder}`);
  }

  /** Returns the numbers of the segments from `first` to `last` that exist. Lists several folders at once. */
  async listSegmentsBetween(first: number, last: number): Promise<number[]> {
    const [from, to] = [Math.floor(first / SEGMENTS_PER_FOLDER), Math.floor(last / SEGMENTS_PER_FOLDER)];
    const unlisted = (await this.#list('changes', NUMBER_NAME)).filter(
      (name) => Number(name) >= from && Number(name) <= to,
    );
    const listings: number[][] = [];
    while (unlisted.length > 0) {
      const folders = unlisted.splice(0, PARALLEL_LISTINGS);
      listings.push(...(await Promise.all(folders.map((folder) => this.#numbersIn(`changes/${folder}`)))));
    }
    return listings.flat().filter((number) => number >= first && number <= last);
  }

  /** Returns the highest number of a segment, or null if there is none. */
  async lastSegment(): Promise<number | null> {
    for (const folder of (await this.#list('changes', NUMBER_NAME)).reverse()) {
      const last = (await this.#numbersIn(`changes/${folder}`)).at(-1);
      if (last !== undefined) return last;
    }
    return null;
  }

  /** Returns the names of the complete full backups, the oldest first. */
  listManifests(): Promise<string[]> {
    return this.#list('full', BACKUP_NAME);
  }

  /** Returns the names of the full backups that have parts, whether or not they are complete. */
  listBackupsWithParts(): Promise<string[]> {
    return this.#list('parts', BACKUP_NAME);
  }

  /** Returns the names of the users records, oldest first. */
  listUsersRecords(): Promise<string[]> {
    return this.#list('users', BACKUP_NAME);
  }

  listRetentionRecords(): Promise<string[]> {
    return this.#list('retention', BACKUP_NAME);
  }

  listRefusals(): Promise<string[]> {
    return this.#list('refusals', BACKUP_NAME);
  }

  listParts(backup: string): Promise<number[]> {
    return this.#numbersIn(`parts/${backup}`);
  }

  /** Reads a segment. Unlike `Chain`, does not check its chain id. */
  readSegment(number: number, options?: ReadOptions): Promise<Segment> {
    return this.#read(segmentV1, this.segmentPath(number), (segment) => segment.number === number, options);
  }

  /** Reads a manifest. Unlike `Chain`, does not check its chain id. */
  readManifest(backup: string, options?: ReadOptions): Promise<Manifest> {
    return this.#read(manifestV1, this.manifestPath(backup), (manifest) => manifest.backup === backup, options);
  }

  /** Reads a part of a full backup. Unlike `Chain`, does not check its chain id. */
  readPart(backup: string, number: number): Promise<Part> {
    const isExpected = (part: Part): boolean => part.backup === backup && part.number === number;
    return this.#read(partV1, this.partPath(backup, number), isExpected);
  }

  /** Reads a users record. Unlike `Chain`, does not check its chain id. */
  readUsersRecord(name: string): Promise<UsersRecord> {
    return this.#read(usersRecordV1, this.usersRecordPath(name), (record) => record.name === name);
  }

  /**
   * Reads a full backup's retention record, or returns null if it has none. Unlike `Chain`, does not check its chain
   * id.
   */
  readRetentionRecord(backup: string): Promise<RetentionRecord | null> {
    return this.#read(retentionRecordV1, this.retentionPath(backup), (record) => record.backup === backup).catch(
      (error) => (error instanceof MissingError ? null : Promise.reject(error)),
    );
  }

  /** Returns the description of an object for error messages. */
  describe(path: string): string {
    return `${path} in ${this.destination.name}`;
  }

  missing(path: string): BackupError {
    return new MissingError('backupDamaged', `${this.describe(path)} is missing`);
  }

  misplaced(path: string): BackupError {
    return damagedObject(this.describe(path), 'it holds another object, which was copied or renamed');
  }

  async #read<T>(
    schema: Schema<T>,
    path: string,
    isExpected: (value: T) => boolean,
    options?: ReadOptions,
  ): Promise<T> {
    const object = await this.destination.read(path, this.signal, options);
    if (object === null) throw this.missing(path);
    const value = await decodeObject(schema, object, this.describe(path));
    if (!isExpected(value)) throw this.misplaced(path);
    return value;
  }

  async #numbersIn(folder: string): Promise<number[]> {
    return (await this.#list(folder, NUMBER_NAME)).map(Number).sort((a, b) => a - b);
  }

  async #list(folder: string, pattern: RegExp): Promise<string[]> {
    const names = await this.destination.list(`${this.#path}/${folder}`, this.signal);
    return names.filter((name) => pattern.test(name)).sort();
  }
}

/** A backup chain whose start object has been read. */
export class Chain {
  readonly folder: ChainFolder;
  readonly start: ChainStart;

  constructor(folder: ChainFolder, start: ChainStart) {
    this.folder = folder;
    this.start = start;
  }

  async readSegment(number: number, options?: ReadOptions): Promise<Segment> {
    return this.#own(await this.folder.readSegment(number, options), this.folder.segmentPath(number));
  }

  async readManifest(backup: string): Promise<Manifest> {
    return this.#own(await this.folder.readManifest(backup), this.folder.manifestPath(backup));
  }

  async readPart(backup: string, number: number): Promise<Part> {
    return this.#own(await this.folder.readPart(backup, number), this.folder.partPath(backup, number));
  }

  async readUsersRecord(name: string): Promise<UsersRecord> {
    return this.#own(await this.folder.readUsersRecord(name), this.folder.usersRecordPath(name));
  }

  /** Returns null if the full backup has no retention setting. */
  async readRetention(backup: string): Promise<RetentionPolicy | null> {
    const record = await this.folder.readRetentionRecord(backup);
    return record && this.#own(record, this.folder.retentionPath(backup)).policy;
  }

  /** Returns null if the chain has no segment yet. */
  async readLastSegment(): Promise<Segment | null> {
    const number = await this.folder.lastSegment();
    return number === null ? null : await this.readSegment(number);
  }

  /**
   * Returns whether a refusal is recorded for this segment: a stale copy of the store was refused while it was the last
   * segment.
   */
  async hasRefusal(segment: number): Promise<boolean> {
    const { destination, signal } = this.folder;
    return (await destination.read(this.#refusalPath(segment), signal)) !== null;
  }

  /** Records that a stale copy of the store was refused at this segment. Does nothing if that is already recorded. */
  async recordRefusal(segment: number): Promise<void> {
    if (await this.hasRefusal(segment)) return;
    const { destination, signal } = this.folder;
    const object = await encodeObject(refusalV1, { chainId: this.start.chainId, segment });
    await destination.create(this.#refusalPath(segment), object, signal);
  }

  /**
   * Returns the path of a refusal record. It includes the chain id, so that a record left from a deleted chain does not
   * apply to a new chain in this folder.
   */
  #refusalPath(segment: number): string {
    return this.folder.refusalPath(`${pad(segment, 10)}-${this.start.chainId.slice(0, 8)}`);
  }

  #own<T extends { readonly chainId: string }>(value: T, path: string): T {
    if (value.chainId !== this.start.chainId) throw this.folder.misplaced(path);
    return value;
  }
}
