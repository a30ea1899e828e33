/** Converts the nodes of the key index to and from their storage rows. */
import { joinByteString } from '../../api/byte-string.ts';
import * as wire from '../../api/wire.ts';
import type { Child, EncodedLeaf, Inner, Leaf, Node, Position, Version } from './index-nodes.ts';
import { commonBytes, NodeKeys } from './node-keys.ts';

/** A position before all versions. */
export const BEGINNING: Position = { key: '', modRevision: -1 };

/** First byte of a leaf's row. */
const LEAF_FLAG = 1;
/** Number of varints that follow the key of a version. */
const VERSION_FIELDS = 6;

export function leafOf(items: Version[], keys: NodeKeys = new NodeKeys(items)): Leaf {
  return { type: 'leaf', items, keys, rest: null, isChanged: false, usedIn: 0, changes: 0, isScanned: false };
}

export function encodedLeafOf(row: Uint8Array): EncodedLeaf {
  return { type: 'encoded', row, isChanged: false, usedIn: 0, changes: 0 };
}

export function innerOf(items: Child[], keys: NodeKeys = new NodeKeys(items)): Inner {
  return { type: 'inner', items, keys, isChanged: false, usedIn: 0 };
}

/**
 * Encodes a node as varints: a leaf flag, then the fields of each item. Keys are prefix-compressed against the previous
 * key. The code runs from the last field to the first, because the wire writer fills its buffer backwards.
 *
 * The row has a buffer of its own. In the shared pool, the data rows beside it would keep it in memory until the next
 * flush, even after a later change has replaced it.
 */
export function encodeNode(node: Node): Uint8Array {
  wire.beginWriting();
  if (node.type === 'leaf' && node.rest !== null) {
    const { row, start, end, keyBefore } = node.rest;
    wire.writeRaw(row.subarray(end));
    writeItems(node, keyBefore);
    wire.writeRaw(row.subarray(0, start));
  } else {
    writeItems(node, '');
    wire.writeInteger(node.type === 'leaf' ? LEAF_FLAG : 0);
  }
  return wire.copyWritten();
}

function writeItems({ items, keys }: Node, keyBefore: string): void {
  for (let at = items.length - 1; at >= 0; at -= 1) {
    const item = items[at] as Child | Version;
    if ('id' in item) {
      wire.writeInteger(item.live);
      wire.writeInteger(item.id);
    } else {
      const { modRevision, replacedAt, lease, version, createRevision, sub } = item;
      wire.writeInteger(replacedAt === 0 ? 0 : replacedAt - modRevision + 1);
      wire.writeBigInt(lease, true);
      wire.writeInteger(version);
      wire.writeInteger(modRevision - createRevision);
      wire.writeInteger(sub);
    }
    wire.writeInteger(item.modRevision - BEGINNING.modRevision);
    const common =
      at === 0
        ? commonBytes(keyBefore, item.key)
        : commonBytes((items[at - 1] as Position).key, item.key, keys.prefixBytes);
    wire.writeByteString(item.key, common);
    wire.writeInteger(item.key.length - common);
    wire.writeInteger(common);
  }
}

export function decodeNode(row: Uint8Array): Node {
  wire.beginReading(row);
  return wire.readBool() ? leafOf(readItems(readVersion)) : innerOf(readItems(readChild));
}

/** Reads to the end of the row, or through the first item above `lastKey`. */
function readItems<Item>(
  readItem: (key: string, modRevision: number) => Item,
  keyBefore = '',
  lastKey: string | null = null,
): Item[] {
  const items: Item[] = [];
  let key = keyBefore;
  while (wire.hasMore() && (lastKey === null || key <= lastKey)) {
    const common = wire.readInteger();
    const others = wire.readBytes();
    if (others.length > 0 || common < key.length) key = joinByteString(key, common, others);
    items.push(readItem(key, wire.readInteger() + BEGINNING.modRevision));
  }
  return items;
}

function readVersion(key: string, modRevision: number): Version {
  const sub = wire.readInteger();
  const createRevision = modRevision - wire.readInteger();
  const version = wire.readInteger();
  const lease = wire.readBigInt(true);
  const replacedAfter = wire.readInteger();
  const replacedAt = replacedAfter === 0 ? 0 : modRevision + replacedAfter - 1;
  return { key, modRevision, sub, createRevision, version, lease, replacedAt, rowBytes: 0 };
}

