/** `npm run conformance`: runs other projects' tests against Coterie, with etcd as the control. */
import { existsSync, globSync, mkdtempSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { fillCompileCache } from '../../scripts/test/compile-cache.ts';
import { buildControl, buildEtcdutl, OUTPUT } from './etcd.ts';
import { FRAMEWORKS, type Framework, installFrameworks, testFramework, typeCheck } from './frameworks.ts';
import { run } from './programs.ts';
import { Report } from './report.ts';
import { buildAndLint, fetchDependencies, GO_FLAGS, SUITES, type Suite } from './suites.ts';

const ALL_SUITES = [...SUITES, ...FRAMEWORKS];

const USAGE = `Usage: npm run conformance -- [SUITE…] [flags]

Runs other projects' tests against Coterie, and against etcd as the control. Needs Go 1.27 or later.
The java suite also needs JDK 25 and Maven 3.10, or later. The suites better-auth and langgraph need only npm.

${ALL_SUITES.map(({ name, summary }) => `  ${name.padEnd(14)}${summary}`).join('\n')}

  --short         Run the sample that CI runs, which leaves out better-auth and langgraph
  --name REGEX    Run only these tests, as with 'go test -run' or 'vitest -t'. Example: Storage/coterie/RunTestList
  --build-only    Download, build and lint, but run no tests
  --validate DIR  Only validate the history that a failed robustness run has saved in DIR`;

const SOURCES = join(import.meta.dirname, '../../src');
const COTERIE = join(SOURCES, 'cli/main.ts');
const TEST_FLAGS = [...GO_FLAGS, '-json', '-vet=off', '-count=1', '-timeout=30m'];

interface Named {
  readonly name: string;
}

interface Tally {
  passedTests: number;
}

interface Options {
  readonly suites: readonly Suite[];
  readonly frameworks: readonly Framework[];
  readonly short: boolean;
  readonly name: string;
  readonly buildOnly: boolean;
  /** The directory of a saved run. */
  readonly validate: string | undefined;
}

function parseOptions(): Options {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      short: { type: 'boolean', default: false },
      name: { type: 'string', default: '' },
      'build-only': { type: 'boolean', default: false },
      validate: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    console.log(USAGE);
    process.exit(0);
  }
  const names = ALL_SUITES.map(({ name }) => name);
  const unknown = positionals.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`unknown suite "${unknown}"; expected one of: ${names.join(', ')}`);
  const long = FRAMEWORKS.find(({ name }) => values.short && positionals.includes(name));
  if (long !== undefined) throw new Error(`the suite "${long.name}" has no short form: leave out --short`);
  const isChosen = ({ name }: Named): boolean => positionals.length === 0 || positionals.includes(name);
  return {
    suites: SUITES.filter(isChosen),
    frameworks: values.short ? [] : FRAMEWORKS.filter(isChosen),
    short: values.short,
    name: values.name,
    buildOnly: values['build-only'],
    validate: values.validate,
  };
}

/** Does one step for each suite, prints each error under a label, and returns the suites that succeeded. */
async function attemptEach<S extends Named>(
  suites: readonly S[],
  label: string,
  step: (suite: S) => Promise<void>,
): Promise<S[]> {
  const succeeded: S[] = [];
  for (const suite of suites) {
    await step(suite).then(
      () => succeeded.push(suite),
      (error) => console.log(`${label}  ${suite.name}: ${error.message}`),
    );
  }
  return succeeded;
}

