import { assert } from '../../../kernel/assert.ts';
import { unpooled } from '../../../kernel/data/unpooled.ts';
import { afterPrefix, DamagedRowError, lostRowError, type Storage } from '../../../kernel/storage/storage.ts';
import type { StoreLimits } from '../limits.ts';
import type { NodeKeys } from './node-keys.ts';
import { BEGINNING, decodeNode, decodePartialLeaf, encodedLeafOf, encodeNode, isLeafRow, leafOf } from './node-rows.ts';
import { WriteMeter } from './write-meter.ts';

/** Pseudo-revision for reading the newest state, including the writes of a partly executed transaction. */
export const LATEST: number = Number.POSITIVE_INFINITY;

/** Sort key of the index: by key, then by revision. */
export interface Position {
  readonly key: string;
  readonly modRevision: number;
}

/** Index entry for one write to a key. The value is in the data row at `(modRevision, sub)`. */
export interface Version extends Position {
  /** Position of the write within its transaction. */
  readonly sub: number;
  readonly createRevision: number;
  /** Number of writes to the key since it was created, or 0 for a tombstone. */
  readonly version: number;
  readonly lease: bigint;
  /** Revision of the key's next version, or 0 if this is the newest. `Infinity` would need a heap-allocated number. */
  replacedAt: number;
  /** Size of the data row, which spares a compaction from reading it. It is not saved, and 0 or absent if unknown. */
  readonly rowBytes?: number;
}

/**
 * Entry of an inner node. Its subtree holds the versions from this entry's `(key, modRevision)` up to, but excluding,
 * that of the next entry.
 */
export interface Child extends Position {
  readonly id: number;
  /** Number of keys in the subtree that currently exist. */
  live: number;
  /** Null while the node is not loaded from the storage. */
  node: Node | EncodedLeaf | null;
}

interface Items<Item extends Position> {
  readonly items: Item[];
  /** A packed copy of the key prefixes in `items`, which speeds up searches. */
  keys: NodeKeys;
  /** Whether the node has unsaved changes. Invariant: if a node is dirty, so are all of its ancestors. */
  isChanged: boolean;
  /** Value of `IndexNodes.period`, a coarse LRU clock, when the node was last used. */
  usedIn: number;
}

export interface Leaf extends Items<Version> {
  readonly type: 'leaf';
  /** Null unless the leaf is partial. A partial leaf is never attached to the tree. */
  rest: UndecodedVersions | null;
  /** Number of versions that were added or removed since the leaf was last saved. */
  changes: number;
  /** Whether a range or a count has used the leaf since it was decoded. */
  isScanned: boolean;
}

/** The versions that a partial leaf omits: those in `row` before the offset `start`, and from the offset `end` on. */
interface UndecodedVersions {
  readonly row: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** Prefix of the last key before `start`, as far as the decoded keys can share it. Needed for prefix compression. */
  readonly keyBefore: string;
  readonly versions: number;
}

export interface Inner extends Items<Child> {
  readonly type: 'inner';
}
export type Node = Leaf | Inner;

/** A leaf that is cached in its encoded form, because only single keys have been read from it or written to it. */
export interface EncodedLeaf extends Pick<Leaf, 'isChanged' | 'usedIn' | 'changes'> {
  readonly type: 'encoded';
  /** A change replaces these bytes and never modifies them, because the storage may share them. */
  row: Uint8Array;
}

/** The metadata needed to open a saved index, in addition to its nodes. */
export interface SavedIndex {
  readonly root: number;
  readonly nextNode: number;
  readonly size: number;
}

/** Share of `indexCacheNodes` that must be dirty before leaves are written through. */
const WRITE_THROUGH_SHARE = 1 / 2;
/** From this many changes between two flushes on, a leaf is cheaper to change decoded than in its row. */
const BUSY_LEAF_CHANGES = 3;
/** Share of `indexCacheNodes` that may stay decoded after a flush, however little these leaves were used. */
const KEPT_DECODED_SHARE = 1 / 32;
/** Number of dirty nodes that one write-back saves. */
const WRITE_BACK_NODES = 16;
/** Encoded leaves of this total size count as one node in the cache. */
const NODE_BYTES = 8 * 1024;
/** Memory of an encoded leaf, apart from its row. */
const ENCODED_LEAF_BYTES = 512;

/**
 * Stores and caches the nodes of the key index. Each node is one storage row. Recently used nodes and nodes with
 * unsaved changes stay in memory.
 *
 * Scattered writes change another leaf each, and a decoded leaf is about ten times the size of its row. So a change is
 * spliced into the leaf's row. A leaf is decoded only for a range, a split, a merge or a run of changes.
 *
 * The dirty nodes are bounded, whether or not they are decoded:
 *   1. Once there are many, a change to a clean leaf is written through to the storage, and counts towards the next flush.
 *   2. Splits, merges and runs of changes to one leaf still dirty nodes. Beyond `indexCacheNodes`, some are written back.
 * What is written, and when, never depends on which clean nodes are cached or which leaves are decoded (see `WriteMeter`).
 */
