/** `npm test`: runs groups of test files in a pool of processes, so that some compute while others wait. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { parseArgs } from 'node:util';
import { COMPILE_CACHE, fillCompileCache } from './test/compile-cache.ts';
import { DURATIONS_FILE, recordCosts, seconds } from './test/durations.ts';
import { groupFiles } from './test/groups.ts';
import { rotate, rotationOf } from './test/rounds.ts';
import { runGroup } from './test/run-group.ts';
import { onlyQuick, type Selection, SUITES, type Suite, select, suiteOf, withoutQuick } from './test/select.ts';
import { Summary } from './test/summary.ts';

const PROCESSES_AT_ONCE = 4;
/** Ends a test that hangs. On a busy machine, a long test that installs packages or restarts clusters takes minutes. */
const TIMEOUT_SECONDS = { short: 300, long: 900 };
const STATIC_CHECKS = ['types', 'lint', 'unused'];
/** Like a path or a name, each of these selects from all tests instead of the quick ones. */
const SELECTING_FLAGS = ['check', 'skip-quick', 'long', 'only', 'update'] as const;

const USAGE = `Usage: npm test -- [PATH...] [flags]

Without a PATH, runs the quick tests: most unit tests and a few guards. With --long, --only, --name or --update,
it selects from all tests instead.
A PATH is a test file, a folder, or a source file with tests of the same name.
A file that reports no test fails, except with --name.

      --check         Check types, lint and unused code, then run all tests but the long ones: npm run check
      --skip-quick    Leave out the quick tests, for a run that follows npm test
      --long          Also run the files named *.long.test.ts. One that is named as a PATH always runs
      --only SUITE    Run only one suite: ${SUITES.join(', ')}
      --round N       Of the long files, run only the guards and round N of CI, modulo the number in .ci/round-count
      --guards        Of the long files, run only the guards, which are in every round
      --skip-guards   Of the long files, leave out the guards
  -t, --name PATTERN  Run only the tests whose name matches this regular expression. May be repeated
  -v, --verbose       Print each test and its output. The default for one file, and with --name
      --isolate       Run each file in a process of its own, as --name also does
  -u, --update        Rewrite the golden files and generated pages that the tests compare with
      --timeout N     Fail a test after N seconds. Default: ${TIMEOUT_SECONDS.short}, or ${TIMEOUT_SECONDS.long} if long files run
  -w, --watch         Run a test file again when it or a module that it imports changes
  -h, --help          Show this text

Each file's latest CPU time and duration are kept in ${DURATIONS_FILE}.`;

interface Plan extends Selection {
  readonly isQuickRun: boolean;
  /** Number of short files that the quick run or --skip-quick leaves out. */
  readonly omittedShort: number;
  /** Number of long files that --round, --guards or --skip-guards leaves out. */
  readonly omittedByRotation: number;
  readonly check: boolean;
  readonly names: RegExp[];
  readonly testTimeoutMs: number;
  readonly verbose: boolean;
  readonly isolate: boolean;
  readonly update: boolean;
  readonly watch: boolean;
}

const plan = planOrExit();
const staticChecks = plan.check ? runStaticChecks() : null;
prepareEnvironment(plan);
await staticChecks;
if (plan.watch) watchTests(plan);
else await runTests(plan);

function planOrExit(): Plan {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        check: { type: 'boolean', default: false },
        'skip-quick': { type: 'boolean', default: false },
        long: { type: 'boolean' },
        only: { type: 'string' },
        round: { type: 'string' },
        guards: { type: 'boolean' },
        'skip-guards': { type: 'boolean' },
        name: { type: 'string', short: 't', multiple: true },
        // The name of the same flag in `node --test`.
        'test-name-pattern': { type: 'string', multiple: true },
        verbose: { type: 'boolean', short: 'v' },
        isolate: { type: 'boolean', default: false },
        update: { type: 'boolean', short: 'u', default: false },
        timeout: { type: 'string' },
        watch: { type: 'boolean', short: 'w', default: false },
        help: { type: 'boolean', short: 'h' },
      },
    });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const suites = suitesOf(values.only, values.long ?? false);
    const rotation = rotationOf(values);
    // npm starts a script in the project's root, and keeps the user's folder in INIT_CWD.
    const selection =
      positionals.length === 0
        ? select(['.'], '.', suites)
        : select(positionals, process.env['INIT_CWD'] ?? '.', suites);
    const names = [...(values.name ?? []), ...(values['test-name-pattern'] ?? [])].map((name) => new RegExp(name));
    const isQuickRun = positionals.length + names.length === 0 && !SELECTING_FLAGS.some((flag) => values[flag]);
    const rotated = rotation === null ? selection.files : rotate(selection.files, rotation);
    let files = rotated;
    if (isQuickRun) files = onlyQuick(files);
    else if (values['skip-quick']) files = withoutQuick(files);
    return {
      ...values,
      files,
      names,
      omittedLong: selection.omittedLong,
      omittedShort: rotated.length - files.length,
      omittedByRotation: selection.files.length - rotated.length,
      isQuickRun,
      verbose: values.verbose ?? (names.length > 0 || files.length === 1),
      testTimeoutMs: timeoutMsOf(values.timeout, files),
    };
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

