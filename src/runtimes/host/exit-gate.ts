/**
 * Delays the exit of a thread until the threads below it have left LMDB's write transaction.
 *
 * When a thread exits, Node terminates the threads that it has started, and waits for them. A thread that is terminated
 * inside a transaction may never end: see lmdb/binding-mutex.ts. So a parent has a gate for each thread that may run
 * one, or that may start another thread that does. A transaction passes the gates of all its ancestors, and an exit
 * closes the gates and waits until they are empty. A transaction that finds a gate closed aborts, and loses nothing,
 * because its writes are in the log.
 */
import { realSleep } from './time.ts';

/**
 * Maximum wait for threads to leave a transaction. Only a stalled disk takes this long, and a thread that is waiting
 * for its commit's sync can be terminated safely.
 */
const WAIT_MS_MAX = 5_000;
const POLL_MS = 5;
const [IS_CLOSED, INSIDE] = [0, 1];

class GateClosedError extends Error {}

/**
 * A barrier around a thread's write transactions, in shared memory: whether it is closed, and how many threads are
 * inside.
 */
export type ExitGate = Int32Array;

/** The gates of the running threads that this thread has started. */
const gates = new Set<ExitGate>();

export function createGate(): ExitGate {
  return new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
}

/** Makes the exit of this thread close the gate. */
export function addGate(gate: ExitGate): void {
  // Prepend the listener, because an exit listener that throws or calls `process.exit` skips the later ones.
  if (gates.size === 0) process.prependListener('exit', closeAllGates);
  gates.add(gate);
}

export function removeGate(gate: ExitGate): void {
  gates.delete(gate);
  if (gates.size === 0) process.off('exit', closeAllGates);
}

/** Closes the gate of a thread that is about to be terminated, and waits until it is empty, within the time limit. */
export async function closeGate(gate: ExitGate): Promise<void> {
  Atomics.store(gate, IS_CLOSED, 1);
  for (let waitedMs = 0; Atomics.load(gate, INSIDE) > 0 && waitedMs < WAIT_MS_MAX; waitedMs += POLL_MS)
    await realSleep(POLL_MS);
}

/**
 * Runs `work` inside the gates. While one of them is closed, blocks until this thread is terminated. If the gate opens
 * again instead, `work` starts over.
 */
export function runInsideGates<Result>(ancestors: readonly ExitGate[], work: () => Result): Result {
  for (;;) {
    // Increment before checking, so that either this thread sees the closed gate, or its ancestor sees this thread
    // inside.
    for (const gate of ancestors) Atomics.add(gate, INSIDE, 1);
    try {
      leaveIfClosed(ancestors);
      return work();
    } catch (error) {
      if (!(error instanceof GateClosedError)) throw error;
    } finally {
      for (const gate of ancestors) Atomics.sub(gate, INSIDE, 1);
    }
    for (const gate of ancestors) while (Atomics.load(gate, IS_CLOSED) === 1) Atomics.wait(gate, IS_CLOSED, 1, POLL_MS);
  }
}

/** Aborts the work of `runInsideGates` if a gate is closed, by throwing an error that the work must propagate. */
export function leaveIfClosed(ancestors: readonly ExitGate[]): void {
  for (const gate of ancestors) {
    if (Atomics.load(gate, IS_CLOSED) === 1) throw new GateClosedError('the thread is about to be terminated');
  }
}

function closeAllGates(): void {
  const closing = [...gates];
  for (const gate of closing) Atomics.store(gate, IS_CLOSED, 1);
  let waitedMs = 0;
  for (const gate of closing) {
    for (; Atomics.load(gate, INSIDE) > 0 && waitedMs < WAIT_MS_MAX; waitedMs += POLL_MS)
      Atomics.wait(gate, IS_CLOSED, 1, POLL_MS);
  }
  // Reopen the gates if the process survives: the program emitted 'exit' itself, or prevented the exit.
  setImmediate(() => {
    for (const gate of closing) Atomics.store(gate, IS_CLOSED, 0);
  }).unref();
}
