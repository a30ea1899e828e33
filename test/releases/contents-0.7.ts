/**
 * Fixture data that releases from 0.7 on write in addition to `contents-0.6.ts`: watch cursors, as a service would save
 * them.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import type { Store } from '../../src/exports/coterie.ts';
import { firstOf } from './contents.ts';

const CURSORS = 'watch-cursors';
const Ticket = z.object({ title: z.string() });

/** Returns the kinds of watch to test. Each covers the keys 1, 2 and 3, which one transaction has written. */
function feedsOf(store: Store) {
  const tenant = store.namespace('umbrella/');
  return Object.entries({
    keys: (options) => store.watch({ prefix: 'feed/' }, options),
    namespace: (options) => tenant.watch({ prefix: 'feed/' }, options),
    collection: (options) => store.collection('feed/', Ticket).watch(options),
  });
}

export async function writeContents07(store: Store): Promise<void> {
  await store.transact((tx) => {
    for (const prefix of ['feed/', 'umbrella/feed/'])
      for (const key of '123') tx.put(prefix + key, JSON.stringify({ title: key }));
  });
  const { modRevision } = await store.get('feed/1');
  const cursors = {};
  for (const [name, watch] of feedsOf(store)) {
    const [withinRevision] = await firstOf(watch({ revision: modRevision }), 1);
    const [withinInitial] = await firstOf(watch({ initial: true }), 1);
    cursors[name] = [withinRevision.cursor, withinInitial.cursor];
  }
  await store.put(CURSORS, JSON.stringify(cursors));
}

/** Checks that each cursor resumes after the first key. That needs the history, which a restore or a recovery discards. */
export async function verifyContents07(store: Store): Promise<void> {
  const cursors = JSON.parse((await store.get(CURSORS)).valueText);
  for (const [name, watch] of feedsOf(store)) {
    for (const after of cursors[name]) {
      const changes = await firstOf(watch({ initial: true, after }), 2);
      assert.equal(changes.map(({ key, keyText = key }) => keyText.at(-1)).join(), '2,3', `${name} after ${after}`);
    }
  }
}
