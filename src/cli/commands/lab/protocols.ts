import type { About, Lesson } from '../../../protocols/entry.ts';
import { describeSize, SIZE_MAX, type Size } from '../../../protocols/sizing.ts';
import { FAULT_KINDS } from '../../../runtimes/sim/swarm.ts';
import { sizeOf } from '../../../studio/load-sized.ts';
import { type Command, EXIT } from '../../command.ts';
import { entryFile, folders } from '../../modules/catalogue.ts';
import { importModule } from '../../modules/import-module.ts';
import { columns, widthOf, wrap, wrappedColumns } from '../../output/columns.ts';
import { toJsonLine } from '../../output/json.ts';

export const protocols: Command = {
  name: 'protocols',
  summary: 'List the catalogue of classic protocols',
  arguments: [],
  flags: {},
  notes: `
The commands check, sim, run and studio accept these names in place of a file. Each protocol is a small folder
of source code. Add --mistake to use the variant that contains the protocol's classic bug. NODES lists the
sizes that --nodes accepts, and what they count; other nodes, such as clients, come in addition.

On a terminal, the table is wrapped, and omits the faults and costs unless they fit. A pipe or a file gets
all columns, with one line per protocol.

Examples:

  $0 check bully --mistake
  $0 sim raft --nodes 7
`,
  async run(given, terminal) {
    const catalogue = await entries();
    if (given.has('json')) {
      for (const entry of catalogue) await terminal.write(toJsonLine({ ...entry, size: sizeFields(entry.size) }));
      return EXIT.ok;
    }
    const table = fullTable(catalogue);
    const width = widthOf(terminal);
    const fits = table.split('\n').every((line) => line.length <= width);
    await terminal.write(fits ? table : shortTable(catalogue, width));
    return EXIT.ok;
  },
};

function fullTable(catalogue: readonly Entry[]): string {
  const rows = catalogue.map(({ name, about: { year, what, cost }, faults, size }) => [
    ...[name, year, what, describeSize(size), describe(faults)],
    cost,
  ]);
  return columns([['PROTOCOL', 'YEAR', 'WHAT IT DOES', 'NODES', 'WITHSTANDS', 'COSTS'], ...rows]);
}

function shortTable(catalogue: readonly Entry[], width: number): string {
  const rows = catalogue.map(({ name, about: { year, what }, size }) => [
    name,
    year,
    `${what} (${describeSize(size)})`,
  ]);
  const rest = 'To also see the faults that each protocol withstands, and its costs, pipe this output or add --json.';
  const table = wrappedColumns([['PROTOCOL', 'YEAR', 'WHAT IT DOES (NODES)'], ...rows], width);
  return `${table}\n${wrap(rest, width).join('\n')}\n`;
}

/** Lists the faults that a protocol tolerates, or writes "all but …" with the other faults if that is shorter. */
function describe(faults: readonly string[]): string {
  const others = FAULT_KINDS.filter((kind) => !faults.includes(kind));
  if (others.length === 0) return 'everything';
  return others.length < faults.length ? `all but ${others.join(', ')}` : faults.join(', ');
}

function sizeFields(size: Size): object {
  if (size.type === 'fixed') return size;
  const { type, counts, min, max = SIZE_MAX } = size;
  return { type, counts, min: min.count, max: max.count };
}

export interface Entry {
  readonly name: string;
  readonly about: About;
  readonly mistake: string | null;
  /**
   * An exercise that shows the effect of the protocol's deliberately buggy variant (`--mistake`), or null if there is
   * none.
   */
  readonly lesson: Lesson | null;
  /** Kinds of fault that the protocol tolerates. */
  readonly faults: readonly string[];
  readonly size: Size;
}

interface EntryModule {
  readonly about: About;
  readonly faults?: readonly string[];
  readonly mistake?: string;
  readonly lesson?: Lesson;
}

/** Returns all protocols in the catalogue, oldest first. */
export async function entries(): Promise<readonly Entry[]> {
  const found: Entry[] = [];
  for (const name of folders()) {
    const { about, faults = FAULT_KINDS } = await importModule<EntryModule>(name);
    const broken = `${name}/mistake`;
    const { mistake = null, lesson = null } = entryFile(broken) === null ? {} : await importModule<EntryModule>(broken);
    found.push({ name, about, mistake, lesson, faults, size: await sizeOf(name, importModule) });
  }
  return found.sort((a, b) => a.about.year - b.about.year);
}
