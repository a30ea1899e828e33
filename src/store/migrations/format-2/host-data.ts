/**
 * Converts a release 0.1 data directory that belongs to a user's own program on the host runtime, not to a store
 * member. Its write-ahead log records and storage rows are copied unchanged.
 */
import { join } from 'node:path';
import { DirectoryGuard } from '../../../runtimes/host/directory/guard.ts';
import { isFullDisk } from '../../../runtimes/host/disk.ts';
import { ThreadDisk } from '../../../runtimes/host/disk-thread/thread-disk.ts';
import { withNewStorages } from '../../../runtimes/host/new-storage.ts';
import { Wal } from '../../../runtimes/host/wal/wal.ts';
import { type HostData, openStorage } from './member-data.ts';

const ROWS_PER_FLUSH = 10_000;
const REQUEST_REPLY = 'request-reply';

/**
 * Returns the write-ahead log records to keep for a node of the request-reply protocol. In release 0.1 they stored the
 * process's incarnation number, which now comes from the directory's start count, so a server's records are dropped. A
 * client's records also hold its client name, which a server needs to cancel calls left over from before the client
 * restarted. They are kept, with the node's name as the process name.
 */
function requestReplyRecords(node: string, records: HostData['records']): HostData['records'] {
  if (records.size !== 1) return records;
  if (records.has('server')) return new Map();
  const client = records.get('client');
  return client === undefined ? records : new Map([[node, client]]);
}

async function convertLog({ cluster, node, records }: HostData, staging: string, fullDiskError: Error): Promise<void> {
  const disk = new ThreadDisk(DirectoryGuard.create(staging));
  await using _closing = { [Symbol.asyncDispose]: () => disk.close() };
  const failed = Promise.withResolvers<never>();
  const { wal } = await Wal.open({
    directory: join(staging, 'wal'),
    owner: `${cluster}/${node}`,
    disk,
    onDurable: () => {},
    onFull: (cause) => failed.reject(isFullDisk(cause) ? fullDiskError : cause),
    onFailed: failed.reject,
  });
  for (const [process, own] of cluster === REQUEST_REPLY ? requestReplyRecords(node, records) : records)
    wal.checkpoint(
      process,
      own.map((record) => [record]),
    );
  await Promise.race([failed.promise, wal.close()]);
}

export async function convertHost(host: HostData, staging: string, fullDiskError: Error): Promise<void> {
  await convertLog(host, staging, fullDiskError);
  await using source = openStorage(host.path);
  await withNewStorages(join(staging, 'storage'), fullDiskError, async (storageOf) => {
    for (const process of source.processes) {
      const target = storageOf(process);
      let rows = 0;
      for (const [key, value] of source.rows('', process)) {
        target.set(key, value);
        rows += 1;
        if (rows % ROWS_PER_FLUSH === 0) await target.flush();
      }
      await target.flush();
    }
  });
}
