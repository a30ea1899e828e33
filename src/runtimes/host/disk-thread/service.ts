/** Executes the requests of `ThreadDisk`s, one at a time and in the order of their arrival. */
import type { MessagePort } from 'node:worker_threads';
import { asError } from '../../../kernel/realms.ts';
import { DirectoryGuard, type SharedGuard } from '../directory/guard.ts';
import { DiskOperations } from './operations.ts';

/** Hands over the port of one disk or, without a guard, a port on which another thread sends these messages. */
export interface Connection {
  readonly port: MessagePort;
  readonly guard: SharedGuard | null;
}

export type OperationName = keyof DiskOperations;
/** An array, because it is serialized faster than an object. */
export type DiskRequest<Name extends OperationName = OperationName> = [Name, ...Parameters<DiskOperations[Name]>];
/** The result in an array, or an error's fields, which `postMessage` would drop from an `Error`. */
export type DiskReply = [unknown] | { readonly message: string };

export function acceptConnection({ port, guard }: Connection): void {
  if (guard === null) port.on('message', acceptConnection);
  else serveDisk(port, new DiskOperations(new DirectoryGuard(guard)));
}

function serveDisk(port: MessagePort, operations: DiskOperations): void {
  // A port delivers up to a thousand messages in a row. Deferring the work lets the other ports take turns.
  port.on('message', (request: DiskRequest) => setImmediate(() => port.postMessage(execute(operations, request))));
  port.on('close', () => setImmediate(() => operations.closeAll()));
}

function execute(operations: DiskOperations, [name, ...parameters]: DiskRequest): DiskReply {
  try {
    return [Reflect.apply(operations[name], operations, parameters)];
  } catch (cause) {
    const error = asError(cause);
    return { ...error, message: error.message };
  } finally {
    // Free the bytes now. This thread rarely collects garbage.
    for (const bytes of parameters)
      if (bytes instanceof Uint8Array && bytes.buffer instanceof ArrayBuffer) bytes.buffer.transfer(0);
  }
}
