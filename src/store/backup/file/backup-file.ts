/**
 * The backup file format. `coterie backup` writes it, and so does `etcdctl snapshot save` except under `coterie etcd`:
 *
 *     "coterie backup\n" · head · page · page · … · at least four zero bytes · SHA-256 of all preceding bytes
 *
 * The head and each page are encoded with the kernel's codec and prefixed with a four-byte length. The zeros pad the
 * data to a multiple of 512 bytes, because etcdctl treats any other length as truncated.
 */

import { createHash, randomBytes } from 'node:crypto';
import { type FileHandle, open, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CodecError } from '../../../kernel/data/codec.ts';
import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import { count, finite, record, type Schema, text, type UnknownFields } from '../../../kernel/data/schema.ts';
import { describeMismatch } from '../../../kernel/data/stored.ts';
import { FORMAT, FORMAT_0_4, FORMAT_0_11 } from '../../../runtimes/host/directory/format.ts';
import { syncDirectory } from '../../../runtimes/host/disk.ts';
import { type GivenPath, givenPath } from '../../../runtimes/host/given-path.ts';
import { bytesAt } from '../../../runtimes/host/read-at.ts';
import { rename } from '../../../runtimes/host/rename.ts';
import type { Page } from '../../machine/portable-state.ts';
import { pageV6 } from '../../sharding/formats/requests.ts';
import { BackupError, explainFileError } from '../error.ts';
import type { PinnedState } from './pinned-state.ts';
import { savedRetentionRow } from './saved-retention.ts';

export { BackupError, explainFileError };

interface Head {
  /**
   * Data format version: 12 if any key has had a deadline. Release 0.10 would mistake deadlines for expired leases, and
   * so must refuse the file.
   */
  readonly format: number;
  readonly revision: number;
  /** Value from which the replicated clock resumes after a restore. */
  readonly timeMs: number;
  /** Wall-clock time on the member, in ISO 8601. */
  readonly takenAt: string;
}

const headV6 = record<Head>({
  format: ['format', count],
  revision: ['revision', count],
  timeMs: ['timeMs', finite],
  takenAt: ['takenAt', text],
});

/** A backup file that has passed verification. */
export interface Backup extends Head {
  readonly file: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** Receives the progress of one phase in bytes. `total` is null if it is unknown. */
export type OnProgress = (phase: 'saving' | 'verifying' | 'loading', bytes: number, total: number | null) => void;

const MAGIC = Buffer.from('coterie backup\n');
const LENGTH_BYTES = 4;
/**
 * Maximum length of one frame of the file (the head, or a page of data). It is the most that Node can read in one call.
 */
const FRAME_BYTES_MAX = 2 ** 31 - 1;
export const BLOCK_BYTES = 512;
export const CHECKSUM_BYTES = 32;
export const RECEIVED_BACKUP = 'the backup received from the server';

/**
 * Streams a backup of every write acknowledged before the call, with backpressure. The checksum is a chunk of its own,
 * as etcdctl expects.
 */
export async function* streamBackup(member: { pin(): Promise<PinnedState> }): AsyncGenerator<Uint8Array> {
  using state = await member.pin();
  const checksum = createHash('sha256');
  let bytes = 0;
  const addToChecksum = (...parts: Uint8Array[]): Uint8Array => {
    const chunk = Buffer.concat(parts);
    checksum.update(chunk);
    bytes += chunk.length;
    return chunk;
  };
  const { revision, timeMs, retention } = state;
  const format = state.hasDeadlines ? FORMAT_0_11 : FORMAT_0_4;
  yield addToChecksum(MAGIC, ...frame(headV6.save({ format, revision, timeMs, takenAt: new Date().toISOString() })));
  for await (const page of state.pages) yield addToChecksum(...frame(page));
  if (retention !== null) yield addToChecksum(...frame([savedRetentionRow(retention)]));
  yield addToChecksum(Buffer.alloc(2 * BLOCK_BYTES - (bytes % BLOCK_BYTES)));
  yield checksum.digest();
}

export function hasDeadlines({ format }: Backup): boolean {
  return format >= FORMAT_0_11;
}

function frame(data: unknown): Uint8Array[] {
  const body = encode(data);
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(body.length);
  return [length, body];
}

export async function saveBackup(
  chunks: AsyncIterable<Uint8Array>,
  given: string | GivenPath,
  onProgress: OnProgress = () => {},
): Promise<Backup> {
  const file = givenPath(given);
  const backup = await saveVerified(chunks, file, onProgress, async (temporary) => {
    await checkReceived(temporary);
    return checkBackup(temporary, RECEIVED_BACKUP, onProgress);
  });
  return { ...backup, file: file.path };
}

/** Writes a file atomically, readable only by its owner. It gets its name after it has been synced and verified. */
export async function saveVerified<Verified>(
  chunks: AsyncIterable<Uint8Array>,
  given: string | GivenPath,
  onProgress: OnProgress,
  verify: (temporary: string) => Promise<Verified>,
): Promise<Verified> {
  const { path: file, name } = givenPath(given);
  const temporary = `${file}.${randomBytes(4).toString('hex')}.part`;
  try {
    await writeFile(
      temporary,
      counting(chunks, (bytes) => onProgress('saving', bytes, null)),
      { flag: 'wx', mode: 0o600, flush: true },
    );
    const verified = await verify(temporary);
    await rename(temporary, file);
    await syncDirectory(dirname(file));
    return verified;
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => {});
    throw explainFileError(
      error,
      `cannot write "${name}"`,
      'Choose a directory that exists, is writable and has free space',
    );
  }
}

