/** Reads `quick.txt`, which says how the quick run differs from the tests in `src/`. */
import { readFileSync } from 'node:fs';

const lines = readFileSync(new URL('quick.txt', import.meta.url), 'utf8').split(/\r?\n/);

export const ADDED: readonly string[] = filesMarked('+ ');
export const OMITTED: readonly string[] = filesMarked('- ');

export function isQuick(file: string): boolean {
  return file.startsWith('src/') ? !OMITTED.includes(file) : ADDED.includes(file);
}

function filesMarked(mark: string): string[] {
  return lines.filter((line) => line.startsWith(mark)).map((line) => line.slice(mark.length));
}