export class IndexNodes {
  readonly storage: Storage;
  readonly limits: StoreLimits;
  readonly meter: WriteMeter = new WriteMeter();
  root: Child;
  /** Number of nodes in the tree with `isChanged` set. */
  private dirtyNodes = 0;
  /** Id of the leaf that was last written through, or 0. */
  private writtenThrough = 0;
  /**
   * The partial leaf last decoded, cached for the removal that follows a lookup. Reset to null when any node is
   * encoded.
   */
  private partial: { readonly id: number; readonly key: string; readonly leaf: Leaf } | null = null;
  /** Id of the next new node. */
  private next: number;
  /**
   * Approximate LRU: a period ends after `indexCacheNodes` nodes were used, and the clean nodes not used in it are
   * evicted.
   */
  private period = 1;
  private usedInPeriod = 0;

  constructor(storage: Storage, saved: SavedIndex | null, limits: StoreLimits) {
    this.storage = storage;
    this.limits = limits;
    this.next = saved?.nextNode ?? 1;
    this.root =
      saved === null ? this.add(leafOf([]), 0) : { ...BEGINNING, id: saved.root, live: saved.size, node: null };
  }

  /** Returns a fully decoded node for a range or a count. A leaf then stays decoded for as long as it is cached. */
  get(child: Child): Node {
    const node = this.getWhole(child);
    if (node.type === 'leaf') node.isScanned = true;
    return node;
  }

  getWhole(child: Child): Node {
    const node = isDecoded(child.node) ? child.node : this.decode(child);
    if (node.usedIn !== this.period) this.noteUse(node);
    return node;
  }

  /** Like `getWhole`, but does not decode a leaf. */
  getForLookup(child: Child): Node | EncodedLeaf {
    if (child.node === null) {
      const row = this.readRow(child);
      child.node = isLeafRow(row) ? encodedLeafOf(unpooled(row)) : decodeNode(row);
    }
    const { node } = child;
    if (node.usedIn !== this.period) this.noteUse(node);
    return node;
  }

  /** Like `getWhole`, but may return a partial leaf, which has only the versions of `key` and the version after them. */
  getForKey(child: Child, key: string): Node {
    const node = this.getForLookup(child);
    if (node.type !== 'encoded') return node;
    if (node.changes >= BUSY_LEAF_CHANGES) return this.getWhole(child);
    if (this.partial?.id !== child.id || this.partial.key !== key)
      this.partial = { id: child.id, key, leaf: decodePartialLeaf(node.row, key) };
    return this.partial.leaf;
  }

  /** Returns a fully decoded node, marked as dirty. Its parent must be dirty. */
  getDirty(child: Child): Node {
    const node = this.getWhole(child);
    this.markDirty(node);
    if (node.type === 'leaf') node.changes += 1;
    return node;
  }

  /**
   * Returns a node in which to add or remove one version of `key`. It is either whole and dirty, or a leaf that will
   * need no split or merge and must be passed to `finishChange` after the change.
   */
  getForChange(child: Child, key: string): Node {
    if (isDecoded(child.node) && child.node.isChanged) return this.getDirty(child);
    const node = this.getForKey(child, key);
    if (node.type === 'inner' || node.isChanged) return this.getDirty(child);
    const size = node.items.length + (node.rest?.versions ?? 0);
    const keepsShape = size >= entriesMin(this.limits) + 1 && size < this.limits.indexNodeEntriesMax;
    return keepsShape ? node : this.getDirty(child);
  }

  /** Splices a partial leaf into its row. Then marks the leaf as dirty, or writes it through. */
  finishChange(child: Child, changed: Node): void {
    const leaf = child.node;
    assert(leaf !== null && leaf.type !== 'inner', 'a leaf must stay in memory while it is changed');
    if (leaf.type === 'encoded') leaf.row = this.encode(changed);
    if (leaf.isChanged || !this.writesThrough || child.id === this.writtenThrough) {
      this.markDirty(leaf);
      leaf.changes += 1;
      return;
    }
    this.writtenThrough = child.id;
    this.meter.onNodeWritten(child.id, this.writeRow(child, leaf).length);
  }

  private get writesThrough(): boolean {
    return this.dirtyNodes >= WRITE_THROUGH_SHARE * this.limits.indexCacheNodes;
  }

  /** Assigns an id to a new node, and returns the entry for its parent. */
  add(node: Node, live: number): Child {
    const { key, modRevision } = node.items[0] ?? BEGINNING;
    this.next += 1;
    this.markDirty(node);
    return { key, modRevision, id: this.next - 1, live, node };
  }

  remove({ id, node }: Child): void {
    if (node?.isChanged) this.dirtyNodes -= 1;
    this.storage.delete(nodeKey(id));
  }

  markDirty(node: Node | EncodedLeaf): void {
    if (node.isChanged) return;
    node.isChanged = true;
    this.dirtyNodes += 1;
    this.meter.onNodeDirtied();
  }

