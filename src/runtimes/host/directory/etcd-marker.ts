import { stat } from 'node:fs/promises';
import { join } from 'node:path';

/** The file that `coterie etcd` puts into its data directory, where etcd has a directory of that name. */
export const ETCD_MARKER = 'member';

/** Returns whether `coterie etcd` has run in a directory. */
export async function hasEtcdMarker(directory: string): Promise<boolean> {
  const found = await stat(join(directory, ETCD_MARKER)).catch(() => null);
  return found?.isFile() === true;
}
