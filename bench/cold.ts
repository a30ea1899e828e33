/**
 * Measures a store that is larger than its memory. By default, it has 2.5 GB of incompressible 3 kB values under random
 * keys. Each process has 512 MiB, which includes its page cache, and a disk that reads 3,000 times and 125 MB a second,
 * like a cloud volume. Writes are not limited.
 *
 * - Each scenario starts new processes, with none of their files in the page cache. It runs once, except in `cached`.
 * - The working tree and the earlier commit both run from their sources, with this checkout's Node and dependencies.
 *   They use the same data, so they must have the same format.
 * - Backups go to a stream that discards them.
 *
 * The header of each part has its method: `gets.ts`, `sequential.ts`, `cluster.ts` and `cached.ts` in `cold/`.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { measureCached } from './cold/cached.ts';
import { removeAllCgroups, whyNoCgroups } from './cold/cgroups.ts';
import { CLUSTER_SCENARIOS, measureCluster } from './cold/cluster.ts';
import { VALUE_BYTES } from './cold/entries.ts';
import { measureGets, measureHotGets } from './cold/gets.ts';
import { measureSequential, SEQUENTIAL_SCENARIOS } from './cold/sequential.ts';
import type { Setup, Side } from './cold/setup.ts';
import { extractCommit, WORKING_TREE } from './cost/sources.ts';
import { parseFlags, positiveInteger, positiveNumber, someOf, usageError } from './flags.ts';
import { figure } from './markdown.ts';

/** Release 0.9, which always reads ahead. */
const DEFAULT_COMMIT = 'fbe3511c';
const SCENARIOS = { sequential: Object.keys(SEQUENTIAL_SCENARIOS), cluster: Object.keys(CLUSTER_SCENARIOS) };

const flags = parseFlags({
  usage: `cold [flags]

  --only NAMES         some of the parts gets, hot, sequential, cluster and cached, or scenarios such as cluster/join
                       sequential/: ${SCENARIOS.sequential.join(', ')}
                       cluster/: ${SCENARIOS.cluster.join(', ')}
  --against ${DEFAULT_COMMIT}   the earlier commit; by default release 0.9
  --sides NAMES        some of earlier, working. Default: both, but only the working tree for the cluster
  --data DIR           keep the prepared stores and the members' logs here, and reuse them. One run at a time
  --keys 830000        values of 3 kB. All parts together need about 32 kB of disk for each
  --memory 512         MiB for each process
  --limit 120          seconds after which a scenario is given up
  --seconds 15         length of the random gets, and of the idle cluster. The part hot measures four times as long
  --rounds 5           of the store that fits in memory

Needs Linux, root, and the memory and blkio controllers of cgroup v1.`,
  quick: '--keys 1000 --seconds 0.2 --rounds 1 --against HEAD --sides working',
  options: {
    only: { type: 'string' },
    against: { type: 'string', default: DEFAULT_COMMIT },
    sides: { type: 'string' },
    data: { type: 'string' },
    keys: { type: 'string', default: '830000' },
    memory: { type: 'string', default: '512' },
    limit: { type: 'string', default: '120' },
    seconds: { type: 'string', default: '15' },
    rounds: { type: 'string', default: '5' },
  },
});
const only = someOf('--only', flags.only, [
  'gets',
  'hot',
  ...Object.entries(SCENARIOS).flatMap(([part, names]) => [part, ...names.map((name) => `${part}/${name}`)]),
  'cached',
]);
const sideNames = someOf('--sides', flags.sides, ['earlier', 'working']);
const keys = positiveInteger('--keys', flags.keys);
const memoryBytes = 2 ** 20 * positiveInteger('--memory', flags.memory);
const limitMs = 1_000 * positiveNumber('--limit', flags.limit);
const durationMs = 1_000 * positiveNumber('--seconds', flags.seconds);
const rounds = positiveInteger('--rounds', flags.rounds);

if (flags.data !== undefined) mkdirSync(flags.data, { recursive: true });
const parent = resolve(flags.data ?? tmpdir());
const problem = whyNoCgroups(parent);
if (problem !== null) usageError(`this benchmark ${problem}`);

const working: Side = { title: 'Working tree', tree: WORKING_TREE };
const sides = sideNames.includes('earlier') ? [{ title: flags.against, tree: extractCommit(flags.against) }] : [];
if (sideNames.includes('working')) sides.push(working);

const scratch = mkdtempSync(join(parent, 'scratch-'));
const setup: Setup = {
  data: flags.data === undefined ? scratch : parent,
  scratch,
  keys,
  memoryBytes,
  limitMs,
  durationMs,
};
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => process.exit(128 + constants.signals[signal]));
}
process.on('exit', () => {
  removeAllCgroups();
  rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
});
// Stripping types in a limited process would take some of its memory.
process.env['NODE_COMPILE_CACHE'] ??= join(WORKING_TREE, '.tmp/bench-compile-cache');

console.log(`${figure(keys)} keys, ${figure((keys * VALUE_BYTES) / 1e6)} MB, ${flags.memory} MiB for each process\n`);
if (only.includes('gets')) await measureGets(setup, sides);
if (only.includes('hot')) await measureHotGets(setup, sides);
await measureSequential(setup, sides, scenariosOf('sequential'));
await measureCluster(setup, flags.sides === undefined ? [working] : sides, scenariosOf('cluster'));
if (only.includes('cached')) await measureCached(setup, sides, rounds);

function scenariosOf(part: keyof typeof SCENARIOS): string[] {
  return SCENARIOS[part].filter((name) => only.includes(part) || only.includes(`${part}/${name}`));
}
