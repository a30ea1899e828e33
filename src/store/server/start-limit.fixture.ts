import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Sets the start count in a stopped member's directory. */
export async function setStarts(directory: string, starts: number): Promise<void> {
  const file = join(directory, 'identity.json');
  const identity = JSON.parse(await readFile(file, 'utf8'));
  identity.lineage.starts = starts;
  await writeFile(file, `${JSON.stringify(identity, null, 2)}\n`);
}
