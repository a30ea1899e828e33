/**
 * Runs the benchmarks whose figures are in docs/reference/performance.md, and prints its tables in Markdown.
 * A part that fails or runs out of time is reported, and the next part still runs. See `--help`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { availableParallelism, cpus, loadavg, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { builtPackage } from './built-package.ts';
import { etcdVersion } from './etcd/cluster.ts';
import { LOADS } from './etcd/standard-loads.ts';
import { positiveNumber } from './flags.ts';
import { installBullMq } from './jobs/systems.ts';
import { orUsage } from './usage.ts';

const USAGE = `usage: npm run bench -- [flags]

  --prepare     only build the package and install BullMQ
  --quick       check that all parts work. The figures mean nothing
  --minutes 30  time limit

The variable ETCD names etcd's binary. To run single loads, see: npm run -s example -- bench/etcd.ts --help`;
/** Time for an interrupted part to stop its servers. */
const GRACE_MS = 5_000;
const ONE_ROUND = ['--rounds', '1'];
const TINY = [...ONE_ROUND, '--scale', '0.01'];
const STANDARD_LOADS = ['idle', ...LOADS.map(({ name }) => name)].join();

interface Part {
  readonly title: string;
  readonly command: readonly [file: string, ...flags: string[]];
  /** Added to the command by --quick. */
  readonly quick: readonly string[];
  /** Largest share of the time limit, so that a part that hangs leaves time for the others. */
  readonly share: number;
}

/** The most important parts come first. */
const PARTS: readonly Part[] = [
  { title: "etcd's benchmark loads", command: ['etcd.ts', '--loads', STANDARD_LOADS], quick: TINY, share: 0.6 },
  { title: 'Kubernetes-like mix', command: ['etcd.ts', '--loads', 'kubernetes'], quick: TINY, share: 0.25 },
  { title: 'A million keys', command: ['etcd.ts', '--loads', 'million'], quick: TINY, share: 0.3 },
  { title: 'Failover', command: ['failover.ts', '--rounds', '3'], quick: ONE_ROUND, share: 0.2 },
  { title: 'Job queues', command: ['jobs.ts', '--scale', '0.25'], quick: TINY, share: 0.2 },
  { title: 'Start-up', command: ['startup.ts', '--rounds', '7', '--skip-idle'], quick: ONE_ROUND, share: 0.1 },
  { title: 'Simulator', command: ['sim.ts'], quick: ['1'], share: 0.1 },
  { title: 'Model checker', command: ['check.ts'], quick: [], share: 0.1 },
];

const { values: flags } = orUsage(USAGE, () =>
  parseArgs({
    options: {
      prepare: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      minutes: { type: 'string', default: '30' },
      help: { type: 'boolean', default: false },
    },
  }),
);
if (flags.help) {
  console.log(USAGE);
  process.exit(0);
}
const limitMs = 60_000 * orUsage(USAGE, () => positiveNumber('--minutes', flags.minutes));
// A wrong ETCD would otherwise fail several parts, one after the other.
orUsage(USAGE, etcdVersion);
const interrupted = new AbortController();

builtPackage();
const problem = installBullMq();
if (problem !== null) console.error(`BullMQ will be skipped: ${problem}`);
if (!flags.prepare) await runAll();

async function runAll(): Promise<void> {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupted.abort());
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`;
  console.log(`${availableParallelism()} cores of ${cpus()[0]?.model}, ${memory}, load ${loadavg()[0]?.toFixed(1)}\n`);
  const deadlineMs = performance.now() + limitMs - GRACE_MS;
  for (const part of PARTS) {
    if (interrupted.signal.aborted) break;
    console.log(`## ${part.title}\n`);
    const startMs = performance.now();
    const failure = await run(part, Math.floor(Math.min(part.share * limitMs, deadlineMs - startMs)));
    console.error(`${part.title}: ${Math.round((performance.now() - startMs) / 1_000)} s`);
    if (failure === null) continue;
    console.log(`FAILED: ${failure}. To repeat: npm run -s example -- bench/${part.command.join(' ')}\n`);
    process.exitCode = 1;
  }
}

/** Returns why the part failed, or null. */
async function run({ command: [file, ...words], quick }: Part, timeoutMs: number): Promise<string | null> {
  if (timeoutMs <= 0) return 'no time was left';
  await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'));
  const program = ['--conditions=coterie-source', join(import.meta.dirname, file), ...words];
  // In its own process group, so that a signal also reaches the servers that it has started.
  const child = spawn(process.execPath, flags.quick ? [...program, ...quick] : program, {
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, TMPDIR: directory.path },
  });
  const exited = once(child, 'exit');
  await Promise.race([exited, once(interrupted.signal, 'abort'), delay(timeoutMs, null, { ref: false })]);
  const isCutShort = child.exitCode === null && child.signalCode === null;
  signalGroup(child.pid, 'SIGINT');
  await Promise.race([exited, delay(GRACE_MS, null, { ref: false })]);
  signalGroup(child.pid, 'SIGKILL');
  const [code, signal] = await exited;
  if (isCutShort) return interrupted.signal.aborted ? 'interrupted' : 'out of time';
  return code === 0 ? null : `ended with ${code ?? signal}`;
}

function signalGroup(leader: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (leader !== undefined) process.kill(-leader, signal);
  } catch {
    // All of its processes have ended.
  }
}
