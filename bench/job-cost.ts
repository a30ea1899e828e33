/**
 * Compares the CPU time for a job in the working tree and in a commit: that of a client process and one server
 * together, with all their threads. Each side runs its own client and server from its sources, on empty data.
 * The sides take turns. A figure covers all turns after the warm-up.
 *
 * The workloads are those of `jobs.ts` and `checkout.ts`, and variations of them. Adding a backlog is not measured, but
 * starting its workers is. Transactions and conflicts are the client's, and so exclude those of a member's dispatcher.
 */
import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { MAIN } from '../test/support/paths.ts';
import { Application } from './checkout/application.ts';
import { BOUNDS_ACROSS_SHARDS } from './checkout/coterie-shop.ts';
import { Child } from './child.ts';
import { entryPoint, extractCommit, WORKING_TREE } from './cost/sources.ts';
import { Cluster, COTERIE, ETCD, type System } from './etcd/cluster.ts';
import { parseFlags, positiveInteger, positiveNumber, someOf } from './flags.ts';
import { growAt } from './grow.ts';
import type { ClientCalls, Turn } from './job-cost/client-process.ts';
import { ROWS, type Row } from './job-cost/rows.ts';
import { figure, printTable } from './markdown.ts';

interface Client extends Omit<ClientCalls, 'open'> {
  readonly pid: number;
}

interface Side {
  readonly client: Client;
  readonly server: Cluster | null;
  readonly samples: Sample[];
}

interface Sample extends Turn {
  readonly serverCpuUs: number;
}

const DEFAULT_ROWS = 'ten-workers,one-worker,groups,idle,checkout';
const PRODUCTS = 10_000;
const CHECKOUT_TURN_MS = 1_500;
/** Time for a process to start or write its profile. */
const PROFILER_MS = 1_000;

const flags = parseFlags({
  usage: `job-cost [flags]

  --against HEAD   the commit with which to compare the working tree
  --rows NAMES     some of ${Object.keys(ROWS).join()}
                   default: ${DEFAULT_ROWS}
  --rounds 3       measured turns of each side
  --warm-up 1      turns before those
  --scale 1        length of a turn, and the number of running or waiting jobs or of queues
  --profile DIR    write CPU profiles of one more turn there, for each client and Coterie server`,
  quick: '--rows checkout,etcd-busy --rounds 1 --scale 0.01',
  options: {
    against: { type: 'string', default: 'HEAD' },
    rows: { type: 'string', default: DEFAULT_ROWS },
    rounds: { type: 'string', default: '3' },
    'warm-up': { type: 'string', default: '1' },
    scale: { type: 'string', default: '1' },
    profile: { type: 'string' },
  },
});
const names = someOf('--rows', flags.rows, Object.keys(ROWS));
const rounds = positiveInteger('--rounds', flags.rounds);
const warmUpRounds = positiveInteger('--warm-up', flags['warm-up']);
const scale = positiveNumber('--scale', flags.scale);
const commitTree = extractCommit(flags.against);

process.env['NODE_COMPILE_CACHE'] ??= join(WORKING_TREE, '.tmp/bench-compile-cache');
if (flags.profile !== undefined) {
  mkdirSync(flags.profile, { recursive: true });
  process.env['NODE_OPTIONS'] = `--import=${import.meta.resolve('./job-cost/profiled-process.ts')}`;
}

const lines: string[][] = [];
for (const [name, row] of Object.entries(ROWS)) {
  if (!names.includes(name)) continue;
  const startMs = performance.now();
  const line = [row.title, ...(await compare(name, row))];
  console.error(`${line.join(' | ')} (${figure((performance.now() - startMs) / 1_000)} s)`);
  lines.push(line);
}
const columns = ['CPU, µs', 'Ratio', 'Ratio in each round', 'Client, µs', 'Server, µs', 'Jobs per second'];
printTable([`For a job, from ${flags.against} to the working tree`, ...columns, 'Transactions', 'Conflicts'], lines);

async function compare(name: string, row: Row): Promise<string[]> {
  await using started = new AsyncDisposableStack();
  const before = await startSide(name, row, commitTree, started);
  const after = await startSide(name, row, WORKING_TREE, started);
  for (let round = -warmUpRounds; round < rounds; round += 1) {
    for (const side of round % 2 === 0 ? [before, after] : [after, before]) {
      const sample = await takeTurn(side);
      if (round >= 0) side.samples.push(sample);
    }
  }
  if (flags.profile !== undefined) for (const side of [before, after]) await profileTurn(side, row);
  return cellsOf(before.samples, after.samples);
}

