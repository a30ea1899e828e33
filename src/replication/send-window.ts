/**
 * Flow control for the commands of a session client. A command that has been sent uses the links and the log even if its
 * caller gives up. Without a limit, a load above the capacity would build a queue in which every command times out.
 * So the excess waits at the client, in order, where a command can still fail as not executed.
 */

/** Size of the window while replies take a second. It is inversely proportional to the response time. */
const WINDOW_BYTES_AT_ONE_SECOND = 6 << 20;
/** With less in flight, a slow reply is not this client's doing, and no command is held or shed. */
const BUSY_BYTES = 512 << 10;
/** Smaller commands add little to a congestion, so they are never shed, and need no room. */
const COMMAND_BYTES_MIN = 1 << 10;
/** A command is shed unless it has this multiple of the expected response time left. */
const DEADLINE_MARGIN = 1.5;

export function hasTimeFor(expectedMs: number, leftMs: number): boolean {
  return leftMs >= DEADLINE_MARGIN * expectedMs;
}

export class SendWindow {
  /** Size of the admitted commands that have not ended. */
  bytes = 0;
  /** Sequence number of the first command that has not been admitted. */
  next = 1;

  hasRoom(bytes: number, expectedMs: number): boolean {
    return !this.appliesTo(bytes) || (this.bytes * expectedMs) / 1_000 < WINDOW_BYTES_AT_ONE_SECOND;
  }

  /** Returns whether a command would only lengthen the queue, because it would probably miss its deadline. */
  isTooLate(bytes: number, leftMs: number, expectedMs: number): boolean {
    const hasQueue = this.bytes > 1.5 * bytes; // one earlier command like it is no queue
    return hasQueue && this.appliesTo(bytes) && !hasTimeFor(expectedMs, leftMs);
  }

  private appliesTo(bytes: number): boolean {
    return bytes >= COMMAND_BYTES_MIN && this.bytes >= BUSY_BYTES;
  }
}
