import { errorMessage } from '../../../kernel/realms.ts';
import { notExecuted } from '../../api/calls/errors.ts';
import { until } from '../../api/calls/retry.ts';
import type { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import type { Call, CallOutcome, Endpoint, OnWatchOpen } from '../../client/backends/endpoint.ts';
import type { GrpcEndpoint } from '../../client/backends/grpc-endpoint.ts';
import { localClock } from '../../client/kv/clock.ts';
import { UnavailableError } from '../../client/kv/errors.ts';
import type { OwnerConnection } from './owner-connection.ts';
import { type OwnerLink, pause, REDIAL_MS, TAKEOVER_MS_MAX } from './owner-link.ts';

const CLOSE_WAITS_MAX = 10;

/** The connection to the owner closed during a backup. A snapshot cannot be resumed, but a new one can be taken. */
export class SnapshotInterruptedError extends UnavailableError {}

interface Connected {
  readonly connection: OwnerConnection;
  readonly grpc: GrpcEndpoint;
}

/**
 * The gRPC endpoint of a shared directory's owner, for watches, the status, large responses, backups and purges. All of
 * these are idempotent, so a call that loses its connection is sent again to the next owner.
 */
export class OwnerEndpoint implements Endpoint {
  readonly address: string;
  readonly #link: OwnerLink;
  #connecting: Promise<Connected | null> | null = null;

  constructor(address: string, link: OwnerLink) {
    this.address = address;
    this.#link = link;
  }

  isBackingOff(): boolean {
    return false;
  }

  async backedOff(): Promise<void> {}

  /** Always true. There is no other endpoint to fail over to, so each call waits for its own connection. */
  async connected(): Promise<boolean> {
    return true;
  }

  async send<Reply>(call: Call<Reply>, waitMs: number, signal: AbortSignal | undefined): Promise<CallOutcome<Reply>> {
    const deadlineMs = localClock.now() + waitMs;
    for (;;) {
      const to = await this.#connect(deadlineMs, signal);
      if (to === null) return { type: 'notExecuted', why: this.#link.problem };
      const outcome = await to.grpc.send(call, Math.max(1, deadlineMs - localClock.now()), signal);
      const isAnswered = outcome.type !== 'unknown' && outcome.type !== 'notExecuted';
      if (isAnswered || !(await isLost(to, deadlineMs))) return outcome;
    }
  }

  async *watch(
    request: WatchCreate,
    signal: AbortSignal,
    token: string,
    onOpen?: OnWatchOpen,
  ): AsyncGenerator<WatchResponse> {
    const { grpc } = await this.#require(signal);
    yield* grpc.watch(request, signal, token, onOpen);
  }

  async *snapshot(signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const deadlineMs = localClock.now() + TAKEOVER_MS_MAX;
    for (let hasBegun = false; !hasBegun;) {
      const to = await this.#require(signal);
      try {
        for await (const chunk of to.grpc.snapshot(signal, '')) {
          hasBegun = true;
          yield chunk;
        }
        return;
      } catch (cause) {
        signal.throwIfAborted();
        if (!(await isLost(to, deadlineMs))) throw notExecuted(`the backup failed: ${errorMessage(cause)}`);
      }
    }
    throw new SnapshotInterruptedError(
      `the backup lost its connection to the owner of "${this.address}": take it again`,
    );
  }

  close(): void {} // each gRPC connection closes with its native connection

  async #require(signal: AbortSignal): Promise<Connected> {
    const to = await this.#connect(localClock.now() + TAKEOVER_MS_MAX, signal);
    if (to === null) throw notExecuted(this.#link.problem);
    return to;
  }

  async #connect(deadlineMs: number, signal: AbortSignal | undefined): Promise<Connected | null> {
    for (;;) {
      this.#connecting ??= this.#connectOnce().finally(() => {
        this.#connecting = null;
      });
      const to = await this.#connecting;
      signal?.throwIfAborted();
      if (to !== null && !to.connection.isClosed) return to;
      await pause();
      if (this.#link.isOverdue(deadlineMs)) return null;
    }
  }

  async #connectOnce(): Promise<Connected | null> {
    const { connection } = this.#link;
    const grpc = await connection?.connectGrpc();
    return connection && grpc ? { connection, grpc } : null;
  }
}

/**
 * Whether a call failed because its connection was lost, and so may be resent. That includes a gRPC connection that has
 * run out of stream ids, which its endpoint cannot replace if the socket's path was temporary.
 */
async function isLost({ connection, grpc }: Connected, deadlineMs: number): Promise<boolean> {
  if (await hasClosed(connection)) return true;
  return localClock.now() < deadlineMs && !(await grpc.connected(0));
}

/**
 * Waits briefly for the native connection to close, because a gRPC call can detect the owner's exit just before that
 * connection does.
 */
async function hasClosed(connection: OwnerConnection): Promise<boolean> {
  await until({ sleep: pause }, () => connection.isClosed, { intervalMs: REDIAL_MS, attemptsMax: CLOSE_WAITS_MAX });
  return connection.isClosed;
}
