import { readFile } from 'node:fs/promises';
import type { NodeId } from '../../../kernel/address.ts';
import { describeMismatch } from '../../../kernel/data/stored.ts';
import { isError, isMissing, isOutOfDescriptors, replaceDurably } from '../disk.ts';
import { DirectoryError } from './directory.ts';
import { continuesFrom, type IncarnationHistory, type LastSeen, lastSeenV4 } from './incarnations.ts';

interface MutableLastSeen extends LastSeen {
  walBatches: number; // updated in place, because it can change with every message
}

type Replace = (file: string, text: string) => Promise<void> | void;

const SAVE_DELAY_MS = 1_000;

/**
 * The last seen incarnation of each peer, saved in peers.json. A peer that returns with less data may have forgotten
 * promises and votes, and a quorum that includes it could contradict an earlier one, so it is refused. See
 * incarnations.ts.
 */
export class KnownPeers {
  readonly #file: string;
  readonly #lastSeen: Map<NodeId, MutableLastSeen>;
  readonly #onFailed: (error: Error) => void;
  readonly #replace: Replace;
  #writing: Promise<void> = Promise.resolve();
  #isSaved = true;
  #isClosed = false;
  #timer: NodeJS.Timeout | null = null;

  private constructor(
    file: string,
    lastSeenByNode: Map<NodeId, MutableLastSeen>,
    onFailed: (error: Error) => void,
    replace: Replace,
  ) {
    this.#file = file;
    this.#lastSeen = lastSeenByNode;
    this.#onFailed = onFailed;
    this.#replace = replace;
  }

  /** @throws DirectoryError if the file exists but is malformed */
  static async open(
    file: string,
    onFailed: (error: Error) => void,
    replace: Replace = replaceDurably,
  ): Promise<KnownPeers> {
    let text: string;
    try {
      text = await readFile(file, 'utf8');
    } catch (error) {
      if (isMissing(error)) return new KnownPeers(file, new Map(), onFailed, replace);
      throw error;
    }
    return new KnownPeers(file, parse(file, text), onFailed, replace);
  }

  lastSeen(node: NodeId): LastSeen | null {
    return this.#lastSeen.get(node) ?? null;
  }

  /**
   * Records a peer's current incarnation, once the peer has shown that it accepted the handshake. If the incarnation has
   * changed, starts saving peers.json. Returns false if another incarnation has superseded it since the handshake.
   */
  recordIncarnation(node: NodeId, history: IncarnationHistory): boolean {
    const lastSeen = this.#lastSeen.get(node);
    if (lastSeen !== undefined && !continuesFrom(history, lastSeen)) return false;
    const { starts, incarnations } = history;
    const current = incarnations.at(-1);
    if (current === undefined || lastSeen?.incarnation === current.name) return true;
    this.#lastSeen.set(node, { starts, incarnation: current.name, walBatches: current.walBatches });
    this.#isSaved = false;
    this.save();
    return true;
  }

  /** Records a peer's log batch count. It is saved within a second, or sooner if the connection is lost. */
  recordProgress(node: NodeId, walBatches: number): void {
    const lastSeen = this.#lastSeen.get(node);
    if (lastSeen === undefined || walBatches <= lastSeen.walBatches) return;
    lastSeen.walBatches = walBatches;
    this.#saveSoon();
  }

  #saveSoon(): void {
    this.#isSaved = false;
    this.#timer ??= setTimeout(() => this.save(), SAVE_DELAY_MS).unref();
  }

  save(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#isSaved) return;
    this.#isSaved = true;
    const stored = Array.from(this.#lastSeen, ([node, lastSeen]) => [node, lastSeenV4.save(lastSeen)]);
    const text = `${JSON.stringify(Object.fromEntries(stored), null, 2)}\n`;
    this.#writing = this.#writing.then(() => this.#replace(this.#file, text)).catch((error) => this.#onNotSaved(error));
  }

  #onNotSaved(error: Error): void {
    if (isError(error, 'directoryLost')) return; // the node reports a lost directory itself
    if (isOutOfDescriptors(error) && !this.#isClosed) this.#saveSoon();
    this.#onFailed(error);
  }

  /** Saves pending changes and waits until they are durable. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.save();
    return this.#writing;
  }
}

function parse(file: string, text: string): Map<NodeId, MutableLastSeen> {
  const lastSeenByNode = new Map<NodeId, MutableLastSeen>();
  for (const [node, lastSeen] of Object.entries(parseObject(text) ?? refuse(file, 'it is not a JSON object'))) {
    const mismatch = lastSeenV4.check(lastSeen, 'refuse');
    if (mismatch !== null) refuse(file, `for peer "${node}", ${describeMismatch(mismatch)}`);
    lastSeenByNode.set(node, lastSeenV4.load(lastSeen));
  }
  return lastSeenByNode;
}

function parseObject(text: string): object | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' ? value : null;
  } catch {
    return null;
  }
}

function refuse(file: string, problem: string): never {
  const message =
    `the list of known peers in "${file}" is damaged. Restore that file from a backup, or delete it if you are sure ` +
    `that no member has lost data (${problem})`;
  throw new DirectoryError('directoryFormat', message);
}
