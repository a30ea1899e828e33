import type { Socket } from 'node:net';
import { Channel } from '../../../../runtimes/host/net/channel.ts';
import { countRefusal, type RefusalReason } from '../../../../runtimes/host/net/refusals.ts';
import { FRAME_BYTES_MAX, isToMember, type ToClient, type ToMember } from '../../../api/calls/native-messages.ts';
import { type MemoryAccount, MemoryBudget } from '../memory-budget.ts';
import { isTrusted } from '../origin.ts';
import type { NativeHandler, NativeLink } from './link.ts';

/**
 * While a client has this many unsent bytes, its requests are not read and further responses are dropped. It retries,
 * as after any lost message.
 */
const BACKLOG_BYTES_MAX = 8 * 1024 * 1024;
/**
 * Reading from a client pauses at this many unanswered requests. The count is reset every second, because some requests
 * are never answered.
 */
const IN_FLIGHT_MAX = 10_000;
/**
 * Reading from all clients pauses at this many pending reads in total, because a follower's reads all become ready at
 * once, and new calls then wait for them.
 */
const READS_MAX = 2_048;
/**
 * Large read requests weigh more against `IN_FLIGHT_MAX`: a read counts as one extra request per this many bytes.
 * Writes need no such rule, because the leader limits their total size.
 */
const READ_BYTES = 4_096;
/**
 * Rate limit on opening sessions. A client needs only one session, and the cluster keeps a limited number, so extra
 * sessions could evict those of other clients.
 */
const SESSION_OPENS_PER_SECOND_MAX = 16;
/**
 * Idle timeout. Healthy clients send a frame every second, so this catches dead clients, unfinished handshakes or
 * frames, and clients that never read. A data directory's local socket is exempt: it closes when its client dies, and
 * a client that is only paused would lose its watches with it.
 */
const SILENT_SECONDS_MAX = 30;
/**
 * A connection waits for the next turn of the event loop after this many frames and messages. The limits above do not
 * cover empty frames, or requests that are answered at once.
 */
const WORK_PER_TURN = 2_048;

/**
 * State shared by all native connections: the memory budget, and the queue in which they wait while the member is busy.
 */
export class NativeLimits {
  readonly budget: MemoryBudget<NativeConnection>;
  readonly frameBytesMax: number;
  readonly waiting: Set<NativeConnection> = new Set();
  /** Reads received in the current second and not yet answered, over all connections. */
  pendingReads = 0;
  #isScheduled = false;

  /** @param heldBytesMax  memory budget for partly received frames and unsent responses */
  constructor(heldBytesMax: number, frameBytesMax: number = FRAME_BYTES_MAX) {
    this.frameBytesMax = frameBytesMax;
    this.budget = new MemoryBudget(heldBytesMax, (connection) => connection.disconnect('tooMuchMemory'));
  }

  wait(connection: NativeConnection): void {
    this.waiting.add(connection);
    this.scheduleTurns();
  }

  scheduleTurns(): void {
    if (this.#isScheduled || this.waiting.size === 0 || this.pendingReads >= READS_MAX) return;
    this.#isScheduled = true;
    setImmediate(() => this.#runTurns());
  }

  /** Lets each waiting connection read one frame, in FIFO order, until the member is busy again. */
  #runTurns(): void {
    this.#isScheduled = false;
    for (const connection of [...this.waiting]) {
      if (connection.isServerBusy) return this.scheduleTurns();
      this.waiting.delete(connection);
      connection.takeTurn();
    }
  }
}

/**
 * The member's side of a native connection. It applies backpressure by not reading the socket, which makes TCP slow the
 * client down.
 */
export class NativeConnection implements NativeLink {
  readonly #isMemberBusy: () => boolean;
  readonly #hasIdleTimeout: boolean;
  readonly #channel: Channel<ToClient>;
  readonly #limits: NativeLimits;
  readonly #account: MemoryAccount<NativeConnection>;
  #inFlight = 0;
  #pendingReads = 0;
  #sessionOpens = 0;
  #silentSeconds = 0;
  #hasTurn = false;
  #turnWork = 0;

