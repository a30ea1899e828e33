/** Owns the child processes. Their exits, stderr and timeouts need an event loop, and the caller's is blocked in a step. */
import { workerData } from 'node:worker_threads';
import { assert } from '../../../kernel/assert.ts';
import type { ThreadData } from '../../../runtimes/host/thread.ts';
import { Child } from './child.ts';
import type { Request, Response } from './messages.ts';

const { port, data: signal }: ThreadData<Int32Array> = workerData;
const children = new Map<number, Child>();

port.on('message', async (request: Request) => {
  port.postMessage(await respondTo(request).catch((error) => ({ error })));
  Atomics.store(signal, 0, 1);
  Atomics.notify(signal, 0);
});

async function respondTo(request: Request): Promise<Response> {
  if (request.type === 'start') children.set(request.id, new Child(request));
  const child = children.get(request.id);
  assert(child !== undefined, `child ${request.id} is not running`);
  switch (request.type) {
    case 'start':
      return {};
    case 'write':
      child.write(request.text);
      return {};
    case 'read':
      return child.read();
    case 'stderr':
      return { stderr: child.takeStderr() };
    case 'stop':
      children.delete(request.id);
      return child.stop();
    default:
      return request satisfies never;
  }
}
