import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync, fdatasyncSync, openSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { errorMessage } from '../../kernel/realms.ts';
import { DEFAULT_TIMING } from '../../replication/options.ts';
import { spaceOf } from '../../runtimes/host/disk.ts';
import { descriptorsMax } from '../../runtimes/host/net/admission.ts';
import { parseEndpoint } from '../../runtimes/host/net/endpoint.ts';
import type { ConnectOptions } from '../client/connection.ts';
import { Members } from '../client/members.ts';
import { PAGE_FAULTS_REMEDY } from '../health/availability.ts';
import type { MemberReport } from '../health/cluster-view.ts';
import { type Finding, note, problem } from '../health/finding.ts';

export interface Measurement {
  readonly code: string;
  readonly what: string;
  /**
   * The measured value. For a latency, it is the 99th percentile and `limit` is a maximum. For anything else, `limit`
   * is a minimum.
   */
  readonly value: number;
  readonly median?: number;
  readonly unit: 'ms' | 'MB/s' | 'MB' | 'files';
  readonly limit: number;
  readonly remedy: string;
}

/** A stream of measurements, with a `Finding` (a problem or a note) in place of any that could not be taken. */
type Results = AsyncGenerator<Measurement | Finding>;

const SAMPLES_MAX = 200;
const SAMPLING_MS_MAX = 2_000;
const RESPONSE_TIMEOUT_MS = 3_000;
const FLUSHED_BYTES = 32e6;
/** File systems unsuitable for data, by their Linux `statfs` type. */
const UNSUITABLE_FILE_SYSTEMS = new Map([
  [0x01021994, 'in memory (tmpfs), so its contents are lost on reboot'],
  [0x794c7630, "in a container's writable layer, so its contents are lost with the container"],
  [0x6969, 'on NFS, where memory-mapped files are unsafe'],
]);

const SYNC = {
  code: 'slowSync',
  what: 'disk: write 4 KiB and sync',
  unit: 'ms',
  limit: 10,
  remedy: 'Every write waits for a sync. Put the data on a dedicated local SSD.',
} as const;
const STREAM = {
  code: 'slowDisk',
  what: 'disk: write 32 MB and sync',
  unit: 'MB/s',
  limit: 50,
  remedy: 'Flushes and catch-up are limited by this. Use a disk with higher throughput.',
} as const;
const FREE_SPACE = {
  code: 'littleRoom',
  what: 'disk: free',
  unit: 'MB',
  limit: 1_000,
  remedy: 'Free up disk space: writes are rejected when 64 MiB are left.',
} as const;
const WAKE = {
  code: 'busyProcessor',
  what: 'processor: wake after 1 ms',
  unit: 'ms',
  limit: DEFAULT_TIMING.heartbeatMs,
  remedy: 'Heartbeats will be late. Give the member its own CPU core, without CPU throttling.',
} as const;
const FILES = {
  code: 'fewDescriptors',
  what: 'system: open files allowed',
  unit: 'files',
  limit: 4_096,
  remedy: "Each client connection needs a file descriptor. Raise 'ulimit -n', or LimitNOFILE for systemd.",
} as const;
const LINK = {
  code: 'slowNetwork',
  unit: 'ms',
  limit: DEFAULT_TIMING.heartbeatMs,
  remedy: 'Every write takes a round trip. Move the members closer together, or check for packet loss.',
} as const;
const CALL = {
  ...LINK,
  code: 'slowMember',
  remedy: `The network is slow or the member is overloaded: run doctor on its machine.\n${PAGE_FAULTS_REMEDY}`,
} as const;

/**
 * Measures the disk that holds, or would hold, the directory `data`. The test file is unlinked as soon as it is open,
 * so nothing is left behind.
 */
export async function* measureDisk(data: string): Results {
  let directory = resolve(data);
  while (!existsSync(directory)) directory = dirname(directory);
  const path = join(directory, `.doctor-${process.pid}`);
  let file: number | null = null;
  try {
    const disk = statfsSync(directory);
    const { type } = disk;
    const { freeBytes } = spaceOf(disk);
    if (UNSUITABLE_FILE_SYSTEMS.has(type))
      yield note(
        'unfitDisk',
        `"${directory}" is ${UNSUITABLE_FILE_SYSTEMS.get(type)}`,
        'Keep important data on a local disk or volume.',
      );
    yield { ...FREE_SPACE, value: freeBytes / 1e6 };
    file = openSync(path, 'wx');
    rmSync(path);
    yield { ...SYNC, ...(await sample(appending(file, 4_096))) };
    if (freeBytes < 8 * FLUSHED_BYTES) return; // skip the throughput test, which could fill the disk of a running member
    yield { ...STREAM, value: FLUSHED_BYTES / 1e3 / (await timeOf(appending(file, FLUSHED_BYTES))) };
  } catch (error) {
    yield problem(
      'unwritable',
      `cannot write in "${directory}": ${errorMessage(error)}`,
      "Check the path of the member's data directory, and run doctor as the user that owns it.",
    );
  } finally {
    if (file !== null) closeSync(file);
  }
}

/**
 * Returns a function that appends and syncs `length` bytes. They are random, so the file system cannot compress them.
 */
function appending(file: number, length: number): () => void {
  const bytes = randomBytes(length);
  return () => {
    writeFileSync(file, bytes);
    fdatasyncSync(file);
  };
}

export async function* measureSystem(): Results {
  yield { ...WAKE, ...(await sample(() => setTimeout(1))) };
  if (Number.isFinite(descriptorsMax())) yield { ...FILES, value: descriptorsMax() };
}

/**
 * Measures the latency to a member. A TCP connect times the network alone, and an RPC includes the member's own delay.
 */
export async function* measureMember({ name, address, peerAddress }: MemberReport, options: ConnectOptions): Results {
  const unreachable = (at: string) => (error: unknown) =>
    problem(
      'unreachable',
      `cannot reach ${name} at ${at}: ${errorMessage(error)}`,
      "The address is not reachable from here. If this is a member's machine, check that the other member is running,\nand that no firewall blocks the port.",
    );
  if (peerAddress !== '') {
    const what = `network: connect to ${name} at ${peerAddress}`;
    yield await sample(() => connectOnce(peerAddress)).then(
      (times) => ({ ...LINK, what, ...times }),
      unreachable(peerAddress),
    );
  }
  if (address === '') return;
  await using members = new Members([address], { ...options, timeoutMs: RESPONSE_TIMEOUT_MS });
  const what = `network: call ${name} at ${address}`;
  yield await sample(() => members.list()).then((times) => ({ ...CALL, what, ...times }), unreachable(address));
}

async function connectOnce(at: string): Promise<void> {
  const socket = connect({ port: 0, ...parseEndpoint(at), timeout: RESPONSE_TIMEOUT_MS });
  socket.once('timeout', () =>
    socket.destroy(new Error(`the TCP connection attempt timed out after ${RESPONSE_TIMEOUT_MS} ms`)),
  );
  await once(socket, 'connect');
  socket.destroy();
}

/** Times repeated runs of `work`, after one untimed warm-up run that connects and loads code. */
async function sample(work: () => unknown): Promise<{ value: number; median: number }> {
  await work();
  const times: number[] = [];
  const untilMs = performance.now() + SAMPLING_MS_MAX;
  do times.push(await timeOf(work));
  while (times.length < SAMPLES_MAX && performance.now() < untilMs);
  times.sort((a, b) => a - b);
  const at = (share: number): number => times[Math.ceil(share * times.length) - 1] ?? 0;
  return { value: at(0.99), median: at(0.5) };
}

async function timeOf(work: () => unknown): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}
