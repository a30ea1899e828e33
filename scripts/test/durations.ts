/** Keeps the latest CPU time and duration of each test file. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

export const DURATIONS_FILE = '.tmp/test-durations.json';
const FILES_SHOWN = 5;

export interface Cost {
  /** The first file of a process also pays for loading the code that its group shares. */
  readonly cpuMs: number;
  readonly elapsedMs: number;
}

type Costs = ReadonlyMap<string, Cost>;

/** Adds a run's costs to those of earlier runs, and drops the files that no longer exist. */
export function recordCosts(costs: Costs): void {
  const all = mostExpensiveFirst(new Map([...recorded(), ...costs])).filter(([file]) => existsSync(file));
  mkdirSync(dirname(DURATIONS_FILE), { recursive: true });
  writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(all), null, 2)}\n`);
}

export function describeCosts(costs: Costs): string {
  const totalMs = [...costs.values()].reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  const shown = mostExpensiveFirst(costs).slice(0, FILES_SHOWN);
  const rows = shown.map(([file, { cpuMs }]) => `${seconds(cpuMs).padStart(9)}  ${file}`);
  return [`CPU time: ${seconds(totalMs)}. The most expensive files:`, ...rows].join('\n');
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

function recorded(): [string, Cost][] {
  try {
    return Object.entries<Cost>(JSON.parse(readFileSync(DURATIONS_FILE, 'utf8'))).filter(([, { cpuMs }]) => cpuMs >= 0);
  } catch {
    // A missing or damaged record is started anew.
    return [];
  }
}

function mostExpensiveFirst(costs: Costs): [string, Cost][] {
  return [...costs].sort(([, a], [, b]) => b.cpuMs - a.cpuMs);
}
