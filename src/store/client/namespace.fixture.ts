/** Runs the suites of `Store` and of the recipes inside a namespace that has neighbours on both sides. */
import assert from 'node:assert/strict';
import { op, type Store } from '../../exports/coterie.ts';
import { prefixEnd } from './kv/bytes.ts';
import type { StoreFixture } from './store.suite.ts';

/** Several levels, with a character that is not ASCII and a byte that is not UTF-8. */
export const ODD_PREFIX: Uint8Array = Buffer.concat([Buffer.from('ténants/'), Buffer.of(0xff, 0xff), Buffer.from('/')]);

/** Returns a namespace that the suites can take for a store: `compact` and `close` act on `root`. */
export function asStore(root: Store, prefix: Uint8Array): Store {
  const view = root.namespace(prefix);
  const compact: Store['compact'] = (revision, options) => root.compact(revision, options);
  return Object.assign(view, { compact, backup: root.backup.bind(root), close: () => root.close() });
}

/** Writes the keys that are closest to the namespace. Returns a function that checks that nothing outside has changed. */
export async function addNeighbours(root: Store, prefix: Uint8Array): Promise<() => Promise<void>> {
  const end = prefixEnd(prefix);
  const keys = [Buffer.of(0), 'k', prefix.subarray(0, -1), prefix, end, Buffer.of(0xff, 0xff, 0xff)];
  await root.commit({ success: keys.map((key) => op.put(key, 'neighbour')) });
  const readOutside = async () => [
    ...(await Array.fromAsync(root.range({ from: '', to: Buffer.concat([prefix, Buffer.of(0)]) }))),
    ...(await Array.fromAsync(root.range({ from: end }))),
  ];
  const before = await readOutside();
  return async () => assert.deepEqual(await readOutside(), before);
}

export function storeInNamespace(
  setUp: () => Promise<StoreFixture>,
  prefix: Uint8Array = ODD_PREFIX,
): () => Promise<StoreFixture> {
  return async () => {
    const fixture = await setUp();
    const checkNeighbours = await addNeighbours(fixture.store, prefix);
    const view = Object.assign(fixture.store.namespace(prefix), {
      compact: fixture.store.compact.bind(fixture.store),
      backup: fixture.store.backup.bind(fixture.store),
    });
    return { ...fixture, store: view, tearDown: () => checkNeighbours().finally(() => fixture.tearDown()) };
  };
}
