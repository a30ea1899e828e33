/**
 * Converts a server's snapshot, which has history and may be in etcd's format, to the latest-version snapshot that an
 * uploader needs.
 */
import { KeyValue } from '../../api/kv_pb.ts';
import { RECEIVED_BACKUP } from '../file/backup-file.ts';
import type { RestoreRecord, RestoreSource } from '../file/restore-source.ts';
import { withTemporaryFile } from '../file/temporary-file.ts';
import { LatestVersions } from '../restore/latest-versions.ts';
import { checkRestoreFile } from '../restore/restore-file.ts';
import type { Snapshot } from '../uploader/source-store.ts';

/** Verifies the snapshot and sorts it in temporary files, so that memory stays bounded. */
export function readLatestSnapshot(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<Snapshot> {
  const onProgress = (): void => signal.throwIfAborted();
  return withTemporaryFile(chunks, RECEIVED_BACKUP, async (file) => {
    const { revision, source } = await checkRestoreFile(file, { skipHashCheck: false, onProgress });
    const versions = new LatestVersions();
    const release = (): Promise<void> => versions[Symbol.asyncDispose]();
    try {
      const metadata = await addKeys(source, versions, signal);
      const keys = await versions.finish('', onProgress);
      async function* records(): AsyncGenerator<RestoreRecord> {
        yield* metadata;
        yield* keys.records();
      }
      return { revision, clockMs: source.clock?.timeMs ?? null, records: records(), release };
    } catch (error) {
      await release();
      throw error;
    }
  });
}

/** Adds the source's keys to `to`. Returns the other records: the leases, the users and the retention setting. */
async function addKeys(source: RestoreSource, to: LatestVersions, signal: AbortSignal): Promise<RestoreRecord[]> {
  const metadata: RestoreRecord[] = [];
  for await (const record of source.records()) {
    signal.throwIfAborted();
    if (record.type === 'key') await to.addVersions([KeyValue.encode(record.kv).slice()]);
    else metadata.push(record);
  }
  return metadata;
}
