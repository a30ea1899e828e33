/** The process that holds the same entries in SQLite, with the settings of the benchmark `sqlite`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { serveParent } from '../child.ts';
import { newValue, randomKey, skewedKey, VALUE_BYTES } from './entries.ts';

export interface SqliteCalls {
  open(directory: string): Promise<void>;
  close(): Promise<void>;
  load(keys: number): Promise<void>;
  /** Gets random keys one by one, and returns how many. */
  getFor(keys: number, hotShare: number, durationMs: number): Promise<number>;
}

/** The table has row ids, as SQLite advises for large rows. */
const SCHEMA = `
  PRAGMA journal_mode = WAL;
  PRAGMA cache_size = -65536; -- 64 MiB
  CREATE TABLE IF NOT EXISTS entries (key TEXT PRIMARY KEY, value BLOB);`;
const LOAD_BATCH_KEYS = 50_000;

let database: DatabaseSync | null = null;

serveParent<SqliteCalls>({
  async open(directory) {
    database = new DatabaseSync(join(directory, 'entries.db'));
    database.exec(SCHEMA);
  },
  close: async () => opened().close(),
  async load(keys) {
    const insert = opened().prepare('INSERT INTO entries VALUES (?, ?)');
    for (let first = 0; first < keys; first += LOAD_BATCH_KEYS) {
      const end = Math.min(keys, first + LOAD_BATCH_KEYS);
      opened().exec('BEGIN');
      for (let number = first; number < end; number += 1) insert.run(randomKey(number), newValue());
      opened().exec('COMMIT');
    }
  },
  async getFor(keys, hotShare, durationMs) {
    const select = opened().prepare('SELECT value FROM entries WHERE key = ?');
    let gets = 0;
    for (const endMs = performance.now() + durationMs; performance.now() < endMs; gets += 1) {
      const value = select.get(skewedKey(keys, hotShare))?.['value'];
      assert(value instanceof Uint8Array && value.length === VALUE_BYTES);
    }
    return gets;
  },
});

function opened(): DatabaseSync {
  assert(database !== null, 'the first call must be open');
  return database;
}
