import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { RpcClient } from '../../src/compat/rpc/client.ts';
import { LegacyFormat } from '../../src/compat/rpc/wire/format.ts';
import { Stamps } from '../../src/compat/rpc/wire/stamps.ts';
import { serveRequestReply } from '../../src/compat/store/request-reply.ts';
import { decode } from '../../src/exports/kernel.ts';
import { KeyValue, methodName, NameTable, namingService, RpcServer } from '../../src/exports/rpc.ts';
import { PART_OVERHEAD_BYTES, Reassembler, sealBy, UDP_LIMITS } from '../../src/rpc/datagrams.ts';
import { startMember } from '../../src/store/server/member/start-member.ts';
import golden from './wire-0.1.json' with { type: 'json' };
import { encodeRequest, openWireClient, withChecksum } from './wire-client.ts';
import { KEY, REGISTRATION, REQUEST, STATUS, TO_CLIENT, TO_SERVER } from './wire-samples.ts';

const LOCAL = { host: '127.0.0.1', port: 0 };
const RULES = { idempotent: false, replyBytesMax: 1_024 };
const bytesOf = (hex) => Buffer.from(hex, 'hex');
const hexOf = (bytes) => Buffer.from(bytes).toString('hex');

function formatWith(key) {
  const seal = sealBy(key);
  const limits = { ...UDP_LIMITS, partBytesMax: 200 - PART_OVERHEAD_BYTES };
  const reassembler = new Reassembler(seal, limits);
  return { format: new LegacyFormat(seal, limits, reassembler), counters: reassembler.counters, seal };
}

/** Opens a server whose method `test/Count` records its callers and replies with 1,000 bytes. */
function openCounter(callers, options = {}) {
  const execute = async ({ from }) => new Uint8Array(1_000).fill(callers.push(from));
  const services = [{ 'test/Count': { rules: RULES, execute } }];
  return RpcServer.open({ listen: { udp: LOCAL, tcp: LOCAL }, directory: null, services, ...options });
}

describe('the bytes of 0.1', () => {
  for (const [sealing, key] of Object.entries({ checksum: undefined, key: KEY })) {
    test(`requests with a ${sealing} are decoded, from fragments in any order`, () => {
      for (const [name, message] of Object.entries(TO_SERVER)) {
        const { format } = formatWith(key);
        const datagrams = golden[sealing][name].map(bytesOf).reverse();
        assert(datagrams.every((datagram) => format.matches(datagram)));
        assert.deepEqual(datagrams.map((datagram) => format.decode(datagram, 'a', 0)).at(-1).message, message);
      }
    });

    test(`responses with a ${sealing} are encoded as 0.1 did`, () => {
      for (const [name, message] of Object.entries(TO_CLIENT)) {
        const { format, seal } = formatWith(key);
        const datagrams = format.encode({ type: 'alternate', message });
        for (const fragment of datagrams.length > 1 ? datagrams : []) {
          fragment.writeUInt32LE(1, 1); // the message number is random
          seal.write(fragment);
        }
        assert.deepEqual(datagrams.map(hexOf), golden[sealing][name], name);
      }
    });
  }

  test('the client of these tests encodes a request as 0.1 did', () => {
    assert.deepEqual([hexOf(encodeRequest(REQUEST))], golden.checksum.request);
  });

  test('truncated, extended and wrongly sealed datagrams are counted and dropped', () => {
    const { format, counters } = formatWith(undefined);
    const content = bytesOf(golden.checksum.request[0]).subarray(0, -4);
    const truncated = Array.from({ length: content.length - 1 }, (_, index) => content.subarray(0, index + 1));
    const malformed = [...truncated, Buffer.concat([content, Buffer.of(0)]), Buffer.of(0xc4, 1, 2)];
    for (const bytes of malformed) assert.equal(format.decode(withChecksum(bytes), 'a', 0), null);
    assert.equal(format.decode(bytesOf(golden.key.request[0]), 'a', 0), null);
    assert.deepEqual(counters, { corrupted: 1, malformed: malformed.length, incomplete: 0 });
  });

  test('Status and Unregister have the field numbers of 0.1', async (t) => {
    const names = new NameTable();
    names.register(REGISTRATION, 60_000);
    const { output } = KeyValue.method.status;
    const added = { network: { sent: 2n }, cache: { bytes: 400n }, endpoints: ['127.0.0.1:1'] };
    const execute = async () => toBinary(output, create(output, { ...STATUS, ...added }));
    const services = [namingService(names), { 'coterie.KeyValue/Status': { rules: RULES, execute } }];
    await using server = await openCounter([], { services });
    const client = await openWireClient(t, server);
    const known = { ...(await client.greet()), filtered: false };
    const { body } = await client.ask({ ...known, method: 'coterie.KeyValue/Status' });
    // The order of fields is free, and `calls` comes before `transports` here.
    const calls = '420c0a0865786563757465641006';
    assert.equal(hexOf(body).replace(calls, '') + calls, golden.status);
    await client.ask({ ...known, method: 'coterie.Naming/Unregister', body: bytesOf(golden.unregister) });
    assert.deepEqual(names.lookup(REGISTRATION.service), []);
  });
});

