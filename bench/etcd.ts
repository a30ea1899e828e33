/**
 * Compares three members of the built package with three of etcd, on the loads of etcd's own benchmark, a Kubernetes-like
 * mix and a million keys. The stores take turns, each on a new cluster, and only one cluster runs at a time.
 * Prints Markdown tables with the medians of the rounds. See `--help`.
 *
 * - Each cluster runs the loads twice: when it is new, and V8 is still compiling a member's code on the same cores, and
 *   then in the steady state. The second pass also finds more data in the store, which can slow etcd's writes.
 * - Keys have 8 bytes, and values 256 random bytes unless the row says otherwise. Every put writes a new key, and gets
 *   cycle through 5,000 keys. A load has 3,000 to 100,000 requests, and every response is checked.
 * - A single client sends puts to the leader, and gets to each member in turn. Otherwise ten clients share each
 *   connection, and the connections are spread over all members. A client has one request in flight.
 * - The standard loads use etcd's Go client. `--client minimal` replaces it with the small gRPC client of the other
 *   loads, which needs no Go and leaves more of the cores to the members.
 * - CPU is the time of all three members per request. Memory is `RssAnon` of the largest member. Idle is one reading,
 *   20 seconds after another new cluster has elected its leader.
 *
 * In the Kubernetes-like mix, values that wait for a flush outlive V8's young generation, so a member runs a full
 * garbage collection about every 1,000 updates.
 *
 * To profile one load: `npm run bench -- etcd --loads put-1000 --stores coterie --node-flag=--cpu-prof`.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { buildLoadGenerator } from '../test/conformance/etcd.ts';
import { median } from '../test/support/quantile.ts';
import { builtPackage, coterieIn } from './built-package.ts';
import { scaled, type Timing } from './etcd/clients.ts';
import { Cluster, ETCD, etcdVersion, type System } from './etcd/cluster.ts';
import { runWithGoClient } from './etcd/go-client.ts';
import { kubernetesMix, type MixResult, newObjects } from './etcd/kubernetes-mix.ts';
import { type MillionResult, millionKeys } from './etcd/million-keys.ts';
import { LOADS, type Load, runWithMinimalClient } from './etcd/standard-loads.ts';
import { parseFlags, positiveInteger, positiveNumber, someOf, usageError } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const LOAD_NAMES = ['idle', ...LOADS.map(({ name }) => name), 'kubernetes', 'million'];
const USAGE = `etcd [flags]

  --loads A,B        some of ${LOAD_NAMES.join(', ')}
  --stores A,B       some of coterie, etcd. Default: both. The variable ETCD names etcd's binary
  --client go        go, etcd's official client, or minimal, which takes less CPU and needs no Go.
                     kubernetes and million always use the minimal client
  --reads A,B        Coterie's read modes, some of lease, quorum. By default, gets run in each,
                     and the rest with quorum, like etcd
  --rounds 3         number of rounds. idle runs once; million fills once, and restarts a member this often
  --no-steady-state  run the loads only on a new cluster, and not a second time
  --scale 1          factor for the number of requests and keys
  --package DIR      a built package, or a checkout to run its sources. Default: build this checkout if it has changed
  --node-flag=FLAG   for Coterie's members, repeatable: --node-flag=--cpu-prof --node-flag=--cpu-prof-dir=profiles
  --serve-flag=FLAG  for coterie serve, repeatable: --serve-flag=--memory=256MiB --serve-flag=--record
  --against-defaults compare with Coterie without those two kinds of flags, instead of etcd`;
/** A new cluster is left alone for this long, so that no load pays for its start. */
const SETTLE_MS = 2_000;
/** A member's memory still grows in its first seconds. */
const IDLE_MS = 20_000;
const MEMORY_SAMPLE_MS = 100;
/** The Kubernetes-like mix makes this many times more updates in its steady state. */
const STEADY_MIX_SCALE = 4;

/** Own memory of the largest member, in MiB. */
interface Memory {
  readonly idle: number;
  readonly peak: number;
  readonly after: number;
}

/** Results by store, one for each round. */
class Results<R extends Record<keyof R, number>> {
  readonly #rounds = new Map<string, Partial<R>[]>();

  add(store: string, result: Partial<R>): void {
    this.#rounds.set(store, [...(this.#rounds.get(store) ?? []), result]);
  }

