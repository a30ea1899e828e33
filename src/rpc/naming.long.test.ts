import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';
import { openByName } from '../exports/rpc.ts';
import { formatEndpoint } from '../runtimes/host/net/endpoint.ts';
import { RejectedError, UnreachableError } from './errors.ts';
import { clientToken, serverTokens } from './interceptors.ts';
import { lookup, NameTable, namingService, Registration } from './naming.ts';
import { openPair } from './sockets.fixture.ts';
import { createClient, createService, methodName } from './stub.ts';
import { Naming } from './stubs/naming_pb.ts';

const A = 'registrant-of-a-1';
const B = 'registrant-of-b-1';
const AT = '10.0.0.7:4600';

/** Makes a table, and its clock. */
function tableInTime(): { readonly table: NameTable; readonly clock: { nowMs: number } } {
  const clock = { nowMs: 0 };
  return { table: new NameTable(() => clock.nowMs), clock };
}

/** Returns what the table says to a registration; null if it takes it. */
function objection(changed: { service?: string; address?: string; registrant?: string; lifetimeMs?: number }) {
  const { lifetimeMs = 1_000, ...entry } = changed;
  try {
    new NameTable().register({ service: 'a.B', address: AT, registrant: A, ...entry }, lifetimeMs);
    return null;
  } catch (error) {
    assert.ok(error instanceof RejectedError, String(error));
    return error.message;
  }
}

describe('a table of names', () => {
  test('forgets who does not renew its registration, and keeps the order of the others', () => {
    const { table, clock } = tableInTime();
    table.register({ service: 's', address: 'a:1', registrant: A }, 100);
    table.register({ service: 's', address: 'b:1', registrant: B }, 300);
    clock.nowMs = 90;
    table.register({ service: 's', address: 'a:1', registrant: A }, 100);
    assert.deepEqual(table.lookup('s'), ['a:1', 'b:1']);
    clock.nowMs = 200;
    assert.deepEqual(table.lookup('s'), ['b:1']);
    clock.nowMs = 300;
    assert.deepEqual(table.lookup('s'), []);
  });

  test('lets nobody withdraw or shorten what another registered', () => {
    const { table, clock } = tableInTime();
    table.register({ service: 's', address: AT, registrant: A }, 10_000);
    table.register({ service: 's', address: AT, registrant: B }, 100);
    table.unregister({ service: 's', address: AT, registrant: B });
    table.register({ service: 's', address: AT, registrant: B }, 100);
    assert.deepEqual(table.lookup('s'), [AT], 'an address is listed once');
    clock.nowMs = 9_999;
    assert.deepEqual(table.lookup('s'), [AT]);
    table.register({ service: 's', address: AT, registrant: A }, 10_000);
    table.unregister({ service: 's', address: AT, registrant: A });
    assert.deepEqual(table.lookup('s'), []);
  });

  test('keeps what its own program says for good, and no client can say that it is that program', () => {
    const { table, clock } = tableInTime();
    table.keep('s', AT);
    table.register({ service: 's', address: AT, registrant: A }, 100);
    table.unregister({ service: 's', address: AT, registrant: A });
    assert.throws(() => table.unregister({ service: 's', address: AT, registrant: '' }), RejectedError);
    assert.throws(() => table.register({ service: 's', address: AT, registrant: '' }, 100), RejectedError);
    clock.nowMs = 1e12;
    assert.deepEqual(table.lookup('s'), [AT]);
  });

  test('accepts no more addresses of a service than fit in a lookup reply, until some expire', () => {
    const { table, clock } = tableInTime();
    const register = (port: number) => table.register({ service: 's', address: `a:${port}`, registrant: A }, 100);
    for (let port = 1; port <= 62; port += 1) register(port);
    assert.throws(
      () => register(63),
      /^RejectedError: the naming service is full \(at most 62 registrations of a service/,
    );
    clock.nowMs = 100;
    register(63);
    assert.deepEqual(table.lookup('s'), ['a:63']);
  });

  test('says when it is full of services, until some expire', () => {
    const { table, clock } = tableInTime();
    const register = (service: string) => table.register({ service, address: AT, registrant: A }, 1_000);
    for (let index = 0; index < 10_000; index += 1) register(`s${index}`);
    assert.throws(() => register('one.more'), / and 10000 in all\): retry/);
    register('s7');
    table.unregister({ service: 's8', address: AT, registrant: A });
    register('one.more');
    assert.throws(() => register('another'), RejectedError);
    clock.nowMs = 1_000;
    register('another');
  });

  test('takes full names of services only, and says so', () => {
    for (const service of ['KeyValue', 'coterie.KeyValue', '_a._b1.C', 'x'.repeat(255)]) {
      assert.equal(objection({ service }), null);
    }
    for (const service of ['', '.a', 'a.', 'a..b', '1a', 'a.1b', 'a b', 'a/b', 'ä', 'a\n', 'x'.repeat(256)]) {
      assert.match(
        objection({ service }) ?? '',
        /^a service's name must be the full name from its \.proto file, such as coterie/,
      );
    }
    assert.throws(() => new NameTable().lookup('no name'), RejectedError);
  });

  test('takes addresses that clients can connect to only, and says so', () => {
    for (const address of ['127.0.0.1:1', 'db:65535', 'a-b_c.d1.example:80', '[::1]:80', '[fe80::1]:80']) {
      assert.equal(objection({ address }), null, address);
    }
    const wrong = [
      '',
      ':80',
      'a',
      'a:',
      'a:0',
      'a:080',
      'a:65536',
      'a:1:2',
      '::1:80',
      '[::1]',
      '[a]:80',
      '[fe80::1%e]:80',
    ];
    const hosts = [
      '1.2.3',
      '1.2.3.256',
      'a.7',
      '[127.0.0.1]',
      'a..b',
      '.a',
      'a b',
      'ä',
      'x'.repeat(64),
      'a.'.repeat(128),
      'a..',
    ];
    for (const address of [...wrong, ...hosts.map((host) => `${host}:80`)]) {
      assert.match(objection({ address }) ?? '', /^an address must be host:port, such as /, address);
    }
    for (const host of ['0.0.0.0', '[::]', '[0:0:0:0:0:0:0:0]', '[::0]', '[::0.0.0.0]', '[::ffff:0.0.0.0]']) {
      assert.match(
        objection({ address: `${host}:80` }) ?? '',
        /^no client can connect to .*register a specific address of the machine$/,
        host,
      );
    }
    assert.ok((objection({ address: 'x'.repeat(100_000) }) ?? '').length < 250);
  });

  test('takes lifetimes and registrants within bounds only, and says so', () => {
    for (const lifetimeMs of [100, 60_000]) assert.equal(objection({ lifetimeMs }), null);
    for (const lifetimeMs of [0, 99, -1, 60_001, 2 ** 32 - 1, Number.NaN, Number.POSITIVE_INFINITY]) {
      assert.match(
        objection({ lifetimeMs }) ?? '',
        /^a registration's lifetime must be from 100 to 60000 ms: got -?[\dNI]/,
      );
    }
    for (const registrant of ['', 'x', 'x'.repeat(65), 'sixteen characters']) {
      assert.match(objection({ registrant }) ?? '', /^registrant must be a random secret of 16 to 64 letters/);
    }
  });
});

