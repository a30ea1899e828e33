import { onAbort } from '../../api/calls/abort.ts';
import type { SavedBackup } from '../../client/backends/backend.ts';
import type { Clock } from '../../client/kv/clock.ts';
import { UnavailableError } from '../../client/kv/errors.ts';
import { asOutageOf } from '../../client/kv/outage-errors.ts';
import type { BackupPart } from '../target.ts';
import type { Sink } from './sinks.ts';

/**
 * Timeout for a stalled sink. A member releases a snapshot that is unread for this long, so waiting longer would not
 * help.
 */
const STALL_MS = 60_000;
/** Maximum size of one write. Small writes make it possible to tell a slow reader from a stalled one. */
const WRITE_BYTES_MAX = 64 * 2 ** 10;

/** Writes a backup with backpressure, and ends the sink. A failure closes `parts`, which releases the snapshot. */
export async function writeBackup(
  parts: AsyncIterable<BackupPart>,
  sink: Sink,
  clock: Clock,
  signal: AbortSignal,
): Promise<Omit<SavedBackup, 'file'>> {
  const written = { revision: 0, bytes: 0 };
  for await (const { chunk, revision, isLast } of parts) {
    for (let at = 0; at < chunk.length; at += WRITE_BYTES_MAX) {
      // A copy, because a stream may change or transfer what it is given.
      const copy = new Uint8Array(chunk.subarray(at, at + WRITE_BYTES_MAX));
      await waitForSink(sink, () => sink.write(copy), clock, signal);
    }
    written.revision = revision;
    written.bytes += chunk.length;
    // A stream that has accepted all data may still take long to finish, as an upload does.
    if (isLast) await waitForSink(sink, () => sink.end(), clock, signal, sink.hasBufferedData);
  }
  return written;
}

async function waitForSink(
  sink: Sink,
  step: () => Promise<void>,
  clock: Clock,
  signal: AbortSignal,
  isStalled = () => true,
): Promise<void> {
  signal.throwIfAborted();
  const stopped = Promise.withResolvers<never>();
  const stopListening = onAbort(signal, () => stopped.reject(signal.reason));
  const cancelTimer = clock.after(STALL_MS, () => {
    if (!isStalled()) return;
    const remedy = 'read the stream while the backup runs, or save the backup to a file first';
    const error = new UnavailableError(`the stream has accepted no data for a minute: ${remedy}`);
    stopped.reject(asOutageOf(sink, error)); // the store is not at fault
  });
  try {
    await Promise.race([step(), stopped.promise]);
  } finally {
    cancelTimer();
    stopListening();
  }
}
