/** `npm run hunt`: new seeds, and all seeds and cases of the tests of which CI runs a sample. */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { fuzz } from '../test/fuzz/fuzzers.ts';
import { runRealNodes, whyUnsupported } from '../test/real-nodes/sandbox.ts';
import { shipped } from '../test/simulation/shipped.ts';
import { wideFiles } from './test/wide.ts';

const USAGE = `Usage: npm run hunt -- [flags]

Runs new seeds of the store's fault-injection scenarios and protocol fuzzers until the time is up or a seed fails.
Without flags, it runs the wide tests first.

  --minutes N   How long to run new seeds. Default: 10
  --from SEED   The first seed. Default: a random one
  --fuzz        Run only the fuzzers
  --real        Inject faults into five real nodes in network namespaces instead
  --upgrade     With --real: start the nodes on the previous release, and upgrade them between the faults
  --json        Print progress as JSON
  --wide        Run only the wide tests: all seeds and cases, where the suites run a sample
  --list        Print the files of the wide tests, and run nothing`;

const SCENARIOS = ['everything', 'native-clients', 'shards', 'partitions', 'link-cut', 'dead-shard'];
const REPORT_EVERY_MS = 5_000;
const REAL_SEED_MS_MAX = 300_000;
const WIDE_TIMEOUT_SECONDS = 3_600;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    from: { type: 'string' },
    fuzz: { type: 'boolean', default: false },
    real: { type: 'boolean', default: false },
    upgrade: { type: 'boolean', default: false },
    wide: { type: 'boolean', default: false },
    list: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

if (values.help) console.log(USAGE);
else if (values.list) console.log(wideFiles().join('\n'));
else if (values.upgrade && !values.real) throw new RangeError('--upgrade needs --real');
else if (values.wide) runWideTests();
else {
  const minutes = Number(values.minutes);
  if (!(minutes > 0)) throw new RangeError(`--minutes takes a number above 0: got ${values.minutes}`);
  const from = values.from === undefined ? randomInt(2 ** 31) : wholeNumber('from', values.from);
  if (values.real && (values.fuzz || values.json))
    throw new RangeError('--real cannot be combined with --fuzz or --json');
  if (process.argv.length === 2) runWideTests();
  await (values.real ? huntRealNodes : values.fuzz ? fuzzAlone : hunt)(minutes, from);
}

function runWideTests(): void {
  if (process.argv.length > 3) throw new RangeError('--wide cannot be combined with other flags');
  const env = { ...process.env, SEEDS: 'wide', INIT_CWD: process.cwd() };
  const command = ['scripts/test.ts', `--timeout=${WIDE_TIMEOUT_SECONDS}`, ...wideFiles()];
  if (spawnSync(process.execPath, command, { env, stdio: 'inherit' }).status !== 0) process.exitCode = 1;
}

/** Uses a new cluster for each seed, so that the history to check stays short. */
async function huntRealNodes(minutes: number, from: number): Promise<void> {
  const unsupported = whyUnsupported();
  if (unsupported !== null) throw new Error(unsupported);
  const untilMs = performance.now() + minutes * 60_000;
  for (let seed = from; performance.now() < untilMs; seed += 1) {
    const directory = await mkdtemp(join(tmpdir(), `coterie-hunt-${seed}-`));
    const durationMs = Math.min(REAL_SEED_MS_MAX, untilMs - performance.now());
    if (!(await runRealNodes({ seed, durationMs, directory, upgrade: values.upgrade }))) {
      process.exitCode = 1;
      return;
    }
    await rm(directory, { recursive: true });
  }
}

async function fuzzAlone(minutes: number, from: number): Promise<void> {
  const untilMs = performance.now() + minutes * 60_000;
  const outcomes = new Map<string, number>();
  let seeds = 0;
  for (; performance.now() < untilMs; seeds += 1) await fuzz(from + seeds, outcomes);
  if (values.json) return console.log(JSON.stringify({ from, seeds, outcomes: Object.fromEntries(outcomes) }));
  for (const [outcome, count] of [...outcomes].sort()) console.log(`${String(count).padStart(9)}  ${outcome}`);
  console.log(`${seeds} seeds passed, starting at ${from}`);
}

async function hunt(minutes: number, from: number): Promise<void> {
  const trials = SCENARIOS.map((name) => shipped(name));
  const startedAt = performance.now();
  const sums = { seeds: 0, simulatedMs: 0, operations: 0 };
  let reportAt = startedAt;
  for (let seed = from; performance.now() < startedAt + minutes * 60_000; seed += 1) {
    sums.seeds += 1;
    for (const trial of trials) {
      const { failure, simulatedMs, operations } = trial.run(trial.plan(seed));
      sums.simulatedMs += simulatedMs;
      sums.operations += operations;
      if (failure === null) continue;
      console.error(`seed ${seed} violates ${failure.property} after ${failure.atMs} ms: ${failure.what}`);
      console.error(`run it again: npm run -s coterie -- sim ${trial.name} --seed ${seed}`);
      process.exitCode = 1;
      return;
    }
    await fuzz(seed);
    if (performance.now() < reportAt) continue;
    report(seed, sums, performance.now() - startedAt);
    reportAt = performance.now() + REPORT_EVERY_MS;
  }
  report(from + sums.seeds - 1, sums, performance.now() - startedAt);
}

interface Sums {
  readonly seeds: number;
  readonly simulatedMs: number;
  readonly operations: number;
}

function report(seed: number, { seeds, simulatedMs, operations }: Sums, ms: number): void {
  const seconds = ms / 1_000;
  const seedsPerSecond = seeds / seconds;
  const simulatedPerSecond = simulatedMs / 1_000 / seconds;
  if (values.json) console.log(JSON.stringify({ seeds, seedsPerSecond, simulatedPerSecond, operations, seed }));
  else {
    const rates = `${seedsPerSecond.toFixed(1)} seeds/s, ${simulatedPerSecond.toFixed(0)} simulated s/s`;
    console.log(`${seeds} seeds (at ${seed}), ${rates}, ${operations} operations`);
  }
}

function wholeNumber(name: string, text: string): number {
  if (!/^\d+$/.test(text)) throw new RangeError(`--${name} takes a whole number: got ${text}`);
  return Number(text);
}
