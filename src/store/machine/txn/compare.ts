import { compareBytes } from '../../api/byte-string.ts';
import type { Compare, CompareRelation } from '../../api/kv_pb.ts';
import { spanOf } from '../../api/span.ts';
import type { Version } from '../mvcc/index-nodes.ts';
import type { Versions } from '../mvcc/versions.ts';
import { decimalIn } from './decimal.ts';
import { readValue, type ValueCache } from './value-cache.ts';

/** Reading this many bytes of a value costs as much as visiting one key. */
const VALUE_BYTES_PER_KEY = 1_024;

/**
 * Progress of a compare over many keys: the next key (null at the start), and the number of keys left for this step.
 */
export interface CompareCursor {
  from: string | null;
  keysLeft: number;
}

/**
 * Returns whether a compare is true for every key in its range, or null if it needs another step. As in etcd, an empty
 * range compares like a key whose revisions, version, lease and number are 0, and fails every compare of values.
 */
export function holds(
  compare: Compare,
  versions: Versions,
  cursor: CompareCursor,
  cache: ValueCache | null = null,
): boolean | null {
  const span = spanOf(compare);
  const { from } = cursor;
  let empty = from === null;
  for (const version of versions.index.within(from === null ? span : { ...span, from }, versions.revision)) {
    if (cursor.keysLeft === 0) {
      cursor.from = version.key;
      return null;
    }
    cursor.keysLeft -= 1;
    empty = false;
    if (holdsFor(compare, version, versions, cache)) continue;
    cursor.from = null;
    return false;
  }
  cursor.from = null;
  return !empty || holdsForMissingKey(compare);
}

export function holdsFor(compare: Compare, version: Version, versions: Versions, cache: ValueCache | null): boolean {
  const { relation, target } = compare;
  if (needsValue(target)) return holdsForValue(compare, readValue(version, versions, cache));
  return relates(relation, difference(compare, target, version));
}

type ValueTarget = Extract<Compare['target'], 'value' | 'number'>;

/** Whether a compare must read the key's row. The index has all other targets. */
export function needsValue(target: Compare['target']): target is ValueTarget {
  return target === 'value' || target === 'number';
}

/** Returns the number of keys whose visit costs as much as reading this many bytes of values. */
export function keysForBytes(bytes: number): number {
  return Math.floor(bytes / VALUE_BYTES_PER_KEY);
}

export function holdsForValue(compare: Compare, value: Uint8Array): boolean {
  if (compare.target === 'number') return holdsForNumber(compare, decimalIn(value));
  return relates(compare.relation, compareBytes(value, compare.value));
}

export function holdsForMissingKey(compare: Compare): boolean {
  const { relation, target } = compare;
  if (target === 'number') return holdsForNumber(compare, 0n);
  return target !== 'value' && relates(relation, difference(compare, target, NEVER_WRITTEN));
}

function holdsForNumber({ relation, value }: Compare, number: bigint | null): boolean {
  const operand = decimalIn(value);
  return number !== null && operand !== null && relates(relation, Number(number - operand));
}

const NEVER_WRITTEN: Version = {
  key: '',
  modRevision: 0,
  sub: 0,
  createRevision: 0,
  version: 0,
  lease: 0n,
  replacedAt: 0,
};

/**
 * Returns a negative number, zero or a positive number if the key's field is below, equal to or above the compare's
 * operand.
 */
function difference(compare: Compare, target: Exclude<Compare['target'], ValueTarget>, version: Version): number {
  switch (target) {
    case 'version':
      return version.version - compare.version;
    case 'create':
      return version.createRevision - compare.createRevision;
    case 'mod':
      return version.modRevision - compare.modRevision;
    case 'lease':
      return version.lease < compare.lease ? -1 : Number(version.lease > compare.lease);
    default:
      return target satisfies never;
  }
}

function relates(relation: CompareRelation, difference: number): boolean {
  switch (relation) {
    case 'equal':
      return difference === 0;
    case 'notEqual':
      return difference !== 0;
    case 'greater':
      return difference > 0;
    case 'less':
      return difference < 0;
    default:
      return relation satisfies never;
  }
}
