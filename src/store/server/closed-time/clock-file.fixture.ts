import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLOCK_FILE, encodeRecord, LATEST_TIME_FILE } from './clock-file.ts';

const HOUR_MS = 3_600_000;

export const readClockFile = (directory: string): string => readFileSync(join(directory, CLOCK_FILE), 'utf8');

/** Simulates hours passing for the leases of a closed store, by backdating its clock files. */
export function passHours(directory: string, hours: number, changes = {}): void {
  const latest = join(directory, LATEST_TIME_FILE);
  if (existsSync(latest))
    writeFileSync(
      latest,
      JSON.stringify({ wallMs: JSON.parse(readFileSync(latest, 'utf8')).wallMs - hours * HOUR_MS }),
    );
  const text = readClockFile(directory);
  if (text === '') return;
  const record = JSON.parse(text);
  writeFileSync(
    join(directory, CLOCK_FILE),
    encodeRecord({ ...record, originMs: record.originMs - hours * HOUR_MS, ...changes }),
  );
}
