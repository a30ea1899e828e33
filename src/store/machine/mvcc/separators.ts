/**
 * Removes deleted keys from the inner nodes of the key index, for a purge. A separator is a copy of the position at
 * which a leaf once began, and outlives that version. Each is raised to the position at which its leaf begins now, and
 * empty leaves, which have no such position, are removed.
 *
 * Invariant: an inner node's first entry has the position of the node's own entry, because a merge makes it a separator.
 * The entries above the first leaf stay at `BEGINNING`.
 */
import type { Child, IndexNodes, Inner, Position } from './index-nodes.ts';
import { NodeKeys } from './node-keys.ts';
import { BEGINNING } from './node-rows.ts';

/** Renews the separators of the leaf that holds `position`. Returns where to continue, or null after the last leaf. */
export function renewSeparators(nodes: IndexNodes, position: Position, onChange: () => void): Position | null {
  const { path, leaf, end } = descend(nodes, position);
  const isFirstLeaf = isAt(leaf, BEGINNING);
  if (isFirstLeaf && end === null) return null; // the only leaf stays, even if it is empty
  const [first] = nodes.getForKey(leaf, BEGINNING.key).items;
  if (first !== undefined && (isFirstLeaf || isAt(leaf, first))) return end;
  onChange();
  if (first === undefined) removeLeaf(nodes, path);
  else moveLowerBound(nodes, path, first);
  nodes.writeBack();
  return first === undefined ? position : end;
}

interface Descent {
  /** The index of the entry that was followed in each inner node, from the root down. */
  readonly path: readonly number[];
  readonly leaf: Child;
  /** Lower bound of the next leaf, or null for the last leaf. */
  readonly end: Position | null;
}

function descend(nodes: IndexNodes, position: Position): Descent {
  const path: number[] = [];
  let child = nodes.root;
  let end: Position | null = null;
  for (let node = nodes.getForLookup(child); node.type === 'inner'; node = nodes.getForLookup(child)) {
    const at = node.items.findLastIndex((item, index) => index === 0 || !isAfter(item, position));
    const next = node.items[at + 1];
    if (next !== undefined) end = { key: next.key, modRevision: next.modRevision };
    path.push(at);
    child = node.items[at] as Child;
  }
  return { path, leaf: child, end };
}

/** Makes `position` the lower bound of the leaf at `path`, and of each subtree that begins with that leaf. */
function moveLowerBound(nodes: IndexNodes, path: readonly number[], position: Position): void {
  const depth = path.findLastIndex((at) => at > 0);
  setLowerBound(nodes, dirtyNodeAt(nodes, path.slice(0, depth)), path[depth] as number, position);
}

function setLowerBound(nodes: IndexNodes, node: Inner, at: number, { key, modRevision }: Position): void {
  const child = { ...(node.items[at] as Child), key, modRevision };
  node.items[at] = child;
  node.keys = new NodeKeys(node.items);
  if (nodes.getForLookup(child).type === 'inner')
    setLowerBound(nodes, nodes.getDirty(child) as Inner, 0, { key, modRevision });
}

/** Removes an empty leaf, and the inner nodes that have nothing else below them. A neighbor takes over its range. */
function removeLeaf(nodes: IndexNodes, path: readonly number[]): void {
  const at = path.at(-1) as number;
  const parent = dirtyNodeAt(nodes, path.slice(0, -1));
  const removed = parent.keys.remove(at, parent.items) as Child;
  nodes.remove(removed);
  if (parent.items.length === 0) removeLeaf(nodes, path.slice(0, -1));
  else if (at === 0) setLowerBound(nodes, parent, 0, removed);
}

/** Returns the inner node at a path, after marking it and its ancestors as dirty. */
function dirtyNodeAt(nodes: IndexNodes, path: readonly number[]): Inner {
  let node = nodes.getDirty(nodes.root) as Inner;
  for (const at of path) node = nodes.getDirty(node.items[at] as Child) as Inner;
  return node;
}

function isAt(a: Position, b: Position): boolean {
  return a.modRevision === b.modRevision && a.key === b.key;
}

function isAfter(a: Position, b: Position): boolean {
  return a.key === b.key ? a.modRevision > b.modRevision : a.key > b.key;
}