function timeoutMsOf(typed: string | undefined, files: readonly string[]): number {
  if (typed === undefined)
    return 1000 * TIMEOUT_SECONDS[files.some((file) => suiteOf(file) === 'long') ? 'long' : 'short'];
  if (!/^[1-9]\d{0,5}$/.test(typed)) throw new Error(`--timeout must be from 1 to 999999 seconds (got "${typed}")`);
  return 1000 * Number(typed);
}

/** Starts all checks at once, and exits if one has failed. */
async function runStaticChecks(): Promise<void> {
  console.log('Checking types, lint and unused code');
  const checks = STATIC_CHECKS.map((script) => spawn(`npm run -s ${script}`, { shell: true, stdio: 'inherit' }));
  for (const [code] of await Promise.all(checks.map((check) => once(check, 'exit'))))
    if (code !== 0) process.exit(code ?? 1);
}

function prepareEnvironment({ files, isQuickRun }: Plan): void {
  const resolver = join(import.meta.dirname, 'test/resolve-sources.cjs');
  // Tests compare paths. The temporary folder is behind a link on macOS, and may have a short (8.3) name on Windows.
  process.env[process.platform === 'win32' ? 'TEMP' : 'TMPDIR'] = realpathSync.native(tmpdir());
  process.env['NODE_COMPILE_CACHE'] = COMPILE_CACHE;
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --require ${JSON.stringify(resolver)}`;
  // The quick run starts few processes, and filling the cache would delay its first result.
  if (!isQuickRun && files.some((file) => suiteOf(file) !== 'unit')) {
    fillCompileCache([
      ...files,
      ...globSync(['src/{cli,protocols,store,runtimes}/**/*.ts', 'test/{e2e,support}/**/*.ts']),
    ]);
  }
}

function nodeFlagsOf({ names, update }: Plan): string[] {
  return [...names.map((name) => `--test-name-pattern=${name}`), ...(update ? ['--test-update-snapshots'] : [])];
}

/** Node's own runner knows what each file imports. */
function watchTests(plan: Plan): void {
  const execArgv = [...nodeFlagsOf(plan), `--test-timeout=${plan.testTimeoutMs}`];
  run({ files: plan.files, watch: true, concurrency: PROCESSES_AT_ONCE, execArgv })
    .compose(new spec())
    .pipe(process.stdout);
}

async function runTests(plan: Plan): Promise<void> {
  const { files, names, testTimeoutMs } = plan;
  const summary = new Summary(plan.verbose);
  const stop = new AbortController();
  process.on('exit', () => stop.abort());
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.on(signal, () => {
      summary.print();
      console.error(`npm test: interrupted after ${summary.costs.size} of ${files.length} files`);
      process.exit(1);
    });
  }

  // Node waits only for a process's first file to declare its tests before it filters them by name.
  const isolate = plan.isolate || names.length > 0;
  // Progress is printed for whole groups, so the quick run's first file runs alone, to show a result at once.
  const alone = plan.isQuickRun ? 1 : 0;
  const waiting = [...groupFiles(files.slice(0, alone), true), ...groupFiles(files.slice(alone), isolate)].values();
  let ended = 0;
  const work = async (): Promise<void> => {
    for (const group of waiting) {
      const startedAt = performance.now();
      await runGroup(group.files, { nodeFlags: nodeFlagsOf(plan), testTimeoutMs, signal: stop.signal }, summary);
      // With a name filter, only a part of each file has run.
      if (names.length === 0) {
        recordCosts(summary.costs);
        for (const file of group.files) summary.requireResult(file);
      }
      ended += group.files.length;
      const mark = summary.hasFailure(group.files) ? '✖' : '✔';
      const progress = `[${String(ended).padStart(String(files.length).length)}/${files.length} files]`;
      if (!plan.verbose) console.log(`${progress} ${mark} ${group.name} (${seconds(performance.now() - startedAt)})`);
    }
  };
  await Promise.all(Array.from({ length: PROCESSES_AT_ONCE }, work));

  if (names.length > 0 && summary.results.length === 0) {
    console.error(`npm test: no test's name matches ${names.join(' or ')}`);
    process.exitCode = 2;
    return;
  }
  summary.print();
  printOmitted(plan);
  if (summary.hasFailure(files)) process.exitCode = 1;
}

function printOmitted({ isQuickRun, omittedShort, omittedLong, omittedByRotation }: Plan): void {
  if (isQuickRun) {
    console.log('\nThis was the quick run. To run what it left out:');
    console.log(`  npm run check       types, lint and ${omittedShort} slower test files, as well as these`);
    console.log(`  npm run test:long   ${omittedLong} long test files`);
  } else if (omittedLong > 0) console.log(`Long test files left out: ${omittedLong}. Add --long to run them.`);
  if (omittedByRotation > 0) console.log(`Long test files left to other runs of CI: ${omittedByRotation}.`);
}
