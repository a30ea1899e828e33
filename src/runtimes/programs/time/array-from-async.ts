import type { Replacements } from '../replacements.ts';

/**
 * In Node 22, `Array.fromAsync` loses the async context. The iterator that it drives would then run outside its program,
 * with real timers and I/O.
 */
export function replaceArrayFromAsync(replacements: Replacements): void {
  if (Number.parseInt(process.versions.node, 10) >= 24) return;
  replacements.method(Array, 'fromAsync', async ({ self, args: [items, map, mapThis], real }) => {
    if (items === null || items === undefined || (map !== undefined && typeof map !== 'function')) return real(); // rejects
    const source: object = Object(items);
    const isIterable = Symbol.asyncIterator in source || Symbol.iterator in source;
    const values: unknown[] = [];
    for await (const value of isIterable ? (source as Iterable<unknown>) : Array.from(source as ArrayLike<unknown>)) {
      values.push(map === undefined ? value : await map.call(mapThis, value, values.length));
    }
    return Reflect.apply(Array.from, self, [values]);
  });
}
