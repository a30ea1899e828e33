/** Sends a standard load through etcd's official Go client, with the program in test/conformance/load. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Timing } from './clients.ts';
import type { Cluster } from './cluster.ts';
import type { Load } from './standard-loads.ts';

export async function runWithGoClient(
  program: string,
  cluster: Cluster,
  load: Load,
  keySpace: number,
): Promise<Timing> {
  const { leader, others } = await cluster.roles();
  const endpoints = [leader, ...others].map(({ address }) => address);
  const { connections, clients, total, request } = load;
  const plan = { endpoints, connections, clients, total, keySpace, request };
  const running = promisify(execFile)(program, [JSON.stringify(plan)]);
  const started = new Promise((resolve) => running.child.stdout?.once('data', resolve));
  await Promise.race([started, running]);
  const cpuSeconds = cluster.cpuSeconds();
  const { stdout } = await running;
  const timing: Omit<Timing, 'cpuMicros'> = JSON.parse(stdout.slice(stdout.indexOf('\n')));
  return { ...timing, cpuMicros: (1e6 * (cluster.cpuSeconds() - cpuSeconds)) / total };
}
