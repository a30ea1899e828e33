/** What the commands `sqlite` and `cost` have in common. */
import { join } from 'node:path';
import { Child } from '../child.ts';
import { positiveInteger, someOf, usageError } from '../flags.ts';
import type { DatabaseCalls } from './database-process.ts';
import { WORKLOADS, type WorkloadName } from './workloads.ts';

export type DatabaseProcess = Child<DatabaseCalls>;

export function startDatabaseProcess(): DatabaseProcess {
  return new Child(join(import.meta.dirname, 'database-process.ts'), ['--disable-warning=ExperimentalWarning']);
}

/** Parses `--rows`. The result is in the order in which workloads run: reads first. */
export function parseRows(text: string | undefined): WorkloadName[] {
  const names = Object.keys(WORKLOADS) as WorkloadName[];
  const chosen = someOf('--rows', text, names);
  return names.filter((name) => chosen.includes(name));
}

/** Parses `--entries`. */
export function parseEntries(text: string): number {
  const entries = positiveInteger('--entries', text);
  if (entries % 1_000 !== 0) usageError(`--entries must be a multiple of 1000 (got "${text}")`);
  return entries;
}
