/**
 * Keeps the incarnations that no longer fit in a handshake, so that no number of starts hides a loss of data (see
 * incarnations.ts).
 *
 * The file has one record of 12 bytes for each start, at the offset that the start's number gives: the incarnation's
 * name, and its batch count as a little-endian integer. Releases before 0.6 ignore the file. The records of the
 * incarnations that they dropped read as zeros.
 */
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isMissing, syncDirectory } from '../disk.ts';
import { privateMode } from '../file-modes.ts';
import { INCARNATION_NAME_BYTES, type Incarnation } from './incarnations.ts';

export const INCARNATION_ARCHIVE_FILE = 'incarnations';
const COUNT_BYTES = 6;
const RECORD_BYTES = INCARNATION_NAME_BYTES + COUNT_BYTES;

/** Durably stores the incarnation with this 1-based start number. Idempotent, so it can be repeated after a crash. */
export async function archiveIncarnation(file: string, start: number, incarnation: Incarnation): Promise<void> {
  const record = Buffer.alloc(RECORD_BYTES);
  record.write(incarnation.name, 0, INCARNATION_NAME_BYTES, 'hex');
  record.writeUIntLE(incarnation.walBatches, INCARNATION_NAME_BYTES, COUNT_BYTES);
  await using handle = await open(file, constants.O_WRONLY | constants.O_CREAT, privateMode(file));
  const { bytesWritten } = await handle.write(record, 0, RECORD_BYTES, offsetOf(start));
  if (bytesWritten < RECORD_BYTES) throw new Error(`cannot write to "${file}": free some space on its disk`);
  await handle.sync();
  await syncDirectory(dirname(file));
}

/** Returns the incarnation of a start, or null if it was not archived. Synchronous, because a handshake waits for it. */
export function readArchivedIncarnation(file: string, start: number): Incarnation | null {
  const record = Buffer.alloc(RECORD_BYTES);
  let descriptor: number;
  try {
    descriptor = openSync(file, 'r');
  } catch (error) {
    if (isMissing(error)) return null;
    throw error;
  }
  try {
    readSync(descriptor, record, 0, RECORD_BYTES, offsetOf(start));
  } finally {
    closeSync(descriptor);
  }
  if (record.every((byte) => byte === 0)) return null;
  return {
    name: record.toString('hex', 0, INCARNATION_NAME_BYTES),
    walBatches: record.readUIntLE(INCARNATION_NAME_BYTES, COUNT_BYTES),
  };
}

function offsetOf(start: number): number {
  return (start - 1) * RECORD_BYTES;
}
