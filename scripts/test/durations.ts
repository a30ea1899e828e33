/** Keeps the latest duration of each test file, in milliseconds. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

export const DURATIONS_FILE = '.tmp/test-durations.json';
const SLOWEST_SHOWN = 10;

type Durations = ReadonlyMap<string, number>;

/** Adds a run's durations to those of earlier runs, and drops the files that no longer exist. */
export function recordDurations(durations: Durations): void {
  const all = slowestFirst(new Map([...recorded(), ...durations])).filter(([file]) => existsSync(file));
  mkdirSync(dirname(DURATIONS_FILE), { recursive: true });
  writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(all), null, 2)}\n`);
}

export function describeSlowest(durations: Durations): string {
  const shown = slowestFirst(durations).slice(0, SLOWEST_SHOWN);
  const rows = shown.map(([file, ms]) => `${(ms / 1000).toFixed(1).padStart(7)} s  ${file}`);
  return ['Slowest files:', ...rows].join('\n');
}

function recorded(): [string, number][] {
  try {
    return Object.entries(JSON.parse(readFileSync(DURATIONS_FILE, 'utf8')));
  } catch {
    // A missing or damaged record is started anew.
    return [];
  }
}

function slowestFirst(durations: Durations): [string, number][] {
  return [...durations].sort(([, a], [, b]) => b - a);
}
