/** Executes the requests of `ThreadDisk`s, one at a time and in the order of their arrival. */
import type { MessagePort } from 'node:worker_threads';
import { asError } from '../../../kernel/realms.ts';
import { DirectoryGuard, type SharedGuard } from '../directory/guard.ts';
import { defer } from '../time.ts';
import { DiskOperations } from './operations.ts';
import { SharedWrite } from './shared-write.ts';

/** The memory that a disk shares with the thread. */
export interface SharedDisk {
  readonly guard: SharedGuard;
  readonly write: SharedArrayBuffer;
  /**
   * A shared flag that is set to 1 once the node's thread has ended. Only for a disk in a thread of `startNodeThread`.
   */
  readonly hasThreadEnded?: Int32Array;
}

/**
 * A message that passes a port to the disk thread: one disk's port or, if `disk` is null, a port on which another
 * thread sends more `Connection`s.
 */
export interface Connection {
  readonly port: MessagePort;
  readonly disk: SharedDisk | null;
}

export type OperationName = keyof DiskOperations;
export type Operation<Name extends OperationName> = [Name, ...Parameters<DiskOperations[Name]>];
/** An operation's name and arguments, or null for the write that is stored in shared memory. */
export type DiskRequest = readonly [OperationName, ...unknown[]] | null;
/**
 * An operation's reply, or null if it has no result. A failure is a plain object, because `postMessage` drops an
 * error's fields.
 */
export type DiskReply = null | { readonly result: unknown } | { readonly failure: { readonly message: string } };

export function acceptConnection({ port, disk }: Connection): void {
  if (disk === null) port.on('message', acceptConnection);
  else serveDisk(port, disk);
}

function serveDisk(port: MessagePort, { guard, write, hasThreadEnded }: SharedDisk): void {
  const operations = new DiskOperations(new DirectoryGuard(guard));
  const sharedWrite = new SharedWrite(write);
  const serve = (request: DiskRequest): void => {
    // Drop the request if the node's thread has ended. That released the directory's lock, so another node may own it
    // by now.
    if (hasThreadEnded !== undefined && Atomics.load(hasThreadEnded, 0) === 1) return;
    port.postMessage(execute(operations, request ?? ['write', ...sharedWrite.load()]));
  };
  // A port delivers up to a thousand messages in a row. Deferring the work lets the other ports take turns. The write in
  // shared memory need not wait, because a disk sends it only while it has no other request.
  port.on('message', (request: DiskRequest) => (request === null ? serve(request) : defer(() => serve(request))));
  port.on('close', () => defer(() => operations.closeAll()));
}

function execute(operations: DiskOperations, [name, ...parameters]: NonNullable<DiskRequest>): DiskReply {
  try {
    const result: unknown = Reflect.apply(operations[name], operations, parameters);
    return result === undefined ? null : { result };
  } catch (cause) {
    const error = asError(cause);
    return { failure: { ...error, message: error.message } };
  } finally {
    // Free the bytes now. This thread rarely collects garbage.
    for (const bytes of parameters)
      if (bytes instanceof Uint8Array && bytes.buffer instanceof ArrayBuffer) bytes.buffer.transfer(0);
  }
}
