import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { mebibytesOf } from '../support/process-usage.ts';
import { median } from '../support/quantile.ts';
import type { Host } from './deployment.ts';

const MIB = 1024 * 1024;
/** A shorter run ends before caches and the write-ahead log have reached their size. */
export const LEVEL_MINUTES_MIN = 30;
const GROWTH_FACTOR_MAX = 1.1;
/** Growth that is allowed besides. The log grows and shrinks by whole segments. */
const SLACK_MIB = { memory: 0, data: 1, log: 16 };

/** In MiB: anonymous resident memory, and the disk blocks of the write-ahead log and of all other files. */
export type Usage = Record<keyof typeof SLACK_MIB, number>;

/** One line of `samples.jsonl`. */
export interface Sample {
  readonly minute: number;
  /** Of the requests that were answered since the previous sample. */
  readonly latenciesMs: readonly number[];
  /** The events that began since the previous sample. */
  readonly events: readonly string[];
  readonly usage: Readonly<Record<string, Usage | null>>;
  readonly loadAverage: number;
}

/** Returns null for an instance that is down, or has no directory yet. */
export function usageOf({ instance, data }: Host): Usage | null {
  if (instance === null) return null;
  try {
    const usage = { memory: mebibytesOf(instance.pid), data: 0, log: 0 };
    for (const file of readdirSync(data, { recursive: true, encoding: 'utf8' }))
      usage[file.startsWith('wal') ? 'log' : 'data'] += (512 * statSync(join(data, file)).blocks) / MIB;
    return usage;
  } catch (error) {
    if (error.code !== 'ENOENT') throw error;
    return null;
  }
}

/** Compares each instance's median usage in the last quarter of a run with that in the quarter before. */
export function levels(samples: readonly Sample[]) {
  const quarter = Math.floor(samples.length / 4);
  const periods = [samples.slice(-2 * quarter, -quarter), samples.slice(-quarter)];
  return Object.entries(SLACK_MIB).flatMap(([resource, slack]) =>
    Object.keys(samples[0].usage).map((name) => {
      const [before, after] = periods.map((period) =>
        median(period.flatMap(({ usage }) => usage[name]?.[resource] ?? [])),
      );
      return { resource, name, before, after, isLevel: after <= before * GROWTH_FACTOR_MAX + slack };
    }),
  );
}