describe('a server with a client of 0.1', () => {
  for (const transport of ['udp', 'tcp']) {
    test(`executes a call once over ${transport}, beside today's client`, async (t) => {
      const callers = [];
      await using server = await openCounter(callers);
      const client = await openWireClient(t, server, transport);
      const known = await client.greet();
      const [first, copy] = [await client.ask(known), await client.ask(known)];
      assert.deepEqual([first.outcome, first.final, first.body[0], copy.body[0]], ['done', true, 1, 1]);
      assert.match(callers[0], new RegExp(`^${transport}:127.0.0.1:\\d+$`));
      await using current = await RpcClient.open({ server: server.endpoint(transport), transport });
      assert.equal((await current.call('test/Count', REQUEST.body))[0], 2);
      assert.equal((await client.ask({ ...known, method: 'test/Other' })).outcome, 'noSuchMethod');
      assert.equal((await client.ask({ ...known, spanMs: 3_601 })).outcome, 'longerSpan');
      assert.equal(server.status.calls.staleServer, 1);
    });
  }

  test('frees an acknowledged reply, and does not execute a late copy of its call', async (t) => {
    const callers = [];
    await using server = await openCounter(callers);
    const client = await openWireClient(t, server);
    const known = await client.greet();
    await client.ask(known);
    client.send(bytesOf(golden.checksum.acknowledge[0]));
    await client.greet();
    assert.equal(server.status.cache.calls, 0);
    client.send(encodeRequest({ ...REQUEST, ...known }));
    await client.greet();
    assert.equal(callers.length, 1);
  });

  test('reports a running call and overload, and aborts an abandoned call', async (t) => {
    const execute = ({ signal }) =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    await using server = await openCounter([], {
      services: [{ 'test/Count': { rules: RULES, execute } }],
      executingMax: 1,
    });
    const client = await openWireClient(t, server);
    const known = { ...(await client.greet()), patienceMs: 600_000 };
    client.send(encodeRequest({ ...REQUEST, ...known }));
    assert.equal((await client.ask(known)).outcome, 'underWay');
    assert.equal((await client.ask({ ...known, id: { ...REQUEST.id, sequence: 301 } })).outcome, 'overloaded');
    client.send(bytesOf(golden.checksum.abandon[0]));
    assert.equal((await client.receive()).outcome, 'interrupted');
  });

  test('sends a reply only to an address that has received its stamp', async (t) => {
    const callers = [];
    await using server = await openCounter(callers);
    const [client, other] = [await openWireClient(t, server), await openWireClient(t, server)];
    const known = await client.greet();
    assert.equal((await other.ask(known)).outcome, 'late');
    assert.equal(callers.length, 0);
    await client.ask(known);
    const { outcome, bytes, stampMs } = await other.ask(known);
    assert.equal(outcome, 'late', 'nor is a cached reply sent');
    assert(bytes < encodeRequest(REQUEST).length);
    assert.equal((await other.ask({ ...known, stampMs })).body[0], 1, 'a client that has moved gets its reply');
  });

  test('refuses a request that was delayed for longer than agreed', async (t) => {
    await using server = await openCounter([], { agreement: { propagationMsMax: 1 } });
    const client = await openWireClient(t, server);
    const known = await client.greet();
    await setTimeout(20);
    assert.equal((await client.ask({ ...known, sinceStampMs: 0 })).outcome, 'late');
  });

  test('does not execute a call again after a restart, whichever rule for crashes the client has', async (t) => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-wire-'));
    const callers = [];
    const options = { directory: directory.path, agreement: { propagationMsMax: 600_000 } };
    const rules = ['incarnations', 'persisted', 'silence'];
    // Only under incarnations does a client wait to learn the server's incarnation.
    const callOf = (afterCrash) => ({
      afterCrash,
      id: { ...REQUEST.id, client: afterCrash },
      server: Number(afterCrash === 'incarnations'),
    });
    for (const expected of [
      ['done', 'done', 'done'],
      ['staleServer', 'late', 'late'],
    ]) {
      await using server = await openCounter(callers, options);
      const client = await openWireClient(t, server);
      const known = await client.greet();
      const outcomes = [];
      for (const rule of rules) outcomes.push((await client.ask({ ...known, ...callOf(rule) })).outcome);
      assert.deepEqual(outcomes, expected);
    }
    assert.equal(callers.length, rules.length);
  });

  test('executes an exactly-once call of the store once, across a restart of the server', async (t) => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-wire-'));
    const member = await startMember({ name: 'a', directory: null, cluster: null });
    t.after(() => member.close());
    const { increment } = KeyValue.method;
    const body = toBinary(increment.input, create(increment.input, { key: Uint8Array.of(1), by: 1n }));
    const call = { method: methodName(KeyValue, increment), body };
    let session = 0;
    for (const [sequence, expected] of [
      [300, 1n],
      [300, 1n],
      [301, 2n],
    ]) {
      await using server = await serveRequestReply({ member, ...LOCAL, directory: directory.path });
      const client = await openWireClient(t, server);
      const known = { ...(await client.greet()), filtered: false, id: { ...REQUEST.id, sequence } };
      const untilAnswered = async (changes) => {
        const response = await client.ask({ ...known, ...changes });
        return ['unavailable', 'interrupted'].includes(response.outcome) ? untilAnswered(changes) : response;
      };
      session ||= decode((await untilAnswered({ method: 'openSession' })).body);
      assert.equal(fromBinary(increment.output, (await untilAnswered({ ...call, session })).body).value, expected);
      for (const unknown of [1, session + 1]) {
        assert.equal((await untilAnswered({ ...call, session: unknown })).outcome, 'sessionExpired');
      }
    }
  });
});

test('a stamp is valid for one address and ten minutes, also when its time wraps around', () => {
  const stamps = new Stamps();
  for (let atMs = 0; atMs < 5_000_000; atMs += 250_000) {
    const stamp = stamps.issue('a', atMs + 0.5);
    assert.equal(stamps.verify(stamp, 'a', atMs + 600_000), atMs);
    assert.equal(stamps.verify(stamp, 'a', atMs + 600_001), null);
    assert.equal(stamps.verify(stamp, 'a', atMs + 2 ** 21), null);
    assert.equal(stamps.verify(stamp, 'b', atMs), null);
  }
});
