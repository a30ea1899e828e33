import assert from 'node:assert/strict';
import { it } from 'node:test';
import { z } from 'zod';
import { op, type Store } from '../../../exports/coterie.ts';
import { take } from './take.fixture.ts';

const KEYS = { prefix: 'p/' };
const COMPACTED = { code: 'compacted' };

/** The part of the store's suite for a watch with `previous` that starts at the revision of a compaction. */
export function watchPreviousSuite(current: () => Store): void {
  /** The member that serves watches may apply a compaction later. Until it has, it sends the previous value. */
  async function untilRefused(watch: () => AsyncIterable<{ readonly previous?: unknown }>): Promise<never> {
    for (;;) assert.ok((await take(watch(), 1))[0]?.previous, 'a change must have its previous value');
  }

  it("reports compacted instead of an update without its previous value, and the error's advice works", async () => {
    const store = current();
    await store.put('p/a', '1');
    const [{ cursor } = assert.fail()] = await take(store.watch(KEYS, { initial: true }), 1);
    const { revision } = await store.put('p/a', '2');
    await store.compact(revision);
    const message = /previous values of revision \d+.*watch from their revision plus one/;
    const fromRevision = () => store.watch(KEYS, { revision, previous: true });
    await assert.rejects(untilRefused(fromRevision), { ...COMPACTED, message });
    const counts = store.collection('p/', z.number());
    const ofCollection = () => counts.watch({ revision, previous: true });
    await assert.rejects(untilRefused(ofCollection), COMPACTED);
    assert.equal((await take(counts.watch({ revision }), 1))[0]?.value, 2);
    await assert.rejects(take(store.watch(KEYS, { after: cursor, previous: true }), 1), COMPACTED);

    const advised = store.watch(KEYS, { revision: revision + 1, previous: true });
    await store.put('p/a', '3');
    assert.equal((await take(advised, 1))[0]?.previous?.valueText, '2');
  });

  it('reports compacted instead of a delete without its previous value', async (t) => {
    const store = current();
    if (/^3\.[45]\./.test((await store.status()).etcdVersion ?? '')) return t.skip('this etcd drops the delete');
    await store.put('p/a', '1');
    const { revision } = await store.delete('p/a');
    await store.compact(revision);
    const fromRevision = () => store.watch(KEYS, { revision, previous: true });
    await assert.rejects(untilRefused(fromRevision), COMPACTED);
    assert.equal((await take(store.collection('p/', z.number()).watch({ revision }), 1))[0]?.value, null);
  });

  it('delivers a creation at the revision of a compaction, also of a key that existed before', async () => {
    const store = current();
    await store.put('p/a', 'old');
    await store.delete('p/a');
    const { revision } = await store.commit({ success: [op.put('p/a', 'new'), op.put('p/b', 'new')] });
    await store.compact(revision);
    await store.put('p/a', 'newer');
    const changes = await take(store.watch(KEYS, { revision, previous: true }), 3);
    assert.deepEqual(
      changes.map(({ previous }) => previous?.valueText),
      [undefined, undefined, 'new'],
    );
  });
}
