/** Mutation testing of the protocol catalogue: measures whether each entry's specification can fail. */
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { entryFile, folders } from '../src/cli/modules/catalogue.ts';
import { emptyScore, mutateEntry, type Score } from './mutate/entry.ts';
import { LISTING_FILE } from './mutate/listing.ts';
import { Runner } from './mutate/runner.ts';

/** The tests of these protocols contain their own mutants. */
const EXCLUDED = ['sharded-store'];

const USAGE = `npm run mutate -- [NAME…] [--only TEXT]… [--verbose]

Changes the protocol source of each catalogue entry in one place at a time, and runs its default check and sim.

  --only TEXT  Run only the mutants whose description contains TEXT
  --verbose    Also print the caught mutants, with the property that caught each

Exit codes: 0 every survivor is listed in its entry's ${LISTING_FILE}, 1 one is not or a listing is stale, 2 usage error.`;

function exitWithUsage(problem: string): never {
  console.error(`${problem}\n\n${USAGE}`);
  process.exit(2);
}

function readArguments(): { names: readonly string[]; only: string[]; verbose: boolean; help: boolean } {
  try {
    const { positionals, values } = parseArgs({
      allowPositionals: true,
      options: { only: { type: 'string', multiple: true }, verbose: { type: 'boolean' }, help: { type: 'boolean' } },
    });
    return { names: positionals, only: [], verbose: false, help: false, ...values };
  } catch (error) {
    return exitWithUsage(error instanceof Error ? error.message : String(error));
  }
}

function folderOf(name: string): string {
  if (EXCLUDED.includes(name)) exitWithUsage(`${name} is left out, because its tests contain their own mutants`);
  const index = folders().includes(name) ? entryFile(name) : null;
  return index === null ? exitWithUsage(`'${name}' is not listed by 'coterie protocols'`) : dirname(index);
}

function describeScore({ caught, harmless, survived, unbounded }: Score): string {
  const all = caught + harmless + survived + unbounded;
  if (all === 0) return 'no mutants were run';
  const others = `${harmless} harmless, ${survived} survived, ${unbounded} unbounded`;
  return `${caught} of ${all} caught (${Math.floor((100 * caught) / all)}%), ${others}`;
}

const { names, only, verbose, help } = readArguments();
if (help) {
  console.log(USAGE);
  process.exit(0);
}
const chosen = names.length > 0 ? names : folders().filter((name) => !EXCLUDED.includes(name));
const entries = new Map(chosen.map((name) => [name, folderOf(name)]));
const runner = new Runner();
const total = emptyScore();
for (const [name, folder] of entries) {
  console.log(name);
  const score = await mutateEntry(folder, runner, { only, verbose, print: console.log });
  console.log(`  ${describeScore(score)}`);
  for (const count of Object.keys(total) as (keyof Score)[]) total[count] += score[count];
}
await runner.close();
console.log(`total: ${describeScore(total)}`);
if (total.survived > 0) {
  console.log(`Strengthen the specification, or list each harmless survivor with a reason in ${LISTING_FILE}.`);
}
process.exitCode = total.survived + total.errors > 0 ? 1 : 0;