async function checkReceived(file: string): Promise<void> {
  await using handle = await open(file);
  if (!(await isBackup(handle))) throw foreignSnapshot();
}

function foreignSnapshot(): BackupError {
  const remedy = "If the server is etcd, run 'etcdctl snapshot save FILE' instead, and restore that file";
  return new BackupError('backupFormat', `the server did not send a Coterie backup. ${remedy}`);
}

/** Returns the revision of the backup that starts with these bytes from a server, or null if it needs more bytes. */
export function parseRevision(start: Buffer): number | null {
  const headAt = MAGIC.length + LENGTH_BYTES;
  if (start.length < headAt) return null;
  if (!MAGIC.equals(start.subarray(0, MAGIC.length))) throw foreignSnapshot();
  const headEnd = headAt + start.readUInt32BE(MAGIC.length);
  if (start.length < headEnd) return null;
  return loadChecked(headV6, decode(start.subarray(headAt, headEnd)), 'ignore', RECEIVED_BACKUP, 'its head').revision;
}

/**
 * Reads a backup's revision from its head, without verifying the rest.
 * @throws BackupError  if the head is damaged. File system errors are not wrapped
 */
export async function readRevision(file: string): Promise<number> {
  const what = `"${file}"`;
  await using handle = await open(file);
  await checkMagic(handle, what);
  const source = { handle, what, end: (await handle.stat()).size - CHECKSUM_BYTES };
  const stored = await decodeAt(source, MAGIC.length, await lengthAt(source, MAGIC.length));
  return loadChecked(headV6, stored, 'ignore', what, 'its head').revision;
}

async function* counting(
  chunks: AsyncIterable<Uint8Array>,
  onBytes: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of chunks) {
    yield chunk;
    bytes += chunk.length;
    onBytes(bytes);
  }
}

/**
 * Reads a whole backup file and verifies its format, checksum and frame lengths.
 * @param what  how error messages refer to the file
 * @throws BackupError  if the file is unreadable, damaged, not a backup, or from a later version
 */
export async function checkBackup(
  file: string,
  what = `"${file}"`,
  onProgress: OnProgress = () => {},
): Promise<Backup> {
  try {
    await using handle = await open(file);
    await checkMagic(handle, what);
    const { size: bytes } = await handle.stat();
    const sha256 = await verifyChecksum(handle, bytes, onProgress, what);
    const source = { handle, what, end: bytes - CHECKSUM_BYTES };
    const stored = await decodeAt(source, MAGIC.length, await lengthAt(source, MAGIC.length));
    // Ignore unknown fields at first, so that a later format is reported as such and not as damage.
    const head = loadChecked(headV6, stored, 'ignore', what, 'its head');
    if (head.format <= FORMAT) {
      loadChecked(headV6, stored, 'refuse', what, 'its head');
      await checkLengths(source);
      return { ...head, file, bytes, sha256 };
    }
    const found = `a later version of coterie wrote ${what} (format ${head.format}, this version reads up to ${FORMAT})`;
    throw new BackupError('backupFormat', `${found}: use that version or a newer one to read this backup`);
  } catch (error) {
    throw explainFileError(error, `cannot read ${what}`, "Give the path of a file written by 'coterie backup'");
  }
}

export async function isBackup(handle: FileHandle): Promise<boolean> {
  return MAGIC.equals(await bytesAt(handle, 0, MAGIC.length));
}