  constructor(socket: Socket, limits: NativeLimits, { isMemberBusy, isSharded, onMessage, onClosed }: NativeHandler) {
    this.#isMemberBusy = isMemberBusy;
    this.#hasIdleTimeout = !isTrusted(socket);
    this.#limits = limits;
    this.#account = limits.budget.open(this);
    this.#channel = new Channel(socket, {
      frameBytesMax: limits.frameBytesMax,
      batchesWholeTurn: isSharded,
      mayRead: () => this.#mayRead(),
      onBufferedBytes: (bytes) => this.#account.hold(bytes - this.#account.heldBytes),
      onMessages: (messages) => {
        if (!messages.every(isToMember))
          throw new Error('client sent a malformed native protocol message: its type or fields match no known request');
        this.#silentSeconds = 0;
        this.#hasTurn = false;
        this.#turnWork += 1 + messages.length;
        for (const message of messages) if (this.#admit(message)) onMessage(message);
      },
      onClosed: (reason) => {
        if (reason !== null && reason !== socket.errored) countRefusal('native', 'malformed');
        limits.budget.accounts.delete(this.#account);
        this.releaseReads();
        onClosed();
      },
    });
    socket.on('drain', () => limits.wait(this));
  }

  get isServerBusy(): boolean {
    return this.#limits.pendingReads >= READS_MAX || this.#isMemberBusy();
  }

  /** Stops counting `count` reads as pending, because they were answered or may never be. Default: all of them. */
  releaseReads(count: number = this.#pendingReads): void {
    this.#pendingReads -= count;
    this.#limits.pendingReads -= count;
    this.#limits.scheduleTurns();
  }

  send(message: ToClient): void {
    // Never drop a message for a worker, because it is not retried. The dispatcher's flow control and the memory budget
    // bound these messages.
    if (message[0] === 'toWorker') return this.#channel.send(message);
    const endsRead = message[0] === 'readReply' || (message[0] === 'other' && message[1].session === 0);
    if (endsRead && this.#pendingReads > 0) this.releaseReads(1);
    if (this.#inFlight === IN_FLIGHT_MAX) this.#limits.wait(this);
    if (this.#inFlight > 0) this.#inFlight -= 1;
    if (this.#channel.backlogBytes < BACKLOG_BYTES_MAX) this.#channel.send(message);
    else countRefusal('native', 'tooMuchMemory');
  }

  /**
   * Called once a second. The idle timeout counts these calls instead of reading a clock, so that a client is not
   * disconnected because this process was paused, or because the member was too busy to read from it.
   */
  onSecond(): void {
    if (this.#hasIdleTimeout && !this.#limits.waiting.has(this)) this.#silentSeconds += 1;
    if (this.#silentSeconds > SILENT_SECONDS_MAX) return this.disconnect('tooSlow');
    this.#inFlight = 0;
    this.#sessionOpens = 0;
    this.releaseReads();
    this.#channel.resumeReading();
  }

  takeTurn(): void {
    this.#hasTurn = true;
    this.#turnWork = 0;
    this.#channel.resumeReading();
    this.#hasTurn = false;
  }

  disconnect(reason: RefusalReason): void {
    countRefusal('native', reason);
    this.#channel.close(null);
  }

  close(): void {
    this.#channel.flush();
    this.#channel.close(null);
  }

  #mayRead(): boolean {
    if (this.#inFlight >= IN_FLIGHT_MAX || this.#channel.backlogBytes >= BACKLOG_BYTES_MAX) return false;
    const isNext = this.#hasTurn || (this.#limits.waiting.size === 0 && this.#turnWork < WORK_PER_TURN);
    if (isNext && !this.isServerBusy) return true;
    this.#limits.wait(this);
    return false;
  }

  /** Counts a message against the limits. Returns false if it must be dropped. */
  #admit(message: ToMember): boolean {
    if (message[0] === 'cancel' || message[0] === 'toDispatcher' || message[0] === 'closeQueue') return true; // no reply
    this.#inFlight += 1;
    if (message[0] === 'read') {
      this.#inFlight += Math.floor(message[2].length / READ_BYTES);
      this.#pendingReads += 1;
      this.#limits.pendingReads += 1;
    }
    if (message[0] !== 'open') return true;
    this.#sessionOpens += 1;
    if (this.#sessionOpens <= SESSION_OPENS_PER_SECOND_MAX) return true;
    countRefusal('native', 'tooManyRequests');
    return false;
  }
}
