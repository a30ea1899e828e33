import type { Storage } from '../../../kernel/storage/storage.ts';
import { justAfter, type Span } from '../../api/span.ts';
import { DEFAULT_STORE_LIMITS, type StoreLimits } from '../limits.ts';
import { type Interval, NO_REVISIONS, overlap, SubtreeRevisions } from './create-revisions.ts';
import { EmptySubtrees } from './empty-subtrees.ts';
import {
  type Child,
  type EncodedLeaf,
  entriesMin,
  IndexNodes,
  type Inner,
  LATEST,
  type Leaf,
  type Node,
  type Position,
  type SavedIndex,
  type Version,
} from './index-nodes.ts';
import { NodeKeys } from './node-keys.ts';
import { findInLeafRow, innerOf, leafOf } from './node-rows.ts';
import { renewSeparators } from './separators.ts';
import type { WriteMeter } from './write-meter.ts';

/**
 * A B+ tree of all versions, sorted by key and revision. Inner nodes count the live keys in each subtree, so ranges are
 * counted in logarithmic time. Nodes are loaded from the storage on demand and written by `save`, so start-up reads
 * only the root and unused keys take no memory.
 *
 * A key's versions are appended after its newest one and removed oldest first. So as long as a version exists, all of its
 * successors exist too, and a single descent finds the version that a reader sees.
 *
 * Ranges skip the subtrees that hold only deleted keys and old versions. So their cost depends on the live keys, and on
 * the writes after the revision that is read, but not on the history before it.
 */
export class KeyIndex {
  private readonly nodes: IndexNodes;
  private readonly empty: EmptySubtrees;
  private readonly created: SubtreeRevisions;
  /**
   * Cached path from the root to the newest version of `pathKey`, as the index in each inner node. A write that follows
   * a lookup of the same key reuses it instead of searching again.
   */
  private path: number[] = [];
  private pathKey: string | null = null;

  /**
   * Opens the saved index, or creates an empty one if `saved` is null.
   * @param savedRevision  at least the highest revision in the saved index. Reads below it skip no saved subtree.
   */
  constructor(
    storage: Storage,
    saved: SavedIndex | null,
    limits: StoreLimits = DEFAULT_STORE_LIMITS,
    savedRevision: number = LATEST,
  ) {
    this.nodes = new IndexNodes(storage, saved, limits);
    this.empty = new EmptySubtrees(saved === null ? 0 : savedRevision, limits.indexCacheNodes);
    this.created = new SubtreeRevisions(limits.indexCacheNodes);
  }

  get storage(): Storage {
    return this.nodes.storage;
  }

  get limits(): StoreLimits {
    return this.nodes.limits;
  }

  get meter(): WriteMeter {
    return this.nodes.meter;
  }

  /** Number of keys that currently exist. */
  get size(): number {
    return this.nodes.root.live;
  }

  /** Writes a bounded number of dirty nodes to the storage. Returns null if more may remain. */
  save(): SavedIndex | null {
    return this.nodes.save();
  }

  /** Evicts all clean nodes from memory. */
  trim(): void {
    this.nodes.trim();
  }

  /** Returns the version of a key that is visible at `revision`, or undefined if the key did not exist then. */
  find(key: string, revision: number): Version | undefined {
    const version = revision === LATEST ? this.findForWrite(key) : this.findForRead(key, revision);
    return version?.version === 0 ? undefined : version;
  }

  private findForRead(key: string, revision: number): Version | undefined {
    const { nodes } = this;
    let node = nodes.getForLookup(nodes.root);
    while (node.type === 'inner') node = nodes.getForLookup(node.items[childFor(node, key, revision)] as Child);
    return findInLeaf(node, key, revision);
  }

  /** Finds a key's newest version, and keeps the path for an `append`. */
  private findForWrite(key: string): Version | undefined {
    const { nodes, path } = this;
    const isKnown = key === this.pathKey;
    this.pathKey = null; // clear the cached path first, in case a damaged node throws
    let node = nodes.getForLookup(nodes.root);
    for (let depth = 0; node.type === 'inner'; depth += 1) {
      const at = isKnown ? (path[depth] as number) : childFor(node, key, LATEST);
      path[depth] = at;
      node = nodes.getForLookup(node.items[at] as Child);
    }
    this.pathKey = key;
    return findInLeaf(node, key, LATEST);
  }

