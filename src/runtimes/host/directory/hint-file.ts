import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../../kernel/assert.ts';
import type { Schema } from '../../../kernel/data/schema.ts';
import { privateMode } from '../file-modes.ts';
import type { DirectoryGuard } from './guard.ts';

const FILE_BYTES = 128;

/**
 * A small, optional JSON file in a data directory. It is overwritten in place and never synced, so a write only reaches
 * the page cache, and no crash empties the file. No method throws, because the node's other files report a failed disk.
 */
export class HintFile<T> {
  readonly #guard: DirectoryGuard;
  readonly #path: string;
  readonly #schema: Schema<T>;

  constructor(guard: DirectoryGuard, name: string, schema: Schema<T>) {
    this.#guard = guard;
    this.#path = join(guard.shared.path, name);
    this.#schema = schema;
  }

  read(): T | null {
    return readHintFile(this.#path, this.#schema);
  }

  write(value: T): void {
    const line = `${JSON.stringify(this.#schema.save(value)).padEnd(FILE_BYTES - 1)}\n`;
    assert(line.length === FILE_BYTES, `"${this.#path}" must fit into ${FILE_BYTES} bytes`);
    if (!this.#guard.isOwn()) return;
    try {
      const file = openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, privateMode(this.#path));
      try {
        writeSync(file, line, 0);
      } finally {
        closeSync(file);
      }
    } catch {
      // Ignore a failed write: the file keeps its earlier value.
    }
  }
}

/** Returns null if the file is missing or damaged. */
export function readHintFile<T>(path: string, schema: Schema<T>): T | null {
  try {
    const found: unknown = JSON.parse(readFileSync(path, 'utf8'));
    return schema.check(found, 'refuse') === null ? schema.load(found) : null;
  } catch {
    return null;
  }
}
