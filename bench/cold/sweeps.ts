/**
 * Reports when the sweep of a compaction has ended. No public interface does, and polling the store's size would itself
 * read scattered rows. So this looks at the `Compaction` of the store in this process.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Source from '../../src/store/machine/mvcc/compaction.ts';

const POLL_INTERVAL_MS = 20;

/** Call this before the store opens. `onSwept` gets each revision up to which the history has been removed. */
export async function observeSweeps(tree: string, onSwept: (revision: number) => void): Promise<void> {
  const url = pathToFileURL(join(tree, 'src/store/machine/mvcc/compaction.ts'));
  const { prototype } = ((await import(url.href)) as typeof Source).Compaction;
  const { reload } = prototype;
  let compaction: Source.Compaction | null = null;
  prototype.reload = function (storage) {
    compaction = this;
    reload.call(this, storage);
  };
  let reported = -1;
  setInterval(() => {
    if (compaction === null || compaction.isSweeping || compaction.revision === reported) return;
    reported = compaction.revision;
    onSwept(reported);
  }, POLL_INTERVAL_MS).unref();
}
