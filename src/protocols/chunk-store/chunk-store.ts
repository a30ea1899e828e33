/**
 * A file store after "The Google File System" (Ghemawat, Gobioff and Leung, 2003). A master keeps the metadata in a log,
 * and chunkservers keep the data.
 *   1. The master splits a file into chunks, and sends three pieces of each chunk to three chunkservers.
 *   2. Once all pieces are on disk, it logs the file's chunk handles. Only then is the file visible.
 *   3. A read asks for all pieces, and completes as soon as enough of each chunk have arrived.
 * Reads therefore succeed with one chunkserver down. A crash of the master aborts the operations in progress, and the
 * client must retry them.
 */

import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import { Process } from '../../kernel/process.ts';
import { CODINGS, type Piece } from './coding.ts';

/** Identifies a piece. A chunk's handle is the hash of its contents, so a late or repeated write changes nothing. */
interface Name {
  readonly handle: string;
  readonly piece: number;
}

interface StoredPiece {
  readonly name: Name;
  readonly content: Piece;
}

type Message =
  | { readonly type: 'store'; readonly file: string; readonly text: string }
  | { readonly type: 'fetch'; readonly file: string }
  | ({ readonly type: 'keep' } & StoredPiece)
  | { readonly type: 'kept'; readonly name: Name }
  | { readonly type: 'give'; readonly name: Name }
  | ({ readonly type: 'given' } & StoredPiece);

const PIECES = 3;
const CHUNK = /.{1,1000}/gsu;
const RETRY_MS = 100;

export function keyOf({ handle, piece }: Name): string {
  return `${handle} ${piece}`;
}

export function piecesOf(handle: string): Name[] {
  return Array.from({ length: PIECES }, (_, piece) => ({ handle, piece }));
}

/** Throws a RangeError unless each piece of a chunk can have its own server. */
export function checkServers(servers: readonly Address[]): void {
  if (servers.length < PIECES || new Set(servers).size !== servers.length) {
    throw new RangeError(`a chunk store needs at least ${PIECES} distinct chunkservers: got [${servers.join(', ')}]`);
  }
}

/** Stores pieces on its disk, and knows nothing of files. */
export class ChunkServer extends Process<Message, never, StoredPiece> {
  pieces: Map<string, Piece> = new Map();

  override onRecord({ name, content }: StoredPiece): void {
    this.pieces.set(keyOf(name), content);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'keep') {
      const { name, content } = message;
      this.onRecord({ name, content });
      this.persist({ name, content });
      this.send(from, { type: 'kept', name });
    } else if (message.type === 'give') {
      const content = this.pieces.get(keyOf(message.name));
      if (content !== undefined) this.send(from, { type: 'given', name: message.name, content });
    }
  }
}

export interface Fetched {
  readonly file: string;
  readonly text: string;
}

interface Metadata {
  readonly file: string;
  readonly handles: readonly string[];
  /** The hash of the whole file. */
  readonly checksum: string;
}

export interface Write {
  readonly metadata: Metadata;
  readonly unacknowledged: Map<string, StoredPiece>;
}

/** The master. It also does the work of the paper's client library. */
export class FileService extends Process<Message, 'again', Metadata, Fetched> {
  /** @internal */
  files: Map<string, Metadata> = new Map();
  /** Writes in progress, by file. @internal */
  writes: Map<string, Write> = new Map();
  /** Reads in progress: the pieces that have arrived, by file. A read waits until its file exists. @internal */
  reads: Map<string, Map<string, Piece>> = new Map();
  /** The last completed read of each file, with the checksum that the file had then. @internal */
  fetched: Map<string, { readonly text: string; readonly checksum: string }> = new Map();
  /** Whether any metadata came from the log. @internal */
  hasRecovered = false;
  /** @internal */
  readonly servers: readonly Address[];
  /** @internal */
  readonly coding: keyof typeof CODINGS;

  constructor(servers: readonly Address[], coding: keyof typeof CODINGS) {
    super();
    checkServers(servers);
    this.servers = servers;
    this.coding = coding;
  }

  override onRecord(metadata: Metadata): void {
    this.files.set(metadata.file, metadata);
    this.hasRecovered = true;
  }

  override onMessage(_from: Address, message: Message): void {
    switch (message.type) {
      case 'store':
        this.store(message.file, message.text);
        break;
      case 'kept':
        this.onKept(message.name);
        break;
      case 'fetch':
        this.reads.set(message.file, new Map());
        this.continueRead(message.file);
        break;
      case 'given':
        this.onGiven(message);
        break;
      default:
        break;
    }
  }

  override onTimer(): void {
    for (const write of this.writes.values()) this.sendPieces(write);
    for (const file of this.reads.keys()) this.continueRead(file);
  }

  /** The pieces of a chunk are on consecutive servers. */
  serverOf({ handle, piece }: Name): Address {
    const server = this.servers[(Number.parseInt(handle.slice(0, 6), 16) + piece) % this.servers.length];
    assert(server !== undefined, `chunk ${handle} has no server`);
    return server;
  }

  protected isStored({ unacknowledged }: Write): boolean {
    return unacknowledged.size === 0;
  }

  private store(file: string, text: string): void {
    const unacknowledged = new Map<string, StoredPiece>();
    const handles = (text.match(CHUNK) ?? ['']).map((chunk) => {
      const handle = hashHex(chunk);
      for (const [piece, content] of CODINGS[this.coding].split(chunk).entries()) {
        unacknowledged.set(keyOf({ handle, piece }), { name: { handle, piece }, content });
      }
      return handle;
    });
    const write = { metadata: { file, handles, checksum: hashHex(text) }, unacknowledged };
    this.writes.set(file, write);
    this.sendPieces(write);
  }

  private sendPieces({ unacknowledged }: Write): void {
    for (const piece of unacknowledged.values()) this.send(this.serverOf(piece.name), { type: 'keep', ...piece });
    this.setTimer('again', RETRY_MS);
  }

  private onKept(name: Name): void {
    for (const [file, write] of this.writes) {
      write.unacknowledged.delete(keyOf(name));
      if (!this.isStored(write)) continue;
      this.writes.delete(file);
      this.files.set(file, write.metadata);
      this.persist(write.metadata);
      this.continueRead(file);
    }
  }

  /** Requests every piece that has not arrived, because any one server may be down. */
  private continueRead(file: string): void {
    const [arrived, metadata] = [this.reads.get(file), this.files.get(file)];
    if (arrived === undefined || metadata === undefined) return;
    const missing = metadata.handles.flatMap(piecesOf).filter((name) => !arrived.has(keyOf(name)));
    for (const name of missing) this.send(this.serverOf(name), { type: 'give', name });
    this.setTimer('again', RETRY_MS);
  }

  private onGiven({ name, content }: StoredPiece): void {
    const coding = CODINGS[this.coding];
    for (const [file, arrived] of this.reads) {
      const metadata = this.files.get(file);
      if (metadata === undefined) continue;
      arrived.set(keyOf(name), content);
      const pieces = (handle: string): (Piece | undefined)[] =>
        piecesOf(handle).map((each) => arrived.get(keyOf(each)));
      const isReadable = (handle: string): boolean => pieces(handle).filter(Boolean).length >= coding.piecesNeeded;
      if (!metadata.handles.every(isReadable)) continue;
      const text = metadata.handles.map((handle) => coding.join(pieces(handle))).join('');
      this.reads.delete(file);
      this.fetched.set(file, { text, checksum: metadata.checksum });
      this.output({ file, text });
    }
  }
}
