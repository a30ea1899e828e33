import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type Change, op, type Store } from '../../../exports/coterie.ts';
import { take } from './take.fixture.ts';

const RANGE = { from: 'a', to: 'x' };
/** Test keys, deliberately unsorted and on both sides of the shard boundaries that the sharded tests use. */
const KEYS = ['w/c', 'a1', 'k3', 'b\n✓', 'c'];

const summary = ({ type, keyText, revision }: Change): string => `${type} ${keyText} ${revision}`;

/** The part of the store's suite for `watch({ after })`. */
export function watchCursorsSuite(current: () => Store): void {
  const putAll = (keys: readonly string[]) => current().commit({ success: keys.map((key) => op.put(key, '')) });

  it('resumes a watch after any change, also within the initial keys and within a revision', async () => {
    const store = current();
    await putAll(KEYS);
    const changes: Change[] = [];
    for await (const change of store.watch(RANGE, { initial: true })) {
      changes.push(change);
      if (change.keyText === 'end') break;
      // Each write waits until the previous write's last change is delivered, so that the first watch gets live events.
      if (changes.length === KEYS.length) await putAll(['z', ...KEYS]);
      if (changes.length === 2 * KEYS.length) await store.commit({ success: [op.delete('k3'), op.delete(RANGE)] });
      if (changes.length === 3 * KEYS.length) await store.put('end', '');
    }
    for (const [at, { cursor = '' }] of changes.slice(0, -1).entries()) {
      assert.match(cursor, /^[\w.-]+$/);
      const rest = changes.slice(at + 1);
      const resumed = await take(store.watch(RANGE, { after: cursor, initial: at % 2 === 0 }), rest.length);
      assert.deepEqual(resumed.map(summary), rest.map(summary));
      assert.equal(resumed[0]?.cursor, rest[0]?.cursor);
    }
  });

  it('yields a progress cursor after all earlier changes, which stays valid when they are compacted', async (t) => {
    const store = current();
    if ((await store.status()).version === undefined) return t.skip('etcd reports progress only every ten minutes');
    const { revision: first } = await putAll(KEYS);
    const { revision: outside } = await store.put('z', '');
    const changes: string[] = [];
    let after = '';
    for await (const item of store.watch(RANGE, { revision: first, progressIntervalMs: 1 })) {
      if (item.type !== 'progress') {
        changes.push(item.keyText);
        continue;
      }
      assert.deepEqual(changes, KEYS);
      after = item.cursor;
      // The later revisions are written after the watch has caught up, and change none of the watched keys.
      if (item.revision >= outside + 2) break;
      await store.put('z', '');
    }
    await store.compact(outside + 2);
    await store.put('end', '');
    assert.deepEqual((await take(store.watch(RANGE, { after }), 1))[0]?.keyText, 'end');
  });

  it('misses no delete of the revision at which history is compacted', async () => {
    const store = current();
    const { revision } = await putAll(KEYS);
    const changes = await take(store.watch(RANGE, { revision }), KEYS.length);
    await store.delete('c');
    await store.compact(revision + 1);
    await store.put('end', '');
    const resume = () => take(store.watch(RANGE, { after: changes.at(-1)?.cursor }), 1);
    const { etcdVersion = '' } = await store.status();
    if (/^3\.[45]\./.test(etcdVersion)) await assert.rejects(resume, { code: 'compacted' });
    else assert.equal((await resume())[0]?.keyText, 'c');
  });

  it('rejects a cursor whose history is compacted, also with initial', async () => {
    const store = current();
    const { revision } = await putAll(KEYS);
    const changes = [
      ...(await take(store.watch(RANGE, { initial: true }), 1)),
      ...(await take(store.watch(RANGE, { revision }), 1)),
    ];
    await store.compact((await store.delete('c')).revision);
    for (const { cursor } of changes) {
      // The member that serves the watch may apply the compaction later than the one that has acknowledged it.
      const resumeUntilRefused = async (): Promise<never> => {
        for (;;) {
          const [next] = await take(store.watch(RANGE, { after: cursor, initial: true }), 1);
          assert.doesNotMatch(next?.cursor ?? '', /^1\.r/, 'a resumed watch must not reread');
        }
      };
      await assert.rejects(resumeUntilRefused, { code: 'compacted', message: /without "after"/ });
    }
  });
}
