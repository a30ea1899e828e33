import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IncrementRequest } from '../../api/command_pb.ts';
import { LeaseTimeToLiveRequest } from '../../api/lease_pb.ts';
import { BackedStore } from '../backed-store.ts';
import { toText } from '../kv/bytes.ts';
import { compare, op } from '../kv/operations.ts';
import type { Backend } from './backend.ts';
import { EmbeddedBackend } from './embedded.ts';
import { PrefixedBackend } from './prefixed.ts';

const bytes = (text: string) => new TextEncoder().encode(text);
const prefixed = (backend: Partial<Backend>) => new PrefixedBackend(backend as Backend, bytes('t/'));

test('an empty key is refused, and does not address the prefix itself', async () => {
  const backend = prefixed({ call: () => assert.fail('the request was sent') });
  const key = bytes('');
  for (const request of [
    { ...op.get('k'), key },
    { ...op.put('k', ''), key },
    { ...op.delete({ from: 'k' }), key },
    IncrementRequest.of({ key }),
    op.txn({ compares: [{ ...compare.version('k').equals(0), key }] }),
    op.txn({ failure: [op.txn({ success: [{ ...op.put('k', ''), key }] })] }),
  ])
    assert.partialDeepStrictEqual(await backend.call(request, undefined), { code: 'emptyKey' });
});

test("a lease's keys are only those inside", async () => {
  const backend = await EmbeddedBackend.start(null, 'a');
  await using store = new BackedStore(backend);
  await using lease = await store.lease(60);
  for (const key of ['t', 't/', 't/k', 't0']) await store.put(key, '', { lease });
  const response = await prefixed(backend).call(LeaseTimeToLiveRequest.of({ id: lease.id, keys: true }), undefined);
  assert.ok(response.type === 'leaseTimeToLive');
  assert.deepEqual(response.keys.map(toText), ['k']);
});

test('a permission is cut to its part inside', async () => {
  const ALL = ['\0', '\0'];
  const cases = [
    [ALL, ALL],
    [['t/', 't0'], ALL],
    [['a', 'z'], ALL],
    [
      ['t/a', 't/b'],
      ['a', 'b'],
    ],
    [
      ['a', 't/b'],
      ['\0', 'b'],
    ],
    [
      ['t/a', '\0'],
      ['a', '\0'],
    ],
    [
      ['t/k', ''],
      ['k', ''],
    ],
    [['t/', ''], null],
    [['a', 't/'], null],
    [['a', 't/\0'], null],
    [['t0', '\0'], null],
  ] as const;
  const { signal } = new AbortController();
  for (const [[key, end], expected] of cases) {
    const backend = prefixed({ permissions: async () => [{ type: 'read', key: bytes(key), end: bytes(end) }] });
    const inside = (await backend.permissions(signal))?.map((part) => [toText(part.key), toText(part.end)]);
    assert.deepEqual(inside, expected === null ? [] : [expected]);
  }
  assert.equal(await prefixed({}).permissions(signal), null);
});

test("a worker's share is asked for in a field that older members ignore", async (t) => {
  const call = t.mock.fn(async (_: object) => ({ type: 'range', kvs: [] }) as never);
  await prefixed({ call }).call(
    { ...op.get({ prefix: 'queue/q/waiting/' }), workerCount: 3, workerIndex: 1 },
    undefined,
  );
  const [sent] = call.mock.calls[0].arguments;
  assert.partialDeepStrictEqual(sent, { namespaceWorkerCount: 3, workerIndex: 1, namespaceLength: 2 });
  assert.ok(!('workerCount' in sent));
});
