import { rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { list, record, type Schema, text } from '../../../../kernel/data/schema.ts';
import { errorMessage } from '../../../../kernel/realms.ts';
import { DirectoryError } from '../../../../runtimes/host/directory/directory.ts';
import type { DirectoryGuard } from '../../../../runtimes/host/directory/guard.ts';
import { isMissing, replaceDurably } from '../../../../runtimes/host/disk.ts';
import { environmentRemedy } from '../../../../runtimes/host/environment-errors.ts';
import type { Log } from '../../../../runtimes/host/log.ts';
import type { Duplicate, PeerRefusal } from './admit.ts';

interface RefusalKind<Refusal> {
  readonly file: string;
  readonly schema: Schema<Refusal>;
  /** Message fragment that follows "this member …". */
  readonly meaning: string;
  /** Message fragment that follows "Delete the file only if …". */
  readonly condition: string;
}

const peerRefusalV8 = record<PeerRefusal>({ clusterId: ['clusterId', text], by: ['by', text] });

export const REMOVED: RefusalKind<PeerRefusal> = {
  file: 'removed.json',
  schema: peerRefusalV8,
  meaning: 'was removed from its cluster',
  condition: "'coterie member list' shows this member",
};

export const LOST_DATA: RefusalKind<PeerRefusal> = {
  file: 'lost-data.json',
  schema: peerRefusalV8,
  meaning: 'has lost data',
  condition: 'all other members are running',
};

export const DUPLICATE: RefusalKind<Duplicate> = {
  file: 'duplicate.json',
  schema: record<Duplicate>({ clusterId: ['clusterId', text], addresses: ['addresses', list(text)] }),
  meaning: 'is a copy',
  condition: 'the original has stopped for good',
};

/**
 * Persists why a member was rejected. Otherwise a supervisor would restart the member until a start succeeds because
 * the rejecting peer, or the original member, is down. Each kind of rejection has its own file, which earlier releases
 * ignore.
 */
export class RefusalFile<Refusal extends { readonly clusterId: string }> {
  /** The file's path in messages. Null for a member without a data directory. */
  readonly path: string | null;
  readonly #guard: DirectoryGuard | null;
  readonly #kind: RefusalKind<Refusal>;
  readonly #onLog: Log | undefined;

  constructor(kind: RefusalKind<Refusal>, guard: DirectoryGuard | null, onLog: Log | undefined) {
    this.path = guard === null ? null : join(guard.shared.name, kind.file);
    this.#guard = guard;
    this.#kind = kind;
    this.#onLog = onLog;
  }

  /** Logs a failure instead of throwing, because the member stops in any case. */
  async save(refusal: Refusal): Promise<void> {
    const file = this.#ownFile();
    if (file === null) return;
    const { schema, meaning } = this.#kind;
    try {
      replaceDurably(file, `${JSON.stringify(schema.save(refusal))}\n`);
    } catch (error) {
      this.#onLog?.(
        `cannot record in "${this.path}" that it ${meaning}, so do not start it again: ${errorMessage(error)}`,
        { level: 'error', event: 'failed' },
      );
    }
  }

  /**
   * Returns the stored rejection, or null. Deletes a rejection from before the member formed a new cluster.
   * @throws DirectoryError if the file is damaged
   */
  async load(clusterId: string): Promise<Refusal | null> {
    const file = this.#ownFile();
    if (file === null) return null;
    const refusal = await this.#read(file);
    if (refusal === null || refusal.clusterId === clusterId) return refusal;
    await this.delete();
    return null;
  }

  async delete(): Promise<void> {
    const file = this.#ownFile();
    if (file !== null) rmSync(file, { force: true });
  }

  /** Returns the absolute path, or null if the member has no data directory or has lost it. */
  #ownFile(): string | null {
    return this.#guard?.isOwn() ? join(this.#guard.shared.path, this.#kind.file) : null;
  }

  async #read(path: string): Promise<Refusal | null> {
    const { schema, meaning, condition } = this.#kind;
    try {
      const stored: unknown = JSON.parse(await readFile(path, 'utf8'));
      if (schema.check(stored, 'ignore') === null) return schema.load(stored);
    } catch (error) {
      if (isMissing(error)) return null;
      const remedy = environmentRemedy(error);
      if (remedy !== null)
        throw new DirectoryError(
          'directoryUnusable',
          `cannot read "${this.path}": ${errorMessage(error)}. ${remedy}`,
          error,
        );
    }
    throw new DirectoryError(
      'directoryFormat',
      `"${this.path}" records that this member ${meaning}, but cannot be read. Delete that file only if ${condition}`,
    );
  }
}
