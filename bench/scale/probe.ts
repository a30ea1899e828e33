/**
 * Loaded into a real member with `--import probe.ts?directory=DIRECTORY&slowdown=FACTOR`. It makes the member a
 * `SlowMachine`, and serves the Unix socket `DIRECTORY/PID`: each connection names a phase, and gets the member's counters.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isMainThread } from 'node:worker_threads';
import type { CpuUsage } from '../../test/support/simulated-cpu.ts';
import { type Phase, SlowMachine, threadCpuMs } from './slow-machine.ts';

/** Totals since the member's start. */
export interface Counters extends CpuUsage {
  /** Bytes that its replicas have written to memory. */
  readonly writtenBytes: number;
  /** The part of `writtenBytes` whose flush has ended. */
  readonly flushedBytes: number;
  /** Real time for which the main thread was ready to run, but had no core. */
  readonly runQueueMs: number;
}

const counts = { peerMessages: 0, writtenBytes: 0, flushedBytes: 0 };

if (isMainThread) {
  const { directory, slowdown } = Object.fromEntries(new URL(import.meta.url).searchParams);
  assert(directory !== undefined && slowdown !== undefined, "the probe's URL must have a directory and a slowdown");
  const machine = new SlowMachine(Number(slowdown));
  await countMessages();
  await countFlushedBytes();
  const server = createServer((socket) => {
    socket.once('data', (phase) => {
      machine.enter(String(phase) as Phase);
      socket.end(JSON.stringify(readCounters()));
    });
  });
  server.listen(join(directory, String(process.pid))).unref();
}

function readCounters(): Counters {
  const [, runQueueNs] = readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ');
  return { ...counts, busyUs: 1_000 * threadCpuMs(), runQueueMs: Number(runQueueNs) / 1e6 };
}

/** Imports a file of the sources that the member runs, which may be those of another commit. */
function importSource<Module>(path: string): Promise<Module> {
  const [, main] = process.argv;
  assert(main !== undefined, 'the member must run src/cli/main.ts');
  return import(new URL(`../${path}`, pathToFileURL(main)).href);
}

async function countMessages(): Promise<void> {
  type Module = typeof import('../../src/runtimes/host/net/transport.ts');
  const { prototype } = (await importSource<Module>('runtimes/host/net/transport.ts')).Transport;
  const { send } = prototype;
  prototype.send = function (to, from, message) {
    counts.peerMessages += 1;
    send.call(this, to, from, message);
  };
}

async function countFlushedBytes(): Promise<void> {
  type Module = typeof import('../../src/replication/learner.ts');
  const { prototype } = (await importSource<Module>('replication/learner.ts')).Learner;
  const { noteWritten, onFlushed } = prototype;
  const unflushedBytes = new WeakMap<object, number>();
  prototype.noteWritten = function (bytes, replica) {
    counts.writtenBytes += bytes;
    unflushedBytes.set(this, (unflushedBytes.get(this) ?? 0) + bytes);
    noteWritten.call(this, bytes, replica);
  };
  prototype.onFlushed = function (flushed, replica) {
    counts.flushedBytes += (unflushedBytes.get(this) ?? 0) - this.bytesSinceFlush;
    unflushedBytes.set(this, this.bytesSinceFlush);
    onFlushed.call(this, flushed, replica);
  };
}