  /** Writes and evicts a few nodes if too many are dirty. Must not be called in the middle of a change to the tree. */
  writeBack(): void {
    if (this.dirtyNodes <= this.limits.indexCacheNodes) return;
    this.saveBelow(this.root, WRITE_BACK_NODES, (child, node, row) => {
      this.meter.onNodeWritten(child.id, row.length);
      if (node.type !== 'inner') child.node = null;
    });
  }

  /** Writes a bounded number of dirty nodes. Returns null if more may remain. */
  save(): SavedIndex | null {
    const { root } = this;
    const left = this.saveBelow(root, this.limits.indexSaveNodesPerStep, (child, node, row) => {
      child.node = node.type === 'leaf' && !this.staysDecoded(node) ? encodedLeafOf(row) : node;
      if (child.node.type !== 'inner') child.node.changes = 0;
      this.noteUse(child.node);
    });
    if (left === 0) return null;
    this.meter.onSaved();
    return { root: root.id, nextNode: this.next, size: root.live };
  }

  /** Evicts all clean nodes from memory. */
  trim(): void {
    this.partial = null;
    this.beginPeriod();
    this.evictBelow(this.root);
  }

  /** Returns whether a leaf that was just saved is worth the memory of its decoded form. */
  private staysDecoded({ isScanned, changes }: Leaf): boolean {
    if (isScanned || changes >= BUSY_LEAF_CHANGES) return true;
    return this.dirtyNodes < KEPT_DECODED_SHARE * this.limits.indexCacheNodes;
  }

  private beginPeriod(): void {
    this.period += 1;
    this.usedInPeriod = 0;
  }

  /** Writes at most `most` dirty nodes of a subtree, children first. Returns the unused part of that budget. */
  private saveBelow(child: Child, most: number, onSaved: OnSaved): number {
    const { node } = child;
    if (most === 0 || node === null || !node.isChanged) return most;
    let left = most;
    if (node.type === 'inner') for (const below of node.items) left = this.saveBelow(below, left, onSaved);
    if (left === 0) return 0;
    const row = this.writeRow(child, node);
    node.isChanged = false;
    this.dirtyNodes -= 1;
    onSaved(child, node, row);
    return left - 1;
  }

  private noteUse(node: Node | EncodedLeaf): void {
    node.usedIn = this.period;
    this.usedInPeriod += node.type === 'encoded' ? Math.min(1, (ENCODED_LEAF_BYTES + node.row.length) / NODE_BYTES) : 1;
    if (this.usedInPeriod < this.limits.indexCacheNodes) return;
    this.evictBelow(this.root);
    this.beginPeriod();
  }

  private evictBelow(child: Child): void {
    const { node } = child;
    if (node?.type === 'inner') for (const below of node.items) this.evictBelow(below);
    if (node?.isChanged === false && node.usedIn !== this.period) child.node = null;
  }

  /** Replaces a child's row, which may have unsaved changes, with the decoded node. */
  private decode(child: Child): Node {
    const encoded = child.node?.type === 'encoded' ? child.node : null;
    const node = decodeNode(encoded?.row ?? this.readRow(child));
    if (encoded !== null && node.type === 'leaf') {
      node.isChanged = encoded.isChanged;
      node.changes = encoded.changes;
    }
    child.node = node;
    return node;
  }

  private encode(node: Node): Uint8Array {
    this.partial = null;
    return encodeNode(node);
  }

  private readRow({ id }: Child): Uint8Array {
    const row = this.storage.get(nodeKey(id));
    if (row === undefined) throw lostRowError(`node ${id} of the key index`);
    return row;
  }

  private writeRow({ id }: Child, node: Node | EncodedLeaf): Uint8Array {
    const row = node.type === 'encoded' ? node.row : this.encode(node);
    this.storage.set(nodeKey(id), row);
    return row;
  }
}

type OnSaved = (child: Child, node: Node | EncodedLeaf, row: Uint8Array) => void;

function isDecoded(node: Child['node']): node is Node {
  return node !== null && node.type !== 'encoded';
}

/** Returns the number of entries below which a node is merged with a sibling, if both fit into one node. */
export function entriesMin({ indexNodeEntriesMax }: StoreLimits): number {
  return indexNodeEntriesMax / 4;
}

/**
 * Deletes at most `nodesMax` index rows from key `from` on, including damaged ones. Returns where to resume, or null if
 * done.
 */
export function clearNodes(storage: Storage, from: string, nodesMax: number): string | null {
  const keys: string[] = [];
  try {
    for (const [key] of storage.entries(from, afterPrefix(INDEX))) {
      keys.push(key);
      if (keys.length === nodesMax) break;
    }
  } catch (error) {
    if (!(error instanceof DamagedRowError)) throw error;
    keys.push(error.row);
  }
  for (const key of keys) storage.delete(key);
  const last = keys.at(-1);
  return last === undefined ? null : `${last}\0`;
}

/**
 * Key prefix of the index. The index is not replicated: each replica saves its own at a flush, or rebuilds it from the
 * data rows.
 */
export const INDEX = 'n';

function nodeKey(id: number): string {
  return `${INDEX}${id.toString(16).padStart(12, '0')}`;
}
