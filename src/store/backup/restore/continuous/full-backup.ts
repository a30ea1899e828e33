/** Reads the parts of a full backup. */
import { damagedObject, isDamage, type Manifest, orDamage, type Part } from '../../continuous/format.ts';
import { type Chain, firstSegmentOf } from '../../continuous/layout.ts';
import type { ChainEntry } from './catalog.ts';
import { numbersBetween, readAhead, sizeOfRows } from './read-ahead.ts';

/** @throws BackupError  if a part is missing or damaged, or the parts do not match the manifest */
export async function* readParts(chain: Chain, { backup, parts, keys }: Manifest): AsyncGenerator<Part> {
  const read = (number: number): Promise<Part> => chain.readPart(backup, number);
  let found = 0;
  for await (const part of readAhead(numbersBetween(1, parts), read, (part) => sizeOfRows(part.keys))) {
    found += part.keys.length;
    yield part;
  }
  if (found === keys) return;
  const { folder } = chain;
  throw damagedObject(
    folder.describe(folder.manifestPath(backup)),
    `it lists ${keys} keys, but its parts have ${found}`,
  );
}

/**
 * Reads the first part of each full backup concurrently, and returns the backups whose first part is intact. The
 * retries of unreadable parts overlap, and those parts then fail at once in `readParts`.
 */
export async function probeBackups(chain: Chain, backups: readonly Manifest[]): Promise<Manifest[]> {
  const probe = async ({ backup }: Manifest): Promise<boolean> => !isDamage(await orDamage(chain.readPart(backup, 1)));
  const isIntact = await Promise.all(backups.map(probe));
  return backups.filter((_, index) => isIntact[index]);
}

/**
 * Checks that every part exists, without reading any.
 * @throws BackupError  if one is missing
 */
export async function requireParts({ folder }: Chain, { backup, parts }: Manifest): Promise<void> {
  const existing = new Set(await folder.listParts(backup));
  const missing = numbersBetween(1, parts).find((number) => !existing.has(number));
  if (missing !== undefined) throw folder.missing(folder.partPath(backup, missing));
}

/** Returns the later full backups that have parts but no manifest, the oldest first. Each may be running or abandoned. */
export async function listUnfinished(
  { chain, backups, damagedBackups }: ChainEntry,
  base: Manifest,
): Promise<string[]> {
  const finished = new Set([...backups.map(({ backup }) => backup), ...damagedBackups.map(({ name }) => name)]);
  const names = await chain.folder.listBackupsWithParts();
  return names.filter((name) => firstSegmentOf(name) > base.firstSegment && !finished.has(name));
}
