/**
 * A backup is one file, the same whether `coterie backup` or `etcdctl snapshot save` has written it:
 *
 *     "coterie backup\n" · head · page · page · … · zeros, four at least · SHA-256 of all before
 *
 * Head and pages are plain data in the kernel's codec, each behind four bytes of length. The zeros fill a block of 512 bytes, as
 * etcdctl takes a stream of any other length for one that was cut off.
 */
import { createHash, randomBytes } from 'node:crypto';
import { type FileHandle, open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { decode, encode } from '../../kernel/index.ts';
import { syncDirectory } from '../../runtimes/host/disk.ts';
import { FORMAT } from '../../runtimes/host/format.ts';
import type { Page } from '../machine/portable-state.ts';
import type { Member } from './api.ts';

interface Head {
  readonly format: number;
  readonly revision: number;
  /** The replicated clock goes on from here. */
  readonly timeMs: number;
  /** The member's time of day, as ISO 8601 writes it. */
  readonly takenAt: string;
}

/** Describes a file that was found whole. */
export interface Backup extends Head {
  readonly file: string;
  readonly bytes: number;
  readonly sha256: string;
}

export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly code: 'backupDamaged' | 'backupFormat' | 'backupUnusable' | 'directoryUsed';

  constructor(code: BackupError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

const MAGIC = Buffer.from('coterie backup\n');
const LENGTH_BYTES = 4;
const BLOCK_BYTES = 512;
export const CHECKSUM_BYTES = 32;
/** etcd's own snapshots are files of bbolt, which begin with this after a page's header. */
const BBOLT = { at: 16, magic: Buffer.from('edda0ced', 'hex') };

/** Gives the bytes of a backup with every write that was acknowledged before, as fast as they are taken. The checksum comes alone. */
export async function* backupOf(member: Pick<Member, 'pin'>): AsyncGenerator<Uint8Array> {
  using state = await member.pin();
  const checksum = createHash('sha256');
  let bytes = 0;
  const summed = (...parts: Uint8Array[]): Uint8Array => {
    const chunk = Buffer.concat(parts);
    checksum.update(chunk);
    bytes += chunk.length;
    return chunk;
  };
  const { revision, timeMs } = state;
  yield summed(MAGIC, ...framed({ format: FORMAT, revision, timeMs, takenAt: new Date().toISOString() }));
  for await (const page of state.pages) yield summed(...framed(page));
  yield summed(Buffer.alloc(2 * BLOCK_BYTES - (bytes % BLOCK_BYTES)));
  yield checksum.digest();
}

function framed(data: Head | Page): Uint8Array[] {
  const body = encode(data);
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(body.length);
  return [length, body];
}

/** Writes a backup that only its owner may read. It gets its name when it is durable, and was read back whole. */
export async function saveBackup(chunks: AsyncIterable<Uint8Array>, file: string): Promise<Backup> {
  const aside = `${file}.${randomBytes(4).toString('hex')}.part`;
  try {
    await writeFile(aside, chunks, { flag: 'wx', mode: 0o600, flush: true });
    const backup = await checkBackup(aside, 'what the server sent');
    await rename(aside, file);
    await syncDirectory(dirname(file));
    return { ...backup, file };
  } catch (error) {
    await rm(aside, { force: true }).catch(() => {});
    throw unusable(error, `cannot write "${file}"`, 'Name a file in a directory that is there, writable and not full');
  }
}

/** Reads all of a file, to be sure of it. @throws BackupError */
export async function checkBackup(file: string, what = `"${file}"`): Promise<Backup> {
  try {
    await using handle = await open(file);
    await checkKind(handle, what);
    const { size: bytes } = await handle.stat();
    const sha256 = await checksumOf(handle, bytes, what);
    const head = decode(await frameAt(handle, MAGIC.length)) as Head;
    if (head.format <= FORMAT) return { ...head, file, bytes, sha256 };
    const found = `a later version of coterie wrote ${what} (format ${head.format}, expected ${FORMAT})`;
    throw new BackupError('backupFormat', `${found}: use that version`);
  } catch (error) {
    throw unusable(error, `cannot read ${what}`, "Name a file that 'coterie backup' wrote");
  }
}

async function checkKind(handle: FileHandle, what: string): Promise<void> {
  if (MAGIC.equals(await bytesAt(handle, 0, MAGIC.length))) return;
  const why = BBOLT.magic.equals(await bytesAt(handle, BBOLT.at, BBOLT.magic.length))
    ? "is a snapshot of etcd itself: carry the keys of a running etcd over with 'coterie copy HOST:PORT DIR'"
    : "is no backup, or its beginning is damaged: name a file that 'coterie backup' or 'etcdctl snapshot save' wrote";
  throw new BackupError('backupFormat', `${what} ${why}`);
}

async function checksumOf(handle: FileHandle, bytes: number, what: string): Promise<string> {
  const end = Math.max(1, bytes - CHECKSUM_BYTES);
  const checksum = createHash('sha256');
  for await (const chunk of handle.createReadStream({ start: 0, end: end - 1, autoClose: false }))
    checksum.update(chunk);
  const found = checksum.digest('hex');
  const expected = (await bytesAt(handle, end, CHECKSUM_BYTES)).toString('hex');
  if (found === expected) return found;
  const sums = `its checksum is ${found.slice(0, 8)}…, expected ${expected.slice(0, 8)}…`;
  throw new BackupError('backupDamaged', `${what} is damaged or cut off: ${sums}. Use another copy, or another backup`);
}

export async function* pagesIn({ file }: Backup): AsyncGenerator<Page> {
  await using handle = await open(file);
  for (let at = MAGIC.length; ; ) {
    const frame = await frameAt(handle, at);
    if (frame.length === 0) return;
    if (at > MAGIC.length) yield decode(frame) as Page;
    at += LENGTH_BYTES + frame.length;
  }
}

async function frameAt(handle: FileHandle, at: number): Promise<Buffer> {
  return bytesAt(handle, at + LENGTH_BYTES, (await bytesAt(handle, at, LENGTH_BYTES)).readUInt32BE());
}

async function bytesAt(handle: FileHandle, at: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(length), 0, length, at);
  return buffer.subarray(0, bytesRead);
}

/** Explains an error of the file system; any other stays as it is. */
export function unusable(error: unknown, what: string, remedy: string): unknown {
  if (!(error instanceof Error && 'syscall' in error)) return error;
  return new BackupError('backupUnusable', `${what}: ${error.message.replace(/^\w+: |,.*/g, '')}. ${remedy}`);
}
