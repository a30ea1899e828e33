/** Request-reply clients and servers of the previous release work with those of this version. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import * as current from '../../../src/exports/rpc.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';

const { checkout } = await unpackRelease(RELEASE_0_10.commit);
const released: typeof current = await import(pathToFileURL(join(checkout, 'src/exports/rpc.ts')).href);
const SESSION = 7;
/** A payload that needs several datagrams. */
const LARGE = randomBytes(5_000);

function serve(rpc: typeof current, key?: Uint8Array): Promise<current.RpcServer> {
  const store = rpc.createService(
    rpc.KeyValue,
    {
      ...Object.fromEntries(rpc.KeyValue.methods.map(({ localName }) => [localName, () => ({})])),
      put: ({ value }, { session }) => ({ revision: BigInt(session?.session ?? value.length) }),
      remove() {
        throw new rpc.RejectedError('nothing may be removed');
      },
      status: () => ({ member: LARGE.toString('hex'), network: { sent: 1n } }),
    },
    { replyBytesMax: 16_384 },
  );
  return rpc.RpcServer.open({
    listen: { udp: { host: '127.0.0.1', port: 0 } },
    directory: null,
    services: [store, rpc.sessionService(async () => SESSION), rpc.namingService(new rpc.NameTable())],
    ...(key && { key }),
  });
}

for (const [title, ofClient, ofServer] of [
  [`a client of ${RELEASE_0_10.version} and a server of this version`, released, current],
  [`a client of this version and a server of ${RELEASE_0_10.version}`, current, released],
] as const) {
  describe(title, () => {
    for (const key of [undefined, randomBytes(32)]) {
      test(`both releases exchange large messages and errors ${key ? 'with' : 'without'} a key`, async () => {
        await using server = await serve(ofServer, key);
        await using client = await ofClient.RpcClient.open({ server: server.endpoint('udp'), ...(key && { key }) });
        const store = ofClient.createClient(ofClient.KeyValue, client);
        for (const semantics of ['atMostOnce', 'atLeastOnce'] as const)
          assert.equal((await store.put({ value: LARGE }, { semantics })).revision, BigInt(LARGE.length));
        assert.equal((await store.put({}, { semantics: 'exactlyOnce' })).revision, BigInt(SESSION));
        const { member, network } = await store.status({});
        assert.deepEqual([member, network], [LARGE.toString('hex'), { sent: 1n }]);
        await assert.rejects(store.remove({}), { name: 'RejectedError', mayHaveBeenExecuted: false });
      });
    }

    test('a client of one release finds a server of the other by name', async () => {
      await using server = await serve(ofServer);
      const at = server.endpoint('udp');
      await using caller = await ofClient.RpcClient.open({ server: at });
      await using _registration = await ofClient.Registration.open(caller, { service: ofClient.KeyValue, at });
      await using client = await ofClient.openByName(ofClient.KeyValue, { naming: at });
      assert.equal((await ofClient.createClient(ofClient.KeyValue, client).put({ value: LARGE })).revision, 5_000n);
    });
  });
}
