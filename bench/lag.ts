/**
 * Measures how long a restarted follower takes to catch up under continuing writes, in Coterie and in etcd.
 *
 *     node bench/lag.ts [--megabytes 1000] [--writes 1.5] [--bytes 100000] [--quick]
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster, COTERIE, ETCD, etcdVersion, type System } from './etcd/cluster.ts';
import { drive, type Workload, workloads } from './etcd/load.ts';

const { values: flags } = parseArgs({
  options: {
    megabytes: { type: 'string' },
    quick: { type: 'boolean' },
    writes: { type: 'string', default: '1.5' },
    bytes: { type: 'string', default: '100000' },
  },
});
const megabytes = Number(flags.megabytes ?? (flags.quick ? 300 : 1_000));
const megabytesPerSecond = Number(flags.writes);
const valueBytes = Number(flags.bytes);
const WRITERS = { inFlight: 32, connections: 2 };
const TIMEOUT_MS = 300_000;

const directory = await mkdtemp(join(tmpdir(), 'coterie-lag-'));
try {
  const [put] = await workloads(directory, valueBytes);
  if (put === undefined) throw new Error('puts are among the workloads');
  const times: (number | null)[] = [];
  for (const system of etcdVersion() === null ? [COTERIE] : [COTERIE, ETCD]) {
    const seconds = await measure(system, put);
    times.push(seconds);
    const outcome = seconds === null ? `not in ${TIMEOUT_MS / 1_000} s` : `in ${seconds.toFixed(1)} s`;
    console.log(
      `${system.name}: a member ${megabytes} MB behind, with ${megabytesPerSecond} MB/s written, caught up ${outcome}`,
    );
  }
  const [ours, theirs] = times;
  if (ours && theirs) console.log(`catching up takes ${(ours / theirs).toFixed(2)} times as long as in etcd`);
} finally {
  await rm(directory, { recursive: true, force: true });
}

/** Returns null if it did not catch up. */
async function measure(system: System, put: Workload): Promise<number | null> {
  const cluster = await Cluster.start(system, directory);
  try {
    const { away, leader } = await cluster.killFollower();
    await drive(leader.address, put, WRITERS, Math.ceil((megabytes * 1e6) / valueBytes));
    const writing = new AbortController();
    const written = writeOn(leader.address, put, writing.signal);
    away.restart();
    const beganAt = performance.now();
    let seconds: number | null = null;
    while (seconds === null && performance.now() - beganAt < TIMEOUT_MS) {
      await delay(200);
      const [its, theirs] = [await away.status(), await leader.status()];
      // Half a second of writes may lie between the two answers.
      const behindMax = Math.ceil((megabytesPerSecond * 0.5e6) / valueBytes);
      if (its !== null && theirs !== null && its.revision > 1 && its.revision >= theirs.revision - behindMax) {
        seconds = (performance.now() - beganAt) / 1_000;
      }
    }
    writing.abort();
    await written;
    return seconds;
  } finally {
    await cluster.stop();
  }
}

/** Writes a quarter of a second's bytes at a time. */
async function writeOn(address: string, put: Workload, signal: AbortSignal): Promise<void> {
  const requests = Math.max(1, Math.round((megabytesPerSecond * 0.25e6) / valueBytes));
  while (!signal.aborted) {
    const beganAt = performance.now();
    await drive(address, put, { inFlight: requests, connections: 1 }, requests);
    await delay(Math.max(0, 250 - (performance.now() - beganAt)));
  }
}
