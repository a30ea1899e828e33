/**
 * Starts and ends the disk thread. A thread costs memory, so all nodes of a process share one, and it ends soon after
 * the last of them has closed. A thread of the application that opens a store has its own.
 */
import { realpathSync } from 'node:fs';
import { MessageChannel, type MessagePort, workerData } from 'node:worker_threads';
import { isError, isMissing } from '../disk.ts';
import type { ThreadScript } from '../installation.ts';
import { startThread, type Thread, type ThreadData, type ThreadOptions } from '../thread.ts';
import { unfakedSleep } from '../time.ts';
import { acceptConnection, type Connection, type SharedDisk } from './service.ts';

/** A small heap suffices, because the disk thread keeps no object for longer than one operation. */
const THREAD_LIMITS = { maxYoungGenerationSizeMb: 1 };
/**
 * How long an unused disk thread stays alive. Starting it takes longer than the rest of `open()`, and tests and scripts
 * open one store after another.
 */
const IDLE_MS_MAX = 1_000;

export interface DiskConnection {
  readonly port: MessagePort;
  /** Resolves with the cause if the disk thread ends. */
  readonly ended: Promise<Error>;
  close(): void;
}

/** Accepts this thread's disk connections: the disk thread, a port that leads to it, or this thread itself. */
interface Acceptor {
  readonly accept: (connection: Connection) => void;
  readonly ended: Promise<Error>;
  readonly stop: () => void;
  /**
   * Reference count: connections that are open or were closed within `IDLE_MS_MAX`, plus starting nodes that will
   * connect.
   */
  users: number;
}

let current: Acceptor | null = null;

/**
 * Opens a channel to the disk thread. If `disk` is null, the port is used to pass further connections to that thread.
 */
export function connectToDiskThread(disk: SharedDisk | null): DiskConnection {
  const acceptor = acquireAcceptor();
  const { port1: port, port2 } = new MessageChannel();
  acceptor.accept({ port: port2, disk });
  const close = (): void => {
    port.close();
    void unfakedSleep(IDLE_MS_MAX).then(() => releaseAcceptor(acceptor));
  };
  return { port, ended: acceptor.ended, close };
}

/**
 * Starts the disk thread now, so that it is ready by the time that `startNode` has loaded its modules and connects. If
 * `startNode` ends without a connection, the thread ends at once.
 */
export async function withEarlyDiskThread<Result>(startNode: () => Promise<Result>): Promise<Result> {
  let acceptor: Acceptor;
  try {
    acceptor = acquireAcceptor();
  } catch {
    return await startNode(); // the node retries when it connects, and that error names the directory
  }
  try {
    return await startNode();
  } finally {
    releaseAcceptor(acceptor);
  }
}

function acquireAcceptor(): Acceptor {
  current ??= startAcceptor();
  current.users += 1;
  return current;
}

function releaseAcceptor(acceptor: Acceptor): void {
  acceptor.users -= 1;
  if (acceptor.users === 0) acceptor.stop();
}

/** The data of a thread that runs a node. */
interface NodeThreadData<Data> {
  readonly data: Data;
  readonly diskPort: MessagePort;
  readonly hasThreadEnded: Int32Array;
}

/** Starts a thread that runs a node, and shares the disk thread with it. It must begin with `enterNodeThread`. */
export function startNodeThread<Message>(script: ThreadScript, options: ThreadOptions<Message>): Thread {
  const { port: diskPort, close } = connectToDiskThread(null);
  const hasThreadEnded = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const data: NodeThreadData<unknown> = { data: options.data, diskPort, hasThreadEnded };
  try {
    const thread = startThread(script, { ...options, data, transferList: [diskPort, ...(options.transferList ?? [])] });
    void thread.ended.then(() => {
      Atomics.store(hasThreadEnded, 0, 1);
      close();
    });
    return thread;
  } catch (error) {
    close();
    throw error;
  }
}

/** Returns the port and the data that `startNodeThread` has given to this thread. */
export function enterNodeThread<Data>(): ThreadData<Data> {
  const { port, data: shared }: ThreadData<NodeThreadData<Data>> = workerData;
  const ended = Promise.withResolvers<Error>();
  shared.diskPort.on('close', () => ended.resolve(new Error('the thread that writes the log has ended')));
  const accept = ({ port, disk }: Connection): void =>
    send(shared.diskPort, { port, disk: disk && { ...disk, hasThreadEnded: shared.hasThreadEnded } });
  current = { accept, ended: ended.promise, stop: () => {}, users: 0 };
  return { port, data: shared.data };
}

function startAcceptor(): Acceptor {
  const thread = startDiskThread();
  thread?.worker.unref();
  const stop = (): void => {
    if (current === acceptor) current = null;
    thread?.port.close();
  };
  // Without a disk thread, the node writes its log on its own thread. It needs no other thread until it flushes a
  // storage.
  const accept = thread === null ? acceptConnection : (connection: Connection) => send(thread.port, connection);
  const acceptor: Acceptor = { accept, ended: thread?.ended ?? new Promise(() => {}), stop, users: 0 };
  void acceptor.ended.then(stop);
  return acceptor;
}

/**
 * Starts the disk thread. Returns null where Node cannot start one: in a bundle, without --allow-worker, or in a
 * deleted working directory.
 */
function startDiskThread(): Thread | null {
  if (isWorkingDirectoryDeleted()) return null;
  try {
    return startThread('disk', { name: 'log writer', data: null, resourceLimits: THREAD_LIMITS });
  } catch (error) {
    if (isError(error, 'bundled') || isError(error, 'ERR_ACCESS_DENIED')) return null;
    throw error;
  }
}

function isWorkingDirectoryDeleted(): boolean {
  try {
    realpathSync.native(/* turbopackIgnore: true */ '.'); // `process.cwd()` may return a cached value
    return false;
  } catch (error) {
    return isMissing(error);
  }
}

function send(port: MessagePort, connection: Connection): void {
  port.postMessage(connection, [connection.port]);
}
