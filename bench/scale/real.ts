/** Measures what sockets, the disk and whole nodes cost on this machine. Run as a program, this file is one such node. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { NodeId } from '../../src/exports/kernel.ts';
import { Host } from '../../src/runtimes/host/host.ts';
import type { Endpoint } from '../../src/runtimes/host/net/endpoint.ts';
import { Wal } from '../../src/runtimes/host/wal/wal.ts';
import { ROUTER } from '../../src/store/sharding/map.ts';
import { Callers, growthFor, type Load, namesOf, nodeFor, type Reading } from './load.ts';
import type { Costs } from './processor.ts';

const PREFIX = join(tmpdir(), 'coterie-bench-');
const [SOCKETS, EXCHANGES, SYNCS] = [32, 500, 2_000];
/** CPU time of a node's warm-up, and of the measurement that follows. */
const WORK_US = 5_000_000;

/** Many sockets are ready in each turn, as in a busy node. */
export async function packetUs(effort: number): Promise<number> {
  const exchanges = Math.ceil(effort * EXCHANGES);
  await using server = createServer({ noDelay: true }, (socket) => socket.pipe(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const exchange = () => {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    let left = exchanges;
    socket.on('data', (bytes) => (--left > 0 ? socket.write(bytes) : socket.end())).write(new Uint8Array(512));
    return once(socket, 'close');
  };
  return (await warmUs(() => Promise.all(Array.from({ length: SOCKETS }, exchange)))) / (2 * SOCKETS * exchanges);
}

export async function syncCosts(effort: number): Promise<Pick<Costs, 'syncUs' | 'diskMs'>> {
  await using directory = await mkdtempDisposable(PREFIX);
  const syncs = Math.ceil(effort * SYNCS);
  const lengths: number[] = [];
  let durable = Promise.withResolvers<number>();
  const { wal } = await Wal.open({
    directory: directory.path,
    owner: 'bench',
    onWritten: (ms) => lengths.push(ms),
    onDurable: (position) => durable.resolve(position),
    onFailed: (error) => durable.reject(error),
  });
  const us = await warmUs(async () => {
    for (let sync = 0; sync < syncs; sync += 1) {
      durable = Promise.withResolvers();
      wal.append('bench', new Uint8Array(4096));
      await durable.promise;
    }
  });
  await wal.close();
  return { syncUs: us / syncs, diskMs: Float64Array.from(lengths).sort()[syncs] ?? 0 };
}

async function warmUs(work: () => Promise<unknown>): Promise<number> {
  await work();
  const beganUs = processUs();
  await work();
  return processUs() - beganUs;
}

function processUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Returns the CPU time per request of real nodes. Their throughput would only reflect how many cores they share. */
export async function realRequestUs(load: Load, effort: number): Promise<number> {
  await using started = new AsyncDisposableStack();
  const { path } = started.use(await mkdtempDisposable(PREFIX));
  const children = namesOf(load).map((node) => {
    const child = fork(import.meta.filename, [node, join(path, node), JSON.stringify(load)], { execArgv: [] });
    return started.adopt(child, async () => void (child.kill('SIGKILL') && (await once(child, 'exit'))));
  });
  const peers = await Promise.all(children.map(heard));
  for (const child of children) child.send(peers);
  const after = async (from: Reading): Promise<Reading> => {
    await setTimeout(200);
    for (const child of children) child.send('read');
    const readings = await Promise.all(children.map(heard<Reading>));
    const sum = (field: keyof Reading) => readings.reduce((total, reading) => total + reading[field], 0);
    const to = { answered: sum('answered'), busyUs: sum('busyUs') };
    return to.answered > from.answered && to.busyUs - from.busyUs >= effort * WORK_US * load.nodes ? to : after(from);
  };
  const from = await after({ answered: 0, busyUs: 0 });
  const to = await after(from);
  return (to.busyUs - from.busyUs) / (to.answered - from.answered);
}

async function heard<Said>(from: ChildProcess | NodeJS.Process): Promise<Said> {
  return (await once(from, 'message', { signal: AbortSignal.timeout(120_000) }))[0];
}

async function serve(node: NodeId, directory: string, load: Load): Promise<void> {
  const callers = new Callers(load, node, (to, message) => host.deliver(to, message));
  const host: Host = await Host.open({
    node,
    directory,
    cluster: 'bench',
    definition: nodeFor(load),
    listen: { host: '127.0.0.1', port: 0 },
    peers: new Map(),
    onOutput: (from, output) => callers.onOutput(from, output),
    onFatal: (error) => void Promise.reject(error),
  });
  process.on('disconnect', () => process.exit()).send?.([node, host.endpoint]);
  host.setPeers(new Map(await heard<[NodeId, Endpoint][]>(process)));
  process.on('message', () => process.send?.({ answered: callers.answered, busyUs: processUs() } satisfies Reading));
  if (node === 'n0' && load.across !== null) host.deliver(ROUTER, growthFor(load));
  callers.begin();
}

if (import.meta.main) {
  const [node = '', directory = '', load = ''] = process.argv.slice(2);
  await serve(node, directory, JSON.parse(load));
}
