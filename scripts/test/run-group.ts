/** Runs a group of test files in a worker process, and attributes whatever happens there to one of the files. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { RESULTS_FD, type WorkerMessage } from './reporter.ts';
import type { Summary } from './summary.ts';

const WORKER = join(import.meta.dirname, 'worker.ts');
const REPORTER = new URL('reporter.ts', import.meta.url);

export interface WorkerOptions {
  readonly nodeFlags: readonly string[];
  readonly testTimeoutMs: number;
  readonly signal: AbortSignal;
}

/** If the process ends early, by a crash or because a file has left something behind, the rest get a new process. */
export async function runGroup(files: readonly string[], options: WorkerOptions, summary: Summary): Promise<void> {
  const { nodeFlags, testTimeoutMs, signal } = options;
  const flags = [...nodeFlags, `--test-timeout=${testTimeoutMs}`, `--test-reporter=${REPORTER}`];
  const worker = spawn(process.execPath, [...flags, WORKER, ...files], {
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    signal,
  });
  const results = worker.stdio[RESULTS_FD];
  assert(results instanceof Socket);
  const exited = once(worker, 'exit');
  // Node's own timeout cannot end a loop that never yields, or a process that a socket keeps alive.
  const silenceMsMax = 2 * testTimeoutMs;
  const watchdog = setTimeout(() => worker.kill('SIGKILL'), silenceMsMax);
  let file = files[0] ?? assert.fail('a group has no file');
  let hasEnded = false;
  let progress = 'The file had not been loaded.';
  for (const stream of [worker.stdout, worker.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => summary.addOutput(file, text));

  for await (const line of createInterface({ input: results })) {
    watchdog.refresh();
    const message: WorkerMessage = JSON.parse(line);
    if (message.type === 'result') summary.addResult(file, message);
    else if (message.type === 'output') summary.addOutput(file, message.text);
    else if (message.type === 'fileStarted') {
      file = message.file;
      hasEnded = false;
      progress = 'No test had started.';
      summary.earlierFiles.set(file, files.slice(0, files.indexOf(file)));
    } else if (message.type === 'testStarted') progress = `The last test that started: ${message.name}`;
    else {
      summary.costs.set(file, message.cost);
      hasEnded = true;
    }
  }
  const [code, killedBy] = await exited;
  clearTimeout(watchdog);
  // A process that the worker has left behind may hold these pipes, and must not keep the runner alive.
  for (const stream of [worker.stdout, worker.stderr]) if (stream instanceof Socket) stream.unref();

  const name = worker.killed
    ? `the process was killed after ${silenceMsMax / 1000} s without a result`
    : `the process ended with ${killedBy ?? `exit code ${code}`}`;
  if (!hasEnded || worker.killed || (code !== 0 && !summary.hasFailure([file]))) {
    const detail = hasEnded ? 'The tests had ended, but left work or an exit code behind.' : progress;
    summary.addResult(file, { outcome: 'fail', name, detail });
  }
  const remaining = files.slice(files.indexOf(file) + 1);
  if (remaining.length > 0) await runGroup(remaining, options, summary);
}