  oldest(key: string): Version | undefined {
    let { leaf, end } = this.leafFor(key, -1, key);
    let at = after(leaf, key, -1);
    while (at === leaf.items.length && end !== null) {
      ({ leaf, end } = this.leafFor(end.key, end.modRevision, key));
      at = 0;
    }
    const version = leaf.items[at];
    return version?.key === key ? version : undefined;
  }

  /** Yields all versions, including tombstones, of `key` and of the keys above it. */
  *versionsFrom(key: string): Generator<Version> {
    for (let next: Position | null = { key, modRevision: -1 }; next !== null;) {
      const { leaf, end } = this.leafFor(next.key, next.modRevision);
      for (const version of leaf.items) if (version.key >= key) yield version;
      next = end;
    }
  }

  /** Yields the versions in a span that are visible at `revision`, in ascending or descending key order. */
  within(span: Span, revision: number, backward = false): Iterable<Version> {
    if (!span.single) return this.scan(span, revision, backward);
    const version = this.find(span.from, revision);
    return version === undefined ? [] : [version];
  }

  private *scan(span: Span, revision: number, backward: boolean): Iterable<Version> {
    for (let rest: Span | null = span; rest !== null;) {
      const found: Version[] = [];
      rest = this.findSome(rest, revision, backward, found);
      yield* found;
    }
  }

  /**
   * Appends one leaf's worth of visible versions to `found`. Returns the rest of the span, or null if it is exhausted.
   *
   * The number of calls that a span takes differs between replicas, because their trees differ in shape and in what can
   * be skipped. It must not affect replicated state: a step of a write counts the versions found, and never the calls.
   * @param wanted  if given, versions with other create revisions may be left out
   */
  findSome(span: Span, revision: number, backward: boolean, found: Version[], wanted?: Interval): Span | null {
    if (!span.single)
      return backward ? this.findLast(span, revision, found) : this.findFirst(span, revision, found, wanted);
    const version = this.find(span.from, revision);
    if (version !== undefined) found.push(version);
    return null;
  }

  /** Counts the keys in a span that currently exist, in logarithmic time. */
  count({ single, from, to }: Span): number {
    if (single) return Number(this.find(from, LATEST) !== undefined);
    return from < to ? this.rank(to) - this.rank(from) : 0;
  }

  /** Finds the key at position `rank` (from 0) in the sorted list of existing keys, and returns its newest version. */
  at(rank: number, child: Child = this.nodes.root): Version | undefined {
    const node = this.nodes.get(child);
    if (node.type === 'leaf') return node.items.filter((version) => liveIn(version) > 0)[rank];
    let before = 0;
    for (const item of node.items) {
      if (rank < before + item.live) return this.at(rank - before, item);
      before += item.live;
    }
    return undefined;
  }

  /** Adds the newest version of a key. */
  append(version: Version): void {
    if (this.pathKey !== version.key) this.findForWrite(version.key);
    const { nodes } = this;
    const { root } = nodes;
    const node = nodes.getDirty(root);
    this.empty.onAppend(version.modRevision);
    const size = root.live + this.insert(node, 0, version);
    this.setLive(root, size);
    if (isFull(node, version, this.limits))
      nodes.root = this.addNode(innerOf([root, this.split(root, node, version)]), size);
    nodes.writeBack();
  }

  /** Removes the oldest version of a key. */
  removeOldest(version: Version): void {
    this.pathKey = null;
    const { nodes } = this;
    const { root } = nodes;
    const node = nodes.getDirty(root);
    if (this.remove(node, version) > 0) this.setLive(root, root.live - 1);
    if (node.type === 'inner' && node.items.length === 1) {
      nodes.remove(root);
      nodes.root = node.items[0] as Child;
    }
    nodes.writeBack();
  }

  /** See `separators.ts`. */
  renewSeparators(position: Position, onChange: () => void): Position | null {
    this.pathKey = null;
    return renewSeparators(this.nodes, position, onChange);
  }

