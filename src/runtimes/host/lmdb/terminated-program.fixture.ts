/** Terminates a worker thread at the given moment of a write transaction. Then it writes to the same environment. */
import { EventEmitter, once } from 'node:events';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { openEnvironment, openRawDatabase } from './environment.ts';

const [directory = '', moment] = process.argv.slice(2);

function waitForTermination(step: string): void {
  parentPort?.postMessage(step);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}

function writeUntilTerminated(): void {
  let step = 'open';
  // lmdb-js emits `begin-transaction` as soon as a transaction has begun, even while it is still opening the
  // environment.
  const { emit } = EventEmitter.prototype;
  EventEmitter.prototype.emit = function (this: EventEmitter, event: string, ...values: unknown[]): boolean {
    if (event === 'begin-transaction' && step === moment) waitForTermination(step);
    return emit.call(this, event, ...values);
  };
  const root = openEnvironment(directory);
  step = 'openDB';
  const database = openRawDatabase(root, 'kv');
  step = 'begin';
  root.transactionSync(() => {
    database.putSync(Buffer.from('abandoned'), Buffer.from('value'));
    waitForTermination('write');
  });
}

if (isMainThread) {
  const worker = new Worker(import.meta.filename, { argv: [directory, moment] });
  const [step] = await once(worker, 'message');
  await worker.terminate();
  const root = openEnvironment(directory);
  root.putSync('later', Buffer.alloc(1));
  await root.close();
  console.log(`terminated at ${step}`);
} else writeUntilTerminated();
