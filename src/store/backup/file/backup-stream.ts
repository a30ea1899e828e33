/** Verifies a backup while it is passed on to a stream, which cannot be read back like a file. */
import { createHash } from 'node:crypto';
import type { BackupPart } from '../target.ts';
import { CHECKSUM_BYTES, damaged, parseRevision, RECEIVED_BACKUP } from './backup-file.ts';

/**
 * Yields the bytes of a backup. The checksum at its end is held back until it has been verified, so the output of a
 * failed backup is always truncated.
 * @throws BackupError  if the bytes are not a complete backup
 */
export async function* verifyStream(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<BackupPart> {
  const checksum = createHash('sha256');
  let revision: number | null = null;
  let pending = Buffer.alloc(0);
  for await (const received of chunks) {
    pending = Buffer.concat([pending, received]);
    revision ??= parseRevision(pending);
    if (revision === null) continue;
    const chunk = pending.subarray(0, -CHECKSUM_BYTES);
    pending = pending.subarray(chunk.length);
    checksum.update(chunk);
    yield { chunk, revision, isLast: false };
  }
  if (revision === null || !checksum.digest().equals(pending)) throw damaged(RECEIVED_BACKUP, 'its checksum is wrong');
  yield { chunk: pending, revision, isLast: true };
}