async function checkMagic(handle: FileHandle, what: string): Promise<void> {
  if (await isBackup(handle)) return;
  const remedy =
    "give a file written by 'coterie backup' or by 'etcdctl snapshot save', and unpack it if it is compressed";
  throw new BackupError('backupFormat', `${what} is not a backup, or its header is damaged: ${remedy}`);
}

/** Returns the SHA-256 of a file's first `bytes` bytes. */
export async function checksumOf(handle: FileHandle, bytes: number, onProgress: OnProgress): Promise<string> {
  const checksum = createHash('sha256');
  const chunks = handle.createReadStream({ start: 0, end: bytes - 1, autoClose: false });
  for await (const chunk of counting(chunks, (read) => onProgress('verifying', read, bytes))) checksum.update(chunk);
  return checksum.digest('hex');
}

/** Verifies the SHA-256 at the end of a file of `bytes` bytes, and returns it. */
export async function verifyChecksum(
  handle: FileHandle,
  bytes: number,
  onProgress: OnProgress,
  what: string,
): Promise<string> {
  const end = Math.max(1, bytes - CHECKSUM_BYTES);
  const found = await checksumOf(handle, end, onProgress);
  const expected = (await bytesAt(handle, end, CHECKSUM_BYTES)).toString('hex');
  if (found === expected) return found;
  throw damaged(what, `its checksum is ${found.slice(0, 8)}…, expected ${expected.slice(0, 8)}…`);
}

export function damaged(what: string, why: string): BackupError {
  return new BackupError(
    'backupDamaged',
    `${what} is damaged or truncated: ${why}. Use another copy, or another backup`,
  );
}

function loadChecked<T>(
  schema: Schema<T>,
  stored: unknown,
  unknownFields: UnknownFields,
  what: string,
  part: string,
): T {
  const mismatch = schema.check(stored, unknownFields);
  if (mismatch !== null) throw damaged(what, `in ${part}, ${describeMismatch(mismatch)}`);
  return schema.load(stored);
}

export async function* readPages(backup: Backup, onProgress: OnProgress = () => {}): AsyncGenerator<Page> {
  for await (const { page, next } of readFrames(backup)) {
    yield page;
    onProgress('loading', next, backup.bytes - CHECKSUM_BYTES);
  }
}

/** Yields each page with its offset and that of the next page. `from` is such an offset. Default: the first page. */
export async function* readFrames(
  { file, bytes }: Backup,
  from: number = MAGIC.length,
): AsyncGenerator<{ readonly page: Page; readonly at: number; readonly next: number }> {
  await using handle = await open(file);
  const source = { handle, what: `"${file}"`, end: bytes - CHECKSUM_BYTES };
  for (let at = from; ;) {
    const length = await lengthAt(source, at);
    if (length === 0) return;
    const next = at + LENGTH_BYTES + length;
    if (at > MAGIC.length) {
      const stored = await decodeAt(source, at, length);
      yield { page: loadChecked(pageV6, stored, 'refuse', source.what, `the page at byte ${at}`), at, next };
    }
    at = next;
  }
}

/** An open backup file. */
interface Source {
  readonly handle: FileHandle;
  /** Name of the file in messages. */
  readonly what: string;
  /** Offset of the checksum at the end of the file. All frames (the head and the pages) must end before this offset. */
  readonly end: number;
}

/**
 * Checks that the length prefix of every frame fits the file. A matching checksum does not prove that, because any
 * program can append a correct checksum to malformed data.
 */
async function checkLengths(source: Source): Promise<void> {
  for (let at = MAGIC.length, length = -1; length !== 0; at += LENGTH_BYTES + length)
    length = await lengthAt(source, at);
}

async function lengthAt({ handle, what, end }: Source, at: number): Promise<number> {
  const limit = Math.min(end - at - LENGTH_BYTES, FRAME_BYTES_MAX);
  if (limit < 0) throw damaged(what, `its pages do not end before byte ${at}`);
  const length = (await bytesAt(handle, at, LENGTH_BYTES)).readUInt32BE();
  if (length <= limit) return length;
  throw damaged(what, `the length field at byte ${at} says ${length} bytes, and at most ${limit} can follow`);
}

async function decodeAt({ handle, what }: Source, at: number, length: number): Promise<unknown> {
  try {
    return decode(await bytesAt(handle, at + LENGTH_BYTES, length));
  } catch (error) {
    throw error instanceof CodecError
      ? damaged(what, `the data at byte ${at} cannot be decoded (${error.message})`)
      : error;
  }
}
