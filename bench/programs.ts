/**
 * Measures the CPU time of 20 simulated seconds of three Express instances under light load, without and with a store.
 * Each case runs in a process of its own. Its first run also loads and compiles the code.
 *
 *     node --conditions=coterie-source bench/programs.ts [members of the store; by default 0, and then 3]
 */
import { execFileSync } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { type SimulatedCluster, simulate } from '../src/store/simulated/index.ts';

const MACHINES = ['web-1', 'web-2', 'web-3'];
const DURATION_MS = 20_000;
const REQUESTS_PER_SECOND = 10;
const RUNS = 10;

async function load({ start, endpoints, simulation }: SimulatedCluster): Promise<void> {
  const entry = new URL('programs/express.js', import.meta.url);
  for (const machine of MACHINES) await start(machine, entry, { env: { COTERIE_ENDPOINTS: endpoints }, port: 3000 });
  for (let count = 0; simulation.nowMs < DURATION_MS; count += 1) {
    const url = `http://${MACHINES[count % MACHINES.length]}:3000/visits/${count}`;
    const pause = setTimeout(1_000 / REQUESTS_PER_SECOND);
    const response = await fetch(url, { method: 'PUT' });
    if (!response.ok) throw new Error(await response.text());
    await Promise.all([response.json(), pause]);
  }
}

async function measure(members: number): Promise<void> {
  const seconds: number[] = [];
  for (let seed = 1; seed <= RUNS; seed += 1) {
    const before = process.cpuUsage();
    await simulate({ seed, members, faults: [] }, load);
    const { user, system } = process.cpuUsage(before);
    seconds.push((user + system) / 1e6);
  }
  const [first = 0, ...later] = seconds;
  const median = later.sort((a, b) => a - b)[later.length >> 1] ?? 0;
  const name = `three Express instances, ${members === 0 ? 'no store' : `a store of ${members}`}`;
  console.log(`${name.padEnd(48)} first run ${first.toFixed(2)} s, later runs ${median.toFixed(2)} s (median)`);
}

if (process.argv[2] === undefined) {
  for (const members of ['0', '3'])
    execFileSync(process.execPath, [...process.execArgv, import.meta.filename, members], { stdio: 'inherit' });
} else await measure(Number(process.argv[2]));
