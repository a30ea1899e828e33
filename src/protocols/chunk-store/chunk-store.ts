import { type Address, Process } from '../../kernel/index.ts';
import { CODINGS, type Piece } from './coding.ts';

/** Names a piece of a chunk of a file. */
interface Name {
  readonly file: string;
  readonly chunk: number;
  readonly piece: number;
}

type Message =
  | { readonly type: 'store'; readonly file: string; readonly text: string }
  | { readonly type: 'fetch'; readonly file: string }
  | { readonly type: 'keep'; readonly name: Name; readonly content: Piece }
  | { readonly type: 'kept'; readonly name: Name }
  | { readonly type: 'give'; readonly name: Name }
  | { readonly type: 'given'; readonly name: Name; readonly content: Piece };

const keyOf = ({ file, chunk, piece }: Name): string => `${file} ${chunk} ${piece}`;

interface Kept {
  readonly name: Name;
  readonly content: Piece;
}

/** Keeps pieces on its disk, and knows nothing of files. */
export class ChunkServer extends Process<Message, never, Kept> {
  pieces: Map<string, Piece> = new Map();

  override onRecord({ name, content }: Kept): void {
    this.pieces.set(keyOf(name), content);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'keep') {
      const { name, content } = message;
      this.pieces.set(keyOf(name), content);
      this.persist({ name, content });
      this.send(from, { type: 'kept', name });
    }
    if (message.type !== 'give') return;
    const content = this.pieces.get(keyOf(message.name));
    if (content !== undefined) this.send(from, { type: 'given', name: message.name, content });
  }
}

export interface Fetched {
  readonly file: string;
  readonly text: string;
}

interface Question {
  readonly to: Address;
  readonly message: Message;
}

const CHUNK_LENGTH = 1_000;
const AGAIN_MS = 100;

/**
 * "The Google File System" (Ghemawat, Gobioff and Leung, 2003): one node knows which chunks a file has; they lie on others, each in
 * several pieces. A file is stored when all pieces are on disks, and is there again when enough of each chunk has come.
 */
export class FileService extends Process<Message, 'again', readonly [file: string, chunks: number], Fetched> {
  /** Each file that is stored has so many chunks. @internal */
  files: Map<string, number> = new Map();
  /** Each file that is being stored has so many. @internal */
  storing: Map<string, number> = new Map();
  /** @internal */
  unanswered: Map<string, Question> = new Map();
  /** @internal */
  wanted: Set<string> = new Set();
  /** @internal */
  come: Map<string, Piece> = new Map();
  /** Enough has come of these chunks, by file. @internal */
  chunks: Map<string, Map<number, string>> = new Map();
  /** @internal */
  fetched: Fetched[] = [];
  /** @internal */
  readonly servers: readonly Address[];
  /** @internal */
  readonly coding: keyof typeof CODINGS;

  constructor(servers: readonly Address[], coding: keyof typeof CODINGS) {
    super();
    this.servers = servers;
    this.coding = coding;
  }

  override onRecord([file, chunks]: readonly [file: string, chunks: number]): void {
    this.files.set(file, chunks);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'store') this.store(message.file, message.text);
    if (message.type === 'fetch') this.fetch(message.file);
    if (message.type === 'kept') this.onKept(message.name);
    if (message.type === 'given' && this.wanted.has(message.name.file)) this.onGiven(message.name, message.content);
  }

  override onTimer(): void {
    for (const { to, message } of this.unanswered.values()) this.send(to, message);
    if (this.unanswered.size > 0) this.setTimer('again', AGAIN_MS);
  }

  protected isStored(file: string): boolean {
    return ![...this.unanswered.keys()].some((key) => key.startsWith(`${file} `));
  }

  private store(file: string, text: string): void {
    const chunks = text.match(new RegExp(`.{1,${CHUNK_LENGTH}}`, 'gs')) ?? [''];
    this.storing.set(file, chunks.length);
    for (const [chunk, part] of chunks.entries()) {
      for (const [piece, content] of CODINGS[this.coding].split(part).entries()) {
        this.ask({ type: 'keep', name: { file, chunk, piece }, content });
      }
    }
  }

  private onKept(name: Name): void {
    const { file } = name;
    this.unanswered.delete(keyOf(name));
    const chunks = this.storing.get(file);
    if (chunks === undefined || !this.isStored(file)) return;
    this.storing.delete(file);
    this.files.set(file, chunks);
    this.persist([file, chunks]);
    if (this.wanted.has(file)) this.fetch(file);
  }

  /** Asks for all pieces at once, as one of the servers may be down. */
  private fetch(file: string): void {
    this.wanted.add(file);
    for (let chunk = 0; chunk < (this.files.get(file) ?? 0); chunk += 1) {
      for (let piece = 0; piece < 3; piece += 1) this.ask({ type: 'give', name: { file, chunk, piece } });
    }
  }

  private onGiven(name: Name, content: Piece): void {
    const { file, chunk } = name;
    this.unanswered.delete(keyOf(name));
    this.come.set(keyOf(name), content);
    const text = CODINGS[this.coding].join([0, 1, 2].map((piece) => this.come.get(keyOf({ file, chunk, piece }))));
    const chunks = this.chunks.get(file) ?? new Map<number, string>();
    if (text !== null) this.chunks.set(file, chunks.set(chunk, text));
    if (chunks.size === this.files.get(file)) this.finish(file, chunks);
  }

  private finish(file: string, chunks: ReadonlyMap<number, string>): void {
    const text = Array.from({ length: chunks.size }, (_, chunk) => chunks.get(chunk)).join('');
    this.wanted.delete(file);
    this.chunks.delete(file);
    for (const key of [...this.unanswered.keys()]) if (key.startsWith(`${file} `)) this.unanswered.delete(key);
    for (const key of [...this.come.keys()]) if (key.startsWith(`${file} `)) this.come.delete(key);
    this.fetched.push({ file, text });
    this.output({ file, text });
  }

  private ask(message: Extract<Message, { type: 'keep' | 'give' }>): void {
    const { chunk, piece } = message.name;
    const to = this.servers[(chunk + piece) % this.servers.length];
    if (to === undefined) return;
    if (this.unanswered.size === 0) this.setTimer('again', AGAIN_MS);
    this.unanswered.set(keyOf(message.name), { to, message });
    this.send(to, message);
  }
}