/** Returns the suites that passed. */
async function runGoSuites(
  suites: readonly Suite[],
  { short, name, buildOnly }: Options,
  tally: Tally,
): Promise<Suite[]> {
  if (suites.length === 0) return [];
  const [etcd, etcdutl] = [buildControl(), buildEtcdutl()];
  if (buildOnly) return attemptEach(suites, 'FAIL', (suite) => buildAndLint(suite, short));
  const modules = globSync('{cli,store,runtimes}/**/*.ts', { cwd: SOURCES, exclude: ['**/*.{test,suite,fixture}.ts'] });
  fillCompileCache(modules.map((file) => join(SOURCES, file)));
  const directory = mkdtempSync(join(OUTPUT, 'run-'));
  const env = {
    CONFORMANCE_NODE: process.execPath,
    CONFORMANCE_COTERIE: COTERIE,
    CONFORMANCE_ETCD: etcd,
    CONFORMANCE_ETCDUTL: etcdutl,
    CONFORMANCE_JETCD: join(OUTPUT, 'jetcd'),
    CONFORMANCE_RUN: directory,
    CONFORMANCE_CERTS: join(directory, 'certs'),
  };
  const members = ['a', 'b', 'c'].map((member) => `${member}=127.0.0.1`);
  await run(process.execPath, [COTERIE, 'certs', ...members, '--clients=root,nobody', '--out', env.CONFORMANCE_CERTS]);

  const report = new Report(console.log);
  const flags = [...TEST_FLAGS, `-short=${short}`, `-run=${name}`];
  const passed = await attemptEach(suites, 'FAIL', async (suite) => {
    console.log(`\n${suite.name}: ${suite.summary}`);
    await buildAndLint(suite, short);
    const onLine = (line: string): void => report.add(line);
    const passedBefore = report.passed;
    await run('go', ['test', ...flags, `-skip=${suite.skip ?? ''}`, suite.folder], { env, onLine });
    if (name === '' && report.passed === passedBefore) throw new Error('no test ran');
  });
  tally.passedTests += report.passed;
  if (passed.length === suites.length) rmSync(directory, { recursive: true });
  return passed;
}

/** Returns the suites that passed. */
function runFrameworks(
  frameworks: readonly Framework[],
  { name, buildOnly }: Options,
  tally: Tally,
): Promise<Framework[]> {
  return attemptEach(frameworks, 'FAIL', async (framework) => {
    if (!buildOnly) console.log(`\n${framework.name}: ${framework.summary}`);
    await typeCheck(framework);
    if (!buildOnly) tally.passedTests += await testFramework(framework, name);
  });
}

async function validateSavedRun(typed: string): Promise<void> {
  // npm starts a script in the project's root, and keeps the user's folder in INIT_CWD.
  const directory = resolve(process.env['INIT_CWD'] ?? '.', typed);
  if (!existsSync(join(directory, 'history.json')))
    throw new Error(
      `--validate needs the directory of a failed robustness run, with its history.json (got "${typed}")`,
    );
  const report = new Report(console.log);
  await run('go', ['test', ...TEST_FLAGS, '-run=TestSavedRun', './robustness'], {
    env: { CONFORMANCE_SAVED_RUN: directory },
    onLine: (line) => report.add(line),
  });
}

async function main(): Promise<void> {
  const options = parseOptions();
  if (options.validate !== undefined) return validateSavedRun(options.validate);
  console.log('Downloading and building. The first run takes several minutes.');
  const goSuites = await attemptEach(options.suites, 'SKIP', fetchDependencies);
  const frameworks = await attemptEach(options.frameworks, 'SKIP', installFrameworks);
  const available: Named[] = [...goSuites, ...frameworks];
  if (available.length === 0) throw new Error('no suite can run; --help lists what they need');
  const tally = { passedTests: 0 };
  const passed: Named[] = [
    ...(await runGoSuites(goSuites, options, tally)),
    ...(await runFrameworks(frameworks, options, tally)),
  ];
  const failed = available.filter((suite) => !passed.includes(suite));
  if (failed.length === 0 && tally.passedTests === 0 && !options.buildOnly)
    throw new Error(`no test matches --name "${options.name}"`);
  const skipped = [...options.suites, ...options.frameworks].filter((suite) => !available.includes(suite));
  console.log(`\nFinished in ${Math.round(process.uptime())} s.`);
  // With --name, a suite may have run no test.
  const success = options.name === '' ? 'Passed' : 'No failures';
  const outcomes = { [options.buildOnly ? 'Built' : success]: passed, Failed: failed, Skipped: skipped };
  for (const [outcome, suites] of Object.entries(outcomes))
    if (suites.length > 0) console.log(`${outcome}: ${suites.map(({ name }) => name).join(', ')}`);
  if (skipped.length > 0 && process.env['CI'] === 'true') throw new Error('CI must run every suite');
  if (failed.length > 0) process.exitCode = 1;
}

// Go's compiler spends much of its time on garbage collection.
process.env['GOGC'] ??= '400';

// Exiting, unlike the signal's default action, also ends the programs that are running.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => process.exit(128 + constants.signals[signal]));

await main().catch((error) => {
  console.error(`conformance: ${error.message}`);
  process.exitCode = 1;
});
