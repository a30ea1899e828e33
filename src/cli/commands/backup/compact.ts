import { RefusedError } from '../../../store/client/kv/errors.ts';
import { op } from '../../../store/client/kv/operations.ts';
import type { Store } from '../../../store/facade/store.ts';
import { wholeNumber } from '../../arguments.ts';
import type { Command } from '../../command.ts';
import { STORE_FLAGS, withStore } from '../../flags/store-access.ts';
import { printResult } from '../../output/json.ts';

export const compact: Command = {
  name: 'compact',
  summary: 'Discard history older than REVISION',
  arguments: ['REVISION'],
  flags: {
    all: {
      help: 'Discard all history: use the latest revision, in place of REVISION',
      replacesArgument: 'to discard all history',
    },
    ...STORE_FLAGS,
  },
  notes: `
Afterwards, reads and watches at older revisions fail. Current values are not affected.

Example:

  $0 put greeting hello && $0 put greeting again && $0 compact --all
`,
  async run(given, terminal) {
    const wanted = given.has('all')
      ? null
      : wholeNumber(given.at(0), 'REVISION', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const revision = await withStore(given, terminal, (store) =>
      wanted === null ? compactAll(store) : store.compact(wanted).then(() => wanted),
    );
    return printResult(given, terminal, { compacted: revision }, `compacted before ${revision}\n`);
  },
};

/** Compacts at the current revision, and returns it. Idempotent: an "already compacted" error is ignored. */
async function compactAll(store: Store): Promise<number> {
  const { revision } = await readRevision(store);
  await store.compact(revision).catch((error: unknown) => {
    if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
  });
  return revision;
}

async function readRevision(store: Store): Promise<{ readonly revision: number }> {
  try {
    // Use a linearizable read, because a lagging member's status has a stale revision. The read is in the failure
    // branch, which never runs, so no shard has to be available.
    return await store.commit({ failure: [op.count('any')] });
  } catch (error) {
    if (!(error instanceof RefusedError && error.code === 'permissionDenied')) throw error;
    return store.status(); // etcd 3.4 lets every user compact
  }
}