  private findFirst(span: Span, revision: number, found: Version[], wanted?: Interval): Span | null {
    const first = this.firstLeaf(span, revision, this.nodes.root, null, wanted);
    if (first === null) return null;
    const { from, to } = span;
    const { leaf, end } = first;
    const isLast = end === null || end.key >= to;
    const behind = isLast ? after(leaf, to, -1) : leaf.items.length;
    const { items, keys } = leaf;
    for (let at = (items[0]?.key ?? '') >= from ? 0 : after(leaf, from, -1); at < behind;) {
      const next = keys.endOfKey(at, items);
      const version = items[lastThrough(items, at, next, revision)] as Version;
      if (isVisible(version, revision)) found.push(version);
      at = next;
    }
    if (isLast) return null;
    // Continue at the next leaf. If it starts with a version newer than `revision`, all remaining versions of that key
    // are newer too, so skip to the next key.
    return { single: false, from: end.modRevision > revision ? justAfter(end.key) : end.key, to };
  }

  private findLast(span: Span, revision: number, found: Version[]): Span | null {
    const last = this.lastLeaf(span, revision, this.nodes.root, null);
    if (last === null) return null;
    const { from, to } = span;
    const { leaf, begin } = last;
    const first = after(leaf, from, -1);
    for (let at = after(leaf, to, -1) - 1; at >= first; at -= 1) {
      const version = leaf.items[at] as Version;
      if (isVisible(version, revision)) found.push(version);
    }
    if (begin === null || begin.key < from) return null;
    const earlier = begin.modRevision > revision ? this.find(begin.key, revision) : undefined;
    if (earlier !== undefined) found.push(earlier);
    return { single: false, from, to: begin.key };
  }

  /** Returns the first leaf of a subtree that may hold a visible version in the span. The subtree ends at `end`. */
  private firstLeaf(
    span: Span,
    revision: number,
    child: Child,
    end: Position | null,
    wanted?: Interval,
  ): LeafWithEnd | null {
    if (this.empty.isEmptyAt(child, revision)) return null;
    if (wanted && !overlap(wanted, this.created.get(child, revision))) return null;
    const node = this.nodes.get(child);
    if (node.type === 'leaf') {
      if (wanted) this.created.setLeaf(child, revision, node.items);
      return { leaf: node, end };
    }
    for (let at = childFor(node, span.from, revision); ; at += 1) {
      const next = node.items[at + 1];
      const first = this.firstLeaf(span, revision, node.items[at] as Child, next ?? end, wanted);
      if (first !== null) return first;
      if (next === undefined || next.key >= span.to) break;
    }
    if (wanted) this.created.setInner(child, revision, this.createdBelow(node, revision));
    return null;
  }

  private createdBelow({ items }: Inner, revision: number): Interval[] {
    return items.map((child) =>
      this.empty.isEmptyAt(child, revision) ? NO_REVISIONS : this.created.get(child, revision),
    );
  }

  /** Returns the last leaf of a subtree that may hold a visible version in the span. The subtree starts at `begin`. */
  private lastLeaf(span: Span, revision: number, child: Child, begin: Position | null): LeafWithBegin | null {
    if (this.empty.isEmptyAt(child, revision)) return null;
    const node = this.nodes.get(child);
    if (node.type === 'leaf') return { leaf: node, begin };
    for (let at = childFor(node, span.to, -1); ; at -= 1) {
      const below = node.items[at] as Child;
      const last = this.lastLeaf(span, revision, below, at === 0 ? begin : below);
      if (last !== null || at === 0 || below.key < span.from) return last;
    }
  }

  /**
   * Returns the leaf that would hold the newest version of `key` up to `revision`.
   * @param onlyKey  if given, the result may be a partial leaf for this key
   */
  private leafFor(key: string, revision: number, onlyKey?: string): LeafWithEnd {
    let end: Position | null = null;
    let node = this.nodes.get(this.nodes.root);
    while (node.type === 'inner') {
      const at = childFor(node, key, revision);
      end = node.items[at + 1] ?? end;
      const child = node.items[at] as Child;
      node = onlyKey === undefined ? this.nodes.get(child) : this.nodes.getForKey(child, onlyKey);
    }
    return { leaf: node, end };
  }

  private addNode(node: Node, live: number): Child {
    const child = this.nodes.add(node, live);
    this.empty.onChange(child);
    return child;
  }

