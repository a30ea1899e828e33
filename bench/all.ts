/**
 * `npm run bench`: runs one benchmark by name, or those of the main tables in docs/reference/performance.md.
 *
 * `--quick` only checks that a benchmark works, with less load and often a single member, so its figures mean nothing.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtempDisposable } from 'node:fs/promises';
import { availableParallelism, cpus, loadavg, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { buildEtcd } from '../test/conformance/etcd.ts';
import { signalGroup } from '../test/support/subprocess.ts';
import { BENCHMARKS } from './benchmarks.ts';
import { builtPackage } from './built-package.ts';
import { preparePostgres } from './checkout/postgres.ts';
import { etcdVersion } from './etcd/cluster.ts';
import { LOADS } from './etcd/standard-loads.ts';
import { parseFlags, positiveNumber, usageError } from './flags.ts';
import { installBullMq } from './jobs/install.ts';

const LIST = [...BENCHMARKS].map(([name, { question }]) => `  ${name.padEnd(15)}${question}`).join('\n');
const USAGE = `[NAME] [flags]

${LIST}

NAME --help lists a benchmark's flags. etcd 3.7 is built with Go, unless the variable ETCD names a binary.
Without a name, prints the main tables of docs/reference/performance.md:

  --prepare      only build the package and etcd, and install the peers' npm packages
  --minutes 45   time limit`;
/** Time for an interrupted part to stop its servers. */
const GRACE_MS = 5_000;
const STANDARD_LOADS = ['idle', ...LOADS.map(({ name }) => name)].join();

type Command = readonly [name: string, ...flags: string[]];

interface Part {
  readonly title: string;
  readonly command: Command;
  /** Largest share of the time limit, so that a part that hangs leaves time for the others. */
  readonly share: number;
}

/** The most important parts come first. */
const PARTS: readonly Part[] = [
  { title: 'Checkout', command: ['checkout'], share: 0.2 },
  { title: 'SQLite', command: ['sqlite'], share: 0.2 },
  { title: "etcd's benchmark loads", command: ['etcd', '--loads', STANDARD_LOADS], share: 0.6 },
  { title: 'Kubernetes-like mix', command: ['etcd', '--loads', 'kubernetes'], share: 0.25 },
  { title: 'A million keys', command: ['etcd', '--loads', 'million'], share: 0.3 },
  { title: 'Failover', command: ['failover', '--rounds', '3'], share: 0.2 },
  { title: 'Job queues', command: ['jobs', '--scale', '0.25'], share: 0.2 },
  { title: 'Start-up', command: ['startup', '--rounds', '7', '--skip-idle'], share: 0.1 },
  { title: 'Simulator', command: ['sim'], share: 0.1 },
  { title: 'Model checker', command: ['check'], share: 0.1 },
];

const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupted.abort());

const [first, ...rest] = process.argv.slice(2);
if (first === undefined || first.startsWith('-')) await runAll();
else {
  if (BENCHMARKS.get(first)?.peer === 'etcd') providePeer();
  const outcome = await run([first, ...rest], null);
  if (typeof outcome === 'string') console.error(`${first}: ${outcome}`);
  process.exitCode = typeof outcome === 'string' ? 1 : outcome;
}

/** A part that fails or runs out of time is reported, and the next part still runs. */
async function runAll(): Promise<void> {
  const flags = parseFlags({
    usage: USAGE,
    options: { prepare: { type: 'boolean', default: false }, minutes: { type: 'string', default: '45' } },
  });
  const limitMs = 60_000 * positiveNumber('--minutes', flags.minutes);
  // A wrong ETCD would otherwise fail several parts, one after the other.
  etcdVersion();
  providePeer();
  builtPackage();
  const problem = installBullMq();
  if (problem !== null) console.error(`BullMQ will be skipped: ${problem}`);
  const postgresProblem = preparePostgres();
  if (postgresProblem !== null) console.error(`The checkout will fail: ${postgresProblem}`);
  if (flags.prepare) return;
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`;
  console.log(`${availableParallelism()} cores of ${cpus()[0]?.model}, ${memory}, load ${loadavg()[0]?.toFixed(1)}\n`);
  const deadlineMs = performance.now() + limitMs - GRACE_MS;
  for (const part of PARTS) {
    if (interrupted.signal.aborted) break;
    console.log(`## ${part.title}\n`);
    const startMs = performance.now();
    const command: Command = flags.quick ? [...part.command, '--quick'] : part.command;
    const timeoutMs = Math.floor(Math.min(part.share * limitMs, deadlineMs - startMs));
    const outcome = timeoutMs > 0 ? await run(command, timeoutMs) : 'no time was left';
    console.error(`${part.title}: ${Math.round((performance.now() - startMs) / 1_000)} s`);
    if (outcome === 0) continue;
    const failure = typeof outcome === 'string' ? outcome : `ended with ${outcome}`;
    console.log(`FAILED: ${failure}. To repeat: npm run bench -- ${command.join(' ')}\n`);
    process.exitCode = 1;
  }
}

/** Builds the etcd that the published figures use. Without it, benchmarks take the one on the path. */
function providePeer(): void {
  if (process.env['ETCD'] || ['--quick', '--help'].some((flag) => process.argv.includes(flag))) return;
  console.error('building etcd ...');
  try {
    process.env['ETCD'] = buildEtcd();
  } catch (error) {
    console.error(`${error}\nComparing with the etcd on the path instead, if there is one.`);
  }
}

/** Returns the benchmark's exit code, or why it has none. */
async function run([name, ...words]: Command, timeoutMs: number | null): Promise<number | string> {
  const benchmark = BENCHMARKS.get(name) ?? usageError(`unknown benchmark "${name}"; expected one of:\n\n${LIST}`);
  const { command: [file, ...flags] = [`${name}.ts`], nodeFlags = [] } = benchmark;
  await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'));
  await chmod(directory.path, 0o711); // a peer may run as another user
  const program = ['--conditions=coterie-source', ...nodeFlags, join(import.meta.dirname, file), ...flags, ...words];
  // In its own process group, so that a signal also reaches the servers that it has started.
  const child = spawn(process.execPath, program, {
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, TMPDIR: directory.path },
  });
  const exited = once(child, 'exit');
  const timeout = timeoutMs === null ? [] : [delay(timeoutMs, null, { ref: false })];
  await Promise.race([exited, once(interrupted.signal, 'abort'), ...timeout]);
  const isCutShort = child.exitCode === null && child.signalCode === null;
  signalGroup(child, 'SIGINT');
  await Promise.race([exited, delay(GRACE_MS, null, { ref: false })]);
  signalGroup(child, 'SIGKILL');
  const [code, signal] = await exited;
  if (isCutShort) return interrupted.signal.aborted ? 'interrupted' : 'out of time';
  return code ?? `ended with ${signal}`;
}
