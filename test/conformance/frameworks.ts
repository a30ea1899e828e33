/**
 * The suites of Better Auth and LangGraph. They run in a project like a user's: it has the frameworks' packages, a copy of
 * the examples, and a link to this checkout as `coterie`. The project's other files are those of `frameworks/`.
 */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { ROOT } from '../support/paths.ts';
import { OUTPUT } from './etcd.ts';
import { run } from './programs.ts';

export interface Framework {
  /** Also the name of its folder in `examples/`, and in `frameworks/`. */
  readonly name: string;
  readonly summary: string;
}

export const FRAMEWORKS: readonly Framework[] = [
  { name: 'better-auth', summary: "Better Auth's adapter tests and ours, on examples/better-auth" },
  { name: 'langgraph', summary: "LangGraph's checkpointer tests and ours, on examples/langgraph" },
];

/** The part of Vitest's JSON report that is printed. */
interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly assertionResults: readonly { readonly status: string }[];
  }[];
}

/** It is as deep as `frameworks/`, so that the tests' imports of our helpers are right in both. */
const PROJECT = join(OUTPUT, 'frameworks');
const MODULES = join(PROJECT, 'node_modules');
const BACKENDS = ['embedded', 'server'];
/** Both are off by default, but a developer's shell may turn them on. */
const NO_TELEMETRY = {
  BETTER_AUTH_TELEMETRY: '0',
  BETTER_AUTH_TELEMETRY_ENDPOINT: '',
  LANGCHAIN_TRACING: 'false',
  LANGCHAIN_TRACING_V2: 'false',
  LANGSMITH_TRACING: 'false',
  LANGSMITH_TRACING_V2: 'false',
};

/** Updates the project, and installs its packages if the lock file has changed. */
export async function installFrameworks(): Promise<void> {
  const stale = existsSync(PROJECT) ? readdirSync(PROJECT).filter((name) => name !== 'node_modules') : [];
  for (const name of stale) rmSync(join(PROJECT, name), { recursive: true });
  cpSync(join(import.meta.dirname, 'frameworks'), PROJECT, { recursive: true });
  for (const { name } of FRAMEWORKS)
    cpSync(join(ROOT, 'examples', name), join(PROJECT, 'examples', name), { recursive: true });

  const link = join(MODULES, 'coterie');
  rmSync(link, { force: true });
  const lock = readFileSync(join(PROJECT, 'package-lock.json'), 'utf8');
  const installedLock = join(MODULES, '.installed-lock.json');
  if (!existsSync(installedLock) || readFileSync(installedLock, 'utf8') !== lock) {
    await run('npm', ['ci', '--prefix', PROJECT, '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: PROJECT });
    writeFileSync(installedLock, lock);
  }
  symlinkSync(ROOT, link);
}

/** Checks an example with the compiler options of our own sources. */
export async function typeCheck({ name }: Framework): Promise<void> {
  const config = join(PROJECT, `tsconfig.${name}.json`);
  const settings = { extends: join(ROOT, 'tsconfig.json'), include: [`examples/${name}`], exclude: [] };
  writeFileSync(config, JSON.stringify(settings));
  await run(join(ROOT, 'node_modules/.bin/tsc'), ['--noEmit', '-p', config]);
}

/** Runs the tests whose names match `pattern` on each backend, and returns how many passed. */
export async function testFramework({ name }: Framework, pattern: string): Promise<number> {
  const reportFile = join(PROJECT, 'report.json');
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile=${reportFile}`, '--silent=passed-only'];
  const vitest = [join(MODULES, 'vitest/vitest.mjs'), 'run', `${name}/`, ...reporters];
  let passedInAll = 0;
  for (const backend of BACKENDS) {
    const env = { ...NO_TELEMETRY, CONFORMANCE_BACKEND: backend, NO_COLOR: '1' };
    await run(process.execPath, [...vitest, ...(pattern === '' ? [] : ['-t', pattern])], { cwd: PROJECT, env });
    const report: VitestReport = JSON.parse(readFileSync(reportFile, 'utf8'));
    for (const { name: file, assertionResults: tests } of report.testResults) {
      const passed = tests.filter(({ status }) => status === 'passed').length;
      const title = `${relative(PROJECT, file)}, ${backend}`.padEnd(52);
      if (passed === 0 && pattern === '') throw new Error(`no test of ${file} ran`);
      const skipped = passed < tests.length ? `, ${tests.length - passed} skipped` : '';
      if (passed > 0) console.log(`ok    ${title}${passed} passed${skipped}`);
      passedInAll += passed;
    }
  }
  return passedInAll;
}