async function startSide(name: string, row: Row, tree: string, started: AsyncDisposableStack): Promise<Side> {
  const directory = started.use(mkdtempDisposableSync(join(tmpdir(), 'coterie-bench-'))).path;
  const profileName = `${name}-${tree === WORKING_TREE ? 'working-tree' : 'commit'}`;
  process.env['PROFILE_FILE'] = resolve(flags.profile ?? '', `${profileName}-server.cpuprofile`);
  const server = row.store === 'embedded' ? null : await startServer(row, tree, directory, started);
  const location = (await server?.leader()) ?? directory;
  process.env['PROFILE_FILE'] = resolve(flags.profile ?? '', `${profileName}-client.cpuprofile`);
  const library = entryPoint(tree, '.');
  const client = await (row.workload === 'checkout'
    ? startShop(library, location, started)
    : startQueueClient(name, library, location, started));
  return { client, server, samples: [] };
}

async function startServer(row: Row, tree: string, directory: string, started: AsyncDisposableStack): Promise<Cluster> {
  const main = join(tree, relative(WORKING_TREE, MAIN));
  const command: System['command'] = (...plan) => COTERIE.command(...plan).map((word) => (word === MAIN ? main : word));
  const system = row.store === 'etcd' ? ETCD : { ...COTERIE, command };
  // A server that is killed does not save its compile cache.
  const server = started.adopt(await Cluster.start(system, directory, 1), (running) => running.stop());
  if (row.store === 'sharded') growAt(main, await server.leader(), BOUNDS_ACROSS_SHARDS);
  return server;
}

async function startQueueClient(
  row: string,
  library: string,
  location: string,
  started: AsyncDisposableStack,
): Promise<Client> {
  const child = started.use(new Child<ClientCalls>(join(import.meta.dirname, 'job-cost/client-process.ts')));
  await child.call('open', { library, row, location, scale, isQuick: flags.quick });
  return {
    pid: child.pid,
    prepare: () => child.call('prepare'),
    run: () => child.call('run'),
    closeWorkers: () => child.call('closeWorkers'),
  };
}

/** A shop's workers run throughout. */
async function startShop(library: string, address: string, started: AsyncDisposableStack): Promise<Client> {
  const application = started.use(new Application(library, new AbortController().signal));
  await application.ask({
    type: 'open',
    database: { type: 'members', addresses: [address], namespaces: null, batchCompletions: false, entryPoint: library },
    products: PRODUCTS,
  });
  return {
    pid: application.pid,
    async prepare() {},
    async run() {
      const { orders, elapsedMs, cpuUs } = await application.ask({
        type: 'turn',
        durationMs: CHECKOUT_TURN_MS * scale,
      });
      return { jobs: orders, elapsedMs, clientCpuUs: cpuUs };
    },
    async closeWorkers() {},
  };
}

async function takeTurn({ client, server }: Side): Promise<Sample> {
  const serverCpuUs = (): number => 1e6 * (server?.cpuSeconds() ?? 0);
  await client.prepare();
  const cpuUsBefore = serverCpuUs();
  const sample = { ...(await client.run()), serverCpuUs: serverCpuUs() - cpuUsBefore };
  await client.closeWorkers();
  return sample;
}

async function profileTurn({ client, server }: Side, row: Row): Promise<void> {
  const members = row.store === 'etcd' ? [] : (server?.members ?? []);
  const toggleProfilers = async (): Promise<void> => {
    for (const { pid } of [client, ...members]) process.kill(pid, 'SIGUSR2');
    await delay(PROFILER_MS);
  };
  await client.prepare();
  await toggleProfilers();
  await client.run();
  await toggleProfilers();
  await client.closeWorkers();
}

function cellsOf(before: readonly Sample[], after: readonly Sample[]): string[] {
  const change = (measure: (samples: readonly Sample[]) => number): string =>
    `${figure(measure(before))} to ${figure(measure(after))}`;
  const ratios = after.map((sample, round) => cpuUs([sample]) / cpuUs(before.slice(round, round + 1)));
  return [
    change(cpuUs),
    figure(cpuUs(after) / cpuUs(before)),
    ratios.map(figure).join(' '),
    change((samples) => perJob(samples, 'clientCpuUs')),
    change((samples) => perJob(samples, 'serverCpuUs')),
    change((samples) => 1_000 / perJob(samples, 'elapsedMs')),
    change((samples) => perJob(samples, 'transactions')),
    change((samples) => perJob(samples, 'lostClaims')),
  ];
}

function cpuUs(samples: readonly Sample[]): number {
  return perJob(samples, 'clientCpuUs') + perJob(samples, 'serverCpuUs');
}

/** Returns NaN if the samples lack the field. */
function perJob(samples: readonly Sample[], field: keyof Sample): number {
  const total = (of: keyof Sample): number => samples.reduce((sum, sample) => sum + (sample[of] ?? Number.NaN), 0);
  return total(field) / total('jobs');
}
