/**
 * Groups the markers of an index by shape: the set of field names that an entry has. Whether a schema fills in a field
 * depends on which other fields are present, so a few samples show what it does with all entries of a shape.
 *
 * A shape's id is part of the stored format: the first hexadecimal digits of the SHA-256 of the sorted names.
 */
import { createHash } from 'node:crypto';
import { getOrAdd } from '../bounded-cache.ts';
import { fieldOf, objectsAround } from './field-paths.ts';
import type { StoredIndex } from './stored-index.ts';

/**
 * Maximum number of shapes per index. Field names can come from user data, and every call reads the definitions that
 * list the shapes.
 */
const SHAPES_MAX = 128;
/** Catch-all shape for entries beyond `SHAPES_MAX` distinct shapes. */
const OTHER_SHAPES = 'other';
const DIGITS = 10;

/** Cache of shape hashes, because a write needs the shape of its entry several times. */
const hashes = new Map<string, string>();

/** Returns null if the entry has every indexed field, and so needs no marker. */
export function shapeOf({ fields, shapes = [] }: StoredIndex, json: unknown): string | null {
  if (fields.every((field) => fieldOf(json, field) !== undefined)) return null;
  const names = new Set<string>();
  for (const field of fields) {
    // Distinguish null fields, because a schema default replaces a missing field but not null.
    for (const { start, object } of objectsAround(json, field))
      for (const name of Object.keys(object)) names.add(`${object[name] === null ? '-' : '+'}${start}${name}`);
  }
  const text = JSON.stringify([...names].sort());
  const shape = getOrAdd(hashes, text, () => createHash('sha256').update(text).digest('hex').slice(0, DIGITS));
  if (shapes.includes(shape)) return shape;
  return shapes.length >= SHAPES_MAX || shapes.includes(OTHER_SHAPES) ? OTHER_SHAPES : shape;
}

/** Returns `definition` itself if it already lists the entry's shape, or if the entry needs no marker. */
export function withShapeOf(definition: StoredIndex, json: unknown): StoredIndex {
  const { shapes = [] } = definition;
  const shape = shapeOf(definition, json);
  return shape === null || shapes.includes(shape) ? definition : { ...definition, shapes: [...shapes, shape] };
}
