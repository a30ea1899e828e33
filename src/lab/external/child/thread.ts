/** Synchronous requests to the thread that owns the child processes. One thread serves all of them. */
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import { assert } from '../../../kernel/assert.ts';
import { startThread } from '../../../runtimes/host/thread.ts';
import type { Request, Response } from './messages.ts';

/** How long the thread may take to start. Once it runs, it limits the waits for a program itself. */
const START_TIMEOUT_MS = 120_000;

interface Connection {
  readonly port: MessagePort;
  /** Set to 1 when a response is on the port. */
  readonly signal: Int32Array;
}

let thread: Connection | null = null;

export function request(message: Request): Response {
  const timeoutMs = thread === null ? START_TIMEOUT_MS : Number.POSITIVE_INFINITY;
  thread ??= connect();
  const { port, signal } = thread;
  Atomics.store(signal, 0, 0);
  port.postMessage(message);
  // The notification of the previous response can arrive late, so wait until the flag is set.
  while (Atomics.load(signal, 0) === 0) {
    assert(Atomics.wait(signal, 0, 0, timeoutMs) !== 'timed-out', 'the thread for external programs did not start');
  }
  const response: Response = receiveMessageOnPort(port)?.message;
  if (response.error !== undefined) throw response.error;
  return response;
}

function connect(): Connection {
  const signal = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const { worker, port, ended } = startThread('children', { name: 'external programs', data: signal });
  worker.unref();
  // Only a bug ends the thread. The unhandled rejection reports it, where the next request would wait forever.
  void ended.then((cause) => Promise.reject(cause));
  return { port, signal };
}
