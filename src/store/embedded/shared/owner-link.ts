/**
 * Connects a native client to the process that currently owns a shared directory, and records why a connection fails.
 */
import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import { dialPrivateSocket, findPrivateSocket } from '../../../runtimes/host/directory/private-socket.ts';
import { repeat } from '../../../runtimes/host/time.ts';
import type { ChannelListener } from '../../client/backends/links.ts';
import { CALL_TIMEOUT_MS } from '../../client/backends/native.ts';
import { afterRealTime, localClock } from '../../client/kv/clock.ts';
import { UnavailableError } from '../../client/kv/errors.ts';
import { OwnerConnection } from './owner-connection.ts';
import type { Ownership } from './ownership.ts';

export const REDIAL_MS = 50;
/** How long a call waits for a takeover in progress. */
export const TAKEOVER_MS_MAX = 60_000;
/** The extra time, beyond the usual call timeout, that a call gets only while a takeover is in progress. */
export const TAKEOVER_EXTRA_MS: number = TAKEOVER_MS_MAX - CALL_TIMEOUT_MS;
const CHECK_INTERVAL_MS = 1_000;
/** The redial backoff, as a fraction of the time that the process has waited so far. */
const BACKOFF_SHARE = 0.2;

interface LinkOptions {
  readonly directory: DataPath;
  readonly ownership: Ownership;
  readonly takesOver: boolean;
  /** Called every second once there has been neither an owner nor a takeover for the usual timeout. */
  readonly onStalled: () => void;
  /** Called when an owner first responds on a connection. */
  readonly onConnected?: () => void;
}

export class OwnerLink {
  /** The connection on which the owner has responded, or null. */
  connection: OwnerConnection | null = null;
  /** Why `connection` is null. */
  problem: string;
  /** How long the owner's disk has been stalled, as the owner last reported. */
  heldUpMs = 0;
  readonly #options: LinkOptions;
  readonly #stopChecks: () => void;
  /** Time without a connection or a takeover. It is counted in checks, so that a pause of this process does not count. */
  #stalledMs = 0;
  /** Time of the first failed dial since the owner last responded, or null if none has failed. */
  #waitingSinceMs: number | null = null;
  #isRecovering = false;
  /** Whether the last takeover attempt since the owner responded has found an error that waiting cannot fix. */
  #hasObstacle = false;
  #isClosed = false;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.problem = `the owner of "${options.directory.name}" has not responded`;
    this.#stopChecks = repeat(CHECK_INTERVAL_MS, () => this.#check());
  }

  /** Returns whether a call should stop waiting. Its deadline includes `TAKEOVER_EXTRA_MS`. */
  isOverdue(deadlineMs: number): boolean {
    return this.#isClosed || localClock.now() >= deadlineMs - (this.#isStalled ? TAKEOVER_EXTRA_MS : 0);
  }

  get #isStalled(): boolean {
    return this.#stalledMs >= CALL_TIMEOUT_MS;
  }

  dial(listener: ChannelListener): OwnerConnection {
    const connection = new OwnerConnection({
      ...listener,
      onMessages: (messages) => {
        const isNew = this.connection !== connection;
        this.connection = connection;
        this.#stalledMs = 0;
        this.#waitingSinceMs = null;
        this.#hasObstacle = false;
        if (isNew) {
          this.#options.ownership.onConnected();
          this.#options.onConnected?.();
        }
        for (const message of messages) if (message[0] === 'view') this.heldUpMs = message[1].heldUpMs ?? 0;
        listener.onMessages(messages);
      },
      onClosed: () => {
        // The owner may be healthy: it also disconnects a process whose event loop is blocked for long.
        if (this.connection !== null)
          this.problem = `the connection to the owner of "${this.#options.directory.name}" was lost`;
        this.connection = null;
        listener.onClosed(false);
      },
    });
    void this.#connect(connection);
    return connection;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopChecks();
  }

  async #connect(connection: OwnerConnection): Promise<void> {
    const { directory } = this.#options;
    const at = findPrivateSocket(directory.path);
    const socket = at && (await dialPrivateSocket(at));
    if (at === null || socket === null) {
      this.#waitingSinceMs ??= localClock.now();
      // Delay the close as a backoff, because the client redials soon after the connection has closed.
      afterRealTime(backoffMsSince(this.#waitingSinceMs), () => connection.close());
      return this.#recover();
    }
    this.problem = `process ${at.pid} owns "${directory.name}", but does not respond: if it is stopped, resume or kill it`;
    connection.onDialled(at, socket);
  }

  async #recover(): Promise<void> {
    if (this.#isRecovering || this.#isClosed) return;
    const { directory, ownership, takesOver } = this.#options;
    this.#isRecovering = true;
    const outage = await ownership.recover(takesOver);
    this.#isRecovering = false;
    if (this.connection !== null) return;
    this.#hasObstacle = outage !== null && !outage.isTakeover;
    if (!this.#hasObstacle) this.#stalledMs = 0;
    if (outage === null) this.problem = `this process (${process.pid}) has only just taken over "${directory.name}"`;
    else this.problem = outage.error instanceof UnavailableError ? outage.error.why : outage.error.message;
  }

  #check(): void {
    const { directory, ownership, onStalled } = this.#options;
    // Contending for the lock counts as a takeover in progress. Rechecking a known, lasting error does not.
    if (this.#isRecovering && (ownership.isOwner || !this.#hasObstacle)) {
      if (ownership.isOwner) this.problem = `this process (${process.pid}) is still taking over "${directory.name}"`;
      this.#stalledMs = 0;
      return;
    }
    this.#stalledMs += CHECK_INTERVAL_MS; // an owner's heartbeat resets this every second
    if (this.#isStalled && this.connection === null) onStalled();
  }
}

/**
 * Returns the extra delay before a process checks for an owner again. It grows with the wait, so that a short takeover
 * is hardly delayed, and in a long one the waiting processes leave the CPU to the new owner.
 */
export function backoffMsSince(startMs: number): number {
  return Math.min(BACKOFF_SHARE * (localClock.now() - startMs), CHECK_INTERVAL_MS);
}

/** Waits in real time, without keeping the process alive. */
export function pause(delayMs: number = REDIAL_MS): Promise<void> {
  return new Promise((resolve) => afterRealTime(delayMs, resolve));
}
