import type { Socket } from 'node:net';
import type { Clock } from '../kv/clock.ts';

/** Interval of gRPC's keepalive pings during calls. etcd rejects pings more frequent than every 5 seconds. */
export const PING_INTERVAL_MS = 10_000;
const SILENT_MS_MAX = PING_INTERVAL_MS + 5_000;
const CHECK_INTERVAL_MS = 1_000;
/** Assumed minimum upload rate, 1 Mbit/s, for estimating how long a ping is queued behind earlier requests. */
const UPLOAD_BYTES_PER_MS = 125;

type Connection = Pick<Socket, 'bytesRead' | 'destroy' | 'destroyed'>;

/**
 * Closes a gRPC connection that has open calls and receives nothing. It replaces the keepalive timeout of grpc-js, which
 * also closes a healthy connection whose ping is queued behind large messages.
 */
export class SilenceDetector {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #onCheck: () => void;
  /**
   * All open sockets, because grpc-js may connect to several addresses of a host name without reporting which one it
   * uses.
   */
  #sockets: readonly Connection[] = [];
  #calls = 0;
  /** Size of the requests of the open calls. */
  #requestBytes = 0;
  #checkedBytes = 0;
  /**
   * Time without received bytes. It is counted in checks, so that a pause of this process does not count against the
   * member.
   */
  #silentMs = 0;
  #cancelCheck: (() => void) | null = null;

  /** @param onCheck  called every second while calls are open */
  constructor(clock: Pick<Clock, 'after'>, onCheck: () => void = () => {}) {
    this.#clock = clock;
    this.#onCheck = onCheck;
  }

  /** Bytes received on the current connections. */
  get receivedBytes(): number {
    return this.#sockets.reduce((bytes, { bytesRead }) => bytes + bytesRead, 0);
  }

  get hasOpenSocket(): boolean {
    return this.#sockets.some(({ destroyed }) => !destroyed);
  }

  /** How long a ping may wait behind the requests of the open calls. */
  get uploadMs(): number {
    return this.#requestBytes / UPLOAD_BYTES_PER_MS;
  }

  onConnected(socket: Connection): void {
    this.#sockets = [...this.#sockets.filter(({ destroyed }) => !destroyed), socket];
    this.#silentMs = 0;
  }

  onCallStarted(requestBytes: number): void {
    this.#calls += 1;
    this.#requestBytes += requestBytes;
    if (this.#cancelCheck === null) this.#scheduleCheck();
  }

  onCallEnded(requestBytes: number): void {
    this.#calls -= 1;
    this.#requestBytes -= requestBytes;
  }

  close(): void {
    this.#cancelCheck?.();
  }

  destroySockets(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #scheduleCheck(): void {
    this.#cancelCheck = this.#clock.after(CHECK_INTERVAL_MS, () => this.#check());
  }

  #check(): void {
    this.#silentMs = this.receivedBytes === this.#checkedBytes ? this.#silentMs + CHECK_INTERVAL_MS : 0;
    this.#checkedBytes = this.receivedBytes;
    if (this.#silentMs >= SILENT_MS_MAX + this.uploadMs) this.destroySockets();
    if (this.#calls > 0) this.#scheduleCheck();
    else this.#cancelCheck = null;
    this.#onCheck();
  }
}