  private setLive(child: Child, live: number): void {
    child.live = live;
    this.created.onChange(child);
    this.empty.onChange(child);
  }

  /** Counts the current keys that are less than `key`. */
  private rank(key: string): number {
    let rank = 0;
    let child = this.nodes.root;
    let node = this.nodes.get(child);
    while (node.type === 'inner') {
      const at = childFor(node, key, -1);
      const { items } = node;
      // Sum the counts from whichever end of the node is closer.
      if (at <= items.length >>> 1) for (let left = 0; left < at; left += 1) rank += (items[left] as Child).live;
      else {
        rank += child.live;
        for (let right = at; right < items.length; right += 1) rank -= (items[right] as Child).live;
      }
      child = items[at] as Child;
      node = this.nodes.get(child);
    }
    const end = after(node, key, -1);
    if (end === node.items.length) return rank + child.live;
    for (let at = 0; at < end; at += 1) rank += liveIn(node.items[at]);
    return rank;
  }

  /**
   * Inserts along `path`, and returns the change in the number of live keys. The caller splits the node if it
   * overflows.
   */
  private insert(node: Node, depth: number, version: Version): number {
    if (node.type === 'inner') {
      const at = this.path[depth] as number;
      const child = node.items[at] as Child;
      // A long key can fill a leaf that has few entries.
      const below = isLong(version.key) ? this.nodes.getDirty(child) : this.nodes.getForChange(child, version.key);
      const added = this.insert(below, depth + 1, version);
      this.setLive(child, child.live + added);
      if (!below.isChanged) this.nodes.finishChange(child, below);
      else if (isFull(below, version, this.limits)) {
        const right = this.split(child, below, version);
        node.keys.insert(at + 1, right, node.items);
      }
      return added;
    }
    const at = after(node, version.key, LATEST);
    const newest = node.keys.before(at, version.key, node.items);
    node.keys.insert(at, version, node.items);
    if (newest === undefined) return liveIn(version);
    const before = liveIn(newest);
    newest.replacedAt = version.modRevision;
    return liveIn(version) - before;
  }

  /**
   * Splits a node: moves its upper half to a new right sibling. If `added` is the node's last item, moves only the last
   * two items, so that inserts in ascending order leave full leaves behind.
   */
  private split(left: Child, node: Node, added: Version): Child {
    this.pathKey = null;
    const { items } = node;
    const isAscending = items.at(-1) === added;
    const middle = splitPoint(items, isAscending ? items.length - 2 : undefined);
    const keys = node.keys.slice(middle, node.items.slice(middle));
    const right =
      node.type === 'leaf' ? leafOf(node.items.splice(middle), keys) : innerOf(node.items.splice(middle), keys);
    node.keys = node.keys.slice(0, node.items);
    if (node.type === 'leaf' && right.type === 'leaf') {
      right.changes = node.changes;
      if (isAscending) node.changes = 0; // later inserts go to the right, so this half need not stay decoded
    }
    const live = liveBelow(right);
    this.setLive(left, left.live - live);
    return this.addNode(right, live);
  }

  /** Removes a key's oldest version from a subtree. Returns 1 if that version was live, otherwise 0. */
  private remove(node: Node, version: Version): number {
    if (node.type === 'leaf') {
      const at = after(node, version.key, -1);
      return liveIn(node.keys.remove(at, node.items));
    }
    const at = childFor(node, version.key, version.modRevision);
    const child = node.items[at] as Child;
    const below = this.nodes.getForChange(child, version.key);
    const fewer = this.remove(below, version);
    if (fewer > 0) this.setLive(child, child.live - fewer);
    if (!below.isChanged) this.nodes.finishChange(child, below);
    else if (below.items.length < entriesMin(this.limits) && !this.mergeAt(node, at)) this.mergeAt(node, at - 1);
    return fewer;
  }

