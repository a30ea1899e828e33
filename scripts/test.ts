/** `npm test`: runs test files in one pool, so that some compute while others wait. */
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { parseArgs } from 'node:util';
import { COMPILE_CACHE, fillCompileCache } from './test/compile-cache.ts';
import { DURATIONS_FILE, describeSlowest, recordDurations } from './test/durations.ts';
import { type Selection, SUITES, type Suite, select, suiteOf } from './test/select.ts';

const USAGE = `Usage: npm test -- [PATH...] [flags]

Without arguments, checks types, lint and unused code, then runs all tests but the long ones.
A PATH is a test file, a folder, or a source file with tests of the same name.

      --long          Also run the files named *.long.test.ts. One that is named as a PATH always runs
      --only SUITE    Run only one suite: ${SUITES.join(', ')}
  -t, --name PATTERN  Run only the tests whose name matches this regular expression. May be repeated
  -w, --watch         Run a test file again when it or a module that it imports changes
  -h, --help          Show this text

Each file's latest duration is kept in ${DURATIONS_FILE}.`;

const FILES_AT_ONCE = 4;
/** Ends a test that hangs. On a busy machine, a long test that installs packages or restarts clusters takes minutes. */
const TIMEOUT_MS = { short: 300_000, long: 900_000 };
const STATIC_CHECKS = ['types', 'lint', 'unused'];

interface Plan extends Selection {
  readonly names: RegExp[];
  readonly watch: boolean;
}

const plan = planOrExit();
if (process.argv.length === 2) runStaticChecks();
runTests(plan);

function planOrExit(): Plan {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        long: { type: 'boolean' },
        only: { type: 'string' },
        name: { type: 'string', short: 't', multiple: true },
        // The name of the same flag in `node --test`.
        'test-name-pattern': { type: 'string', multiple: true },
        watch: { type: 'boolean', short: 'w' },
        help: { type: 'boolean', short: 'h' },
      },
    });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const suites = suitesOf(values.only, values.long ?? false);
    // npm starts a script in the project's root, and keeps the user's folder in INIT_CWD.
    const selection =
      positionals.length === 0
        ? select(['.'], '.', suites)
        : select(positionals, process.env['INIT_CWD'] ?? '.', suites);
    const names = [...(values.name ?? []), ...(values['test-name-pattern'] ?? [])].map((name) => new RegExp(name));
    return { ...selection, names, watch: values.watch ?? false };
  } catch (error) {
    console.error(`npm test: ${error instanceof Error ? error.message : error}\nSee npm test -- --help`);
    process.exit(2);
  }
}

function suitesOf(only: string | undefined, long: boolean): Suite[] {
  const suites = SUITES.filter((suite) => (only === undefined ? suite !== 'long' : suite === only));
  if (suites.length === 0) throw new Error(`--only must be one of ${SUITES.join(', ')} (got "${only}")`);
  return long ? [...suites, 'long'] : suites;
}

function runStaticChecks(): void {
  for (const script of STATIC_CHECKS) {
    const { status } = spawnSync(`npm run -s ${script}`, { shell: true, stdio: 'inherit' });
    if (status !== 0) process.exit(status ?? 1);
  }
}

function runTests({ files, omittedLong, names, watch }: Plan): void {
  const resolver = join(import.meta.dirname, '../test/resolve-sources.cjs');
  process.env['NODE_COMPILE_CACHE'] = COMPILE_CACHE;
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --require ${JSON.stringify(resolver)}`;
  if (files.some((file) => suiteOf(file) !== 'unit')) {
    fillCompileCache([...files, ...globSync(['src/{cli,protocols,store,runtimes}/**/*.ts', 'test/e2e/*.ts'])]);
  }

  const durations = new Map<string, number>();
  let ranTests = false;
  const timeoutMs = TIMEOUT_MS[files.some((file) => suiteOf(file) === 'long') ? 'long' : 'short'];
  const events = run({
    files,
    watch,
    concurrency: FILES_AT_ONCE,
    execArgv: [`--test-timeout=${timeoutMs}`],
    ...(names.length > 0 && { testNamePatterns: names }),
  })
    .on('test:fail', () => {
      process.exitCode = 1;
    })
    .on('test:complete', ({ name, file, details }) => {
      // Node reports each file's process as a test with the file's name.
      if (resolve(name) === file) durations.set(relative('.', file), Math.round(details.duration_ms));
      else if (details.type !== 'suite') ranTests = true;
    });

  const summarize = (): void => {
    if (names.length > 0 && !ranTests) {
      console.error(`npm test: no test's name matches ${names.join(' or ')}`);
      process.exitCode ||= 2;
    }
    // With a name filter, only a part of each file has run.
    if (names.length === 0) recordDurations(durations);
    if (ranTests) console.log(`\n${describeSlowest(durations)}`);
    if (omittedLong > 0) console.log(`Long test files left out: ${omittedLong}. Add --long to run them.`);
  };
  // The reporter prints a round's last lines after this event.
  events.on('test:watch:drained', () => setImmediate(summarize));
  events.compose(new spec()).on('end', summarize).pipe(process.stdout);
}
