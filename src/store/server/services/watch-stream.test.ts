// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Method } from '../../api/codec.ts';
import { WatchCreate, type WatchResponse, watchService } from '../../api/watch_pb.ts';
import { put } from '../../machine/requests.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { enableAuth, LAYOUTS, methodsOf, startServices } from './services.fixture.ts';

const KEY = Buffer.from('key');
const PUT = put(KEY, Buffer.from('value'));
const CREATE = WatchCreate.of({ key: KEY });
const { watch } = watchService;
/** The Watch method, with requests that are already encoded. */
const rawWatch = { ...watch, request: { encode: (bytes) => bytes } } as Method<Uint8Array, WatchResponse>;

function refusal(cancelReason: string): Partial<WatchResponse> {
  return { watchId: -1n, created: true, canceled: true, cancelReason };
}

for (const layout of LAYOUTS) {
  describe(`a watch stream of a ${layout} store`, () => {
    it('a watch stream keeps delivering events after the client half-closes it', async (t) => {
      const { client, member } = await startServices(t, layout);
      const stream = client.request(watch, CREATE);
      assert.equal((await stream.read())?.created, true);
      await member.call(PUT);
      assert.equal((await stream.read())?.events.length, 1);
    });

    it('ignores unknown requests and filters, and refuses a negative revision', async (t) => {
      const { client, member } = await startServices(t, layout);
      const stream = client.open(rawWatch);
      stream.send(watch.request.encode(CREATE));
      stream.send(Uint8Array.of());
      stream.send(Uint8Array.of(0x4a, 0)); // field 9 of the oneof
      stream.send(Uint8Array.of(0x0a, 9, 0x0a, 3, ...KEY, 0x2a, 2, 7, 1)); // filters 7 and NODELETE
      stream.send(watch.request.encode({ ...CREATE, startRevision: -1 }));
      assert.partialDeepStrictEqual(
        [await stream.read(), await stream.read(), await stream.read()],
        [
          { watchId: 0n, created: true, canceled: false },
          { watchId: 1n, created: true, canceled: false },
          refusal('etcdserver: mvcc: required revision has been compacted'),
        ],
      );
      await member.call(PUT);
      const responses = [await stream.read(), await stream.read()];
      assert.deepEqual(responses.map((one) => `${one?.watchId}: ${one?.events.length}`).sort(), ['0: 1', '1: 1']);
    });

    it('keeps all 64 bits of watch ids', async (t) => {
      const { client, member } = await startServices(t, layout);
      const ids = [2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n), -2n];
      const stream = client.open(watch);
      for (const watchId of ids) {
        stream.send({ ...CREATE, watchId });
        assert.partialDeepStrictEqual(await stream.read(), { watchId, created: true, canceled: false });
      }
      stream.send({ type: 'cancel', watchId: 2n ** 53n });
      assert.partialDeepStrictEqual(await stream.read(), { watchId: 2n ** 53n, canceled: true });
      await member.call(PUT);
      const notified = new Set();
      for (const _ of ids.slice(1)) notified.add((await stream.read())?.watchId);
      assert.deepEqual(notified, new Set(ids.slice(1)));
    });

    it('sends progress notifications at the configured interval', { timeout: 50_000 }, async (t) => {
      const { client } = await startServices(t, layout, { watchProgressIntervalMs: 20 });
      const stream = client.request(watch, { ...CREATE, progressNotify: true });
      await stream.read();
      assert.partialDeepStrictEqual(await stream.read(), { watchId: 0n, created: false, canceled: false });
    });

    it('sends the first progress notification within one interval', async (t) => {
      const { member } = await startServices(t, layout);
      const repeat = t.mock.method(member.environment, 'repeat', () => () => {});
      const client = new MemoryClient(methodsOf(t, member));
      const [, onInterval] = repeat.mock.calls.find(({ arguments: [ms] }) => ms === 60_000).arguments;
      repeat.mock.restore();
      const stream = client.request(watch, { ...CREATE, progressNotify: true });
      await stream.read();
      onInterval();
      assert.partialDeepStrictEqual(await stream.read(), { watchId: 0n, created: false, events: [] });
    });

    it('refuses each watch of a caller without a valid token, and reveals nothing to it', async (t) => {
      const { client, methods } = await startServices(t, layout);
      await enableAuth(client);
      for (const [headers, reason] of [
        [{}, 'rpc error: code = InvalidArgument desc = etcdserver: user name is empty'],
        [{ token: 'made up' }, 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token'],
      ] as const) {
        const stream = new MemoryClient(methods, headers).open(watch);
        for (let attempt = 0; attempt < 2; attempt += 1) {
          stream.send({ type: 'progress' });
          stream.send(CREATE);
          const response = await stream.read();
          assert.partialDeepStrictEqual(response, { ...refusal(reason), revision: 0 });
          assert.ok(!response?.clusterId && !response?.memberId);
        }
      }
    });

    it('after its token expires, a stream rejects new watches but keeps the open ones', async (t) => {
      const { client, methods, member } = await startServices(t, layout);
      const stream = new MemoryClient(methods, { token: await enableAuth(client) }).open(watch);
      stream.send(CREATE);
      assert.equal((await stream.read())?.canceled, false);
      t.mock.method(member.auth.tokens, 'principalOf', () => undefined);
      stream.send(CREATE);
      assert.partialDeepStrictEqual(
        await stream.read(),
        refusal('rpc error: code = Unauthenticated desc = etcdserver: invalid auth token'),
      );
      const { revision } = await member.call(PUT);
      assert.equal((await stream.read())?.events[0]?.kv?.modRevision, revision);
      stream.send({ type: 'progress' });
      assert.partialDeepStrictEqual(await stream.read(), { watchId: -1n, canceled: false });
    });
  });
}