function readChild(key: string, modRevision: number): Child {
  const id = wire.readInteger();
  return { key, modRevision, id, live: wire.readInteger(), node: null };
}

export function isLeafRow(row: Uint8Array): boolean {
  return row[0] === LEAF_FLAG;
}

/** Returns a key's newest version up to `revision` in the row of a leaf, and decodes nothing else. */
export function findInLeafRow(row: Uint8Array, key: string, revision: number): Version | undefined {
  const { start, hasKey } = seek(row, key);
  if (!hasKey) return undefined;
  let found: number | null = null;
  for (let at = start; at === start || repeatsKey(row, at, key); at = skipVersion(row, at)) {
    const fields = skipKey(row, at);
    if (varintAt(row, fields) + BEGINNING.modRevision > revision) break;
    found = fields;
  }
  if (found === null) return undefined;
  wire.beginReading(row, found);
  return readVersion(key, wire.readInteger() + BEGINNING.modRevision);
}

/** Returns whether the version at offset `at`, which follows one of `key`, has the same key. */
function repeatsKey(row: Uint8Array, at: number, key: string): boolean {
  return at < row.length && varintAt(row, at) === key.length && row[skipVarint(row, at)] === 0;
}

/**
 * Decodes only a key's versions in the row of a leaf, and the version after them. That is enough to look up, add or
 * remove a version of that key. `encodeNode` splices the result back into a copy of the row.
 */
export function decodePartialLeaf(row: Uint8Array, key: string): Leaf {
  const { start, skipped, sharedBytes } = seek(row, key);
  const keyBefore = key.slice(0, sharedBytes);
  wire.beginReading(row, start);
  const leaf = leafOf(readItems(readVersion, keyBefore, key));
  const end = row.length - wire.leftBytes();
  let versions = skipped;
  for (let at = end; at < row.length; at = skipVersion(row, at)) versions += 1;
  leaf.rest = { row, start, end, keyBefore, versions };
  return leaf;
}

/** The position of a key within an encoded leaf. */
interface KeyOffset {
  /** Byte offset after the versions of all smaller keys. */
  readonly start: number;
  /** Number of versions before `start`. */
  readonly skipped: number;
  /** Length of the prefix that the key before `start` shares with the key that was searched for. */
  readonly sharedBytes: number;
  /** Whether a version of the key is at `start`. */
  readonly hasKey: boolean;
}

function seek(row: Uint8Array, key: string): KeyOffset {
  let start = 1;
  let skipped = 0;
  let sharedBytes = 0;
  for (; start < row.length; start = skipVersion(row, start), skipped += 1) {
    const common = varintAt(row, start);
    // this key shares the byte that made the previous key less than `key`, so it is less too
    if (common > sharedBytes) continue;
    const lengthOffset = skipVarint(row, start);
    let at = skipVarint(row, lengthOffset);
    const end = at + varintAt(row, lengthOffset);
    let matched = common;
    for (; at < end && matched < key.length && row[at] === key.charCodeAt(matched); at += 1) matched += 1;
    if (matched === key.length) return { start, skipped, sharedBytes, hasKey: at === end };
    if (at < end && (row[at] as number) > key.charCodeAt(matched)) break;
    sharedBytes = matched;
  }
  return { start, skipped, sharedBytes, hasKey: false };
}

function skipVersion(row: Uint8Array, start: number): number {
  let at = skipKey(row, start);
  // Counts the bytes that end a varint. A branch on each byte would often be mispredicted.
  for (let fieldsLeft = VERSION_FIELDS; fieldsLeft > 0; at += 1) fieldsLeft -= 1 - ((row[at] as number) >>> 7);
  return at;
}

function skipKey(row: Uint8Array, start: number): number {
  const lengthOffset = skipVarint(row, start);
  return skipVarint(row, lengthOffset) + varintAt(row, lengthOffset);
}

function skipVarint(row: Uint8Array, start: number): number {
  let at = start;
  while ((row[at] as number) >= 0x80) at += 1;
  return at + 1;
}

function varintAt(row: Uint8Array, at: number): number {
  const byte = row[at] as number;
  return byte < 0x80 ? byte : (byte & 0x7f) + 0x80 * varintAt(row, at + 1);
}
