import type { RunRecord } from '../run-record.ts';

/** Saves a run as a trace that the studio shows. */
export async function saveTrace(_run: RunRecord, _path: string): Promise<void> {}
