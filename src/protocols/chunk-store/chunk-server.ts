import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { CODINGS, type Piece } from './coding.ts';
import { type CopyOrder, keyOf, type Message, type Name, type StoredPiece } from './messages.ts';
import { type NumberedPiece, upgradeName } from './older-records.ts';

/** A copy is abandoned if the master has not repeated its order for this long. */
const COPY_TIMEOUT_MS = 500;

interface Timer {
  readonly type: 'abandon';
  readonly key: string;
}

interface Copy extends CopyOrder {
  readonly master: Address;
  /** The pieces that have arrived from the sources, by number. */
  readonly arrived: Map<number, Piece>;
}

/** Stores replicas on its disk, each with its version, and knows nothing of files. The master does all the retrying. */
export class ChunkServer extends Process<Message, Timer, StoredPiece | NumberedPiece> {
  /** The replicas, by key. */
  pieces: Map<string, StoredPiece> = new Map();
  /** Copies in progress, by the key of the replica that each will become. */
  copies: Map<string, Copy> = new Map();
  isDestroyed = false;

  override onRecord(record: StoredPiece | NumberedPiece): void {
    const name = upgradeName(record.name);
    this.pieces.set(keyOf(name), { name, content: record.content });
  }

  override onMessage(from: Address, message: Message): void {
    if (this.isDestroyed) return;
    switch (message.type) {
      case 'keep':
        this.keep(from, message);
        break;
      case 'give':
        this.give(from, message.name);
        break;
      case 'heartbeat':
        this.send(from, { type: 'report', keys: [...this.pieces.keys()].sort() });
        break;
      case 'copy':
        this.startCopy(from, message);
        break;
      case 'given':
        this.continueCopy(message);
        break;
      case 'delete':
        this.delete(message.keys);
        break;
      case 'destroy':
        this.delete([...this.pieces.keys()]);
        this.isDestroyed = true;
        break;
      default:
        break;
    }
  }

  override onTimer({ key }: Timer): void {
    this.copies.delete(key);
  }

  private keep(master: Address, { name, content }: StoredPiece): void {
    this.onRecord({ name, content });
    this.persist({ name, content });
    this.send(master, { type: 'kept', name });
  }

  private give(to: Address, name: Name): void {
    const stored = this.pieces.get(keyOf(name));
    if (stored !== undefined) this.send(to, { type: 'given', name, content: stored.content });
  }

  private startCopy(master: Address, { name, coding, sources }: CopyOrder): void {
    const key = keyOf(name);
    this.copies.set(key, { name, coding, sources, master, arrived: this.copies.get(key)?.arrived ?? new Map() });
    this.setTimer({ type: 'abandon', key }, COPY_TIMEOUT_MS);
    for (const source of sources) this.send(source.server, { type: 'give', name: source.name });
  }

  private continueCopy({ name: source, content }: StoredPiece): void {
    for (const [key, { name, coding, sources, master, arrived }] of this.copies) {
      if (!sources.some((each) => keyOf(each.name) === keyOf(source))) continue;
      arrived.set(source.piece, content);
      const chunk = CODINGS[coding].join(arrived);
      if (chunk === null) continue;
      this.copies.delete(key);
      this.cancelTimer({ type: 'abandon', key });
      this.keep(master, { name, content: CODINGS[coding].pieceOf(chunk, name.piece) });
    }
  }

  private delete(keys: readonly string[]): void {
    for (const key of keys) this.pieces.delete(key);
    this.checkpoint([...this.pieces.values()]);
  }
}
