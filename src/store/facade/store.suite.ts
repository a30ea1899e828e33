import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { type Change, compare, type KeyValue, op, type Store } from '../../exports/coterie.ts';
import { watchUntilRefused } from '../client/kv/compaction.fixture.ts';
import { keysSuite } from '../client/kv/keys.suite.ts';
import { additionSuite } from '../client/kv/transact/addition.suite.ts';
import { largeTransactionsSuite } from '../client/kv/transact/large-transactions.suite.ts';
import { outsideCallsSuite } from '../client/kv/transact/outside-calls.suite.ts';
import { watchCursorsSuite } from '../client/kv/watch-cursors.suite.ts';
import { watchPreviousSuite } from '../client/kv/watch-previous.suite.ts';
import { tenantsSuite } from './namespaces/tenants.suite.ts';

/** Creates an empty store for one suite, and tears it down. */
export interface StoreFixture {
  readonly store: Store;
  /** A sharded store skips revision numbers. */
  readonly hasGaps?: boolean;
  tearDown(): Promise<void>;
}

/** The suite that every implementation of `Store` must pass, on any backend. */
export function storeSuite(name: string, setUp: () => Promise<StoreFixture>): void {
  describe(name, () => {
    let fixture: StoreFixture;
    let store: Store;

    beforeEach(async () => {
      fixture = await setUp();
      store = fixture.store;
    });

    afterEach(() => fixture.tearDown());

    keysSuite(() => store);
    watchCursorsSuite(() => store);
    watchPreviousSuite(() => store);
    additionSuite(() => store);
    largeTransactionsSuite(() => store);
    outsideCallsSuite(() => store);
    tenantsSuite(() => store);

    function assertRevision(revision: number, dense: number): void {
      assert.equal(fixture.hasGaps ? Math.min(revision, dense) : revision, dense);
    }

    it('names the key that a transaction writes twice, and the function that sent it', async () => {
      const mail = store.queue('mail');
      const cases = [
        [/key "twice"/, op.put('once', ''), op.put('twice', '1'), op.put('twice', '2')],
        [/key "b"/, op.delete({ from: 'a', to: 'c' }), op.txn({ failure: [op.put('b', '')] })],
        [/order-7/, mail.adds(1, { id: 'order-7' }), mail.adds(2, { id: 'order-7' })],
      ] as const;
      for (const [message, ...success] of cases) {
        const checkout = async (): Promise<void> => void (await store.commit({ success }));
        await assert.rejects(checkout, { code: 'duplicateKey', message, stack: /checkout/ });
      }
    });

    it('returns the value that was put, with its revisions and version', async () => {
      assert.equal(await store.get('k'), null);
      const first = await store.put('k', 'one');
      const second = await store.put('k', 'two', { previous: true });
      assertRevision(second.revision, first.revision + 1);
      assert.equal(second.previous?.valueText, 'one');
      const { keyText, valueText, version, createRevision, modRevision, lease } = found(await store.get('k'));
      assert.deepEqual(
        { keyText, valueText, version, createRevision, modRevision, lease },
        {
          keyText: 'k',
          valueText: 'two',
          version: 2,
          createRevision: first.revision,
          modRevision: second.revision,
          lease: 0n,
        },
      );
    });

    it('stores binary keys and values unchanged', async () => {
      const key = Uint8Array.of(0xff, 0, 1);
      const value = Uint8Array.from({ length: 256 }, (_, byte) => byte);
      await store.put(key, value);
      const kv = found(await store.get(key));
      assert.deepEqual([...kv.key], [...key]);
      assert.deepEqual([...kv.value], [...value]);
      await store.put('empty', '');
      assert.equal(found(await store.get('empty')).value.length, 0);
    });

    it('serializes key-values to JSON as base64, and also as text if they are valid UTF-8', async () => {
      const { revision } = await store.put('k', 'grüße');
      const numbers = { createRevision: revision, modRevision: revision, version: 1, lease: '0' };
      assert.deepEqual(JSON.parse(JSON.stringify(await store.get('k'))), {
        ...{ key: 'k', keyBase64: 'aw==', value: 'grüße', valueBase64: 'Z3LDvMOfZQ==' },
        ...numbers,
      });
      await store.put('k', Uint8Array.of(0xff));
      const { value, valueBase64 } = JSON.parse(JSON.stringify(await store.get('k')));
      assert.deepEqual([value, valueBase64], [undefined, '/w==']);
      const [change] = [await iterate(store.watch('k', { revision })).next()];
      const { key, keyBase64, type, kv } = JSON.parse(JSON.stringify(change.value));
      assert.deepEqual([key, keyBase64, type, kv.value], ['k', 'aw==', 'put', 'grüße']);
    });

    it('reads at an earlier revision', async () => {
      const { revision } = await store.put('k', 'one');
      const second = await store.put('k', 'two');
      await store.delete('k');
      assert.equal((await store.get('k', { revision }))?.valueText, 'one');
      assert.equal((await store.get('k', { revision: second.revision }))?.valueText, 'two');
      assert.equal(await store.get('k'), null);
      await assert.rejects(store.get('k', { revision: revision + 99 }), {
        name: 'RefusedError',
        code: 'futureRevision',
      });
    });

    it('reads ranges by prefix, by bounds and over all keys', async () => {
      for (const key of ['a', 'b/1', 'b/2', 'c', 'd']) await store.put(key, key.toUpperCase());
      assert.deepEqual(await keys(store.range({ prefix: 'b/' })), ['b/1', 'b/2']);
      const prefix = Buffer.from('b/');
      assert.deepEqual(await keys(store.range({ prefix })), ['b/1', 'b/2']);
      assert.equal(String(prefix), 'b/');
      assert.deepEqual(await keys(store.range({ from: 'b', to: 'd' })), ['b/1', 'b/2', 'c']);
      assert.deepEqual(await keys(store.range({ from: 'c' })), ['c', 'd']);
      assert.deepEqual(await keys(store.range({ prefix: '' })), ['a', 'b/1', 'b/2', 'c', 'd']);
      assert.deepEqual(await keys(store.range({ key: 'c' })), ['c']);
      assert.equal(await store.count({ prefix: 'b/' }), 2);
    });

    it('pages through a range in either order, within the limit', async () => {
      for (let n = 0; n < 10; n += 1) await store.put(`k${n}`, String(n));
      const options = { pageSize: 3 };
      assert.deepEqual(await keys(store.range({ prefix: 'k' }, options)), numbered([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]));
      assert.deepEqual(
        await keys(store.range({ prefix: '' }, { ...options, order: 'descend' })),
        numbered([9, 8, 7, 6, 5, 4, 3, 2, 1, 0]),
      );
      assert.deepEqual(
        await keys(store.range({ prefix: 'k' }, { ...options, limit: 7 })),
        numbered([0, 1, 2, 3, 4, 5, 6]),
      );
      assert.deepEqual(
        await keys(store.range({ prefix: 'k' }, { ...options, limit: 4, order: 'descend' })),
        numbered([9, 8, 7, 6]),
      );
    });

    it('pages through small and large values, with a bounded page size in bytes', async () => {
      const large = new Uint8Array(1 << 18);
      for (let n = 0; n < 160; n += 1) await store.put(`a${String(n).padStart(3, '0')}`, 'small');
      for (let n = 0; n < 20; n += 1) await store.put(`b${String(n).padStart(3, '0')}`, large);
      let bytes = 0;
      let count = 0;
      for await (const { value } of store.range({ prefix: '' })) {
        bytes += value.length;
        count += 1;
      }
      assert.deepEqual({ count, bytes }, { count: 180, bytes: 160 * 5 + 20 * large.length });
    });

    it('iterates over one snapshot, however long the iteration takes', async () => {
      for (let n = 0; n < 6; n += 1) await store.put(`k${n}`, 'before');
      const seen: string[] = [];
      for await (const kv of store.range({ prefix: 'k' }, { pageSize: 2 })) {
        seen.push(`${kv.keyText}=${kv.valueText}`);
        if (seen.length === 1) {
          await store.put('k5', 'after');
          await store.delete('k4');
          await store.put('k6', 'after');
        }
      }
      assert.deepEqual(seen, ['k0=before', 'k1=before', 'k2=before', 'k3=before', 'k4=before', 'k5=before']);
    });

    it('lets a range be iterated twice, or abandoned early', async () => {
      for (let n = 0; n < 5; n += 1) await store.put(`k${n}`, '');
      const range = store.range({ prefix: 'k' }, { pageSize: 2, keysOnly: true });
      for await (const { keyText } of range) {
        assert.equal(keyText, 'k0');
        break;
      }
      assert.equal((await keys(range)).length, 5);
    });

    it('sorts a range by the requested field', async () => {
      for (const [key, value] of [
        ['a', '2'],
        ['b', '3'],
        ['c', '1'],
      ] as const)
        await store.put(key, value);
      assert.deepEqual(await keys(store.range({ prefix: '' }, { sortBy: 'value' })), ['c', 'a', 'b']);
      const last = store.range({ prefix: '' }, { sortBy: 'mod', order: 'descend', limit: 1 });
      assert.deepEqual(await keys(last), ['c']);
    });

    it('deletes one key or many, and returns their previous values', async () => {
      for (const key of ['a', 'b1', 'b2']) await store.put(key, key);
      const gone = await store.delete({ prefix: 'b' }, { previous: true });
      assert.equal(gone.deleted, 2);
      assert.deepEqual(
        gone.previous.map((kv) => kv.valueText),
        ['b1', 'b2'],
      );
      const { revision: after, ...none } = await store.delete('b1');
      assert.deepEqual(none, { deleted: 0, previous: [], succeeded: true });
      assertRevision(after, gone.revision);
      assert.deepEqual(await keys(store.range({ prefix: '' })), ['a']);
    });

    it('deletes the keys of a lease when it is closed, all at one revision', async () => {
      const lease = await store.lease(10);
      assert.equal(lease.ttlSeconds, 10);
      await store.put('a', '', { lease });
      await store
        .txn()
        .then(op.put('b', '', { lease: lease.id }), op.put('c', '', { lease }))
        .commit();
      const { revision } = await store.put('c', 'without it');
      assert.equal(found(await store.get('b')).lease, lease.id);
      assert.equal(lease.signal.aborted, false);
      await lease.close();
      assert.equal(lease.signal.reason.code, 'leaseLost');
      assert.deepEqual(await keys(store.range({ prefix: '' })), ['c']);
      assert.deepEqual(await keys(store.range({ prefix: '' }, { revision })), ['a', 'b', 'c']);
      assertRevision((await store.put('d', '')).revision, revision + 2);
      await assert.rejects(store.put('a', '', { lease }), { name: 'RefusedError', code: 'leaseNotFound' });
    });

    it('keeps a lease alive beyond its TTL', async () => {
      const shortest = await store.lease(1);
      assert.equal(shortest.ttlSeconds, 2, 'the least there is');
      await shortest.close();
      await using lease = await store.lease(4);
      await store.put('k', '', { lease });
      await setTimeout(5_000);
      assert.equal(lease.signal.aborted, false);
      assert.notEqual(await store.get('k'), null);
    });

    it('commits one branch of a transaction, at a single revision', async () => {
      const take = (owner: string) =>
        store
          .txn()
          .if(compare.version('lock').equals(0))
          .then(op.put('lock', owner), op.put('log', owner))
          .else(op.get('lock'))
          .commit();
      const won = await take('first');
      assert.equal(won.succeeded, true);
      assert.deepEqual(
        won.results.map((result) => result.type),
        ['put', 'put'],
      );
      assert.equal(found(await store.get('lock')).modRevision, found(await store.get('log')).modRevision);
      const lost = await take('second');
      assert.equal(lost.succeeded, false);
      const [held] = lost.results;
      assert(held?.type === 'get');
      assert.deepEqual(
        held.kvs.map((kv) => kv.valueText),
        ['first'],
      );
    });

    it('compares values, revisions and versions, over one key or many', async () => {
      const { revision } = await store.put('a', 'x');
      const holds = async (condition: ReturnType<typeof op.txn>['compares'][number]) =>
        (await store.commit({ compares: [condition] })).succeeded;
      assert.equal(await holds(compare.value('a').equals('x')), true);
      assert.equal(await holds(compare.value('a').greaterThan('y')), false);
      assert.equal(await holds(compare.value('a').lessThan('y')), true);
      assert.equal(await holds(compare.version('a').notEquals(1)), false);
      assert.equal(await holds(compare.createRevision('a').equals(revision)), true);
      assert.equal(await holds(compare.modRevision({ prefix: '' }).lessThan(revision + 1)), true);
      assert.equal(await holds(compare.lease('a').equals(0n)), true);
      await store.put('b', 'z');
      assert.equal(await holds(compare.value({ prefix: '' }).equals('x')), false);
    });

    it('executes nested transactions', async () => {
      const inner = op.txn({ compares: [compare.version('no').greaterThan(0)], failure: [op.delete('k')] });
      await store.put('k', 'v');
      const { results } = await store.txn().then(inner, op.get('k')).commit();
      const [first, second] = results;
      assert(first?.type === 'txn' && second?.type === 'get');
      assert.equal(first.succeeded, false);
      assert.equal(first.results[0]?.type === 'delete' && first.results[0].deleted, 1);
      assert.equal(second.count, 0);
    });

    it('refuses a transaction that puts a key twice, and changes nothing', async () => {
      const twice = store.txn().then(op.put('k', '1'), op.put('k', '2')).commit();
      await assert.rejects(twice, { name: 'RefusedError', code: 'duplicateKey' });
      assert.equal(await store.get('k'), null);
    });

    it('states the limit of a lease whose TTL is too large', async () => {
      const refusal = { code: 'leaseTtlTooLarge', message: /too large lease TTL: .* at most 9,000,000,000 seconds/ };
      await assert.rejects(store.lease(9_000_000_001), refusal);
    });

    it('rejects reads of compacted revisions', async () => {
      const { revision } = await store.put('k', 'one');
      const { revision: later } = await store.put('k', 'two');
      await store.compact(later);
      await assert.rejects(store.get('k', { revision }), { name: 'RefusedError', code: 'compacted' });
      await assert.rejects(store.compact(revision), { name: 'RefusedError', code: 'compacted' });
      assert.equal((await store.get('k', { revision: later }))?.valueText, 'two');
    });

    it('fails an iteration whose revision gets compacted only if its remaining keys have changed', async () => {
      for (let n = 0; n < 4; n += 1) await store.put(`k${n}`, '');
      const iterating = async (written: string): Promise<void> => {
        for await (const _ of store.range({ prefix: 'k' }, { pageSize: 2 })) {
          const { revision } = await store.put(written, '');
          await store.compact(revision);
        }
      };
      await iterating('other');
      await assert.rejects(iterating('k3'), { code: 'compacted' });
    });

    it('loses no increment of concurrent writers', async () => {
      await store.put('n', '0');
      const increment = async (): Promise<void> => {
        for (;;) {
          const { valueText, modRevision } = found(await store.get('n'));
          const { succeeded } = await store
            .txn()
            .if(compare.modRevision('n').equals(modRevision))
            .then(op.put('n', String(Number(valueText) + 1)))
            .commit();
          if (succeeded) return;
        }
      };
      await Promise.all(Array.from({ length: 10 }, increment));
      assert.equal(found(await store.get('n')).valueText, '10');
    });

    it('isolates concurrent transactions', async () => {
      const transfer = (): Promise<void> =>
        store.transact(async (tx) => {
          const [from, to] = await Promise.all([tx.get('from'), tx.get('to')]);
          tx.put('from', String(Number(from?.valueText ?? 0) - 1));
          tx.put('to', String(Number(to?.valueText ?? 0) + 1));
        });
      await Promise.all(Array.from({ length: 8 }, transfer));
      assert.equal(found(await store.get('from')).valueText, '-8');
      assert.equal(found(await store.get('to')).valueText, '8');
    });

    it('retries a transaction if a key that it read is changed, deleted or created', async () => {
      await store.put('changed', '1');
      await store.put('deleted', '1');
      const disturbances = [
        () => store.put('changed', '2'),
        () => store.delete('deleted'),
        () => store.put('made', '1'),
      ];
      const seen = await store.transact(async (tx) => {
        const kvs = [await tx.get('changed'), await tx.get('deleted')];
        await store.outsideTransaction(() => disturbances.shift()?.());
        kvs.push(await tx.get('made'));
        tx.put('copy', kvs.map((kv) => kv?.valueText ?? '-').join(''));
        return kvs.length;
      });
      assert.equal(seen, 3);
      assert.equal(disturbances.length, 0);
      assert.equal(found(await store.get('copy')).valueText, '2-1');
    });

    it('shows a transaction its own writes, and drops them if it throws', async () => {
      await store.put('k', 'old');
      const mistake = new Error('a mistake');
      const failing = store.transact(async (tx) => {
        tx.put('k', 'new');
        assert.equal((await tx.get('k'))?.valueText, 'new');
        tx.delete('k');
        assert.equal(await tx.get('k'), null);
        throw mistake;
      });
      await assert.rejects(failing, mistake);
      assert.equal(found(await store.get('k')).valueText, 'old');
      const late = await store.transact(async (tx) => tx);
      assert.throws(() => late.put('k', 'late'), { code: 'invalidArgument' });
    });

    it('serves stale reads on request', async () => {
      await store.put('stale', 'v'); // no other test has this key, whose older values could be read
      const kv = await store.get('stale', { consistency: 'stale' });
      assert(kv === null || kv.valueText === 'v');
    });

    it('reports its status', async () => {
      const { revision } = await store.put('k', 'v');
      let status = await store.status();
      // The status may come from a follower that has not executed the write yet.
      while (status.revision < revision) status = await store.status();
      assertRevision(status.revision, revision);
      const ids = status.members.map(({ id }) => id);
      assert.ok(ids.includes(status.memberId) && ids.includes(status.leaderId));
      const { memberId, members } = JSON.parse(JSON.stringify(status));
      assert.equal(memberId, String(status.memberId));
      assert.deepEqual(
        members.map(({ id }: { readonly id: string }) => id),
        ids.map(String),
      );
    });

    it('rejects with the abort reason of a signal', async () => {
      const reason = new Error('enough');
      await assert.rejects(store.put('k', 'v', { signal: AbortSignal.abort(reason) }), reason);
      assert.equal(await store.get('k'), null);
      const controller = new AbortController();
      const under = store.get('k', { signal: controller.signal });
      controller.abort(reason);
      await assert.rejects(under, reason);
    });

    it('explains invalid arguments in its errors', async () => {
      await assert.rejects(store.put('', 'v'), {
        name: 'InvalidArgumentError',
        code: 'invalidArgument',
        message: 'a key must not be empty',
      });
      // @ts-expect-error: what the compiler refuses, a JavaScript caller may do
      await assert.rejects(store.put('k', 7), { message: 'a value must be a string or a Uint8Array: got number 7' });
      await assert.rejects(store.put('\ud800', 'v'), {
        code: 'invalidArgument',
        message:
          'a key must be well-formed Unicode: got a string with a lone surrogate; pass a Uint8Array for binary data',
      });
      await assert.rejects(store.put('k', 'v\udc00'), { code: 'invalidArgument' });
      await assert.rejects(store.get('k', { revision: 1.5 }), {
        message: 'revision must be a non-negative integer: got number 1.5',
      });
      assert.throws(() => store.range({ prefix: 'k' }, { pageSize: 0 }), { code: 'invalidArgument' });
      const awaited = async (): Promise<void> => {
        // @ts-expect-error: the compiler refuses it too
        await store.txn().then(op.put('k', 'v'));
      };
      await assert.rejects(awaited(), {
        message: 'a transaction builder cannot be awaited: end the chain with .commit()',
      });
    });

    it('watches the existing keys, and then every change, in order', async () => {
      await store.put('w/a', '1');
      await store.put('x', 'another');
      const changes = iterate(store.watch({ prefix: 'w/' }, { initial: true, previous: true }));
      assert.equal(describeChange(await changes.next()), 'w/a=1');
      const under = changes.next();
      const { revision } = await store
        .txn()
        .then(op.put('w/a', '2'), op.put('x', 'another'), op.put('w/b', ''))
        .commit();
      await store.delete('w/a');
      const first = await under;
      assert.equal(describeChange(first), 'w/a=2 after 1');
      const second = await changes.next();
      assert.equal(describeChange(second), 'w/b=');
      assert.deepEqual([first.value?.revision, second.value?.revision], [revision, revision]);
      const third = await changes.next();
      assert.equal(describeChange(third), 'w/a deleted after 2');
      assertRevision(third.value?.revision ?? 0, revision + 1);
      await changes.return(undefined);
    });

    it('watches from any revision since the last compaction, and gives advice for an older one', async () => {
      const { revision } = await store.put('k', '1');
      for (const value of ['2', '3']) await store.put('k', value);
      const last = await store.put('k', '4');
      const seen: string[] = [];
      for await (const { kv } of store.watch('k', { revision: revision + 1 })) {
        if (seen.push(kv?.valueText ?? '') === 3) break;
      }
      assert.deepEqual(seen, ['2', '3', '4']);
      await store.compact(last.revision);
      await assert.rejects(watchUntilRefused(store, 'k', revision), {
        code: 'compacted',
        message: /read the current keys and watch from their revision/,
      });
      const [late] = [await iterate(store.watch('k', { revision: last.revision })).next()];
      assert.equal(describeChange(late), 'k=4');
    });

    it('watches until the signal aborts or the store is closed', async () => {
      const abort = new AbortController();
      const aborted = iterate(store.watch('k', { signal: abort.signal })).next();
      const closed = iterate(store.watch('k')).next();
      const reason = new Error('enough');
      abort.abort(reason);
      await assert.rejects(aborted, reason);
      await Promise.all([assert.rejects(closed, { code: 'closed' }), store.close()]);
    });

    it('rejects an invalid watch', () => {
      assert.throws(() => store.watch({ from: 'b', to: 'a' }), { code: 'invalidArgument' });
      assert.throws(() => store.watch('k', { initial: true, revision: 3 }), { code: 'invalidArgument' });
    });

    it('stays closed after close()', async () => {
      await store.close();
      await store.close();
      await assert.rejects(store.get('k'), { name: 'ClosedError', code: 'closed' });
    });
  });
}

function iterate(changes: AsyncIterable<Change>): AsyncGenerator<Change, undefined, undefined> {
  return changes[Symbol.asyncIterator]() as AsyncGenerator<Change, undefined, undefined>;
}

function describeChange({ value }: IteratorResult<Change, undefined>): string {
  const what = value?.type === 'put' ? `=${value.kv.valueText}` : ' deleted';
  const before = value?.previous ? ` after ${value.previous.valueText}` : '';
  return `${value?.keyText}${what}${before}`;
}

function found(kv: KeyValue | null): KeyValue {
  assert(kv !== null, 'the key is there');
  return kv;
}

async function keys(kvs: AsyncIterable<KeyValue>): Promise<string[]> {
  const found: string[] = [];
  for await (const { keyText } of kvs) found.push(keyText);
  return found;
}

function numbered(numbers: readonly number[]): string[] {
  return numbers.map((n) => `k${n}`);
}
