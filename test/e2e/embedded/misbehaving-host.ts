/** Types and helpers shared by the misbehaving program and its test. */
import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** One run of the program. */
export interface Plan {
  readonly round: number;
  readonly isShared: boolean;
  readonly outputFile: string;
  /** Whether it changes its working directory before `open()` has returned. */
  readonly startsElsewhere: boolean;
  readonly misbehaviors: readonly string[];
  /** Number of final writes, which varies the point in a flush at which the program terminates. */
  readonly lastWrites: number;
  readonly ending: string;
  readonly shortTtlMs: number;
}

export function nameOfWrite(writer: string, number: number): string {
  return `write/${writer}/${number}/${number % 4 === 0 ? 100_000 : 100}`;
}

export function contentOf(key: string): Buffer {
  return Buffer.alloc(Number(key.split('/').at(-1)), key);
}

/** Returns the entries below a directory, and the hash of each file. */
export function listFiles(directory: string): string[] {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() ? `${path} ${hash('sha1', readFileSync(path))}` : path;
  });
  return entries.sort();
}
