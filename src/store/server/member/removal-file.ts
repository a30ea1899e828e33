import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../../../kernel/address.ts';
import { record, text } from '../../../kernel/data/schema.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { DirectoryError } from '../../../runtimes/host/directory/directory.ts';
import { isMissing, replaceDurably } from '../../../runtimes/host/disk.ts';
import type { Log } from '../../../runtimes/host/log.ts';

interface Removal {
  readonly clusterId: string;
  /** The peer that refused this member as removed. */
  readonly by: NodeId;
}

const removalV8 = record<Removal>({ clusterId: ['clusterId', text], by: ['by', text] });

/**
 * Remembers that a peer has refused this member as removed, so that the member does not serve at a later start when it
 * reaches only other removed members. It is a file of its own, which earlier releases ignore.
 */
export class RemovalFile {
  /** Null for a member without a data directory. */
  readonly #path: string | null;
  readonly #onLog: Log | undefined;

  constructor(directory: string | null, onLog: Log | undefined) {
    this.#path = directory === null ? null : join(directory, 'removed.json');
    this.#onLog = onLog;
  }

  /** Logs a failure instead of throwing, because the member stops in any case. */
  async save(removal: Removal): Promise<void> {
    if (this.#path === null || removal.clusterId === '') return;
    await replaceDurably(this.#path, `${JSON.stringify(removalV8.save(removal))}\n`).catch((error) =>
      this.#onLog?.(`cannot record its removal in "${this.#path}", so do not start it again: ${errorMessage(error)}`, {
        level: 'error',
        event: 'failed',
      }),
    );
  }

  /**
   * Returns whether the member is still removed, and deletes the file if it is not: the member has founded a new
   * cluster, or the peer that refused it accepts it again. Any other peer that accepts it may itself be removed.
   * @throws DirectoryError if the file is damaged
   */
  async applies(clusterId: string, acceptingPeers: ReadonlySet<NodeId>): Promise<boolean> {
    if (this.#path === null) return false;
    const removal = await read(this.#path);
    if (removal === null) return false;
    if (removal.clusterId === clusterId && !acceptingPeers.has(removal.by)) return true;
    await rm(this.#path);
    return false;
  }
}

async function read(path: string): Promise<Removal | null> {
  try {
    const stored: unknown = JSON.parse(await readFile(path, 'utf8'));
    if (removalV8.check(stored, 'ignore') === null) return removalV8.load(stored);
  } catch (error) {
    if (isMissing(error)) return null;
  }
  throw new DirectoryError(
    'directoryFormat',
    `"${path}" records that this member was removed from its cluster, but cannot be read. Delete it only if 'coterie member list' shows this member`,
  );
}
