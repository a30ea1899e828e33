import type { Socket } from 'node:net';
import { Channel } from '../../runtimes/host/channel.ts';
import { countRefusal, type RefusalReason } from '../../runtimes/host/refusals.ts';
import { type Account, Accounts } from './accounts.ts';
import { FRAME_BYTES_MAX, isToMember, type ToClient, type ToMember } from './native-messages.ts';

/** Frames that are arriving and answers that are not taken yet hold so much memory, for all clients together. */
const HELD_BYTES_MAX = 512 * 1024 * 1024;
/** A client that has so much still to receive is neither heard nor sent more: it asks again, as for any message that is lost. */
const BACKLOG_BYTES_MAX = 8 * 1024 * 1024;
/** A client with so many requests unanswered is heard on when answers come, or in the next second, as some never do. */
const UNDER_WAY_MAX = 10_000;
/** The leader bounds the bytes of commands. A read counts once more for so many of its bytes, until the second is over. */
const READ_BYTES = 4_096;
/** A client needs one session, and each more may push another client's out of the table. */
const OPENINGS_PER_SECOND_MAX = 16;
/** A client sends a frame every second. This ends greetings and frames that never finish, and clients that are dead or never read. */
const SILENT_SECONDS_MAX = 30;

/** Holds what all connections of a native door share: its memory, and the line in which they wait while the member is busy. */
export class NativeLimits {
  readonly accounts: Accounts<NativeConnection> = new Accounts(HELD_BYTES_MAX, (connection) =>
    connection.cutOff('tooMuchMemory'),
  );
  readonly waiting: Set<NativeConnection> = new Set();

  wait(connection: NativeConnection): void {
    if (this.waiting.size === 0) setImmediate(() => this.#giveTurns());
    this.waiting.add(connection);
  }

  #giveTurns(): void {
    for (const connection of this.waiting) {
      if (connection.isMemberBusy()) return void setImmediate(() => this.#giveTurns());
      this.waiting.delete(connection);
      const isLast = this.waiting.size === 0;
      connection.takeTurn();
      if (isLast) return; // if it waits again, it has begun a new line
    }
  }
}

interface Listener {
  readonly isMemberBusy: () => boolean;
  /** What it throws closes the connection. */
  readonly onMessage: (message: ToMember) => void;
  readonly onClosed: () => void;
}

/** The member's end of a native connection. A client that asks too much is not read, so TCP makes it wait. */
export class NativeConnection {
  readonly isMemberBusy: () => boolean;
  readonly #channel: Channel<ToClient>;
  readonly #limits: NativeLimits;
  readonly #account: Account<NativeConnection>;
  #underWay = 0;
  #openings = 0;
  #silentSeconds = 0;
  #hasTurn = false;

  constructor(socket: Socket, limits: NativeLimits, { isMemberBusy, onMessage, onClosed }: Listener) {
    this.isMemberBusy = isMemberBusy;
    this.#limits = limits;
    this.#account = limits.accounts.open(this);
    this.#channel = new Channel(socket, {
      frameBytesMax: FRAME_BYTES_MAX,
      mayRead: () => this.#mayRead(),
      onHolding: (bytes) => this.#account.hold(bytes - this.#account.heldBytes),
      onMessages: (messages) => {
        if (!messages.every(isToMember)) throw new Error('a message is none of the native protocol');
        this.#silentSeconds = 0;
        for (const message of messages) if (this.#charge(message)) onMessage(message);
      },
      onClosed: (reason) => {
        if (reason !== null && reason !== socket.errored) countRefusal('native', 'malformed');
        limits.accounts.all.delete(this.#account);
        onClosed();
      },
    });
    socket.on('drain', () => limits.wait(this));
  }

  send(message: ToClient): void {
    if (this.#underWay === UNDER_WAY_MAX) this.#limits.wait(this);
    if (this.#underWay > 0) this.#underWay -= 1;
    if (this.#channel.backlogBytes < BACKLOG_BYTES_MAX) this.#channel.send(message);
    else countRefusal('native', 'tooMuchMemory');
  }

  /** Seconds are counted, and no clock is read: a pause of this process is not the client's fault, nor is its place in the line. */
  onSecond(): void {
    if (!this.#limits.waiting.has(this)) this.#silentSeconds += 1;
    if (this.#silentSeconds > SILENT_SECONDS_MAX) return this.cutOff('tooSlow');
    this.#underWay = 0;
    this.#openings = 0;
    this.#channel.readOn();
  }

  takeTurn(): void {
    this.#hasTurn = true;
    this.#channel.readOn();
    this.#hasTurn = false;
  }

  cutOff(reason: RefusalReason): void {
    countRefusal('native', reason);
    this.#channel.close(null);
  }

  close(): void {
    this.#channel.flush();
    this.#channel.close(null);
  }

  #mayRead(): boolean {
    if (this.#underWay >= UNDER_WAY_MAX || this.#channel.backlogBytes >= BACKLOG_BYTES_MAX) return false;
    if ((this.#hasTurn || this.#limits.waiting.size === 0) && !this.isMemberBusy()) return true;
    this.#limits.wait(this);
    return false;
  }

  /** Returns false for a message that is to be dropped. */
  #charge(message: ToMember): boolean {
    this.#underWay += message[0] === 'read' ? 1 + Math.floor(message[2].length / READ_BYTES) : 1;
    if (message[0] !== 'open') return true;
    this.#openings += 1;
    if (this.#openings <= OPENINGS_PER_SECOND_MAX) return true;
    countRefusal('native', 'tooManyRequests');
    return false;
  }
}
