import { type StatsFs, statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import type { Room } from '../../protocols/index.ts';
import type { Log } from '../../runtimes/host/log.ts';

const LOOK_EVERY_MS = 100;
/** This much is kept for what frees room: the log of deletions, and the flush that takes them in. */
const RESERVE_BYTES = 64 * 1024 * 1024;
/** On a small disk it is less. */
const RESERVE_SHARE_MAX = 1 / 4;
/** Room has to grow by so much before there is enough again, or every write would change the answer. */
const ENOUGH = 1.25;
/** What is flushed at once takes no more of the room than this. */
const FLUSH_SHARE_MAX = 1 / 4;

const SHORT = { level: 'error', event: 'diskShort' } as const;
const ROOMY = { level: 'info', event: 'diskHasRoom' } as const;

/** Looks at the room on the disk of a member's data, and tells its replica. */
export class DiskRoom {
  /** The data may grow by so much before writes are refused. */
  spareBytes = 0;
  readonly #directory: string;
  readonly #onRoom: (room: Room) => void;
  readonly #onLog: Log;
  readonly #timer: NodeJS.Timeout;
  #isShort = false;

  constructor(directory: string, onRoom: (room: Room) => void, onLog: Log) {
    this.#directory = directory;
    this.#onRoom = onRoom;
    this.#onLog = onLog;
    this.#timer = setInterval(() => this.#look(), LOOK_EVERY_MS).unref();
    this.#tell(statfsSync(directory)); // before anybody can write
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #look(): Promise<void> {
    const disk = await statfs(this.#directory).catch(() => null); // whoever needs the disk finds out what is wrong with it
    if (disk !== null) this.#tell(disk);
  }

  #tell(disk: StatsFs): void {
    const left = disk.bavail * disk.bsize;
    const reserve = Math.min(RESERVE_BYTES, disk.blocks * disk.bsize * RESERVE_SHARE_MAX);
    const isShort = left < reserve * (this.#isShort ? ENOUGH : 1);
    if (isShort !== this.#isShort)
      this.#onLog(describe(this.#directory, left, isShort), { ...(isShort ? SHORT : ROOMY), leftBytes: left });
    this.#isShort = isShort;
    this.spareBytes = Math.max(0, left - reserve);
    this.#onRoom({ type: 'room', isShort, flushBytesMax: left * FLUSH_SHARE_MAX });
  }
}

function describe(directory: string, left: number, isShort: boolean): string {
  const room = `the disk of "${directory}" has ${Math.floor(left / 1e6)} MB left`;
  if (!isShort) return `${room}: that is enough again`;
  return `${room}: make room. Unless other members have some, writes are refused, but for deletions and compaction`;
}