describe('the naming service', () => {
  test('finds a registered service by its name, until it is withdrawn', async (t) => {
    const names = await openPair(t, { services: [namingService(new NameTable())] });
    const service = await openPair(t, { services: [namingService(new NameTable())] });
    const naming = names.server.endpoint('udp');
    const at = service.server.endpoint('udp');
    await assert.rejects(lookup(names.client, Naming), UnreachableError);
    const registration = await Registration.open(names.client, { service: Naming, at });
    assert.deepEqual(await lookup(names.client, Naming), [at]);
    await using client = await openByName(Naming, { naming });
    assert.deepEqual((await createClient(Naming, client).lookup({ service: 'found' })).addresses, []);
    await registration.close();
    await assert.rejects(lookup(names.client, Naming), UnreachableError);
  });

  test('refuses what is no registration', async (t) => {
    const { client } = await openPair(t, { services: [namingService(new NameTable())] });
    const at = { host: '0.0.0.0', port: 4600 };
    await assert.rejects(Registration.open(client, { service: Naming, at }), {
      name: 'RejectedError',
      message:
        'no client can connect to 0.0.0.0:4600, which is a wildcard address: register a specific address of the machine',
    });
    const brief = Registration.open(client, { service: Naming, at, lifetimeMs: 99 });
    await assert.rejects(brief, /must be from 100 to 60000 ms/);
    const naming = createClient(Naming, client);
    await assert.rejects(naming.unregister({ service: 'a b' }), RejectedError);
    await assert.rejects(naming.lookup({}), RejectedError);
  });

  test('filters registrations: a late copy of one does not undo the withdrawal', () => {
    const service = namingService(new NameTable());
    const isIdempotent = Naming.methods.map((method) => service[methodName(Naming, method)]?.rules.idempotent);
    assert.deepEqual(isIdempotent, [false, false, true]);
  });

  test('looks up endpoints only, whatever another naming service says', async (t) => {
    let addresses = ['nonsense', '[::1]:7', 'b.example:8', 'c:0'];
    const service = createService(Naming, {
      register: () => ({}),
      unregister: () => ({}),
      lookup: () => ({ addresses }),
    });
    const { client } = await openPair(t, { services: [service] });
    assert.deepEqual(await lookup(client, Naming), [
      { host: '::1', port: 7 },
      { host: 'b.example', port: 8 },
    ]);
    addresses = ['nonsense'];
    await assert.rejects(lookup(client, Naming), UnreachableError);
  });

  test('opens a client by name with its identity and its token', async (t) => {
    const table = new NameTable();
    const { server } = await openPair(t, {
      services: [namingService(table)],
      serverInterceptors: [serverTokens((token) => token === 'secret')],
    });
    const naming = server.endpoint('udp');
    table.keep(Naming.typeName, formatEndpoint(naming));
    const directory = temporaryDirectory(t);
    const options = { naming, identity: { name: 'one', directory } };
    await assert.rejects(openByName(Naming, options), /requires a token/);
    await using client = await openByName(Naming, { ...options, interceptors: [clientToken('secret')] });
    const { addresses } = await createClient(Naming, client).lookup({ service: Naming.typeName });
    assert.deepEqual(addresses, [formatEndpoint(naming)]);
  });
});
