import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Compare, kvService } from '../../api/kv_pb.ts';
import { compact, EVERYTHING, put, range, txn } from '../../machine/requests.ts';
import { LONG_TIMEOUT } from '../served.fixture.ts';
import { LAYOUTS, startServices } from '../services/services.fixture.ts';

const KEYS = 1_000;
const ALL = range(EVERYTHING.key, EVERYTHING);
const keyOf = (n: number) => Buffer.from(`${n < KEYS / 2 ? 'a' : 'z'}${String(n).padStart(4, '0')}`);

async function start(t, layout, valueBytes = 1) {
  const { member, client } = await startServices(t, layout);
  const call = (request) => member.call(request, LONG_TIMEOUT);
  for (let from = 0; from < KEYS; from += 100) {
    const puts = Array.from({ length: 100 }, (_, n) => put(keyOf(from + n), Buffer.alloc(valueBytes)));
    await call(txn([], puts));
  }
  /** Changes the first and the last key together, and discards all history. */
  const overtake = async () => {
    const { revision } = await call(txn([], [put(keyOf(0), keyOf(0)), put(keyOf(KEYS - 1), keyOf(0))]));
    await call(compact(revision));
    await member.catchUp(LONG_TIMEOUT.timeoutMs);
  };
  return { member, client, call, overtake };
}

function assertSnapshot(kvs) {
  assert.equal(kvs.length, KEYS);
  assert(kvs.at(-1).modRevision - kvs[0].modRevision === 0, 'the first and the last key are from different revisions');
}

describe('a long read with a compaction during each of its slices', () => {
  const exists = Compare.of({ ...EVERYTHING, target: 'version', relation: 'greater', version: 0 });
  for (const [what, request, rangeOf] of [
    ['a range', ALL, (response) => response],
    ['a stale range', { ...ALL, stale: true }, (response) => response],
    ['a transaction', txn([exists], [ALL]), (response) => response.responses[0]],
  ]) {
    it(`${what} succeeds despite concurrent compactions`, async (t) => {
      const { member, call, overtake } = await start(t, 'single-group');
      await overtake();
      let clockMs = 0;
      const yields = t.mock.method(member.environment, 'yieldToEventLoop', overtake);
      t.mock.method(member.environment, 'realNow', () => (clockMs += 10));
      assertSnapshot(rangeOf(await call(request)).kvs);
      assert(yields.mock.callCount() > 2);
    });
  }

  it('a read retried after a compaction first frees the memory of its first attempt', async (t) => {
    const { member, overtake } = await start(t, 'single-group');
    let clockMs = 0;
    t.mock.method(member.environment, 'realNow', () => (clockMs += 10));
    t.mock.method(member.environment, 'yieldToEventLoop', async () => member.isSendingResponses && overtake());
    t.mock.method(member.keyspace, 'holdForReads', async () => {
      await setImmediate();
      throw new Error(`holds memory: ${member.isSendingResponses}`);
    });
    await assert.rejects(member.call(ALL, { ...LONG_TIMEOUT, ended: new Promise(() => {}) }), /holds memory: false/);
  });

  it('a read at an explicit revision fails if that revision is compacted meanwhile', async (t) => {
    const { member, call, overtake } = await start(t, 'single-group');
    t.mock.method(member.environment, 'yieldToEventLoop', overtake);
    for (const wrap of [(one) => one, (one) => txn([], [one])])
      assert.equal((await call(wrap({ ...ALL, revision: member.status().revision }))).code, 'compacted');
  });
});

it('a sharded store retries a large read whose history was compacted meanwhile', async (t) => {
  const { member, call, overtake } = await start(t, 'sharded');
  await overtake();
  const { sharded } = member.keyspace;
  for (const request of [ALL, txn([], [ALL])]) {
    t.mock.method(sharded, 'execute', async () => ({ type: 'answerGone', revision: 2 }), { times: 1 });
    const response = await call(request);
    assertSnapshot((response.responses?.[0] ?? response).kvs);
  }
});

for (const layout of LAYOUTS) {
  for (const valueBytes of [1, 5_000]) {
    it(`a ${layout} store streams a range of ${KEYS * valueBytes} bytes through compactions`, async (t) => {
      const { client, overtake } = await start(t, layout, valueBytes);
      await overtake();
      const stream = client.request(kvService.rangeStream, ALL);
      const kvs = [];
      for (let response = await stream.read(); response !== null; response = await stream.read()) {
        kvs.push(...response.part.kvs);
        await overtake();
      }
      assertSnapshot(kvs);
    });
  }
}
