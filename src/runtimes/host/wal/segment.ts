import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { type Disk, type DurableFile, isMissing } from '../disk.ts';
import { zeros } from '../zeros.ts';
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES, type SegmentHeader } from './format.ts';

export interface Segment {
  readonly header: SegmentHeader;
  readonly path: string;
  readonly file: DurableFile;
}

const SUFFIX = '.wal';
const UNFINISHED = '.unfinished';

export function segmentName(number: number): string {
  return `${String(number).padStart(10, '0')}${SUFFIX}`;
}

/**
 * Returns the segment numbers in a directory in ascending order, and deletes unfinished and retired files left by a
 * crash.
 */
export async function findSegments(disk: Pick<Disk, 'list' | 'remove'>, directory: string): Promise<number[]> {
  const names = await disk.list(directory);
  for (const name of names) if (name.endsWith(UNFINISHED)) await disk.remove(join(directory, name));
  const numbers = names.filter((name) => name.endsWith(SUFFIX)).map((name) => Number.parseInt(name, 10));
  return numbers.sort((a, b) => a - b);
}

/** Deletes the retired and unfinished files of the segments before `number`. */
export async function removeRetiredBefore(disk: Disk, directory: string, number: number): Promise<void> {
  for (const name of await disk.list(directory))
    if (name.endsWith(UNFINISHED) && Number.parseInt(name, 10) < number) await disk.remove(join(directory, name));
}

/**
 * How a new segment is allocated: filled with zeros, so that later writes change no metadata; as a sparse file, which
 * costs nothing up front; or by reusing a retired file.
 */
export type SegmentFilling = 'zeros' | 'hole' | RetiredPath;
/**
 * The path of an old segment file that `retireSegment` has taken out of the log. The file can be reused only for a
 * segment of the same length.
 */
export type RetiredPath = `${string}${typeof UNFINISHED}`;

/** Creates a segment at its full length. It gets its final name only once it is complete and durable. */
export async function createSegment(
  disk: Disk,
  directory: string,
  { number, bytes, owner }: Omit<SegmentHeader, 'salt'>,
  filling: SegmentFilling,
): Promise<Segment> {
  const header: SegmentHeader = { number, bytes, owner, salt: randomBytes(4).readUInt32LE() };
  const path = join(directory, segmentName(number));
  const isNew = filling === 'zeros' || filling === 'hole';
  const unfinished = isNew ? path + UNFINISHED : filling;
  let file: DurableFile | null = null;
  try {
    file = isNew ? await disk.create(unfinished) : await disk.open(unfinished);
    await file.write(encodeSegmentHeader(header), 0);
    if (isNew) await writeZeros(file, filling === 'zeros' ? SEGMENT_HEADER_BYTES : bytes - 1, bytes);
    await disk.rename(unfinished, path);
    await disk.syncDirectory(directory);
    return { header, path, file };
  } catch (error) {
    await file?.close();
    await disk.remove(unfinished).catch(() => undefined); // free the space, since the disk may be full
    throw error;
  }
}

/**
 * Removes a segment from the log by renaming it. Returns the new path, for reuse or deletion. After a failure, it can be
 * called again.
 */
export async function retireSegment(disk: Disk, directory: string, number: number): Promise<RetiredPath> {
  const path = join(directory, segmentName(number));
  await disk.rename(path, path + UNFINISHED).catch((error) => (isMissing(error) ? undefined : Promise.reject(error)));
  await disk.syncDirectory(directory);
  return `${path}${UNFINISHED}`;
}

/** Writes in pieces, so that preallocating the next segment does not delay writes to the current one. */
async function writeZeros(file: DurableFile, from: number, to: number): Promise<void> {
  let at = from;
  for (const piece of zeros(to - from)) {
    await file.write(piece, at);
    at += piece.length;
  }
}