  /** Returns NaN for a store that was not measured. */
  median(store: string, field: keyof R): number {
    return median(this.#rounds.get(store)?.flatMap((result): number | [] => result[field] ?? []) ?? []);
  }

  print(title: string, labels: { readonly [Field in keyof R]?: string }): void {
    if (this.#rounds.size === 0) return;
    const rows = Object.entries<string | undefined>(labels).flatMap(([field, label = field]) => {
      const [ours, theirs] = [this.median('coterie', field as keyof R), this.median(peer, field as keyof R)];
      return [ours, theirs].every(Number.isNaN) ? [] : [[label, ...[ours, theirs, ours / theirs].map(figure)]];
    });
    printTable([title, 'Coterie', peer, 'Ratio'], rows);
  }
}

const flags = parseFlags({
  usage: USAGE,
  quick: '--rounds 1 --scale 0.001 --client minimal',
  options: {
    loads: { type: 'string' },
    stores: { type: 'string' },
    client: { type: 'string', default: 'go' },
    reads: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    'no-steady-state': { type: 'boolean', default: false },
    'against-defaults': { type: 'boolean', default: false },
    package: { type: 'string' },
    'node-flag': { type: 'string', multiple: true, default: [] },
    'serve-flag': { type: 'string', multiple: true, default: [] },
  },
});
const chosen = someOf('--loads', flags.loads, LOAD_NAMES);
const standardLoads = LOADS.filter(({ name }) => chosen.includes(name));
if (!['go', 'minimal'].includes(flags.client)) usageError(`--client must be go or minimal (got "${flags.client}")`);
const readModes = someOf('--reads', flags.reads, ['lease', 'quorum']);
const rounds = positiveInteger('--rounds', flags.rounds);
const scale = positiveNumber('--scale', flags.scale);
const peer = flags['against-defaults'] ? 'defaults' : 'etcd';
const wanted = someOf('--stores', flags.stores, ['coterie', peer]);
const version = wanted.includes('etcd') ? etcdVersion() : null;
if (wanted.includes('etcd') && version === null) console.error('no etcd: install Go to build it, or set ETCD');
const stores = wanted.filter((store) => store !== 'etcd' || version !== null);
const mainReadMode = readModes.includes('quorum') ? 'quorum' : 'lease';
/** A cluster runs its loads once for each phase. In the first, V8 is still compiling the members' code. */
const phases = flags['no-steady-state'] ? ['new cluster'] : ['new cluster', 'steady state'];
const packageDirectory = stores.some((store) => store !== 'etcd') ? resolve(flags.package ?? builtPackage()) : '';
const goProgram = flags.client === 'go' && standardLoads.length > 0 ? buildGoProgram() : null;

const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupted.abort());

const etcd = version?.replace('Version: ', '') ?? 'no etcd';
const settings = `client: ${goProgram === null ? 'minimal' : 'go'}, reads: ${readModes}, rounds: ${rounds}, scale: ${scale}`;
console.log(`Node ${process.versions.node}, ${etcd}, ${settings}\n`);
const memberFlags = [...flags['node-flag'], ...flags['serve-flag']];
if (memberFlags.length > 0) console.log(`Coterie runs with ${memberFlags.join(' ')}.\n`);
await compareStandardLoads(standardLoads);
if (chosen.includes('kubernetes')) await compareKubernetesMix();
if (chosen.includes('million')) await compareMillionKeys();

function buildGoProgram(): string {
  try {
    return buildLoadGenerator();
  } catch (error) {
    return usageError(`${error}\nTo measure without Go, pass --client minimal.`);
  }
}

async function compareStandardLoads(loads: readonly Load[]): Promise<void> {
  const passes = phases.map((phase) => ({
    phase,
    timings: new Map(loads.map((load) => [load, new Results<Timing>()])),
  }));
  const memory = new Results<Memory>();
  const gets = loads.filter(({ request }) => request.type === 'get');
  const hasLeaseRows = peer === 'etcd' && readModes.length > 1 && stores.includes('coterie');
  const run = async (cluster: Cluster, store: string, some: readonly Load[]): Promise<void> => {
    for (const { phase, timings } of passes) {
      const used = await memoryAround(cluster, async () => {
        for (const load of some) timings.get(load)?.add(store, await measure(cluster, store, load, phase));
      });
      if (phase === phases[0]) memory.add(store, used);
    }
  };
  for (const store of turns(chosen.includes('idle') ? 1 : 0)) {
    await withCluster(systemOf(store, mainReadMode), async (cluster) => {
      if (!flags.quick) await delay(IDLE_MS - SETTLE_MS);
      memory.add(store, { idle: cluster.ownMebibytes() });
    });
  }
  for (const store of turns(loads.length > 0 ? rounds : 0)) {
    await withCluster(systemOf(store, mainReadMode), (cluster) => run(cluster, store, loads));
    if (store === 'coterie' && hasLeaseRows && gets.length > 0)
      await withCluster(systemOf(store, 'lease'), (cluster) => run(cluster, 'lease', gets));
  }
  for (const { phase, timings } of passes) {
    const rows = [...timings].flatMap(([{ title, request }, results]) => [
      timingRow(title, results, 'coterie'),
      ...(request.type === 'get' && hasLeaseRows ? [timingRow(`${title}, lease reads`, results, 'lease')] : []),
    ]);
    printTable(
      [`Load, ${phase}`, 'Coterie/s', `${peer}/s`, 'Ratio', 'Median ms', peer, 'p99 ms', peer, 'CPU µs', peer],
      rows,
    );
  }
  memory.print('Own memory, MiB', { idle: 'Idle', peak: 'Peak during the loads', after: 'Right after the loads' });
}

async function measure(cluster: Cluster, store: string, load: Load, phase: string): Promise<Timing> {
  const sized = { ...load, total: scaled(load.total, scale) };
  const keySpace = 1 + LOADS.indexOf(load) + LOADS.length * phases.indexOf(phase);
  const timing =
    goProgram === null
      ? await runWithMinimalClient(cluster, sized, keySpace)
      : await runWithGoClient(goProgram, cluster, sized, keySpace);
  logProgress(`${store} ${load.name}, ${phase}`, timing, cluster);
  return timing;
}

async function memoryAround(cluster: Cluster, work: () => Promise<void>): Promise<Omit<Memory, 'idle'>> {
  let peak = 0;
  using _sampler = setInterval(() => {
    try {
      peak = Math.max(peak, cluster.ownMebibytes());
    } catch {
      // A member has ended, which fails the load.
    }
  }, MEMORY_SAMPLE_MS);
  await work();
  const after = cluster.ownMebibytes();
  return { peak: Math.max(peak, after), after };
}

function timingRow(title: string, results: Results<Timing>, store: string): string[] {
  const pair = (field: keyof Timing): number[] => [results.median(store, field), results.median(peer, field)];
  const ratio = results.median(store, 'perSecond') / results.median(peer, 'perSecond');
  return [
    title,
    ...[...pair('perSecond'), ratio, ...pair('p50Ms'), ...pair('p99Ms'), ...pair('cpuMicros')].map(figure),
  ];
}

async function compareKubernetesMix(): Promise<void> {
  const passes = phases.map((phase) => ({ phase, results: new Results<MixResult>() }));
  for (const store of turns(rounds)) {
    await withCluster(systemOf(store, mainReadMode), async (cluster) => {
      const objects = newObjects(scale);
      for (const { phase, results } of passes) {
        const result = await kubernetesMix(cluster, objects, phase === phases[0] ? scale : STEADY_MIX_SCALE * scale);
        logProgress(`${store} kubernetes, ${phase}`, result, cluster);
        results.add(store, result);
      }
    });
  }
  if (stores.includes('coterie')) console.log(`Coterie uses ${mainReadMode} reads in this mix.\n`);
  for (const { phase, results } of passes)
    results.print(`Kubernetes-like mix, ${phase}`, {
      perSecond: 'Updates per second',
      p50Ms: 'Update, median ms',
      p99Ms: 'Update, p99 ms',
      eventP99Ms: 'From an update to its watcher, p99 ms',
      listMs: 'List of all objects, median ms',
      cpuMicros: 'CPU per update, µs',
      ownMebibytes: 'Own memory afterwards, MiB',
    });
}

async function compareMillionKeys(): Promise<void> {
  const results = new Results<MillionResult>();
  for (const store of turns(1)) {
    console.error(`${store} million ...`);
    const fill = async (cluster: Cluster) => results.add(store, await millionKeys(cluster, scale, rounds));
    await withCluster(systemOf(store, mainReadMode), fill, 3);
  }
  results.print('A million keys', {
    keysPerSecond: 'Keys written per second',
    cpuMicrosPerKey: 'CPU per key, µs',
    ownMebibytes: 'Own memory after writing, MiB',
    restartMs: 'Restart of a follower, ms',
    restartCpuMs: 'CPU of that restart, ms',
    restartedOwnMebibytes: 'Own memory after that restart, MiB',
  });
}

/** The order of the stores alternates between rounds. */
function turns(count: number): string[] {
  return Array.from({ length: count }, (_, round) => (round % 2 === 0 ? stores : stores.toReversed())).flat();
}

function systemOf(store: string, readMode: string): System {
  if (store === 'etcd') return ETCD;
  if (store === 'defaults') return coterieIn(packageDirectory, [], ['--reads', readMode]);
  return coterieIn(packageDirectory, flags['node-flag'], ['--reads', readMode, ...flags['serve-flag']]);
}

/** A failure is reported and sets the exit code. The other turns still run. */
async function withCluster(
  system: System,
  work: (cluster: Cluster) => Promise<void>,
  size = flags.quick ? 1 : 3,
): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-bench-'));
  try {
    const cluster = await Cluster.start(system, directory, size);
    const { promise: interruption, reject } = Promise.withResolvers<never>();
    interrupted.signal.onabort = () => reject(interrupted.signal.reason);
    try {
      interrupted.signal.throwIfAborted();
      await Promise.race([delay(flags.quick ? 0 : SETTLE_MS).then(() => work(cluster)), interruption]);
    } finally {
      interrupted.signal.onabort = null;
      // A profile is only written by a process that exits by itself.
      await (system !== ETCD && flags['node-flag'].length > 0 ? cluster.stop() : cluster.kill());
    }
  } catch (error) {
    if (!interrupted.signal.aborted) console.log(`FAILED, a turn of ${system.name}: ${error}\n`);
    process.exitCode = 1;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  if (interrupted.signal.aborted) process.exit(130);
}

function logProgress(what: string, timing: Timing, cluster: Cluster): void {
  const cpu = `CPU ${figure(timing.cpuMicros)} µs (load generator ${figure(timing.generatorCpuMicros)} µs)`;
  const memory = `own memory ${figure(cluster.ownMebibytes())} MiB`;
  console.error(`${what}: ${figure(timing.perSecond)}/s, p99 ${figure(timing.p99Ms)} ms, ${cpu}, ${memory}`);
}