  /** Merges the child at `at` with its right sibling if both exist and fit into one node. Returns whether it did. */
  private mergeAt({ items, keys }: Inner, at: number): boolean {
    const [left, right] = [items[at], items[at + 1]];
    if (left === undefined || right === undefined) return false;
    const from = this.nodes.getWhole(right);
    // load this node last, because loading another could evict it before it is marked dirty
    const into = this.nodes.getWhole(left);
    const mergedMax = (this.limits.indexNodeEntriesMax * 3) / 4;
    if (into.items.length + from.items.length > mergedMax) return false; // cheap check first, since `weigh` reads every key
    if (weigh(into.items) + weigh(from.items) > mergedMax) return false;
    this.nodes.markDirty(into);
    (into.items as Position[]).push(...from.items);
    into.keys = new NodeKeys(into.items);
    this.setLive(left, left.live + right.live);
    this.nodes.remove(right);
    keys.remove(at + 1, items);
    return true;
  }
}

interface LeafWithBegin {
  readonly leaf: Leaf;
  /** Lower bound of the leaf, or null for the first leaf. */
  readonly begin: Position | null;
}

interface LeafWithEnd {
  readonly leaf: Leaf;
  /** Lower bound of the next leaf, or null for the last leaf. */
  readonly end: Position | null;
}

/** Every 256 bytes of a key count as one more entry in its node. */
const LONG_KEY_BITS = 8;
/** A node with at most this many items is never split, so that long keys do not make the tree deep. */
const ITEMS_MIN = 8;

/** Returns the index of the first item after all versions of `key` up to `revision`. */
function after({ keys, items }: Node, key: string, revision: number): number {
  if (revision < 0) return keys.countBelow(key, items);
  let count = keys.countThrough(key, items);
  if (revision === LATEST) return count;
  for (; count > 0; count -= 1) {
    const last = items[count - 1] as Position;
    if (last.modRevision <= revision || last.key !== key) break;
  }
  return count;
}

/**
 * Among the versions of one key in `[from, to)`, returns the index of the last one up to `revision`, or `from` if there
 * is none.
 */
function lastThrough(items: readonly Position[], from: number, to: number, revision: number): number {
  if ((items[to - 1] as Position).modRevision <= revision) return to - 1;
  let at = from;
  while (at + 1 < to && (items[at + 1] as Position).modRevision <= revision) at += 1;
  return at;
}

function findInLeaf(leaf: Leaf | EncodedLeaf, key: string, revision: number): Version | undefined {
  if (leaf.type === 'encoded') return findInLeafRow(leaf.row, key, revision);
  return leaf.keys.before(after(leaf, key, revision), key, leaf.items);
}

function childFor(node: Inner, key: string, revision: number): number {
  return Math.max(0, after(node, key, revision) - 1);
}

/**
 * Returns whether a node must be split after an insert. Long keys count as several entries, but adding them up reads
 * every key, so that is done only if the inserted key is long. Otherwise only the number of items is checked.
 */
function isFull({ items }: Node, { key }: Position, { indexNodeEntriesMax }: StoreLimits): boolean {
  const weight = isLong(key) ? weigh(items) : items.length;
  return weight > indexNodeEntriesMax && items.length > ITEMS_MIN && splitPoint(items) > 0;
}

function isLong(key: string): boolean {
  return key.length >>> LONG_KEY_BITS > 0;
}

function weigh(items: readonly Position[]): number {
  let weight = items.length;
  for (const { key } of items) weight += key.length >>> LONG_KEY_BITS;
  return weight;
}

/**
 * Returns the index at which to split, or 0 if there is none. Items with the same key and revision must stay in one
 * node.
 */
function splitPoint(items: readonly Position[], wanted: number = items.length >>> 1): number {
  let middle = wanted;
  while (middle > 0 && isSamePosition(items[middle], items[middle - 1])) middle -= 1;
  return middle;
}

function isSamePosition(a: Position | undefined, b: Position | undefined): boolean {
  return a?.modRevision === b?.modRevision && a?.key === b?.key;
}

function isVisible({ modRevision, replacedAt, version }: Version, revision: number): boolean {
  return version !== 0 && modRevision <= revision && (replacedAt === 0 || revision < replacedAt);
}

/** Returns 1 if this is the current version of an existing key, otherwise 0. */
function liveIn(version: Version | undefined): number {
  return Number(version !== undefined && version.replacedAt === 0 && version.version !== 0);
}

function liveBelow(node: Node): number {
  let live = 0;
  if (node.type === 'leaf') for (const version of node.items) live += liveIn(version);
  else for (const child of node.items) live += child.live;
  return live;
}
