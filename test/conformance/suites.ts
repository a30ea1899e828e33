/** The suites of `npm run conformance`, and how each is fetched, built and linted. */
import { run } from './programs.ts';

export interface Suite {
  readonly name: string;
  readonly summary: string;
  /** The Go package. */
  readonly folder: string;
  /** Matches the package's tests that belong to another suite. */
  readonly skip?: string;
}

export const SUITES: readonly Suite[] = [
  { name: 'robustness', folder: './robustness', summary: "etcd's traffic and validators, under faults" },
  { name: 'kubernetes', folder: './kubernetes', summary: "Kubernetes' storage tests" },
  { name: 'go', folder: './clients', skip: 'TestJetcd', summary: "etcd's Go client, through a failover" },
  { name: 'java', folder: './clients', skip: 'TestGoClient', summary: 'jetcd, through a failover' },
  { name: 'migration', folder: './migration', summary: 'snapshots and copies, from etcd and to it' },
];

/** Kubernetes' packages are large and need no speed. */
const UNOPTIMIZED = ['k8s.io/...', 'github.com/google/gnostic-models/...'];
/**
 * Go's cache is keyed by these flags, so every command of the tests must pass them. A package gets the last that matches.
 * Inlining and debug information take much of the compiler's time. The standard library keeps the defaults, because the
 * course's solutions share it, and so does the linearizability checker, which needs the speed.
 */
export const GO_FLAGS: readonly string[] = [
  'all=-l -dwarf=false',
  ...UNOPTIMIZED.map((pattern) => `${pattern}=-N -l -dwarf=false`),
  'std=',
  'github.com/anishathalye/porcupine=',
].map((flags) => `-gcflags=${flags}`);

/** Downloads what a suite needs. Rejects if a program or a module cannot be had. */
export async function fetchDependencies(suite: Suite): Promise<void> {
  await run('go', ['list', '-buildvcs=false', '-deps', '-test', suite.folder, 'tool'], { onLine: () => {} });
  if (suite.name === 'java') await maven('dependency:build-classpath');
}

/** The short form leaves out `go vet`, which analyzes all dependencies as well, and Checkstyle. */
export async function buildAndLint(suite: Suite, isShort: boolean): Promise<void> {
  const folders = ['./cluster', './load', suite.folder];
  const unformatted = await run('gofmt', ['-l', ...folders]);
  if (unformatted !== '') throw new Error(`run 'gofmt -w test/conformance' to format:\n${unformatted}`);
  // With -export, `go list` compiles the packages and their tests, and links nothing.
  const command = isShort ? ['list', '-buildvcs=false', '-export', '-test'] : ['vet'];
  await run('go', [...command, ...GO_FLAGS, ...folders]);
  if (suite.name === 'java') await maven('compiler:compile', ...(isShort ? [] : ['checkstyle:check']));
}

function maven(...goals: readonly string[]): Promise<string> {
  // Maven ends too soon to gain from the JVM's optimizing compiler.
  const env = { MAVEN_OPTS: `-XX:TieredStopAtLevel=1 ${process.env['MAVEN_OPTS'] ?? ''}` };
  return run('mvn', ['--batch-mode', '--quiet', '--file', 'clients/jetcd/pom.xml', ...goals], { env });
}
