/** Gives each program its own performance timeline, in virtual time. Node's is shared and reads the real clock. */
import { type PerformanceEntry, PerformanceObserver, performance } from 'node:perf_hooks';
import { type Program, perProgram } from '../program.ts';
import type { Replacements } from '../replacements.ts';

interface MeasureOptions {
  readonly start?: unknown;
  readonly end?: unknown;
  readonly duration?: unknown;
}

const timelineOf = perProgram(() => ({ entries: [] as PerformanceEntry[] }));

export function replaceUserTiming(replacements: Replacements): void {
  const prototype = Object.getPrototypeOf(performance) as typeof performance;
  const { clearMarks, clearMeasures, getEntriesByName } = prototype;

  /** Moves an entry that Node has just created from its timeline to the program's. Observers still receive it. */
  const keep = (program: Program, entry: PerformanceEntry): PerformanceEntry => {
    const { name, entryType } = entry;
    const isOnlyOne = getEntriesByName.call(performance, name, entryType).length === 1;
    if (isOnlyOne) (entryType === 'mark' ? clearMarks : clearMeasures).call(performance, name);
    timelineOf(program).entries.push(entry);
    return entry;
  };
  replacements.method(prototype, 'mark', ({ program, args, real }) => {
    const [name, options] = args;
    if (args.length === 0 || typeof (options ?? {}) !== 'object') return real();
    const { startTime = performance.now(), detail } = (options ?? {}) as { startTime?: unknown; detail?: unknown };
    return keep(program, real([name, { startTime, detail }]) as PerformanceEntry);
  });
  replacements.method(prototype, 'measure', ({ program, args, real }) => {
    if (args.length === 0) return real();
    const [name, startOrOptions, endMark] = args;
    const options = measureOptions(program, startOrOptions, endMark);
    return keep(program, real(options === null ? args : [name, options]) as PerformanceEntry);
  });

  for (const [key, type] of [
    ['clearMarks', 'mark'],
    ['clearMeasures', 'measure'],
  ] as const) {
    replacements.method(prototype, key, ({ program, args: [name] }) => {
      const timeline = timelineOf(program);
      timeline.entries = timeline.entries.filter((entry) => !matches(entry, name, type));
    });
  }
  replacements.method(prototype, 'getEntries', ({ program }) => find(program));
  replacements.method(prototype, 'getEntriesByName', ({ program, args, real }) =>
    args.length === 0 ? real() : find(program, String(args[0]), args[1]),
  );
  replacements.method(prototype, 'getEntriesByType', ({ program, args, real }) =>
    args.length === 0 ? real() : find(program, undefined, String(args[0])),
  );

  // Observe only marks and measures. Other entries, such as those of garbage collections, come from the real process.
  replacements.method(PerformanceObserver.prototype, 'observe', ({ program, self, args, real }) => {
    const { type, entryTypes = [type] } = (args[0] ?? {}) as { type?: unknown; entryTypes?: unknown };
    // Let Node throw its validation error.
    if (!Array.isArray(entryTypes) || entryTypes.includes(undefined)) return real();
    const simulated = entryTypes.filter((entryType) => entryType === 'mark' || entryType === 'measure');
    if (simulated.length === 0) return undefined;
    program.onEnd(() => self.disconnect());
    return type === undefined ? real([{ entryTypes: simulated }]) : real();
  });
}

/** Returns options in which marks and the default end are numbers, or null for arguments that Node rejects. */
function measureOptions(program: Program, startOrOptions: unknown, endMark: unknown): MeasureOptions | null {
  const timeOf = (mark: unknown): unknown => {
    if (typeof mark !== 'string') return mark;
    return timelineOf(program).entries.findLast((entry) => matches(entry, mark, 'mark'))?.startTime ?? mark;
  };
  const options: MeasureOptions = typeof startOrOptions === 'object' ? (startOrOptions ?? {}) : {};
  if (options.start === undefined && options.end === undefined) {
    const start = typeof startOrOptions === 'string' ? timeOf(startOrOptions) : 0;
    return { ...options, start, end: timeOf(endMark) ?? performance.now(), duration: undefined };
  }
  if (endMark !== undefined) return null;
  const end = timeOf(options.end) ?? (options.duration === undefined ? performance.now() : undefined);
  return { ...options, start: timeOf(options.start), end };
}

function find(program: Program, name?: unknown, type?: unknown): PerformanceEntry[] {
  return timelineOf(program)
    .entries.filter((entry) => matches(entry, name, type))
    .sort((a, b) => a.startTime - b.startTime);
}

function matches(entry: PerformanceEntry, name: unknown, type: unknown): boolean {
  return (name === undefined || entry.name === String(name)) && (type === undefined || entry.entryType === type);
}
