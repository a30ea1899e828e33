import { stat } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Name of the marker file that `coterie etcd` creates in its data directory. Real etcd has a directory of that name.
 */
export const ETCD_MARKER = 'member';

/** Returns whether `coterie etcd` has run in a directory. */
export async function hasEtcdMarker(directory: string): Promise<boolean> {
  const found = await stat(join(directory, ETCD_MARKER)).catch(() => null);
  return found?.isFile() === true;
}
