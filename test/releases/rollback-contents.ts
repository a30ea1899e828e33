/**
 * The data that each deploy of `test/e2e/upgrades/rollback.test.ts` writes, and the next deploy checks. When this
 * version stores anything new, such as a record, a stamp or a file, add an entry to `CONTENTS`.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Namespace, Store } from '../../src/exports/coterie.ts';
import { firstOf } from './contents.ts';
import { verifyContents04, writeContents04 } from './contents-0.4.ts';
import { verifyContents05, writeContents05 } from './contents-0.5.ts';
import { verifyContents06, writeContents06 } from './contents-0.6.ts';
import { verifyContents07, writeContents07 } from './contents-0.7.ts';
import { verifyContents08, verifyProgressCursor, writeContents08 } from './contents-0.8.ts';
import { verifyContents09, writeContents09 } from './contents-0.9.ts';
import { verifyContents010, writeContents010 } from './contents-0.10.ts';
import { MONTH_MS } from './later-contents.ts';

/** A running deploy. Versions are minor versions, such as 7 for 0.7. */
export interface Deploy {
  readonly version: number;
  readonly checkout: string;
  readonly store: Store;
  readonly directory: string;
  /** Whether an earlier deploy left a flush stamp in the directory. */
  readonly foundFlushStamp: boolean;
}

export function hasFlushStamp(directory: string): boolean {
  return existsSync(join(directory, 'storage', 'last-flush'));
}

interface Contents {
  /** First minor version that writes these contents. Default: all versions. */
  readonly writtenSince?: number;
  /** First minor version that verifies these contents. The keys are compared in any case. Default: all versions. */
  readonly verifiedSince?: number;
  /**
   * Writes the contents into an empty namespace. The process may be killed as soon as the last entry's `write` has
   * resolved.
   */
  write(view: Namespace, deploy: Deploy): Promise<void>;
  /** Verifies the contents, and may change them. Runs once, in the first later deploy whose version supports it. */
  verify(view: Namespace, deploy: Deploy): Promise<void>;
}

/** A value large enough to make a member flush its log to the database file when it stops. */
const LARGE = new Uint8Array(300_000).fill(7);

/**
 * The file that 0.10 writes once its backup has been refused. These deploys have no backup, so they write the file
 * themselves.
 */
const DIFFERING = { name: 'coterie-backup-differing.json', text: '{"chains":["0123456789abcdef0123456789abcdef"]}\n' };

export const CONTENTS: Readonly<Record<string, Contents>> = {
  jobs: { write: writeContents04, verify: verifyContents04 },
  indexes: { write: writeContents05, verify: verifyContents05 },
  namespaces: { write: writeContents06, verify: verifyContents06 },
  cursors: { writtenSince: 7, verifiedSince: 7, write: writeContents07, verify: verifyContents07 },
  delays: {
    writtenSince: 8,
    verifiedSince: 8,
    write: writeContents08,
    verify: (view) => verifyProgressCursor(view).then(() => verifyContents08(view)),
  },
  bookings: {
    writtenSince: 9,
    verifiedSince: 8,
    write: writeContents09,
    verify: (view, { version }) => verifyContents09(view, { hasDueAt: version >= 9 }),
  },
  sessions: {
    writtenSince: 10,
    verifiedSince: 10,
    write: (view, { checkout }) => writeContents010(view, checkout),
    verify: (view, { checkout }) => verifyContents010(view, checkout),
  },
  debounced: {
    writtenSince: 8,
    verifiedSince: 7,
    async write(view) {
      const queue = view.queue('debounced');
      const add = (value: number) => queue.add(value, { debounceKey: 'k' });
      await add(1);
      const started = Promise.withResolvers<void>();
      const worker = queue.work(() => new Promise(() => started.resolve()));
      await started.promise;
      await view.put('successor', await add(2));
      await worker.close({ timeoutMs: 0 });
    },
    async verify(view) {
      const queue = view.queue('debounced');
      const seen: unknown[] = [];
      await using _worker = queue.work((job) => void seen.push(job.value), { concurrency: 2 });
      await queue.result((await view.get('successor')).valueText);
      assert.deepEqual(seen, [1, 2]);
    },
  },
  leases: {
    async write(view) {
      await view.put('expiring', '', { ttlMs: MONTH_MS });
      await view.put('leased', '', { lease: await view.lease(MONTH_MS / 1_000, { keepAlive: false }) });
    },
    async verify(view) {
      // These puts would be refused if the store had lost the leases.
      for (const key of ['expiring', 'leased']) await view.put(key, 'again', { lease: (await view.get(key)).lease });
    },
  },
  stamps: {
    writtenSince: 8,
    async write(view, { version, store, directory, foundFlushStamp }) {
      await view.put('flushed', 'yes');
      await store.backup(`${directory}.flushed`); // a backup flushes first
      // From 0.9 on, a start that skips its data check because of a flush stamp writes no new stamp.
      if (version === 8 || !foundFlushStamp) assert.ok(hasFlushStamp(directory));
    },
    async verify(view) {
      assert.equal((await view.get('flushed')).valueText, 'yes');
    },
  },
  latestTime: {
    writtenSince: 9,
    async write(view, { directory }) {
      await view.put('expiring', '', { ttlMs: MONTH_MS });
      assert.ok(existsSync(join(directory, 'clock-latest.json')));
    },
    async verify(view) {
      assert.notEqual(await view.get('expiring'), null);
    },
  },
  differingChains: {
    writtenSince: 10,
    async write(_, { directory }) {
      writeFileSync(join(directory, DIFFERING.name), DIFFERING.text);
    },
    async verify(_, { directory }) {
      assert.equal(readFileSync(join(directory, DIFFERING.name), 'utf8'), DIFFERING.text);
    },
  },
  history: {
    async write(view) {
      const { revision } = await view.put('large', LARGE);
      await view.delete('large');
      await view.put('revision', String(revision));
    },
    async verify(view) {
      const revision = Number((await view.get('revision')).valueText);
      assert.equal(Buffer.compare((await view.get('large', { revision })).value, LARGE), 0);
      const changes = await firstOf(view.watch({ prefix: '' }, { revision }), 3);
      assert.equal(changes.map(({ type }) => type).join(), 'put,delete,put');
    },
  },
};
